package pagecache

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Has reports whether the page cache has all of a part of a file. The mapping is never read.
func Has(file *os.File, from, length int64) (cached bool, err error) {
	before := from % int64(os.Getpagesize())
	from, length = from-before, length+before
	err = Control(file, func(fd int) error {
		mapped, err := unix.Mmap(fd, from, int(length), unix.PROT_NONE, unix.MAP_SHARED)
		if err != nil {
			return fmt.Errorf("mmap is refused: %w", err)
		}
		defer unix.Munmap(mapped)
		pages := make([]byte, (len(mapped)-1)/os.Getpagesize()+1)
		_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&mapped[0])), uintptr(length), uintptr(unsafe.Pointer(&pages[0])))
		if errno != 0 {
			return fmt.Errorf("mincore is refused: %w", errno)
		}
		cached = !slices.ContainsFunc(pages, func(page byte) bool { return page&1 == 0 })
		return nil
	})
	return cached, err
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
