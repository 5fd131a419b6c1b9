package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// terminal returns a terminal of so many columns, what is shown on it, and what ends once the terminal is closed and
// all of that is there.
func terminal(t *testing.T, columns int) (screen *os.File, shown *processLog, ended <-chan struct{}) {
	t.Helper()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { master.Close() })
	number, err := unix.IoctlGetInt(int(master.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	screen, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { screen.Close() })
	if err := unix.IoctlSetWinsize(int(screen.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24,
		Col: uint16(columns)}); err != nil {
		t.Fatal(err)
	}
	shown, end := &processLog{}, make(chan struct{})
	go func() {
		_, _ = io.Copy(shown, master) // it ends with an error, once nobody has the terminal open
		close(end)
	}()
	return screen, shown, end
}

// On a terminal the manual is as wide as that is, and goes through the pager, where there is one.
func TestPager(t *testing.T) {
	for pager, mark := range map[string]string{"sed s/^/>/": ">", "": "", "no-such-program": ""} {
		t.Setenv("PAGER", pager)
		screen, shown, ended := terminal(t, 60)
		if code := run(t.Context(), []string{"manual", "watch"}, nil, screen, io.Discard); code != exitOK {
			t.Errorf("with PAGER=%s it ends with %d", pager, code)
		}
		screen.Close()
		<-ended
		want := ""
		for line := range strings.Lines(wrap(manualPage("watch"), 60)) {
			want += mark + line
		}
		if got := strings.ReplaceAll(shown.String(), "\r\n", "\n"); got != want {
			t.Errorf("PAGER=%s shows\n%s\nwant\n%s", pager, got, want)
		}
	}
}

// A person who waits at a terminal is told for what, and how to end.
func TestHints(t *testing.T) {
	server := launch(t, anyPorts(t.TempDir(), "--set", "group.initial.rebalance.delay.ms=60000")...)
	if code, _, stderr := troupe(t, "a\n", "produce", "orders", "-b", server.kafka); code != exitOK {
		t.Fatal(stderr)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for command, want := range map[string]string{
		"produce orders":      "each line is a record; Ctrl+D ends",
		"consume orders":      "no new record has come yet; --from-beginning shows older ones, Ctrl+C ends",
		"consume orders -g g": "joining group g: some seconds, or a minute after a member was killed",
	} {
		screen, shown, _ := terminal(t, 80)
		running, stop := context.WithCancel(ctx)
		code := make(chan int, 1)
		go func() {
			code <- run(running, append(strings.Fields(command), "-b", server.kafka), screen, screen, screen)
		}()
		(&testCluster{t: t}).until(ctx, command+" says nothing",
			func() bool { return shown.String() == "troupe: "+want+"\r\n" })
		stop()
		if got := <-code; got != exitOK {
			t.Errorf("%s ends with %d: %s", command, got, shown)
		}
	}
}

// A person who ends a producer is told that it waits for what is not acknowledged yet.
func TestProduceSaysWhyItDoesNotEnd(t *testing.T) {
	server := launch(t, anyPorts(t.TempDir())...)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	screen, shown, _ := terminal(t, 80)
	lines, typed := io.Pipe()
	defer typed.Close()
	running, interrupt := context.WithCancel(ctx)
	ended := make(chan int, 1)
	go func() {
		defer lines.Close()
		ended <- run(running, []string{"produce", "orders", "-b", server.kafka}, lines, screen, screen)
	}()
	expect := func(want string) {
		t.Helper()
		(&testCluster{t: t}).until(ctx, "it does not say: "+want,
			func() bool { return strings.Contains(shown.String(), want) })
	}
	_, _ = typed.Write(nil) // it reads once it is connected
	if err := server.cmd.Process.Signal(unix.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	_, _ = io.WriteString(typed, "one espresso\n")
	expect("it is tried again")
	interrupt()
	expect("waiting up to 10s for acknowledgements")
	_ = server.cmd.Process.Signal(unix.SIGCONT)
	<-ended
}

// A person who waits for a node that is frozen is told for which one.
func TestFrozenNodeIsWaitedFor(t *testing.T) {
	frozen, err := net.Listen("tcp", "127.0.0.1:0") // its kernel takes connections
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()
	address := frozen.Addr().String()
	misled := launch(t, anyPorts(t.TempDir(), "--set", "advertised.address="+address)...)
	for _, args := range [][]string{
		{"topic", "list", "-b", address}, {"topic", "list", "-b", misled.kafka}, {"health", "--admin", address},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		screen, shown, _ := terminal(t, 80)
		ended := make(chan int, 1)
		go func() { ended <- run(ctx, args, nil, io.Discard, screen) }()
		for !strings.Contains(shown.String(), "answered yet") || !strings.Contains(shown.String(), address) {
			select {
			case code := <-ended:
				t.Fatalf("%v ends with %d: %s", args, code, shown)
			case <-time.After(10 * time.Millisecond):
			}
		}
		cancel()
		if code := <-ended; code != exitFailed {
			t.Errorf("%v ends with %d: %s", args, code, shown)
		}
	}
}

// afterHints is an output that takes nothing before a hint that was due is on the terminal, as a pager that is not read
// on.
type afterHints struct {
	c     *console
	shown *processLog
}

// Write waits for a hint that is asked for only now.
func (w *afterHints) Write(b []byte) (int, error) {
	const last = "this comes after all others"
	defer w.c.hintLater(last).Stop()
	for !strings.Contains(w.shown.String(), last) {
		time.Sleep(10 * time.Millisecond)
	}
	return len(b), nil
}

// Nobody is told that nodes have not answered yet once they have, however slowly the answer is read.
func TestNoHintAfterTheAnswer(t *testing.T) {
	server := launch(t, anyPorts(t.TempDir())...)
	screen, shown, _ := terminal(t, 80)
	out := &afterHints{&console{err: screen}, shown}
	if code := run(t.Context(), []string{"cluster", "status", "-b", server.kafka}, nil, out, screen); code != exitOK {
		t.Errorf("it ends with %d", code)
	}
	if strings.Contains(shown.String(), "answered yet") {
		t.Errorf("it says: %s", shown)
	}
}
