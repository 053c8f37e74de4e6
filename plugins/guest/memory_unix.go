//go:build unix

package guest

import (
	"math"

	"golang.org/x/sys/unix"
)

// reserve returns an empty slice whose capacity has addresses, but no memory yet.
func reserve(size uint64) (b []byte, ok bool) {
	b, err := unix.Mmap(-1, 0, int(min(size, math.MaxInt32)), unix.PROT_NONE, unix.MAP_PRIVATE|unix.MAP_ANON)
	return b[:0], err == nil
}

// commit makes a part of what was reserved usable.
func commit(b []byte) bool {
	return len(b) == 0 || unix.Mprotect(b, unix.PROT_READ|unix.PROT_WRITE) == nil
}

func release(b []byte) { _ = unix.Munmap(b) }
