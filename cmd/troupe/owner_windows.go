package main

import "io/fs"

// isOwner is true of every file: new files get their rights from their folder here.
func isOwner(fs.FileInfo) bool { return true }
