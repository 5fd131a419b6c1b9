package recordlog

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"
)

// bypassPageCache turns O_DIRECT on. A file that refuses it is written and read through the page cache.
func bypassPageCache(f vfs.File) {
	if flags, err := unix.FcntlInt(f.Fd(), unix.F_GETFL, 0); err == nil {
		_, _ = unix.FcntlInt(f.Fd(), unix.F_SETFL, flags|unix.O_DIRECT)
	}
}

// isCached tells whether a byte of a file can be read without the disk; false where the system does not say.
func isCached(f vfs.File, offset int64) bool {
	var b [1]byte
	n, err := unix.Preadv2(int(f.Fd()), [][]byte{b[:]}, offset, unix.RWF_NOWAIT)
	return err == nil && n == 1
}

// allocate makes a file so long, with space for all of it. Unlike vfs.File.Preallocate it sets the size, too: a write
// that changes the size makes its sync wait for the file system's journal.
func allocate(f vfs.File, bytes int64) error {
	err := unix.Fallocate(int(f.Fd()), 0, 0, bytes)
	if errors.Is(err, unix.EBADF) { // it is no file of the operating system
		return errors.ErrUnsupported
	}
	return err
}

func truncate(f vfs.File, bytes int64) error { return unix.Ftruncate(int(f.Fd()), bytes) }
