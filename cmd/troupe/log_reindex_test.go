package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A node whose index is damaged says what to do. After that it has all its records.
func TestReindex(t *testing.T) {
	dir := t.TempDir()
	expect := func(wantCode int, want, in string, args ...string) {
		t.Helper()
		if code, out, stderr := troupe(t, in, args...); code != wantCode || !strings.Contains(out+stderr, want) {
			t.Fatalf("%v ends with %d, want %d and %q: %s%s", args, code, wantCode, want, out, stderr)
		}
	}
	expect(exitFailed, "name the node's data folder", "", "log", "reindex", "--data", filepath.Join(dir, "typo"))
	foreign := t.TempDir()
	if err := os.Mkdir(filepath.Join(foreign, "records"), 0o700); err != nil {
		t.Fatal(err)
	}
	expect(exitFailed, "name the node's data folder", "", "log", "reindex", "--data", foreign)
	if there, _ := os.ReadDir(foreign); len(there) != 1 {
		t.Errorf("in somebody's folder there are %v", there)
	}
	server := launch(t, anyPorts(dir)...)
	expect(exitOK, "orders", "", "topic", "create", "orders", "-b", server.kafka)
	expect(exitOK, "", "one espresso\n", "produce", "orders", "-b", server.kafka)
	expect(exitFailed, "in use by another process", "", "log", "reindex", "--data", dir)
	server.kill()

	manifests, err := filepath.Glob(filepath.Join(dir, "log", "MANIFEST-*"))
	if err != nil || len(manifests) == 0 {
		t.Fatalf("there is nothing to damage: %v", err)
	}
	for _, name := range manifests {
		if err := os.WriteFile(name, []byte(strings.Repeat("damaged ", 100)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	expect(exitFailed, "`troupe log reindex --data "+dir+"`", "", append([]string{"server"}, anyPorts(dir)...)...)
	if dump := filepath.Join(dir, "records", "INDEX-DUMP"); os.Chown(dump, os.Geteuid()+1, -1) == nil { // only root may
		expect(exitFailed, "run this as that user", "", "log", "reindex", "--data", dir)
		if err := os.Chown(dump, os.Geteuid(), -1); err != nil {
			t.Fatal(err)
		}
	}
	expect(exitOK, "made the index anew", "", "log", "reindex", "--data", dir)
	server = launch(t, anyPorts(dir)...)
	expect(exitOK, "one espresso", "", "consume", "orders", "--from-beginning", "--timeout", "1s", "-b", server.kafka)
}
