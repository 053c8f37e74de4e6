package relay

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// NeedDialer ends a test on a kernel with which [Dialer] finds nobody.
func NeedDialer(t testing.TB) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if _, err := inodeOf(l.Addr().(*net.TCPAddr).Port, 0); err != nil {
		testkit.Missing(t, "the kernel does not tell who owns a socket (sock_diag): "+err.Error())
	}
}

// Dialer returns the index of the process that has the other end of an accepted
// connection open, or -1.
func Dialer(c net.Conn, pids []int) int {
	inode, err := inodeOf(c.RemoteAddr().(*net.TCPAddr).Port, c.LocalAddr().(*net.TCPAddr).Port)
	if err != nil {
		return -1
	}
	socket := fmt.Sprintf("socket:[%d]", inode)
	for i, pid := range pids {
		dir := fmt.Sprintf("/proc/%d/fd/", pid)
		files, _ := os.ReadDir(dir) // the process may have ended
		for _, file := range files {
			if target, err := os.Readlink(dir + file.Name()); err == nil && target == socket {
				return i
			}
		}
	}
	return -1
}

// inodeOf returns the inode of the TCP socket with these two ports of 127.0.0.1. It asks
// for this one socket, as sock_diag(7) describes. On a busy machine, reading all of
// /proc/net/tcp takes longer than a node waits for its handshake.
func inodeOf(local, remote int) (uint32, error) {
	const sockDiagByFamily, inodeAt = 20, 68
	loopback := [16]byte{127, 0, 0, 1}
	request := struct {
		syscall.NlMsghdr
		family, protocol, _, _ uint8
		states                 uint32
		ports                  [4]byte
		source, destination    [16]byte
		_                      uint32
		cookie                 int64
	}{family: syscall.AF_INET, protocol: syscall.IPPROTO_TCP, source: loopback, destination: loopback, cookie: -1}
	request.NlMsghdr = syscall.NlMsghdr{Len: uint32(binary.Size(request)), Type: sockDiagByFamily, Flags: syscall.NLM_F_REQUEST}
	binary.BigEndian.PutUint32(request.ports[:], uint32(local<<16|remote))

	fd, err := syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, syscall.NETLINK_INET_DIAG)
	if err != nil {
		return 0, err
	}
	kernel := os.NewFile(uintptr(fd), "sock_diag")
	defer kernel.Close()
	if err := binary.Write(kernel, binary.NativeEndian, request); err != nil {
		return 0, err
	}
	reply := make([]byte, 1024)
	if _, err := kernel.Read(reply); err != nil {
		return 0, err
	}
	if binary.NativeEndian.Uint16(reply[4:]) != sockDiagByFamily {
		return 0, errors.New("no such socket")
	}
	return binary.NativeEndian.Uint32(reply[syscall.NLMSG_HDRLEN+inodeAt:]), nil
}
