package store

import (
	"errors"
	"io"
	"math/bits"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// openScratch makes a file without a name in a directory.
func openScratch(dir string) (*os.File, error) {
	f, err := os.OpenFile(dir, unix.O_TMPFILE|unix.O_EXCL|unix.O_RDWR|unix.O_NOATIME, 0o600)
	if err != nil {
		return nil, err
	}
	// Otherwise a read of a page that the kernel has evicted would fetch its neighbours, too.
	_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_RANDOM)
	probe := []byte{0}
	if _, err = f.WriteAt(probe, 0); err == nil {
		err = readCached(f, probe, 0)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// readCached fills b, or fails if the kernel would have to wait for a device. So the call needs no
// handover of the goroutine's thread.
func readCached(f *os.File, b []byte, at int64) error {
	conn, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var n uintptr
	var errno unix.Errno
	err = conn.Control(func(fd uintptr) {
		into := unix.Iovec{Base: unsafe.SliceData(b)}
		into.SetLen(len(b))
		high := uintptr(uint64(at) >> (bits.UintSize - 1) >> 1)
		n, _, errno = unix.RawSyscall6(unix.SYS_PREADV2, fd, uintptr(unsafe.Pointer(&into)), 1, uintptr(at), high, unix.RWF_NOWAIT)
	})
	switch {
	case err != nil:
		return err
	case errno != 0:
		return errno
	case int(n) != len(b):
		return io.ErrUnexpectedEOF
	}
	return nil
}
