package logstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/go-kit/log"
	"github.com/go-kit/log/level"

	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/logstore/recordlog"
)

var _ partition.Store = (*Store)(nil)

// Options is what a Store is opened with.
type Options struct {
	Dir string
	FS  vfs.FS // nil: the disk
	// NodeID is what the folder must belong to; one that no cluster has taken yet, such as an empty one, is made its.
	// Zero takes whatever the folder says.
	NodeID kafka.BrokerID

	Logger log.Logger // nil: nothing is logged
	// OnDeath, where not nil, is called once, from any goroutine, when the store can't go on.
	OnDeath func(error)
	// OnSync and OnGroup, where not nil, are told of each sync and of each group of writes.
	OnSync  func(time.Duration)
	OnGroup func(writes, bytes int)

	CacheBytes int64 // of the index; 0: 32 MiB
	FileBytes  int64 // of a file of the record log, a multiple of 4 KiB; 0: 96 MiB, less on a small disk
	// ReserveBytes is how much of the disk is kept free: with less the store is full, see WatchFull. 0: what suits the
	// disk; negative: nothing.
	ReserveBytes int64
	// OpenFilesMax is about how many files the index keeps open, 20,000 at most; 0: that many.
	OpenFilesMax int
	CleanEvery   time.Duration // 0: 10 s; negative: only when Clean is called
	// Reindex has the index made anew from the record log, whatever has become of the one that is there. That one stays
	// where it fails.
	Reindex bool
	// AcceptLoss lets an index that is made anew go without writes that are lost to damage. Their partitions are
	// incomplete then. Without it that fails, since the index that is there may know these writes.
	AcceptLoss bool
}

// A Store is an open data folder. Its methods may be called from any goroutine; see partition.Store.
type Store struct {
	o       Options
	lock    io.Closer
	room    *room
	records *recordlog.Log
	writer  *recordlog.Writer
	index   *index
	cleaner cleaner
	cancel  context.CancelFunc
	running sync.WaitGroup

	identity    Identity   // guarded by mu
	identifying sync.Mutex // held while the identity changes
	anew        bool       // the folder has become another store (BeginAnew), and the disk does not know yet
	isOlder     bool       // this process has proved that the folder is an older copy (NoteOlderCopy)
	process     uint32     // random, in the marks that the folder gets from this process

	counters counters
	onDamage atomic.Pointer[func(*partition.Damage)]

	queue     queue
	syncs     chan *group
	flying    atomic.Int32 // groups that are written and not reported
	fillDue   chan struct{}
	unfilled  int // bytes of small groups since that was woken
	onlySmall int // bytes of groups since the last one that was not small, up to onlySmallBytes
	late      int // how far recent groups speak for the page cache; see noteLate
	saveDue   chan struct{}
	saving    sync.Mutex // held while the index is saved

	mu      sync.Mutex
	closing bool           // nobody enters any more
	users   sync.WaitGroup // who has entered
	dead    error
	died    chan struct{} // closed when dead is set
}

// ErrClosed is what a closed store answers.
var ErrClosed = errors.New("the store is closed")

// Open opens a data folder, or makes one. It fails where another process uses the folder, where a newer version wrote
// it, where it belongs to another node or cluster, or to Apache Kafka or another program, where its index is damaged,
// and where a file is missing that a start has to read.
func Open(o Options) (*Store, error) {
	o.FS, o.Logger = cmp.Or(o.FS, vfs.Default), cmp.Or(o.Logger, log.NewNopLogger())
	o.CacheBytes, o.CleanEvery = cmp.Or(o.CacheBytes, 32<<20), cmp.Or(o.CleanEvery, 10*time.Second)
	s := &Store{
		o: o, room: newRoom(o), syncs: make(chan *group, groupsInFlight), saveDue: make(chan struct{}, 1),
		fillDue: make(chan struct{}, 1), died: make(chan struct{}), process: mathrand.Uint32(),
	}
	s.queue.init()
	s.cleaner.init(s)
	ctx, cancel := context.WithCancel(context.Background())
	s.cancel = cancel
	opened := make(chan error, 1)
	s.running.Go(func() { opened <- s.open(ctx) })
	var err error
	select {
	case err = <-opened:
	case <-s.died: // Pebble would wait for ever
		err = s.Err()
	}
	if err != nil {
		_ = s.Close() // the first error says more
		if isDamage(err) {
			err = fmt.Errorf("%w; see `troupe manual failures`", err)
		} else if errors.Is(err, syscall.ENOSPC) {
			err = fmt.Errorf("%w; free some space on that disk, and start again", err)
		}
		return nil, fmt.Errorf("open data folder %s: %w", o.Dir, err)
	}
	return s, nil
}

