package access

import (
	"context"
	"net"
	"net/netip"

	"github.com/edgecache/edgecache/registry"
)

// Invalidate is the scope of a purge.
const Invalidate = "invalidate"

// A Mirror is the access control of one mirror. Unlike [Control.Admit], it lets a request in without
// allocating memory.
type Mirror interface {
	Control
	// Connect counts a connection, whose present request is always in head. It returns
	// nil if the connection is beyond the limits.
	Connect(raw net.Conn, secure bool, head Head) Guest
	// Stranger returns a guest like that of [Guest.Fork] for a client that has an address, and no connection or token.
	Stranger(address netip.Addr) Guest
}

// A HostMatch says what the header Host of a request has to do with its mirror.
type HostMatch uint8

// These are the matches.
const (
	HostAny        HostMatch = iota // the mirror is alone on its port, and takes any name
	HostConfigured                  // the mirror's configuration has the name
	HostShared                      // something else has chosen the mirror, so the pages of that host are not its own
)

// A Head has the headers and the parameters of a request.
type Head interface {
	Header(name string) (string, bool)
	Query(name string) (string, bool)
	// PeekAll returns all values of a header. They are valid until the next call.
	PeekAll(name string) [][]byte
}

// A Guest is one connection to a mirror. One goroutine uses it, for one request after
// the other. It copies the strings that it keeps. [Control.Explain] knows its errors.
type Guest interface {
	registry.Attrs

	// Move counts the connection for another mirror of the same node, whose guest it then
	// is. It returns false if that mirror has too many.
	Move(to Mirror) bool
	// Enter begins a request, and counts it against its client's rate. With a scope,
	// token must be one of the data port that has it, even if that port is open to
	// all. Without one, own says whether token is one of the node's. With anyPage, the
	// pages of other sites may send a request that needs no scope.
	Enter(token, scope string, host HostMatch, anyPage bool) (own bool, err error)
	// Fork returns a guest for a request that a handler makes to a mirror on behalf of the present one.
	// It has the same client, needs no Close, and may outlast the connection. Its requests count
	// against no rate, and no web page has sent them. Fork may be called concurrently.
	// spare is nil, or an earlier fork that nobody uses any more, whose memory the new one takes.
	Fork(to Mirror, head Head, spare Guest) Guest
	// Stream returns a guest for one stream of a connection with HTTP/2. Its request counts as any other, but
	// it is no connection, and needs no Close. Stream may be called concurrently.
	Stream(raw net.Conn, head Head) Guest
	// FromTrustedProxy reports whether the connection is from one of http.trusted_proxies.
	FromTrustedProxy() bool
	// Sender returns the address from which the request is known to come: the peer's, or the one that trusted proxies
	// name. isFirstHop says that they name it, and nobody before it. Logs show this address, which no client can hide.
	Sender() (address netip.Addr, isFirstHop bool)
	// SetClientIP has ClientIP return another address than the sender's, until the next request.
	SetClientIP(address netip.Addr)
	// ListsHost reports whether http.hosts has a value of the header Host.
	ListsHost(host string) bool
	// Reaches reports whether a token of the data port may read anything of a mirror.
	Reaches(token, mirror string) bool
	// Judge returns an error unless the token's rules and the filters allow a name.
	Judge(name string) error
	// Lookup asks the cache, and neither applies rules nor filters.
	Lookup(ctx context.Context, q *registry.Query) (registry.Answer, error)
	// Hold takes a place among those who wait, until release is called. It calls end when the client
	// leaves, and when the token's rights change. That may happen more than once, and just after release.
	Hold(end func()) (release func(), err error)
	// Invalidate returns when all nodes have applied an invalidation. Its error is
	// logged, and matches [context.DeadlineExceeded] if some have not confirmed it in time.
	Invalidate(mode registry.Mode, selectors []registry.Selector) error
	// Audit tells the audit log how a request that may change something has ended.
	Audit(what, request string, status int)
	// Close gives the connection's place back.
	Close()
}
