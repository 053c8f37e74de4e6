//go:build race

package socket

import "syscall"

// Only package syscall tells the race detector that a read comes after the write of its bytes. Without
// that, each test that prepares a server and then sends it a request would seem to race.

// Receive reads from a socket that does not block. b is not empty.
func Receive(fd int, b []byte) (int, error) {
	n, err := syscall.Read(fd, b)
	return max(n, 0), err
}

// Send writes some bytes of buffers, of which the first is not empty.
func Send(fd int, buffers [][]byte) (int, error) {
	n, err := syscall.Write(fd, buffers[0])
	return max(n, 0), err
}

func closeSocket(fd int) { _ = syscall.Close(fd) }
