package bodies

import (
	"io/fs"
	"os"
	"slices"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// spareDescriptors returns how many descriptors idle files may take. Clients need the others.
func spareDescriptors() int {
	var limit unix.Rlimit
	_ = unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) // then none stays open
	return int(min(limit.Cur/5, mostOpen))
}

func isUnlinked(_ *os.File, info fs.FileInfo) bool { return info.Sys().(*syscall.Stat_t).Nlink == 0 }

func changeTime(info fs.FileInfo) int64 { return info.Sys().(*syscall.Stat_t).Ctim.Nano() }

// prepare reports whether the cached pages of a file can be read without any I/O. For that, a read must not
// change the access time, and the file system must not have to ask a server. Those that do reject RWF_NOWAIT.
func prepare(file *os.File) (local bool) {
	control(file, func(fd int) {
		if _, err := unix.FcntlInt(uintptr(fd), unix.F_SETFL, unix.O_NOATIME); err == nil {
			_, err = unix.Preadv2(fd, [][]byte{make([]byte, 1)}, 0, unix.RWF_NOWAIT)
			local = err == nil || err == unix.EAGAIN
		}
	})
	return local
}

// isCached reports whether the page cache has the first bytes of a file. The mapping is never read.
func isCached(file *os.File, length int64) (cached bool) {
	control(file, func(fd int) {
		mapped, err := unix.Mmap(fd, 0, int(length), unix.PROT_NONE, unix.MAP_SHARED)
		if err != nil {
			return
		}
		defer unix.Munmap(mapped)
		pages := make([]byte, (len(mapped)-1)/os.Getpagesize()+1)
		_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&mapped[0])), uintptr(length), uintptr(unsafe.Pointer(&pages[0])))
		cached = errno == 0 && !slices.ContainsFunc(pages, func(page byte) bool { return page&1 == 0 })
	})
	return cached
}

// control does not call f if the file is closed.
func control(file *os.File, f func(fd int)) {
	if raw, err := file.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { f(int(fd)) })
	}
}
