package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"troupe/partition/logstore/recordlog"
)

// The folders in a data folder.
const (
	recordsDir = "records"
	// indexDir has the name under which earlier versions look for their database. They find the format there, and so
	// refuse the data folder, where they would otherwise take it for an empty one.
	indexDir = "log"
	// These two are there only while the index is made anew.
	newIndexDir = "REINDEX-NEW"
	oldIndexDir = "REINDEX-OLD"
)

func (s *Store) path(names ...string) string { return filepath.Join(s.o.Dir, filepath.Join(names...)) }

// has tells whether the data folder has a file or folder of a name.
func (s *Store) has(name string) bool {
	_, err := s.o.FS.Stat(s.path(name))
	return err == nil
}

// lockFile is the file by which one process at a time has the folder.
func (s *Store) lockFile() string { return s.path("LOCK") }

// takeFolder makes the data folder where it is missing, and locks it.
func (s *Store) takeFolder() error {
	if err := s.checkNotForeign(); err != nil {
		return err
	}
	if err := makeDir(s.o.FS, s.o.Dir); err != nil {
		return err
	}
	lock, err := s.o.FS.Lock(s.lockFile())
	if errors.As(err, new(*fs.PathError)) { // the file can't even be opened
		return err
	}
	if err != nil {
		return fmt.Errorf("it is in use by another process (%w); stop that one, or choose another folder", err)
	}
	s.lock = lock
	return nil
}

// checkNotForeign refuses a folder that Apache Kafka has formatted, and one with somebody's files in the place of the
// index: Pebble deletes what has the names of its own. One in which troupe has begun all the same is troupe's.
func (s *Store) checkNotForeign() error {
	names, err := s.o.FS.List(s.path(indexDir))
	if s.has(DumpFile) || slices.ContainsFunc(names, ofPebble.MatchString) {
		return nil
	}
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w; run troupe as the folder's owner, or give the folder to this user", err)
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if s.has("meta.properties") {
		return errors.New("it is Apache Kafka's (it has a meta.properties), whose files troupe can't read; " +
			"choose a folder for troupe alone")
	}
	if len(slices.DeleteFunc(names, beforePebble.MatchString)) > 0 {
		return fmt.Errorf("%s has files that are not troupe's; choose a folder for troupe alone", s.path(indexDir))
	}
	return nil
}

// Names in the index's folder.
var (
	// ofPebble are those by which a database of Pebble is known, and beforePebble those that may be there before.
	ofPebble     = regexp.MustCompile(`^marker\.(manifest|format-version)\.`)
	beforePebble = regexp.MustCompile(`^(LOCK|MANIFEST-\d+|lost\+found)$`)
	// ofManifest is that of the file which names the manifest, and ofRows are those of files that come after it.
	ofManifest = regexp.MustCompile(`^marker\.manifest\.`)
	ofRows     = regexp.MustCompile(`^\d+\.(log|sst|blob)$`)
)

// makeDir makes a folder that only its owner can enter, and those above it that are missing as the process makes any,
// so that none of them is lost in a crash.
func makeDir(fs vfs.FS, dir string) error {
	dir = fs.PathJoin(dir) // without a slash at its end, which would count as a folder of its own
	var made []string
	for d := dir; ; d = fs.PathDir(d) {
		if _, err := fs.Stat(d); err == nil || d == fs.PathDir(d) {
			break
		}
		made = append(made, fs.PathDir(d))
	}
	if err := fs.MkdirAll(fs.PathDir(dir), 0o777); err != nil {
		return err
	}
	if err := fs.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for _, d := range made {
		if err := recordlog.SyncDir(fs, d); err != nil {
			return err
		}
	}
	return nil
}
