//go:build unix

package outbound

import (
	"io"
	"os"
	"syscall"
)

const readsWithoutWaiting = true

// readWithoutWaiting fails with [os.ErrDeadlineExceeded] if nothing has come, because TLS goes on after that
// error. A real deadline in the past would not ask the system.
func readWithoutWaiting(fd uintptr, b []byte) (int, error) {
	n, err := syscall.Read(int(fd), b)
	switch {
	case err == syscall.EAGAIN:
		return 0, os.ErrDeadlineExceeded
	case err != nil:
		return 0, err
	case n == 0:
		return 0, io.EOF
	}
	return n, nil
}
