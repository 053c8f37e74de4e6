package bodies

import (
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/edgecache/edgecache/mirror/bodies/pagecache"
)

// spareDescriptors returns how many descriptors idle files may take. Clients need the others.
func spareDescriptors() int {
	var limit unix.Rlimit
	_ = unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) // then none stays open
	return int(min(limit.Cur/5, mostOpen))
}

func isUnlinked(_ *os.File, info fs.FileInfo) bool { return info.Sys().(*syscall.Stat_t).Nlink == 0 }

func stampOf(info fs.FileInfo) stamp {
	s := info.Sys().(*syscall.Stat_t)
	return stamp{modified: s.Mtim.Nano(), changed: s.Ctim.Nano(), accessed: s.Atim.Nano()}
}

// prepare returns nil if the cached pages of a file can be read without any I/O. For that, a read must not
// change the access time, and the file system must not have to ask a server. Those that do reject RWF_NOWAIT.
func prepare(file *os.File) error {
	return pagecache.Control(file, func(fd int) error {
		if _, err := unix.FcntlInt(uintptr(fd), unix.F_SETFL, unix.O_NOATIME); err != nil {
			return fmt.Errorf("O_NOATIME is refused: %w", err)
		}
		_, err := unix.Preadv2(fd, [][]byte{make([]byte, 1)}, 0, unix.RWF_NOWAIT)
		if err == nil || err == unix.EAGAIN || isOfContainer(fd) {
			return nil
		}
		return fmt.Errorf("preadv2 with RWF_NOWAIT is refused: %w", err)
	})
}

// isOfContainer reports whether a file is on tmpfs or overlayfs, which reject RWF_NOWAIT although they ask no server.
// An overlay has the node's files in its upper layer, which cannot be on NFS.
func isOfContainer(fd int) bool {
	var s unix.Statfs_t
	return unix.Fstatfs(fd, &s) == nil && (s.Type == unix.TMPFS_MAGIC || s.Type == unix.OVERLAYFS_SUPER_MAGIC)
}