func (s *Store) open(ctx context.Context) (err error) {
	if err := s.takeFolder(); err != nil {
		return err
	}
	s.room.size()
	if err := makeDir(s.o.FS, s.path(recordsDir)); err != nil {
		return err
	}
	s.records, err = recordlog.Open(recordlog.Options{
		FS: s.o.FS, Dir: s.path(recordsDir), FileBytes: s.room.file, MakeRoom: s.room.release,
	})
	if err != nil {
		return err
	}
	if err := s.recover(); err != nil {
		return err
	}
	s.prepareFile()
	s.running.Go(s.writeGroups)
	s.running.Go(s.awaitSyncs)
	if err := s.claim(); err != nil {
		return err
	}
	if err := s.raiseFormat(); err != nil {
		return err
	}
	s.running.Go(func() { s.saveWhenDue(ctx) })
	s.running.Go(func() { s.fillWhenDue(ctx) })
	s.running.Go(func() { s.cleaner.run(ctx) })
	s.running.Go(func() { s.watchRoom(ctx) })
	return nil
}

// saveWhenDue saves the index beside the writes, until the store is closed.
func (s *Store) saveWhenDue(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.saveDue:
			_ = s.save() // everybody is told
		}
	}
}

// save makes everything durable in the index that has been reported.
func (s *Store) save() error {
	s.saving.Lock()
	defer s.saving.Unlock()
	if err := s.index.save(); err != nil {
		return err
	}
	return s.index.sync()
}

// closeWithin is how long a dead store may take to close: some of Pebble's goroutines wait for a disk that will not
// come back.
const closeWithin = time.Second

// enter has Close wait for the caller, who says users.Done; once that has begun it returns ErrClosed. Pebble ends the
// process where it is closed while somebody reads, and a node that ends does not wait for its workers.
func (s *Store) enter() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing {
		return ErrClosed
	}
	s.users.Add(1)
	return nil
}

// Close waits for what was handed in, and for whoever uses the store, and closes the folder. Whoever comes later gets
// ErrClosed. A dead store is left as it is where it can't be closed.
func (s *Store) Close() error {
	s.mu.Lock()
	s.closing = true
	s.mu.Unlock()
	s.queue.close()
	s.cancel()
	closed := make(chan error, 1)
	go func() {
		s.running.Wait()
		s.users.Wait()
		closed <- s.closeFiles()
	}()
	select {
	case err := <-closed:
		return err
	case <-s.died:
	}
	select {
	case err := <-closed:
		return err
	case <-time.After(closeWithin):
		return s.Err()
	}
}

// closeFiles saves the index of a store that works, so that the next start has nothing to replay.
func (s *Store) closeFiles() error {
	var errs []error
	if s.writer != nil {
		if s.Err() == nil {
			errs = append(errs, s.sealAtClose())
		}
		errs = append(errs, s.save(), s.writer.Close(), s.cleaner.close())
	}
	if s.index != nil {
		errs = append(errs, s.index.db.Close())
	}
	if s.Err() == nil {
		s.room.leave()
	}
	if s.lock != nil {
		errs = append(errs, s.lock.Close())
	}
	return errors.Join(errs...)
}

// sealAtClose seals the log, and has the index count the seal as applied: the next start need not read it.
func (s *Store) sealAtClose() error {
	if err := cmp.Or(s.writer.Seal(), s.writer.Commit()); err != nil {
		return err
	}
	s.index.applied = s.writer.End()
	return nil
}

// dieOf ends the store where there is an error.
func (s *Store) dieOf(err error) error {
	if err == nil {
		return nil
	}
	return s.die(err)
}

// die makes err the answer to everything from now on. It returns the first error that was given to it.
func (s *Store) die(err error) error {
	s.mu.Lock()
	first := s.dead == nil
	if first {
		s.dead = fmt.Errorf("the disk of the data folder failed: %w", err)
	}
	err = s.dead
	s.mu.Unlock()
	if first {
		close(s.died)
		level.Error(s.o.Logger).Log("msg", "the disk failed; the store takes no more", "dir", s.o.Dir, "err", err)
		if s.o.OnDeath != nil {
			s.o.OnDeath(err)
		}
	}
	return err
}

// Err returns why the store is dead, nil where it is not.
func (s *Store) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.dead
}
