package outbound

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"sync"
	"time"
)

// A connection that is in use never ends by itself, so it would stay with a server that has lost its name.
// The users of a connection therefore ask whether it has moved. Those questions also cause the lookups,
// so a name that nobody uses costs nothing. names_host.go decides what an answer means.

const (
	lookupWait    = time.Second      // how long a caller waits for DNS before it goes by the last answer
	lookupTimeout = 15 * time.Second // of a lookup in the background, which leaves time for further name servers
	mostHosts     = 1024             // beyond these, hosts without a connection are forgotten
)

// ErrMoved is the reason for which a watch leaves a server that still answers.
var ErrMoved = errors.New("the host name now leads to another address")

// Names resolves the host names of one client, and knows which of its connections are at an address that
// their name has left. It ignores IP addresses. The zero value is ready, and safe for concurrent use.
type Names struct {
	mu    sync.Mutex // protects the fields below, and each host
	hosts map[string]*host
	moves uint64 // of all hosts
}

// A lookup runs in the background.
type lookup struct {
	done    chan struct{}
	overdue bool // the last answer is too old for a kept connection to be used without waiting
}

// Lookup returns the addresses of a host. While DNS fails or hangs, it returns the last ones. It does not
// after DNS has said that the name is gone, because they may be another's by then. A nil resolver is the system's.
func (n *Names) Lookup(ctx context.Context, resolver *net.Resolver, name string) ([]netip.Addr, error) {
	if addr, err := netip.ParseAddr(name); err == nil {
		return []netip.Addr{addr}, nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if h := n.hosts[name]; h != nil && len(h.answer) > 0 {
		n.startLookup(h)
		n.await(ctx, h)
		if len(h.answer) == 0 {
			return nil, h.err
		}
		return h.answer, nil
	}
	resolver = cmp.Or(resolver, net.DefaultResolver)
	n.mu.Unlock()
	answer, err := resolve(ctx, resolver, name)
	n.mu.Lock()
	if err != nil {
		return nil, err
	}
	h := n.hostOf(name, resolver)
	h.asked = time.Now()
	n.note(h, answer, nil)
	return answer, nil
}

func resolve(ctx context.Context, resolver *net.Resolver, name string) ([]netip.Addr, error) {
	found, err := resolver.LookupIPAddr(untraced{ctx}, name)
	answer := make([]netip.Addr, len(found))
	for i, ip := range found {
		addr, _ := netip.AddrFromSlice(ip.IP) // the resolver returns only valid ones
		answer[i] = addr.Unmap().WithZone(ip.Zone)
	}
	return answer, err
}

// untraced keeps the trace of a request from taking a name server for the request's server.
type untraced struct{ context.Context }

func (untraced) Value(any) any { return nil }

// hostOf needs the lock.
func (n *Names) hostOf(name string, resolver *net.Resolver) *host {
	if h := n.hosts[name]; h != nil {
		return h
	}
	if n.hosts == nil {
		n.hosts = map[string]*host{}
	}
	if len(n.hosts) >= mostHosts {
		maps.DeleteFunc(n.hosts, func(_ string, h *host) bool { return h.conns == 0 })
	}
	h := &host{name: name, resolver: resolver, pause: firstPause, used: map[netip.Addr]*address{}}
	n.hosts[name] = h
	return h
}

// startLookup does nothing if a lookup runs. It needs the lock.
func (n *Names) startLookup(h *host) {
	if h.lookup != nil {
		return
	}
	l := &lookup{done: make(chan struct{}), overdue: h.err == nil && time.Since(h.asked) >= 2*usualPause}
	h.lookup, h.asked = l, time.Now()
	go func() {
		defer close(l.done)
		ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
		defer cancel()
		answer, err := resolve(ctx, h.resolver, h.name)
		n.mu.Lock()
		defer n.mu.Unlock()
		h.lookup = nil
		n.note(h, answer, err)
	}()
}

// note takes the result of a lookup. It needs the lock.
func (n *Names) note(h *host, answer []netip.Addr, err error) {
	h.err = err
	switch dns, ok := errors.AsType[*net.DNSError](err); {
	case ok && dns.IsNotFound:
		h.answer = nil
	case err == nil:
		if moved := h.take(answer, time.Now()); moved {
			n.moves++
			h.lastMove = n.moves
		}
	}
}

// await gives the running lookup a moment. It needs the lock, and releases it meanwhile.
func (n *Names) await(ctx context.Context, h *host) {
	done, left := h.lookup.done, lookupWait-time.Since(h.asked)
	if left <= 0 {
		return
	}
	n.mu.Unlock()
	defer n.mu.Lock()
	timeout := time.NewTimer(Share(ctx, 2, left))
	defer timeout.Stop()
	select {
	case <-done:
	case <-timeout.C:
	case <-ctx.Done():
	}
}

// refresh starts a lookup if one is due. It needs the lock.
func (n *Names) refresh(h *host) {
	if len(h.used) > 0 && h.lookup == nil && time.Since(h.asked) >= h.pause {
		h.pause = min(2*h.pause, usualPause)
		n.startLookup(h)
	}
}

// Moves counts how often a host name has left an address that had connections. A client that cannot
// replace single connections replaces all when the count grows. Only the first call after a quiet time waits for DNS.
func (n *Names) Moves(ctx context.Context) uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	var overdue *host
	for _, h := range n.hosts {
		n.refresh(h)
		if h.isOverdue() {
			overdue = h
		}
	}
	if overdue != nil {
		n.await(ctx, overdue)
	}
	return n.moves
}

// LastMove returns what [Names.Moves] was after the last move of a host. It is 0 if none of the host's
// connections is older than that. A request calls it before it takes a kept connection, and waits
// for DNS only if it is the first after a quiet time.
func (n *Names) LastMove(ctx context.Context, name string) uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	h := n.hosts[name]
	if h == nil {
		return 0
	}
	n.refresh(h)
	if h.isOverdue() {
		n.await(ctx, h)
	}
	return h.lastMove
}

// isConnected reports whether a host has connections.
func (n *Names) isConnected(name string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	h := n.hosts[name]
	return h != nil && h.conns > 0
}

// noteFailure resolves a host again because its server has failed a request, unless the caller has just left.
func (n *Names) noteFailure(ctx context.Context, name string) {
	if errors.Is(ctx.Err(), context.Canceled) {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if h := n.hosts[name]; h != nil && len(h.used) > 0 {
		h.failing = true
		if time.Since(h.asked) >= firstPause {
			n.startLookup(h)
		}
	}
}
