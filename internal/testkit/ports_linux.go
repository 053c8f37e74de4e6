package testkit

import (
	"errors"
	"os"
	"syscall"
)

// hold binds a TCP socket to a port of the loopback, and does not listen. Linux then
// refuses connections to the port and never chooses it for another socket, but a
// server that names the port and sets SO_REUSEADDR, as servers do, may listen on it.
func hold(port int) (release func() error, err error) {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("socket", err)
	}
	release = func() error { return syscall.Close(fd) }
	if err = syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err == nil {
		err = syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: port})
	}
	if err != nil {
		return nil, errors.Join(err, release())
	}
	return release, nil
}
