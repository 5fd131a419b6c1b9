//go:build !linux

package recordlog

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Files go through the page cache here, and grow as they are written.

func bypassPageCache(vfs.File) {}

func isCached(vfs.File, int64) bool { return false }

func allocate(vfs.File, int64) error { return errors.ErrUnsupported }

func truncate(vfs.File, int64) error { return errors.ErrUnsupported }
