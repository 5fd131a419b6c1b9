package logstore

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Only its owner enters a folder that the store has made. Those above it are like any that the process makes.
func TestFolderIsPrivate(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("folders have no mode there")
	}
	root := t.TempDir()
	usual := filepath.Join(root, "usual")
	if err := os.Mkdir(usual, 0o777); err != nil {
		t.Fatal(err)
	}
	mode := func(dir string) os.FileMode {
		t.Helper()
		i, err := os.Stat(dir)
		if err != nil {
			t.Fatal(err)
		}
		return i.Mode().Perm()
	}
	o := small(vfs.Default)
	o.Dir = filepath.Join(root, "above", "data") + "/"
	open(t, o).Close()
	if got := mode(o.Dir); got != 0o700 {
		t.Errorf("the data folder has mode %o", got)
	}
	if got, want := mode(filepath.Dir(filepath.Clean(o.Dir))), mode(usual); got != want {
		t.Errorf("the folder above it has mode %o, want %o", got, want)
	}
}

// A folder of Apache Kafka's is left as it is. Earlier versions have taken it, and what they wrote there is still read.
func TestKafkasFolder(t *testing.T) {
	fs := vfs.NewMem()
	format := func() {
		t.Helper()
		if err := fs.MkdirAll("data", 0o755); err != nil {
			t.Fatal(err)
		}
		f, err := fs.Create("data/meta.properties", vfs.WriteCategoryUnspecified)
		if err != nil {
			t.Fatal(err)
		}
		f.Close()
	}
	format()
	if err := fs.MkdirAll("data/log", 0o755); err != nil { // which does not make it troupe's
		t.Fatal(err)
	}
	if s, err := Open(small(fs)); err == nil {
		s.Close()
		t.Error("the folder is taken")
	} else if !strings.Contains(err.Error(), "open data folder data: it is Apache Kafka's") {
		t.Error(err)
	}
	if there, err := fs.List("data"); err != nil || len(there) != 2 {
		t.Errorf("in the folder there are %v, %v", there, err)
	}
	if err := fs.RemoveAll("data"); err != nil {
		t.Fatal(err)
	}
	s := open(t, small(fs))
	id := s.Identity().StoreID
	s.Close()
	format()
	s = open(t, small(fs))
	defer s.Close()
	if s.Identity().StoreID != id {
		t.Error("the folder has become another store")
	}
}

// What somebody else keeps in the folder stays, under the names of this version and of earlier ones too.
func TestSomebodysFiles(t *testing.T) {
	fs := vfs.NewMem()
	paths := []string{"data/state/notes", "data/records/notes.log"}
	for _, path := range paths {
		if err := fs.MkdirAll(fs.PathDir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		overwrite(t, fs, path, 0)
	}
	for range 2 {
		s := open(t, small(fs))
		if err := errors.Join(s.Clean(t.Context()), s.Close()); err != nil {
			t.Fatal(err)
		}
	}
	for _, path := range paths {
		if _, err := fs.Stat(path); err != nil {
			t.Error(err)
		}
	}
}

// A folder is left as it is where somebody else has files in the place of the index. Pebble would take one with such a
// name for its own, and delete it.
func TestSomebodysLog(t *testing.T) {
	fs := vfs.NewMem()
	if err := fs.MkdirAll("data/log", 0o755); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"20240101.log", "LOCK", "MANIFEST-000002", "marker.txt"} {
		overwrite(t, fs, "data/log/"+name, 0)
	}
	before := fs.String()
	if s, err := Open(small(fs)); err == nil {
		s.Close()
		t.Error("the folder is taken")
	} else if !strings.Contains(err.Error(), "data/log has files that are not troupe's") {
		t.Error(err)
	}
	if fs.String() != before {
		t.Errorf("the folder has become\n%s", fs)
	}
}

// A folder in which nothing can be written is not said to be in use.
func TestFolderThatCannotBeLocked(t *testing.T) {
	o := small(vfs.Default)
	o.Dir = t.TempDir()
	if err := os.Mkdir(filepath.Join(o.Dir, "LOCK"), 0o700); err != nil {
		t.Fatal(err)
	}
	if s, err := Open(o); err == nil {
		s.Close()
		t.Error("the folder is taken")
	} else if strings.Contains(err.Error(), "another process") {
		t.Error(err)
	}
	if err := os.Remove(filepath.Join(o.Dir, "LOCK")); err != nil {
		t.Fatal(err)
	}
	defer open(t, o).Close()
	if s, err := Open(o); err == nil {
		s.Close()
		t.Error("the folder is taken twice")
	} else if !strings.Contains(err.Error(), "it is in use by another process") {
		t.Error(err)
	}
}

// A store whose folder is deleted takes no more records, which nobody would find again.
func TestFolderIsDeleted(t *testing.T) {
	fs, died := vfs.NewMem(), make(chan error, 1)
	o := small(fs)
	o.OnDeath = func(err error) { died <- err }
	s := open(t, o)
	defer s.Close()
	if err := fs.RemoveAll(o.Dir); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-died:
		if !strings.Contains(err.Error(), "was deleted") {
			t.Errorf("it dies of %v", err)
		}
	case <-time.After(time.Minute):
		t.Error("it goes on")
	}
}
