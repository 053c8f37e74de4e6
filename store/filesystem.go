package store

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// ZFS and NFS report the size of their largest transfer as a block, and give a short file much less.
	usualBlock, largestBlock = 4 << 10, 64 << 10

	// The files of bodies leave a reserve of inodes to Pebble. With less than half of it, the disk is full.
	leastInodes, mostInodes, inodesPart = 128, 1024, 16

	// The directory inodeBallastName has empty files, and is deleted with the ballast. They are enough for Pebble to open.
	inodeBallastName, inodeBallastFiles = "ballast-inodes", 32
)

// A fileSystem has the facts that [vfs.DiskUsage] lacks.
type fileSystem struct {
	block              int64 // 0: not known
	inodes, freeInodes int64 // 0 inodes: there is no limit, as on Btrfs
}

// fileSystemOf returns a function that measures the file system of a directory.
func fileSystemOf(fs vfs.FS, dir string) func() fileSystem {
	if vfs.Root(fs) != vfs.Default {
		return func() fileSystem { return fileSystem{block: 1} }
	}
	return func() fileSystem { return statFileSystem(dir) }
}

func (f fileSystem) inodeReserve() int64 {
	return min(max(f.inodes/inodesPart, leastInodes), mostInodes)
}

// lacksInodes reports whether the disk counts as full. One that does so already needs a margin to recover.
func (f fileSystem) lacksInodes(isFull bool) bool {
	least := f.inodeReserve() / 2
	if isFull {
		least += inodeBallastFiles / 2
	}
	return f.inodes > 0 && f.freeInodes < least
}

func (f fileSystem) fitsInodeBallast() bool {
	return f.inodes > 0 && f.freeInodes > f.inodeReserve()/2+inodeBallastFiles
}

// BlockSize returns the unit in which the file system gives space to the files of [Store.ShareWith].
func (s *Store) BlockSize() int64 {
	s.room.mu.Lock()
	defer s.room.mu.Unlock()
	if block := s.room.system.block; block > 0 && block <= largestBlock {
		return block
	}
	return usualBlock
}

// SpareInodes returns how many more such files there may be, which is negative if some should go. It asks the file
// system each time, because a second of misses can use up the reserve.
func (s *Store) SpareInodes() int64 {
	f := s.room.measure()
	if f.inodes <= 0 {
		return math.MaxInt64
	}
	return f.freeInodes - f.inodeReserve()
}

// makeInodeBallast makes empty files, and deletes them again if it cannot make all.
func makeInodeBallast(fs vfs.FS, path string) error {
	err := fs.MkdirAll(path, 0o700)
	for i := 0; i < inodeBallastFiles && err == nil; i++ {
		var f vfs.File
		if f, err = fs.Create(fs.PathJoin(path, strconv.Itoa(i)), vfs.WriteCategoryUnspecified); err == nil {
			err = f.Close()
		}
	}
	if err != nil {
		return errors.Join(err, fs.RemoveAll(path))
	}
	return nil
}

// isShortage reports whether an error says nothing about the files, only that space, inodes, a quota, descriptors or memory have run out.
func isShortage(err error) bool {
	shortages := []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM}
	return slices.ContainsFunc(shortages, func(shortage error) bool { return errors.Is(err, shortage) })
}
