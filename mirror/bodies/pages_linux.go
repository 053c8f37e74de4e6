package bodies

import (
	"fmt"
	"os"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

// isCached reports whether the page cache has a part of a file, which must begin with a page. The mapping is never read.
func isCached(file *os.File, from, length int64) (cached bool, err error) {
	err = control(file, func(fd int) error {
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

// readOnce prepares a read that displaces nothing from the page cache. The kernel reads no further than
// the part, and does not count its pages as used. If the part was not cached, restore drops it again.
func readOnce(file *os.File, from, length int64) (restore func()) {
	advise := func(advice int) {
		_ = control(file, func(fd int) error { return unix.Fadvise(fd, from, length, advice) }) // the read works without it
	}
	advise(unix.FADV_RANDOM)
	advise(unix.FADV_NOREUSE)
	if cached, err := isCached(file, from, length); cached || err != nil {
		return func() {}
	}
	advise(unix.FADV_WILLNEED) // the disk gets one request, and not one for each piece
	return func() { advise(unix.FADV_DONTNEED) }
}
