package outbound

import (
	"context"
	"net/http"
	"net/url"
	"sync"

	"golang.org/x/net/http/httpguts"
)

// An [http.Transport] cannot be told to give a connection no further requests. So a host whose name has
// moved gets a new transport. The old one finishes its requests, and keeps the connections to other hosts.

// movedHosts has the transports of the hosts that have moved.
type movedHosts struct {
	mu  sync.Mutex // protects all
	all map[movedKey]movedHost
}

type movedKey struct{ scheme, name string }

type movedHost struct {
	*http.Transport
	usual *http.Transport // of which it is a clone
	move  uint64          // see [Names.LastMove]
}

// transport returns the transport for a request that would get the usual one if its host had never moved.
func (m *movedHosts) transport(names *Names, req *http.Request, usual *http.Transport) *http.Transport {
	key := movedKey{req.URL.Scheme, nameOf(req.URL)}
	move := names.LastMove(req.Context(), key.name)
	if move == 0 {
		return usual
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if own := m.all[key]; own.move >= move && own.usual == usual {
		return own.Transport
	}
	for other, own := range m.all {
		if other == key || !names.isConnected(other.name) {
			own.CloseIdleConnections()
			delete(m.all, other)
		}
	}
	if m.all == nil {
		m.all = map[movedKey]movedHost{}
	}
	m.all[key] = movedHost{usual.Clone(), usual, move}
	return m.all[key].Transport
}

func (m *movedHosts) closeIdle() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, own := range m.all {
		own.CloseIdleConnections()
	}
}

// nameOf returns the host of a URL as net/http dials it.
func nameOf(u *url.URL) string {
	name, _ := httpguts.PunycodeHostPort(u.Hostname()) // an invalid name is never dialled
	return name
}

type namesKey struct{}

// withNames lets the dial of a [Transport] use the names of its pool, through any functions that are wrapped around it.
func withNames(ctx context.Context, names *Names) context.Context {
	return context.WithValue(ctx, namesKey{}, names)
}

// UseNames makes the pool share what it knows of host names with other connections to the same servers.
// The pool must be unused so far.
func (p *Pool) UseNames(names *Names) {
	p.renewing.names = names
	if p.multiplexed != nil {
		p.multiplexed.UseNames(names)
	}
}

// Names returns those of the pool's connections.
func (p *Pool) Names() *Names { return p.renewing.names }
