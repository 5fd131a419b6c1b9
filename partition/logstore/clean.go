package logstore

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/go-kit/log/level"

	"troupe/partition/logstore/recordlog"
)

const (
	// generations is how many there are of files. The last one is for entries that are about to end. What survives in
	// the one before stays in it.
	generations      = 8
	endingGeneration = generations - 1
	// filesAtOnce is how many files a round sorts, or fills with entries of an earlier format: about 100 MB/s.
	filesAtOnce = 10
	// dumpsFreed is how many times its size a new dump has to let go, unless space is wanted: then once is enough.
	dumpsFreed = 50
	// damagedRounds is after how many rounds damaged files are tried again, so that replicas hear of the damage again.
	damagedRounds = 60
	// dumpCheckRounds is after how many rounds the dump is read through again: a day's.
	dumpCheckRounds = 8640
	// roundMax is how long a round goes on copying. The next one sees what has become empty since.
	roundMax = 10 * time.Second
	// looksOfARound is how often in a round's time a log that grows fast is looked at for empty files (freeEmpty).
	looksOfARound = 10
	// quietBytes is two blocks. A log that grows by less in a round is quiet, and its index is saved (survey).
	quietBytes = 8 << 10
)

// A cleaner gives back the space of what the index no longer points to. It frees the files in which nothing is needed,
// and first copies away what is needed of files that are mostly waste.
//
// The log is in the order of time. So where all topics are kept equally long, retention empties whole files. Where
// they are not, the survivors of a file are copied to the next generation, apart from younger data. They are copied
// again only when some among them end in their turn: a byte is copied once for each retention that is shorter than
// its own, and seldom once more. What is left in a file of a partition that is ending there is copied to a generation
// of its own. A retention is how long data lives: one retention.bytes is several for partitions that are written at
// different rates. A full disk is an exception: there nearly every file with waste is copied.
type cleaner struct {
	store     *Store
	fetched   fetchCounts
	damagedAt atomic.Uint64 // the position of the last damaged entry that was met in generation 0

	round    sync.Mutex // held during a round, and guards surveyed
	mu       sync.Mutex // held by who copies entries or frees a file
	rounds   int
	surveyed recordlog.Position // where the log ended at the last survey
	copiers  map[int]*recordlog.Writer
	moves    []recordlog.Frame // of runs that are copied, and not yet moved in the index
	buffer   []byte
	step     step

	dump           dump
	isIndexDamaged bool                        // so that no dump can be made of it
	damaged        map[recordlog.Position]bool // files that can't be emptied
	dueAfterDrop   map[recordlog.Position]bool // files that are to be cleaned because of a drop
	hasOld         bool                        // there may be rows of an earlier format
}

func (c *cleaner) init(s *Store) {
	c.store, c.copiers, c.hasOld = s, map[int]*recordlog.Writer{}, true
	c.damaged, c.dueAfterDrop = map[recordlog.Position]bool{}, map[recordlog.Position]bool{}
}

// run cleans on a timer, and at each look at a full disk, until the store is closed.
func (c *cleaner) run(ctx context.Context) {
	s := c.store
	if s.o.CleanEvery < 0 {
		return
	}
	rounds, looks := time.NewTicker(s.o.CleanEvery), time.NewTicker(max(1, s.o.CleanEvery/looksOfARound))
	defer rounds.Stop()
	defer looks.Stop()
	for {
		work := s.Clean
		select {
		case <-ctx.Done():
			return
		case <-rounds.C:
		case <-s.room.hunger:
		case <-looks.C:
			work = s.freeEmpty
		}
		if err := work(ctx); err != nil && ctx.Err() == nil && s.Err() == nil && !errors.Is(err, ErrClosed) {
			level.Warn(s.o.Logger).Log("msg", "space could not be given back", "err", err)
		}
	}
}

