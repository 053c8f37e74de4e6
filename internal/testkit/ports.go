package testkit

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"testing"
)

// These ports lie below those that systems choose for outgoing connections
// (from 32768 on Linux, and from 49152 elsewhere). An outgoing connection could
// otherwise take the port of a process that is about to start.
const (
	leastPort = 10_000
	portLimit = 32_768
	blockSize = 128
	blocks    = (portLimit - leastPort) / blockSize
)

// owned are the blocks of ports that this process gives out. It listens on the first
// port of each until it ends. The tests of other packages, which run at the same
// time, therefore never get the port of a server that is down for a moment.
var owned struct {
	sync.Mutex // protects the fields below
	claims     []net.Listener
	next, end  int          // the unused ports of the newest block
	beside     map[int]bool // the ports that FreePortWith has given out, and the first ones of their blocks
}

// Ports reserves ports of the loopback until the test ends. It is for a server whose
// port must be known beforehand or outlast a restart; any other server binds port 0.
// On Linux the ports also stay bound, so that the system gives them to no other TCP
// socket, whatever its range of ephemeral ports is.
func Ports(t testing.TB, n int) []string {
	t.Helper()
	const mostLost = 10
	var ports []string
	for lost := 0; len(ports) < n; {
		free, err := FreePorts(1)
		if err != nil {
			t.Fatal(err)
		}
		number, _ := strconv.Atoi(free[0]) // it was made of a number
		release, err := hold(number)
		if err == nil {
			t.Cleanup(func() { _ = release() }) // the socket has carried nothing
			ports = append(ports, free[0])
		} else if lost++; lost == mostLost { // a port that was free a moment ago may be in use
			t.Fatalf("reserving port %d: %v", number, err)
		}
	}
	return ports
}

// Address returns an address with a port from [Ports]. Nobody listens there unless
// the test does.
func Address(t testing.TB) string {
	t.Helper()
	return "127.0.0.1:" + Ports(t, 1)[0]
}

// FreePorts returns ports of the loopback that are free for TCP and UDP. No other
// call gets them while this process runs, in this process or in another.
func FreePorts(n int) ([]string, error) {
	owned.Lock()
	defer owned.Unlock()
	var ports []string
	for len(ports) < n {
		if owned.next == owned.end {
			if err := claimBlockLocked(); err != nil {
				return nil, fmt.Errorf("%d free ports of the loopback not found: %w", n, err)
			}
		}
		if Unused(owned.next) == nil {
			ports = append(ports, strconv.Itoa(owned.next))
		}
		owned.next++
	}
	return ports, nil
}

// FreePortWith is [FreePorts] for a server that also listens at fixed distances
// from its port. No other call gets those ports either.
func FreePortWith(distances ...int) (int, error) {
	for {
		ports, err := FreePorts(1)
		if err != nil {
			return 0, err
		}
		port, _ := strconv.Atoi(ports[0]) // it was made of a number
		if !slices.ContainsFunc(distances, func(d int) bool { return !claimBeside(port + d) }) {
			return port, nil
		}
	}
}

// claimBeside claims one port, in a block from which FreePorts gives out none.
func claimBeside(port int) bool {
	owned.Lock()
	defer owned.Unlock()
	first := port - (port-leastPort)%blockSize
	if port < leastPort || port >= leastPort+blocks*blockSize || port == first || owned.beside[port] {
		return false
	}
	if !owned.beside[first] {
		claim, err := net.Listen("tcp", loopback(first))
		if err != nil {
			return false
		}
		owned.claims = append(owned.claims, claim)
	}
	if owned.beside == nil {
		owned.beside = map[int]bool{}
	}
	owned.beside[first], owned.beside[port] = true, true
	return Unused(port) == nil
}

func claimBlockLocked() (err error) {
	for _, block := range rand.Perm(blocks) {
		first := leastPort + block*blockSize
		var claim net.Listener
		if claim, err = net.Listen("tcp", loopback(first)); err == nil {
			owned.claims, owned.next, owned.end = append(owned.claims, claim), first+1, first+blockSize
			return nil
		}
	}
	return err
}

// Unused returns an error if something has a port of the loopback, for TCP or UDP.
func Unused(port int) error {
	defer holdForks()()
	l, err := net.Listen("tcp", loopback(port))
	if err != nil {
		return err
	}
	p, err := net.ListenPacket("udp", loopback(port))
	if err != nil {
		return errors.Join(err, l.Close())
	}
	return errors.Join(l.Close(), p.Close())
}

func loopback(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }
