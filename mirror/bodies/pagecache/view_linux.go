package pagecache

import (
	"fmt"
	"os"
	"slices"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A View answers repeated questions about one file. The kernel answers only for a mapping, and to make one costs
// four times as much as the answer. So the view keeps its last one, which is never read and takes no resident memory.
// It is safe for concurrent use, and its zero value is ready.
type View struct {
	mu     sync.Mutex // protects the fields below
	mapped []byte
	from   int64  // where the mapping begins in the file
	pages  []byte // has room for an answer
}

// Has is [Has]. Each call must name the same file.
func (v *View) Has(file *os.File, from, length int64) (cached bool, err error) {
	pageSize := int64(os.Getpagesize())
	before := from % pageSize
	from -= before
	length += before
	v.mu.Lock()
	defer v.mu.Unlock()
	isMapped := v.mapped != nil && v.from <= from && from+length <= v.from+int64(len(v.mapped))
	if !isMapped {
		if err := v.mapLocked(file, from, length); err != nil {
			return false, err
		}
	}
	count := int((length-1)/pageSize + 1)
	v.pages = slices.Grow(v.pages[:0], count)[:count]
	part := unsafe.SliceData(v.mapped[from-v.from:])
	_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(part)), uintptr(length), uintptr(unsafe.Pointer(&v.pages[0])))
	if errno != 0 {
		return false, fmt.Errorf("mincore is refused: %w", errno)
	}
	return !slices.ContainsFunc(v.pages, func(page byte) bool { return page&1 == 0 }), nil
}

func (v *View) mapLocked(file *os.File, from, length int64) error {
	v.unmapLocked()
	return Control(file, func(fd int) error {
		mapped, err := unix.Mmap(fd, from, int(length), unix.PROT_NONE, unix.MAP_SHARED)
		if err != nil {
			return fmt.Errorf("mmap is refused: %w", err)
		}
		v.mapped, v.from = mapped, from
		return nil
	})
}

// Close ends the mapping, which would keep the room of a deleted file. Close the file first if a call of
// [View.Has] may still come.
func (v *View) Close() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.unmapLocked()
}

func (v *View) unmapLocked() {
	if v.mapped != nil {
		_ = unix.Munmap(v.mapped) // it fails only for a slice that is no mapping
		v.mapped = nil
	}
}
