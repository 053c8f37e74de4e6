//go:build race

package socket

import "syscall"

// Only package syscall tells the race detector that a read comes after the write of its bytes. Without
// that, each test that prepares a server and then sends it a request would seem to race.

func receive(fd int, b []byte) (int, error) {
	n, err := syscall.Read(fd, b)
	return max(n, 0), err
}

func send(fd int, buffers [][]byte) (int, error) {
	n, err := syscall.Write(fd, buffers[0])
	return max(n, 0), err
}

func closeSocket(fd int) { _ = syscall.Close(fd) }
