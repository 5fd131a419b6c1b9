package link

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors"
	"troupe/partition/kafka"
)

// An authority makes certificates for tests.
type authority struct {
	t           *testing.T
	dir         string
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

func newAuthority(t *testing.T) *authority {
	a := &authority{t: t, dir: t.TempDir()}
	a.key, a.certificate = a.sign("ca", &x509.Certificate{
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	})
	return a
}

func (a *authority) sign(name string, template *x509.Certificate) (*ecdsa.PrivateKey, *x509.Certificate) {
	a.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		a.t.Fatal(err)
	}
	template.SerialNumber = big.NewInt(int64(len(name)))
	template.Subject = pkix.Name{CommonName: name}
	template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	parent, signer := a.certificate, a.key
	if parent == nil {
		parent, signer = template, key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	if err != nil {
		a.t.Fatal(err)
	}
	keyDER, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		a.t.Fatal(err)
	}
	for suffix, block := range map[string]*pem.Block{
		".crt": {Type: "CERTIFICATE", Bytes: der}, ".key": {Type: "EC PRIVATE KEY", Bytes: keyDER},
	} {
		if err := os.WriteFile(filepath.Join(a.dir, name+suffix), pem.EncodeToMemory(block), 0o600); err != nil {
			a.t.Fatal(err)
		}
	}
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		a.t.Fatal(err)
	}
	return key, certificate
}

// certify returns a certificate for hosts, names or IP addresses, that is fit for some uses.
func (a *authority) certify(name string, hosts []string, uses ...x509.ExtKeyUsage) tls.Certificate {
	a.t.Helper()
	template := &x509.Certificate{KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: uses}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	key, certificate := a.sign(name, template)
	return tls.Certificate{Certificate: [][]byte{certificate.Raw}, PrivateKey: key}
}

// node returns the settings of a node with a certificate for hosts, which expects others at some.
func (a *authority) node(name string, hosts []string, expected ...string) func(*Options) {
	a.t.Helper()
	a.certify(name, hosts, x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth)
	file := func(n string) string { return filepath.Join(a.dir, n) }
	keys, err := TLSFromFiles(file(name+".crt"), file(name+".key"), file("ca.crt"), func(host string) error {
		if slices.Contains(expected, host) {
			return nil
		}
		return fmt.Errorf("nobody expects a node at %s", host)
	})
	if err != nil {
		a.t.Fatal(err)
	}
	return func(o *Options) { o.TLS = keys }
}

// Who has a certificate of the same authority is no node for that: it hears nothing of the cluster, and at most why it
// is sent away.
func TestTLSStrangersWithCertificates(t *testing.T) {
	ours := newAuthority(t)
	a := startNode(t,
		nodeOptions{id: 1, change: ours.node("one", []string{"127.0.0.1"}, "127.0.0.1", "two.example.com")})
	a.links.SetPeers(map[kafka.BrokerID]string{9: "127.0.0.2:7"})
	const server, client = x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth
	web, both := []string{"www.example.com"}, []x509.ExtKeyUsage{server, client}
	for _, c := range []struct {
		name    string
		hosts   []string
		uses    []x509.ExtKeyUsage
		address string // that it greets with
		hears   string
	}{
		{"a client", nil, []x509.ExtKeyUsage{client}, "127.0.0.1:7", ""},
		{"a client at a node's host", []string{"127.0.0.1"}, []x509.ExtKeyUsage{client}, "127.0.0.1:7", ""},
		{"a web server", web, []x509.ExtKeyUsage{server}, "www.example.com:7", ""},
		{"a web server at a node's host", []string{"127.0.0.1"}, []x509.ExtKeyUsage{server}, "127.0.0.1:7", ""},
		{"a client whose certificate is for any use", nil, nil, "127.0.0.1:7", "is not for 127.0.0.1"},
		{
			"a web server that is a client too", web, both, "www.example.com:7",
			"nobody expects a node at www.example.com",
		},
		{"the same, as a node", web, both, "two.example.com:7", "is not for two.example.com"},
		{"the same, as a peer", web, both, "127.0.0.2:7", "is not for 127.0.0.2"},
		{"one without an address", []string{"127.0.0.1"}, both, "", "no HOST:PORT"},
	} {
		for _, use := range []string{forProbe, actors.Control.String()} {
			t.Run(c.name+"/"+use, func(t *testing.T) {
				certificate := ours.certify("stranger", c.hosts, c.uses...)
				conn, err := tls.Dial("tcp", a.addr(), &tls.Config{
					InsecureSkipVerify: true, Certificates: []tls.Certificate{certificate},
				})
				if err != nil {
					t.Fatalf("with TLS 1.3 the dialer's handshake ends first: %v", err)
				}
				defer conn.Close()
				_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
				hello := Hello{Cluster: "c", Node: 9, Store: "nine", Incarnation: 1, Address: c.address, Level: 1}
				_ = writeGreeting(conn, greeting{Hello: hello, For: use}) // it may be sent away already
				answer, err := readGreeting(conn)
				if (err == nil) != (c.hears != "") || !strings.Contains(answer.Words, c.hears) ||
					!reflect.DeepEqual(answer.Hello, Hello{}) {
					t.Errorf("it hears %+v, %v", answer, err)
				}
				if n, err := conn.Read(make([]byte, 1)); err == nil {
					t.Errorf("and %d bytes more", n)
				}
			})
		}
	}
}