// Clean gives back the space of entries that are not needed any more, as far as that is worth it. What a lack of space
// or damaged data keeps it from is tried again by the next call; a disk that fails ends the store.
func (s *Store) Clean(ctx context.Context) error {
	s.cleaner.round.Lock()
	defer s.cleaner.round.Unlock()
	errBegin := s.withCleaner(func(c *cleaner) error {
		if c.rounds++; c.rounds%damagedRounds == 0 {
			clear(c.damaged)
		}
		return errors.Join(s.seal(), c.settle(c.dumpPastDamage()), c.settle(c.checkDump()))
	})
	return errors.Join(errBegin, s.freeFiles(ctx, roundMax), s.withCleaner(func(c *cleaner) error {
		defer func() { c.buffer = nil }()
		return errors.Join(c.settle(c.sortFetched(ctx)), c.settle(c.moveOld(ctx)))
	}))
}

// freeEmpty frees the files that need no copy, where a file's worth was written since the cleaner last looked. At 100
// MB/s a round's time would add a gigabyte to the disk's use, and all but two of its files could not be used again.
func (s *Store) freeEmpty(ctx context.Context) error {
	s.cleaner.round.Lock()
	defer s.cleaner.round.Unlock()
	if int64(s.index.appliedUpto()-s.cleaner.surveyed) < s.records.FileBytes() {
		return nil
	}
	return s.freeFiles(ctx, 0)
}

// freeFiles chooses files and frees one after the other, so that Mend need not wait for all of them. After copyFor it
// stops with the next file that had to be copied; with 0 it copies none.
func (s *Store) freeFiles(ctx context.Context, copyFor time.Duration) error {
	var victims []usage
	if err := s.withCleaner(func(c *cleaner) (err error) {
		victims, err = c.choose(copyFor > 0)
		return c.settle(err)
	}); err != nil {
		return err
	}
	until := time.Now().Add(copyFor)
	for _, v := range victims {
		err := s.withCleaner(func(c *cleaner) error { return c.settle(c.passOver(v.File, c.free(ctx, v))) })
		if err = cmp.Or(err, ctx.Err()); err != nil || v.live > 0 && time.Now().After(until) {
			return err
		}
	}
	return nil
}

// withCleaner lets one caller at a time copy entries and free files.
func (s *Store) withCleaner(do func(*cleaner) error) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.users.Done()
	s.cleaner.mu.Lock()
	defer s.cleaner.mu.Unlock()
	if err := s.Err(); err != nil {
		return err
	}
	return do(&s.cleaner)
}

// settle deals with an error of the cleaner. Copies that the index does not know are waste, and their files are closed.
func (c *cleaner) settle(err error) error {
	if err == nil {
		return nil
	}
	c.moves = nil
	_ = c.close() // nothing that is needed is unsynced
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, ErrClosed) || errors.Is(err, context.Canceled) ||
		errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return c.store.unread(err)
}

// close closes the files to which the cleaner copies.
func (c *cleaner) close() (err error) {
	for _, w := range c.copiers {
		err = errors.Join(err, w.Close())
	}
	clear(c.copiers)
	return err
}

// choose returns the files that this round is to free.
func (c *cleaner) choose(mayCopy bool) ([]usage, error) {
	if err := c.survey(); err != nil {
		return nil, err
	}
	files := c.files()
	live, waste := sum(files)
	c.store.counters.liveBytes.Store(live)
	c.store.counters.wasteBytes.Store(waste)
	victims, isUrgent := chooseVictims(files, c.store.room.isFull())
	return c.keepForDump(slices.DeleteFunc(victims, func(v usage) bool { return v.live > 0 && !mayCopy }), isUrgent)
}

// passOver returns an error that was met in a file, unless it is damage. Then the file is left alone for a while, or
// until something is mended, or nothing in the file is needed any more.
func (c *cleaner) passOver(f recordlog.File, err error) error {
	if !isDamage(err) {
		return err
	}
	if !c.damaged[f.Base] {
		level.Error(c.store.o.Logger).Log("msg", "the store holds damaged data, which keeps a file from being cleaned",
			"file", f.Name(), "err", err)
	}
	c.damaged[f.Base] = true
	return nil
}

