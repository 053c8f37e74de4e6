package gossip

import (
	"errors"
	"fmt"
	"log"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

// memberlistSockets are the sockets that memberlist uses. They can be cut off, as if
// somebody pulled the cable.
type memberlistSockets struct {
	*memberlist.NetTransport
	ip    net.IP // where it listens
	cut   *atomic.Bool
	shuns func(address string) bool // nothing is sent to such an address

	mistaken  func(by net.Addr) // is told of nodes that take this port for the port of streams
	accepted  chan net.Conn
	ended     chan struct{}
	accepting sync.WaitGroup

	mu     sync.Mutex // protects dialed
	dialed map[*memberlistConn]struct{}
}

// A memberlistConn is a connection that this node dialed. Shutdown closes it if it is
// still open.
type memberlistConn struct {
	net.Conn
	sockets *memberlistSockets
}

func (c *memberlistConn) Close() error {
	c.sockets.mu.Lock()
	delete(c.sockets.dialed, c)
	c.sockets.mu.Unlock()
	return c.Conn.Close()
}

var errIsolated = errors.New("isolated")

// listenMemberlist opens the sockets. If the system chooses the port, it may take
// several tries to find one that is free for both UDP and TCP.
func listenMemberlist(address string, logger *log.Logger) (*memberlistSockets, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("%q: the port is not a number up to 65535", address)
	}
	ip, err := listenIP(host)
	if err != nil {
		return nil, err
	}
	tries := 1
	if number == 0 {
		tries = 10
	}
	var sockets *memberlist.NetTransport
	for range tries {
		sockets, err = memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{ip.String()}, BindPort: int(number), Logger: logger})
		if err == nil {
			w := &memberlistSockets{NetTransport: sockets, ip: ip, dialed: map[*memberlistConn]struct{}{}, accepted: make(chan net.Conn), ended: make(chan struct{})}
			w.accepting.Go(w.accept)
			return w, nil
		}
	}
	return nil, err
}

// listenIP returns the address at which to listen for a host. Without a host
// that is the address of all interfaces.
func listenIP(host string) (net.IP, error) {
	if host != "" {
		return hostIP(host)
	}
	l, err := net.Listen("tcp", ":0")
	if err != nil {
		return nil, err
	}
	defer l.Close()
	return l.Addr().(*net.TCPAddr).IP, nil // covers IPv6 and IPv4 if the machine has both
}

func (w *memberlistSockets) WriteTo(b []byte, address string) (time.Time, error) {
	return w.WriteToAddress(b, memberlist.Address{Addr: address})
}

func (w *memberlistSockets) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	if w.cut.Load() || w.shuns(a.Addr) {
		return time.Now(), nil
	}
	return w.NetTransport.WriteToAddress(b, a)
}

func (w *memberlistSockets) DialTimeout(address string, timeout time.Duration) (net.Conn, error) {
	return w.DialAddressTimeout(memberlist.Address{Addr: address}, timeout)
}

func (w *memberlistSockets) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if w.cut.Load() || w.shuns(a.Addr) {
		return nil, errIsolated
	}
	conn, err := w.NetTransport.DialAddressTimeout(a, timeout)
	if err != nil {
		return nil, err
	}
	c := &memberlistConn{conn, w}
	w.mu.Lock()
	w.dialed[c] = struct{}{}
	w.mu.Unlock()
	return c, nil
}

// Shutdown also closes connections, so that nobody waits for answers on them
// any longer.
func (w *memberlistSockets) Shutdown() error {
	w.mu.Lock()
	for c := range w.dialed {
		_ = c.Conn.Close() // its user closes it again
	}
	w.mu.Unlock()
	err := w.NetTransport.Shutdown()
	close(w.ended)
	w.accepting.Wait()
	return err
}

// hostIP returns an address of a host, IPv4 before IPv6.
func hostIP(host string) (net.IP, error) {
	at, err := net.ResolveIPAddr("ip", host)
	if err != nil {
		return nil, err
	}
	return at.IP, nil
}
