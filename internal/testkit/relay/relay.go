// Package relay stands between processes of a test and a server on the loopback.
// It can fail for all of them or for one, and needs no root for that. It can also be
// a slow link, a TCP balancer or an HTTP proxy.
package relay

import (
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A State says what becomes of connections.
type State int

// These are the states.
const (
	Open State = iota
	Dead       // connections end, and new ones are refused
	Hung       // connections stay open, and nothing arrives
)

// A Relay passes TCP connections on to a server.
type Relay struct {
	Address string // where it listens

	t        testing.TB
	wg       sync.WaitGroup
	dial     func(client net.Conn, servers []string) (net.Conn, error)
	up, down lane // to the servers, and from them
	carried  atomic.Int64

	mu       sync.Mutex   // protects the fields below
	listener net.Listener // nil while the relay is dead for all
	to       []string     // the next connection tries them in this order
	state    State
	pids     []int // for which the state holds; none: for all
	links    map[*link]bool
	peak     int // of len(links)
	tap      Tap // nil: none
}

// A Tap returns the writers through which the bytes of one connection pass, so that a test can
// count or spoil them. An error of either writer ends the connection.
type Tap func(client, server io.Writer) (toClient, toServer io.Writer)

// A WriterFunc is a function that is an [io.Writer].
type WriterFunc func(p []byte) (int, error)

func (f WriterFunc) Write(p []byte) (int, error) { return f(p) }

type link struct {
	client net.Conn
	to     []string
	tap    Tap
	hung   atomic.Bool
	bytes  atomic.Int64
}

// Start listens at an address of 127.0.0.1 until the test ends. The port must
// stay free while the relay is dead, as that of testkit.Address does. With several
// servers the relay is a balancer: it takes them in turn, and skips one that refuses.
func Start(t testing.TB, address string, to ...string) *Relay {
	t.Helper()
	return start(t, address, to, dialFirst)
}

func dialFirst(_ net.Conn, servers []string) (net.Conn, error) {
	for _, address := range servers {
		if server, err := net.Dial("tcp", address); err == nil {
			return server, nil
		}
	}
	return nil, errors.New("no server accepts a connection")
}

func start(t testing.TB, address string, to []string, dial func(net.Conn, []string) (net.Conn, error)) *Relay {
	t.Helper()
	r := &Relay{Address: address, t: t, dial: dial, to: to, links: map[*link]bool{}}
	r.Set(Open)
	t.Cleanup(r.Close)
	return r
}

// Close ends all connections and goroutines, for a test that looks for leaks before its end.
func (r *Relay) Close() {
	r.Set(Dead)
	r.wg.Wait()
}

// Tap applies to new connections. nil removes the tap.
func (r *Relay) Tap(tap Tap) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tap = tap
}

// Stall holds back all bytes from now on for this time, as a server does that stands still. None is lost.
func (r *Relay) Stall(d time.Duration) {
	r.up.stall(d)
	r.down.stall(d)
}

// Set puts the relay into a state for these processes, or without any for all.
// Connections that hung before end, because they have lost bytes.
func (r *Relay) Set(state State, pids ...int) {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.state, r.pids = state, pids
	switch refuses := state == Dead && len(pids) == 0; {
	case refuses && r.listener != nil:
		r.listener.Close()
		r.listener = nil
	case !refuses && r.listener == nil:
		l := testkit.Listen(r.t, r.Address)
		r.listener = l
		r.wg.Go(func() { r.accept(l) })
	}
	for l := range r.links {
		if l.hung.Load() {
			l.client.Close()
		}
		r.applyLocked(l)
	}
}

// Redirect sends new connections to another server. Those that are open stay as they are.
func (r *Relay) Redirect(to string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.to = []string{to}
}

// Delay holds back all that clients send for this time, so that the server seems slow.
func (r *Relay) Delay(d time.Duration) { r.up.set(0, d) }

// Slow makes the relay a link with this rate and this delay in each direction. All its
// connections share the rate, and 0 is no limit. A new connection waits one round trip,
// as for the handshake of TCP.
func (r *Relay) Slow(bitsPerSecond int, delay time.Duration) {
	r.up.set(bitsPerSecond, delay)
	r.down.set(bitsPerSecond, delay)
}

// applyLocked reports whether the connection goes through.
func (r *Relay) applyLocked(l *link) bool {
	if r.state == Open || len(r.pids) > 0 && Dialer(l.client, r.pids) < 0 {
		return true
	}
	if r.state == Dead {
		l.client.Close()
	}
	l.hung.Store(true)
	return false
}

// Carried returns the bytes that all connections have carried, in both directions.
func (r *Relay) Carried() int64 { return r.carried.Load() }

// Connections returns how many are open.
func (r *Relay) Connections() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.links)
}

// PeakConnections returns how many connections have been open at the same time.
func (r *Relay) PeakConnections() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.peak
}

// Busiest returns the index of the process whose open connections have carried
// the most bytes.
func (r *Relay) Busiest(pids []int) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	bytes := make([]int64, len(pids))
	for l := range r.links {
		if i := Dialer(l.client, pids); i >= 0 {
			bytes[i] += l.bytes.Load()
		}
	}
	return slices.Index(bytes, slices.Max(bytes))
}

func (r *Relay) accept(listener net.Listener) {
	for {
		c, err := listener.Accept()
		if err != nil {
			return
		}
		r.mu.Lock()
		l := &link{client: c, to: r.to, tap: r.tap}
		r.to = slices.Concat(r.to[1:], r.to[:1])
		r.links[l] = true
		r.peak = max(r.peak, len(r.links))
		through := r.applyLocked(l)
		r.mu.Unlock()
		r.wg.Go(func() {
			r.carry(l, through)
			r.mu.Lock()
			defer r.mu.Unlock()
			delete(r.links, l)
		})
	}
}

func (r *Relay) carry(l *link, through bool) {
	defer l.client.Close()
	if !through {
		_, _ = io.Copy(io.Discard, l.client) // it ends with the connection
		return
	}
	_, delay := r.down.get()
	time.Sleep(2 * delay)
	server, err := r.dial(l.client, l.to)
	if err != nil {
		return
	}
	defer server.Close()
	var toClient, toServer io.Writer = l.client, server
	if l.tap != nil {
		toClient, toServer = l.tap(toClient, toServer)
	}
	r.wg.Go(func() {
		if r.pump(l, &r.down, toClient, server); !l.hung.Load() {
			l.client.Close()
		}
	})
	r.pump(l, &r.up, toServer, l.client)
}

// pump copies bytes until a connection ends. It drops them once the link hangs.
func (r *Relay) pump(l *link, via *lane, to io.Writer, from net.Conn) {
	packets, ended := make(chan packet, mostPackets), make(chan struct{})
	defer close(ended)
	r.wg.Go(func() { via.send(from, packets, ended) })
	for p := range packets {
		if time.Sleep(time.Until(p.due)); l.hung.Load() {
			continue
		}
		l.bytes.Add(int64(len(p.bytes)))
		r.carried.Add(int64(len(p.bytes)))
		if _, err := to.Write(p.bytes); err != nil {
			return
		}
	}
}