// survey brings the index's count of live bytes up to date, and notes the files of which a drop has taken much.
func (c *cleaner) survey() error {
	s := c.store
	// The last block of a quiet log may be lost together with the sync point in it. Then only the index knows of the
	// writes there.
	saved, applied := s.index.savedUpto(), s.index.appliedUpto()
	isQuiet := saved < applied && applied-c.surveyed < quietBytes
	c.surveyed = applied
	if proper := s.records.Files(0); isQuiet || len(proper) > 0 && saved < proper[len(proper)-1].Base {
		if err := s.save(); err != nil {
			return err
		}
	}
	if err := s.index.sweep(); err != nil {
		return err
	}
	before, err := s.index.recount()
	if before == nil || err != nil {
		return err
	}
	after := s.index.liveBytes()
	for base, bytes := range before { // the newest file too, whose turn comes later
		if f, _ := s.records.FileOf(base); shareOf(f, bytes-after[base]) >= droppedShareMin {
			c.dueAfterDrop[base] = true
		}
	}
	for _, f := range c.files() {
		if f.wasteShare() >= wasteAfterDropOrStart {
			c.dueAfterDrop[f.Base] = true
		}
	}
	return nil
}

// files returns those that no partition writes to and no restart needs, oldest first.
func (c *cleaner) files() (files []usage) {
	s := c.store
	proper, saved := s.records.Files(0), s.index.savedUpto()
	live := s.index.liveBytes() // after saved, so that it has the runs before that position
	for i := 0; i+1 < len(proper) && proper[i+1].Base <= saved; i++ {
		files = append(files, usage{File: proper[i], next: proper[i+1].Base})
	}
	for generation := 1; generation < generations; generation++ {
		for _, f := range s.records.Files(generation) {
			files = append(files, usage{File: f})
		}
	}
	for i, f := range files {
		files[i].live = live[f.Base]
		// A file that was open at the drop may have grown since.
		files[i].isDueAfterDrop = c.dueAfterDrop[f.Base] && files[i].wasteShare() >= droppedShareMin
	}
	return slices.DeleteFunc(files, func(f usage) bool { return c.damaged[f.Base] && f.live > 0 })
}

// keepForDump renews the dump where that pays, and returns the victims that it does not need. On a disk without room
// for another dump the space is worth more than the dump. Of an index that is damaged the dump is worth more.
func (c *cleaner) keepForDump(victims []usage, isUrgent bool) ([]usage, error) {
	if !c.dump.exists() {
		if !c.store.room.hasPlenty(0) {
			return victims, nil
		}
		_, err := c.renewDump()
		return victims, err
	}
	isNeeded := func(v usage) bool { return v.next > c.dump.upto }
	gain := int64(0)
	for _, v := range victims {
		if isNeeded(v) {
			gain += v.waste()
		}
	}
	if gain < c.dump.bytes || gain < dumpsFreed*c.dump.bytes && !isUrgent {
		return slices.DeleteFunc(victims, isNeeded), nil
	}
	if ok, err := c.renewDump(); ok || err != nil {
		return victims, err
	}
	if c.isIndexDamaged = c.isIndexDamaged || c.store.isIndexDamaged(); c.isIndexDamaged {
		return slices.DeleteFunc(victims, isNeeded), nil
	}
	return victims, c.removeDump()
}

// free copies what is needed of a file, and frees it.
func (c *cleaner) free(ctx context.Context, v usage) error {
	s, generation := c.store, v.Base.Generation()
	if w := c.copiers[generation]; w != nil && w.Writes(v.File) {
		if w.End() > v.Base+recordlog.Position(v.Bytes) { // it has got more since it was chosen
			return nil
		}
		delete(c.copiers, generation)
		if err := w.Close(); err != nil {
			return err
		}
	}
	if v.live > 0 {
		if !s.room.makeRoom(v.live) {
			return syscall.ENOSPC
		}
		if err := c.empty(ctx, v); err != nil {
			return err
		}
	}
	if isEmpty, err := s.index.forget(v.File); !isEmpty {
		return err
	}
	if err := s.index.sync(); err != nil { // the position of a restart lies after the file, after a crash too
		return err
	}
	s.index.awaitViews()
	delete(c.damaged, v.Base)
	delete(c.dueAfterDrop, v.Base)
	c.beginStep()
	keep := !s.room.isFull() // a spare would give no room for the next copies
	return s.records.Free(v.File, keep, func(bytes int64) {
		c.step.bytes += bytes
		_ = c.pace(ctx) // all copies are durable
	})
}
