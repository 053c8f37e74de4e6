package store

import (
	"io/fs"
	"syscall"

	"golang.org/x/sys/unix"
)

// statFileSystem returns the zero value if the file system does not tell.
func statFileSystem(dir string) fileSystem {
	var s unix.Statfs_t
	if unix.Statfs(dir, &s) != nil {
		return fileSystem{}
	}
	return fileSystem{block: int64(s.Frsize), inodes: int64(s.Files), freeInodes: int64(s.Ffree)}
}

// spaceOf returns what a file takes on the disk. That includes the space which Pebble reserves beyond the end of a WAL.
func spaceOf(info fs.FileInfo) int64 {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return s.Blocks * 512
	}
	return info.Size()
}
