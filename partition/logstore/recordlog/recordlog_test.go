package recordlog

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"troupe/partition/kafka"
	"troupe/partition/record"
)

const testFileBytes = 32 << 10

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, fs vfs.FS, dir string) *Log {
	t.Helper()
	l, err := Open(Options{FS: fs, Dir: dir, FileBytes: testFileBytes, MakeRoom: func() bool { return false }})
	check(t, err)
	return l
}

// scan returns the indexes of all frames, each write's in a list. A lost write is an error.
func scan(l *Log) (writes [][]uint64, end Position, err error) {
	end, err = l.Scan(0, 0, func(write []Frame) error {
		var indexes []uint64
		for _, f := range write {
			if want := frame(f.Index, len(f.Data)); !bytes.Equal(f.Data, want.Data) {
				return fmt.Errorf("frame %d has other data", f.Index)
			}
			indexes = append(indexes, f.Index)
		}
		writes = append(writes, indexes)
		return nil
	}, func(loss Loss) error { return loss.Err })
	return writes, end, err
}

func resume(t *testing.T, l *Log) (*Writer, [][]uint64) {
	t.Helper()
	writes, end, err := scan(l)
	check(t, err)
	w, err := l.Resume(end)
	check(t, err)
	return w, writes
}

func frame(index uint64, dataBytes int) Frame {
	return Frame{Kind: Command, Partition: 7, Index: index, Data: bytes.Repeat([]byte{byte(index)}, dataBytes)}
}

// commit makes one write durable.
func commit(t *testing.T, w *Writer, frames ...Frame) []Frame {
	t.Helper()
	check(t, w.Append(frames), w.Commit())
	return frames
}

func overwrite(t *testing.T, l *Log, at Position, with []byte) {
	t.Helper()
	file, _ := l.FileOf(at)
	f, err := l.o.FS.OpenReadWrite(l.path(file.Name()), vfs.WriteCategoryUnspecified)
	check(t, err)
	_, err = f.WriteAt(with, int64(at-file.Base))
	check(t, err, f.Close())
}

// Frames of every length are read where they were put, in one file or over several, and are found again in order.
func TestWriteReadScan(t *testing.T) {
	for dir, fs := range map[string]vfs.FS{"": vfs.NewMem(), t.TempDir(): vfs.Default} {
		l := open(t, fs, dir)
		w, _ := resume(t, l)
		var places []Place
		var data []byte
		lengths := []int{0, 1, 7, 8, 9, blockBytes - headerBytes, 3000, 20_000, 20_000, 3 * testFileBytes, 5}
		for i, n := range lengths {
			check(t, l.Prepare())
			f := commit(t, w, frame(uint64(i), n))[0]
			places, data = append(places, f.Place()), append(data, f.Data...)
		}
		got, frames, err := l.Read([]byte("before"), places)
		if check(t, err, w.Close()); string(got) != "before"+string(data) || len(frames) != len(lengths) {
			t.Fatalf("%d frames with %d bytes", len(frames), len(got))
		}
		for i, f := range frames {
			if want := frame(uint64(i), lengths[i]); f.Index != want.Index || !bytes.Equal(f.Data, want.Data) {
				t.Errorf("frame %d has index %d and %d bytes", i, f.Index, len(f.Data))
			}
		}
		if _, writes := resume(t, open(t, fs, dir)); len(writes) != len(lengths) || len(l.Files(0)) != 4 {
			t.Errorf("%v in %d files", writes, len(l.Files(0)))
		}
	}
}

// Whichever blocks a crash keeps of what was not synced, a beginning of the writes comes back, each one whole. What lay
// behind it does not come back after the next crash either.
func TestTornTail(t *testing.T) {
	lengths := map[int]bool{}
	for seed := range uint64(50) {
		fs, r := vfs.NewCrashableMem(), rand.New(rand.NewPCG(seed, 0))
		w, _ := resume(t, open(t, fs, ""))
		commit(t, w, frame(0, 100))
		for i := uint64(1); i < 7; i += 2 {
			check(t, w.Append([]Frame{frame(i, 3000), frame(i+1, 3000)}))
			_, err := w.Flush()
			check(t, err)
		}
		fs = fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 80, RNG: r})
		w, writes := resume(t, open(t, fs, ""))
		all := [][]uint64{{0}, {1, 2}, {3, 4}, {5, 6}}
		if len(writes) == 0 || fmt.Sprint(writes) != fmt.Sprint(all[:len(writes)]) {
			t.Fatalf("seed %d: %v", seed, writes)
		}
		lengths[len(writes)] = true
		commit(t, w, frame(9, 3000), frame(10, 3000))
		_, again := resume(t, open(t, fs.CrashClone(vfs.CrashCloneCfg{}), ""))
		if want := append(writes, []uint64{9, 10}); fmt.Sprint(again) != fmt.Sprint(want) {
			t.Fatalf("seed %d: then %v, want %v", seed, again, want)
		}
	}
	if len(lengths) != 4 {
		t.Errorf("the crashes have left only %v writes", lengths)
	}
}

