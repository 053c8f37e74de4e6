// Package access is the access control between package http and a server that has listeners
// of its own. Through it, the clients of that server get the tokens, limits, zones,
// filters and audit log of the data port. Neither side imports the other.
package access

import (
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"time"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/stall"
	"github.com/edgecache/edgecache/registry"
)

// These are the scopes that a [Request] may need.
const (
	Read  = "read"
	Write = "write"
)

// A Control lets the clients of one protocol in.
type Control interface {
	// Limit returns a listener that closes the connections beyond the limits.
	Limit(l net.Listener) net.Listener
	// Limits returns those that the server has to apply itself.
	Limits() Limits
	// TLS returns the configuration of a listener, which follows the files.
	TLS(o TLS, protocol string) (*tls.Config, error)
	// Guarded reports whether callers need a token.
	Guarded() bool
	// Admit counts a request against its client's rate, and checks its token.
	Admit(r Request) (Caller, error)
	// Traffic returns the ledger in which the server must count each request.
	Traffic() *traffic.Ledger
	// Explain returns the HTTP status and the words that a client gets for an error
	// of the control or of a caller.
	Explain(err error) (status int, detail string)
}

// TLS names PEM files. With ClientCA, clients must show a certificate that this
// authority has signed.
type TLS struct {
	Cert     string `yaml:"cert"`
	Key      string `yaml:"key"`
	ClientCA string `yaml:"client_ca"`
}

// Limits are those of http.limits with the same names. 0 means none.
type Limits struct {
	Header, Body int
	MirrorHeader int // Header, if the key is 0
	Read, Idle   time.Duration
	Stalls       *stall.Budget // has no key; all ports share it
}

// A Request is what a [Control] needs to know of one.
type Request struct {
	From    netip.Addr
	Token   string
	Scope   string
	Host    string            // the header of HTTP; "": no browser speaks the protocol
	Headers map[string]string // for filters, with names in lower case; the control keeps the map
	// Registry is where a request with the scope [Write] goes; "": nowhere.
	Registry string
	// Writes says what the request wants to change, without secrets. If it is not
	// empty, a refusal goes to the audit log.
	Writes string
}

// A Caller is a request that was let in. Several goroutines may use it, for any time.
type Caller interface {
	registry.Attrs

	// Limited reports whether the token may read only some names.
	Limited() bool
	// MayRead reports whether the token's rules allow a name in a registry.
	MayRead(key registry.Key) bool
	// Lookup looks up a name in one registry or, without one in the key, in all of the
	// kind. The token's rules and the filters apply.
	Lookup(ctx context.Context, kind registry.Kind, key registry.Key, s registry.Select) (*registry.Result, error)
	// Names returns one page of the names that the token may read, and no filter denies.
	Names(ctx context.Context, q *registry.NamesQuery) (registry.NamesPage, error)
	// Admit returns the error of a filter that denies a name, or that fails closed.
	// For a key without a name, only a filter counts that refuses the caller altogether.
	Admit(ctx context.Context, key registry.Key) error
	// Screening says what filters may keep from the clients of a registry.
	Screening(in string) registry.Screening
	// Rewrites reports whether a filter may change the documents of a registry.
	Rewrites(in string) bool
	// Document returns the document of rec.Versions[version] or, for
	// [registry.OwnDocument], the record's own, as filters have rewritten it.
	Document(rec *registry.Record, version int) ([]byte, error)
	// Follow calls changed with the names whose answer may have changed, until stop
	// has returned. changed must not wait, and must not keep the slice.
	Follow(to registry.Subscribe, changed func(names []string)) (stop func())
	// Hold takes a place among those who wait, until release is called. The context
	// ends when the token's rights change, and at the latest with the data port.
	Hold() (allowed context.Context, release func(), err error)
	// Replaced invalidates names with hard, because the request has changed them in their
	// registries. It waits for all members.
	Replaced(keys []registry.Key)
	// Doubted is Replaced for a request that may have failed, so the copies stay for an outage.
	Doubted(keys []registry.Key)
	// Unfiltered looks up a name past the token's rules and the filters, to see whether a
	// write has arrived. The client must get nothing of the record.
	Unfiltered(ctx context.Context, key registry.Key) (*registry.Record, error)
	// Held is Unfiltered without a fetch. It returns nil if the node has no record.
	Held(key registry.Key) *registry.Record
	// Audit tells the audit log how [Request.Writes] has ended, as a status of HTTP.
	Audit(status int)
}
