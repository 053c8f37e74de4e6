package outbound

import (
	"net"
	"net/netip"
	"slices"
	"time"
)

// An answer that lacks an address does not prove that its server is retired: round-robin DNS, CDNs and S3
// answer with a changing part of their addresses. To follow each such answer would renew connections and
// restart watches for ever. So only the change of a name that has been steady is followed at once.

const (
	// The pause between two lookups doubles from the first to the usual one. The resolver tells no TTL.
	firstPause = time.Second
	usualPause = 10 * time.Second

	// steadyAfter is how long a name must have lost no address to count as steady. It outlasts the
	// TTL of one minute that rotating names often have.
	steadyAfter = 90 * time.Second
	// longestAbsence is how long a connection stays with an address that a rotating name no longer shows.
	longestAbsence = 10 * time.Minute
)

// A host is a name that a client has resolved. The mutex of its [Names] protects the fields after resolver.
type host struct {
	name     string
	resolver *net.Resolver

	answer []netip.Addr  // the last one, which is never modified; empty: DNS says that the name is gone
	err    error         // of the last lookup
	asked  time.Time     // when the last lookup began
	pause  time.Duration // from then until the next one
	lookup *lookup       // nil: none runs

	used     map[netip.Addr]*address // those that have connections, and that the name has not left
	conns    int                     // that are open, wherever they lead
	shrank   time.Time               // when an answer last lacked an address of the one before
	failing  bool                    // a server has failed since the last answer
	moved    time.Time               // when the name last left an address in use
	lastMove uint64                  // see [Names.LastMove]
}

// An address is one to which a host has connections.
type address struct {
	conns  int
	listed time.Time // when an answer last had it
	left   bool      // the name has moved on
}

func (h *host) isOverdue() bool { return h.lookup != nil && h.lookup.overdue }

// take notes an answer, and reports whether the name has left addresses that are in use.
func (h *host) take(answer []netip.Addr, now time.Time) (moved bool) {
	isAbsent := func(addr netip.Addr) bool { return !slices.Contains(answer, addr) }
	steady := now.Sub(h.shrank) >= steadyAfter
	fleeing := h.failing && now.Sub(h.moved) >= usualPause
	if slices.ContainsFunc(h.answer, isAbsent) {
		h.shrank = now
	}
	h.answer = answer
	h.failing = false
	for addr, a := range h.used {
		if !isAbsent(addr) {
			a.listed = now
		} else if steady || fleeing || now.Sub(a.listed) >= longestAbsence {
			moved = true
		}
	}
	if !moved {
		return false
	}
	h.moved = now
	for addr, a := range h.used { // all at once, or each would cause a move of its own
		if isAbsent(addr) {
			a.left = true
			delete(h.used, addr)
		}
	}
	return true
}

// connected counts a new connection.
func (h *host) connected(addr netip.Addr, now time.Time) *address {
	a := h.used[addr]
	if a == nil {
		a = &address{listed: now}
		h.used[addr] = a
	}
	a.conns++
	h.conns++
	return a
}

// disconnected undoes [host.connected].
func (h *host) disconnected(addr netip.Addr, a *address) {
	a.conns--
	h.conns--
	if a.conns == 0 && !a.left {
		delete(h.used, addr)
	}
	if h.conns == 0 {
		h.lastMove = 0
	}
}