func TestTLSWithCertificates(t *testing.T) {
	ours, others := newAuthority(t), newAuthority(t)
	a := startNode(t, nodeOptions{id: 1, change: ours.node("one", []string{"127.0.0.1"}, "127.0.0.1")})
	b := startNode(t, nodeOptions{id: 2, change: ours.node("two", []string{"127.0.0.1"})}) // it expects its peers alone
	link(a, b)
	a.send(a.at(b), &note{Lane: actors.Data, ReplyTo: a.inbox})
	a.until("an answer", func() bool { return len(a.answer) == 1 })
	for i, c := range []struct {
		name   string
		change func(*Options)
	}{
		{"another authority", others.node("three", []string{"127.0.0.1"}, "127.0.0.1")},
		{"another host", ours.node("four", []string{"elsewhere"}, "127.0.0.1")},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := startNode(t, nodeOptions{id: kafka.BrokerID(3 + i), change: c.change})
			a.links.Probe(n.addr(), a.owner)
			met := untilEvent(a, "a probe's end", func(m *Met) bool { return m.Address == n.addr() })
			if met.Err == nil ||
				!strings.Contains(met.Err.Error(), "certificates of the same authority, for the hosts") {
				t.Errorf("the dialer hears %v", met.Err)
			}
			n.untilLogged("certificates of the same authority")
		})
	}
	t.Run("a node that nobody expects", func(t *testing.T) {
		n := startNode(t, nodeOptions{id: 5, change: ours.node("five", []string{"127.0.0.1"}, "127.0.0.1")})
		here := startNode(t, nodeOptions{id: 6, change: ours.node("six", []string{"127.0.0.1"})})
		n.links.Probe(here.addr(), n.owner)
		met := untilEvent(n, "a probe's end", func(*Met) bool { return true })
		refused := (*Refused)(nil)
		if !errors.As(met.Err, &refused) || !refused.Passing || !reflect.DeepEqual(met.Hello, Hello{}) {
			t.Errorf("it hears %+v, %v", met.Hello, met.Err)
		}
		n.links.SetPeers(map[kafka.BrokerID]string{6: here.addr()})
		n.untilLogged("not linked with", "nobody expects a node at 127.0.0.1")
		here.untilLogged("sent away", "nobody expects a node at 127.0.0.1")
	})
	if _, err := TLSFromFiles("no.crt", "no.key", "no.ca", nil); err == nil ||
		!strings.Contains(err.Error(), "no.crt") {
		t.Errorf("files that are not there: %v", err)
	}
	file := func(n string) string { return filepath.Join(ours.dir, n) }
	_, err := TLSFromFiles(file("one.crt"), file("one.key"), file("one.key"), nil)
	if err == nil || !strings.Contains(err.Error(), "no certificate in PEM") {
		t.Errorf("an authority that is none: %v", err)
	}
}
