package http

import (
	"context"
	"maps"
	"net"
	"slices"
	"sync"

	"github.com/edgecache/edgecache/internal/netio/h2"
)

// A presence finds out which clients have closed their connection while their
// request waits. Nobody reads from the connection during that time, so one
// goroutine regularly checks all of them.
type presence struct {
	mu     sync.Mutex // protects the fields below
	came   int        // how many requests came; they are divided evenly among the groups
	looked int        // the group that was checked last
	groups [lookGroups]map[*lookout]struct{}
}

// lookGroups is how many groups the clients are divided into. One group is
// checked each second, so each client is checked every three seconds.
const lookGroups = 3

// A lookout is for one client.
type lookout struct {
	conn net.Conn
	gone func()
}

// whileThere returns a context that ends with ctx, and also when the client
// closes or resets its connection. The caller must call done.
func (p *presence) whileThere(ctx context.Context, c *conn) (_ context.Context, done func()) {
	switch {
	case c == nil:
		return ctx, func() {}
	case c.crowd != nil:
		return c.crowd.ctx, func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	unwatch := p.watch(c.Conn, cancel)
	return ctx, func() {
		cancel()
		unwatch()
	}
}

// watch calls gone once the client has closed or reset its connection, until
// done is called.
func (p *presence) watch(c net.Conn, gone func()) (done func()) {
	if stream, ok := c.(*h2.Stream); ok { // its connection is read all the time
		stop := context.AfterFunc(stream.Context(), gone)
		return func() { stop() }
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.came++
	group := p.came % lookGroups
	if p.groups[group] == nil {
		p.groups[group] = map[*lookout]struct{}{}
	}
	l := &lookout{c, gone}
	p.groups[group][l] = struct{}{}
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.groups[group], l)
	}
}

// look checks the clients in the next group.
func (p *presence) look() {
	p.mu.Lock()
	p.looked = (p.looked + 1) % lookGroups
	group := slices.Collect(maps.Keys(p.groups[p.looked]))
	p.mu.Unlock()
	for _, l := range group {
		if peerGone(l.conn) {
			l.gone() // if the request has ended meanwhile, this does nothing
		}
	}
}

// clientGone reports whether the client has closed or reset a connection, or a stream of HTTP/2.
func clientGone(c net.Conn) bool {
	if stream, ok := c.(*h2.Stream); ok {
		return stream.Context().Err() != nil
	}
	return peerGone(c)
}
