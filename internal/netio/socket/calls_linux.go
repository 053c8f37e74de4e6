//go:build !race

package socket

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// These calls cannot block, so they do not tell the scheduler. It would hand the core to another
// thread whenever one takes some microseconds.

// Receive reads from a socket that does not block. b is not empty.
func Receive(fd int, b []byte) (int, error) {
	return result(unix.RawSyscall6(unix.SYS_RECVFROM, uintptr(fd), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), 0, 0, 0))
}

// Send writes some bytes of buffers, of which the first is not empty.
func Send(fd int, buffers [][]byte) (int, error) {
	if len(buffers) == 1 {
		b := buffers[0]
		return result(unix.RawSyscall6(unix.SYS_SENDTO, uintptr(fd), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), unix.MSG_NOSIGNAL, 0, 0))
	}
	var vector [4]unix.Iovec
	buffers = buffers[:min(len(buffers), len(vector))]
	for i, b := range buffers {
		vector[i].Base = unsafe.SliceData(b)
		vector[i].SetLen(len(b))
	}
	message := unix.Msghdr{Iov: &vector[0]}
	message.SetIovlen(len(buffers))
	return result(unix.RawSyscall(unix.SYS_SENDMSG, uintptr(fd), uintptr(unsafe.Pointer(&message)), unix.MSG_NOSIGNAL))
}

func closeSocket(fd int) { _, _, _ = unix.RawSyscall(unix.SYS_CLOSE, uintptr(fd), 0, 0) }

func result(n, _ uintptr, errno unix.Errno) (int, error) {
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
