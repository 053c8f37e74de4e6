package pagecache

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// Has reports whether the page cache has all of a part of a file.
func Has(file *os.File, from, length int64) (cached bool, err error) {
	var v View
	defer v.Close()
	return v.Has(file, from, length)
}

// NoReadahead makes reads through a descriptor fetch only the pages that they ask for.
func NoReadahead(file *os.File) { advise(file, 0, 0, unix.FADV_RANDOM) }

// Fetch begins to read a part of a file. The disk gets one request, and not one for each piece.
func Fetch(file *os.File, from, length int64) { advise(file, from, length, unix.FADV_WILLNEED) }

// Drop evicts the pages of a part of a file, except those that are dirty or in use.
func Drop(file *os.File, from, length int64) { advise(file, from, length, unix.FADV_DONTNEED) }

func advise(file *os.File, from, length int64, advice int) {
	_ = Control(file, func(fd int) error { return unix.Fadvise(fd, from, length, advice) }) // reads work without it
}

// Control calls f with the descriptor of a file, unless the file is closed.
func Control(file *os.File, f func(fd int) error) error {
	raw, err := file.SyscallConn()
	if err != nil {
		return err
	}
	closed := raw.Control(func(fd uintptr) { err = f(int(fd)) })
	return errors.Join(closed, err)
}
