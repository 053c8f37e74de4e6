package doctor

import (
	"os"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// lockedBy returns the process that has locked a file. The process that calls it
// must hold no lock on the file, because closing the file ends that.
func lockedBy(path string) (by Holder, locked bool) {
	f, err := os.Open(path)
	if err != nil {
		return Holder{}, false
	}
	defer f.Close()
	lock := unix.Flock_t{Type: unix.F_WRLCK}
	if err := unix.FcntlFlock(f.Fd(), unix.F_GETLK, &lock); err != nil || lock.Type == unix.F_UNLCK {
		return Holder{}, false
	}
	p, err := procfs.NewProc(int(lock.Pid))
	if err != nil { // it is in another container
		return Holder{}, true
	}
	name, _ := p.Comm()
	return Holder{p.PID, name}, true
}

// unsuited has the file systems on which a node should not keep its data, by the
// numbers that the kernel has for them.
var unsuited = map[int64][2]string{
	unix.NFS_SUPER_MAGIC:  {"NFS", "its locks and its syncs cannot be relied on, and a node hangs while the server does"},
	unix.CIFS_SUPER_MAGIC: {"SMB", "its locks and its syncs cannot be relied on, and a node hangs while the server does"},
	unix.SMB2_SUPER_MAGIC: {"SMB", "its locks and its syncs cannot be relied on, and a node hangs while the server does"},
	unix.TMPFS_MAGIC:      {"tmpfs", "it is in memory, so a reboot forgets entries and invalidations"},
	unix.RAMFS_MAGIC:      {"ramfs", "it is in memory, so a reboot forgets entries and invalidations"},
}

func fileSystemOf(dir string) fileSystem {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return fileSystem{}
	}
	u := unsuited[int64(s.Type)]
	return fileSystem{kind: u[0], unsuited: u[1], free: s.Bavail * uint64(s.Bsize), total: s.Blocks * uint64(s.Bsize)}
}