// A changed byte is found wherever it lies. A batch of which only the records are damaged keeps its place in the log.
func TestDamage(t *testing.T) {
	var b record.Builder
	b.Add(record.Record{Value: []byte("one espresso")})
	batch, err := b.Build()
	check(t, err)
	for _, behind := range []int{100, testFileBytes} { // in the newest file, and in the one before
		for at := range Position(headerBytes + len(batch)) {
			fs := vfs.NewMem()
			l := open(t, fs, "")
			w, _ := resume(t, l)
			f := commit(t, w, Frame{Kind: Batch, Index: 1, Data: batch})[0]
			commit(t, w, frame(2, behind))
			overwrite(t, l, f.Position+at, []byte{0xa5})
			if _, _, err := l.Read(nil, []Place{f.Place()}); !errors.Is(err, ErrDamaged) {
				t.Errorf("byte %d is read with %v", at, err)
			}
			writes := 0
			_, err := open(t, fs, "").Scan(0, 0, func([]Frame) error { writes++; return nil },
				func(loss Loss) error { return loss.Err })
			if at >= headerBytes+record.HeaderSize {
				if err != nil || writes != 2 {
					t.Errorf("byte %d is scanned with %d writes and %v", at, writes, err)
				}
			} else if !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "byte 0") {
				t.Errorf("byte %d is scanned with %v", at, err)
			}
		}
	}
}

// Wherever a block is damaged, every write is found again or is said to be lost, with its partition.
func TestRostersNameWhatIsLost(t *testing.T) {
	const writes, fileBytes = 300, 1 << 20
	r, disk := rand.New(rand.NewPCG(1, 0)), vfs.NewCrashableMem()
	l, err := Open(Options{FS: disk, FileBytes: fileBytes})
	check(t, err)
	w, _ := resume(t, l)
	var all []listing
	for i := range uint64(writes) {
		frames := []Frame{frame(i, r.IntN(300)), frame(i, []int{0, 100, 100, 100, 100, 100, 9000}[r.IntN(7)])}
		frames[0].Partition = kafka.PartitionNumber(r.IntN(1000))
		frames[1].Partition = frames[0].Partition
		if check(t, w.Append(frames)); i%3 == 2 {
			check(t, w.Commit())
		}
		all = append(all, listing{frames[0].Position, frames[0].Partition})
	}
	check(t, w.Seal(), w.Commit())
	for at := all[0].position; at < all[writes-1].position-blockBytes; at += blockBytes {
		l, err := Open(Options{FS: disk.CrashClone(vfs.CrashCloneCfg{}), FileBytes: fileBytes})
		check(t, err)
		overwrite(t, l, at, bytes.Repeat([]byte{0xa5}, blockBytes))
		var found []listing
		lost, isAnonymous := 0, false
		_, err = l.Scan(0, 0, func(write []Frame) error {
			if len(write) != 2 {
				t.Errorf("a write has %d frames", len(write))
			}
			found = append(found, listing{write[0].Position, write[0].Partition})
			return nil
		}, func(loss Loss) error {
			lost, isAnonymous = lost+1, loss.IsAnonymous
			found = append(found, listing{loss.Position, loss.Partition})
			return nil
		})
		if check(t, err); lost == 0 || isAnonymous || !slices.Equal(found, all) {
			t.Errorf("damage at %d of %d: %d writes are found, %d of them lost; anonymous: %v",
				at, w.End(), len(found), lost, isAnonymous)
		}
	}
}

// A file that is missing is no end of the log.
func TestMissingFile(t *testing.T) {
	for missing := range 2 {
		fs := vfs.NewMem()
		l := open(t, fs, "")
		w, _ := resume(t, l)
		var places []Place
		for i := range uint64(3) {
			places = append(places, commit(t, w, frame(i, 20_000))[0].Place())
		}
		check(t, fs.Remove(l.Files(0)[missing].Name()))
		if _, _, err := scan(open(t, fs, "")); !errors.Is(err, ErrDamaged) {
			t.Errorf("without file %d: %v", missing, err)
		}
		if _, _, err := l.Read(nil, places); !errors.Is(err, ErrDamaged) {
			t.Errorf("file %d is read with %v", missing, err)
		}
	}
}

