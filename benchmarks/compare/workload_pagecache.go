package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// cacheFiles reads the files of a workload's server, so that the kernel has them in its page cache.
// Some systems evict pages that were unused for a while, however much memory is free. That would
// cost a side the more, the earlier it was filled.
func (w workload) cacheFiles(b *bench, server *process) error {
	if w.names == 0 {
		return nil
	}
	_, err := readFiles(b.dir, server.cmd.Process.Pid)
	return err
}

// readFiles reads the files below a directory, and those without a name that a process has open.
// It returns their bytes.
func readFiles(dir string, pid int) (total int64, err error) {
	read := func(path string) error {
		f, err := os.Open(path)
		if err != nil {
			return unlessGone(err)
		}
		defer f.Close()
		n, err := io.Copy(io.Discard, f)
		total += n
		return err
	}
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return unlessGone(err)
		}
		return read(path)
	})
	open, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // the pattern is well formed
	for _, path := range open {
		if isNameless(path) {
			err = errors.Join(err, read(path))
		}
	}
	return total, err
}

func isNameless(path string) bool {
	var s syscall.Stat_t
	return syscall.Stat(path, &s) == nil && s.Mode&syscall.S_IFMT == syscall.S_IFREG && s.Nlink == 0
}

// unlessGone drops the error about a file that the server has just deleted.
func unlessGone(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
