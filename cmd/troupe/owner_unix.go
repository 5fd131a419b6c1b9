//go:build unix

package main

import (
	"io/fs"
	"os"
	"syscall"
)

// isOwner tells whether a file belongs to the user of this process.
func isOwner(file fs.FileInfo) bool { return int(file.Sys().(*syscall.Stat_t).Uid) == os.Geteuid() }