// Two freed files are used again, and their old frames are not part of the log, though one begins where it ends.
func TestReuse(t *testing.T) {
	fs := vfs.NewMem()
	l := open(t, fs, "")
	w, _ := resume(t, l)
	for len(l.Files(0)) < 4 {
		check(t, w.Append([]Frame{frame(1, 1024-headerBytes)}))
	}
	commit(t, w, frame(2, 30_000))
	for _, f := range l.Files(0)[:3] {
		check(t, l.Free(f, true, nil))
	}
	if names, _ := fs.List(""); len(names) != 3 || len(l.spares) != 2 {
		t.Fatalf("%v, of which %d are spares", names, len(l.spares))
	}
	commit(t, w, frame(3, blockBytes-headerBytes))
	l = open(t, fs, "")
	newest, frames := l.Files(0)[1], 0
	end, err := l.Scan(newest.Base, 0, func([]Frame) error { frames++; return nil }, nil)
	if err != nil || frames != 1 || end != newest.Base+blockBytes || newest.Bytes <= blockBytes {
		t.Errorf("%d frames in %+v, up to %d: %v", frames, newest, end, err)
	}
}

// A file that is not kept is given back step by step, with a rest after each.
func TestFreeInSteps(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("skipped: files are only truncated on Linux")
	}
	dir := t.TempDir()
	l := open(t, vfs.Default, dir)
	w, _ := resume(t, l)
	commit(t, w, frame(1, 3*deleteStepBytes))
	check(t, w.Close())
	f := l.Files(0)[0]
	left := f.Bytes
	check(t, l.Free(f, false, func(bytes int64) {
		left -= bytes
		if info, err := os.Stat(filepath.Join(dir, f.Name())); err != nil || info.Size() != left {
			t.Errorf("the file is not left with %d bytes: %v, %v", left, info, err)
		}
	}))
	if names, _ := os.ReadDir(dir); len(names) > 0 || left > deleteStepBytes {
		t.Errorf("%d bytes were deleted at once, and %v is left", left, names)
	}
}

// Zeros go into a spare step by step from its beginning, and never into a file that has become one of the log.
func TestFillSpare(t *testing.T) {
	dir := t.TempDir()
	l := open(t, vfs.Default, dir)
	if check(t, l.Prepare()); l.cantAllocate {
		t.Skip("skipped: this file system allocates nothing ahead")
	}
	path := filepath.Join(dir, l.spares[0].name)
	check(t, os.WriteFile(path, bytes.Repeat([]byte{1}, testFileBytes), 0o600), l.FillSpare(blockBytes),
		l.FillSpare(blockBytes))
	got, err := os.ReadFile(path)
	if check(t, err); len(got) != testFileBytes || bytes.IndexByte(got, 1) != 2*blockBytes {
		t.Errorf("%d of %d bytes are zeros", bytes.IndexByte(got, 1), len(got))
	}
	w, _ := resume(t, l)
	commit(t, w, frame(1, 3*blockBytes))
	check(t, l.FillSpare(testFileBytes), w.Close())
	if writes, _, err := scan(l); len(writes) != 1 || err != nil {
		t.Errorf("the log has %v: %v", writes, err)
	}
}

// A sync that has failed is not tried again: the disk may have dropped what it was to write.
func TestFailedSyncStays(t *testing.T) {
	failure := error(syscall.EIO)
	w, _ := resume(t, open(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) (err error) {
		if op.Kind == errorfs.OpFileSyncData {
			err, failure = failure, nil
		}
		return err
	})), ""))
	check(t, w.Append([]Frame{frame(1, 10)}))
	for range 2 {
		if err := w.Commit(); !errors.Is(err, syscall.EIO) || w.IsSynced(w.End()) {
			t.Errorf("%v", err)
		}
	}
}

// What a killed process has written and not synced counts once the next one has found it, after a loss of power too.
func TestScanMakesDurable(t *testing.T) {
	fs := vfs.NewCrashableMem()
	w, _ := resume(t, open(t, fs, ""))
	check(t, w.Append([]Frame{frame(1, 10)}))
	_, err := w.Flush()
	check(t, err)
	_, found := resume(t, open(t, fs, ""))
	if _, again := resume(t, open(t, fs.CrashClone(vfs.CrashCloneCfg{}), "")); len(found) != 1 || len(again) != 1 {
		t.Errorf("%v, and then %v", found, again)
	}
}
