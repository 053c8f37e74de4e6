// Package web is where a handler and a mirror meet. A handler is a plugin that answers the
// requests of a mirror, and whose own requests go through the cache. Package plugins runs
// it, and package mirror/server provides its [Call].
//
// The guest learns of the world only through the call. So the server knows all that a result
// depends on, and can keep it for as long as none of that changes.
package web

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// MostFetches bounds the fetches for one request of a client, with those of further handlers.
const MostFetches = 100

// These headers say who the client is. Only [Call.Header] has them, whatever the client has sent.
const (
	HeaderClient = "Edgecache-Client" // its address
	HeaderToken  = "Edgecache-Token"  // the name of its token in the configuration
)

// Errors of [Call.Fetch] match these. Whatever a mirror or its origin refuses is a response.
var (
	ErrDenied   = errors.New("denied")    // the handler may not reach that host
	ErrInvalid  = errors.New("invalid")   // method, URL or a header
	ErrTooMany  = errors.New("too many")  // see MostFetches
	ErrNotTried = errors.New("not tried") // a [Sample] would have to ask the origin
)

// Errors of [Handler.Handle] may match these. The client gets 502 for any other.
var (
	ErrOver    = errors.New("over")    // another version has taken over, and this one has done nothing
	ErrBusy    = errors.New("busy")    // 503: no instance is free
	ErrTooSoon = errors.New("refused") // 503: this request of this client has just made the handler fail
)

// A Handler is one version of a plugin, with its configuration. It is safe for concurrent use.
type Handler interface {
	// Handle returns when the guest has answered or failed, or soon after ctx has ended. It logs
	// and counts a failure, whose text no client gets. It closes no body that it has fetched,
	// unless the guest asks for that: the caller does so when it has sent the result.
	Handle(ctx context.Context, c Call) (*Result, error)
	// Kept counts a request for which a kept result or verdict has stood in.
	Kept()
	// Unused tells the handler's author what the mirror has not used of the result for a path.
	Unused(path, what string)
}

// A Named is a handler with its entry in the configuration.
type Named struct {
	Handler

	Name       string
	Version    uint64   // differs between any two handlers of a process that may answer differently
	Registries []string // globs of the mirrors whose requests it answers
	Services   []string // globs of their paths, as filters see them
	Allow      []string // the further mirrors that it may fetch from
	Bindings   map[string]Binding
	Settings   Settings
	Worker     bool // see [ForWorker]
}

// Covers reports whether the handler answers for a path of a mirror.
func (n *Named) Covers(mirror, path string) bool {
	return registry.MatchAny(n.Registries, mirror) && registry.MatchAnyPath(n.Services, path)
}

// Find returns the handler with a name, or nil.
func Find(list []Named, name string) *Named {
	if i := slices.IndexFunc(list, func(n Named) bool { return n.Name == name }); i >= 0 {
		return &list[i]
	}
	return nil
}

// A Call is a client's request, and the way to the mirrors on its behalf. It is safe for
// concurrent use. What it returns stays valid, and nobody may change it.
type Call interface {
	// Method is GET for a client's HEAD.
	Method() string
	// URL is absolute.
	URL() string
	// Header returns the lines of a header with a canonical name, or nil. The result then depends on it.
	Header(name string) []string
	// Headers returns all that the client has sent. The result then depends on all.
	Headers() http.Header
	// Body returns nil if there is none.
	Body() *Body
	// Fetch returns once the head of the response is there. Its body ends when it is closed, or with the client's request.
	Fetch(ctx context.Context, r *Request) (*Response, error)

	// Client is for the host's own limits. The guest must get it through Header.
	Client() netip.Addr
	// Sample returns nil unless the request is a read.
	Sample() Sample
}

// A Beginner is a [Call] that answers a hit in memory at once, so that the guest needs no goroutine to wait for it.
type Beginner interface {
	// Begin is the part of [Call.Fetch] that waits for nobody. It returns the response, or else the rest, which the caller must call.
	Begin(r *Request) (*Response, Rest)
}

// A Rest is the part of a fetch that may wait.
type Rest func(ctx context.Context) (*Response, error)

// Begin begins a fetch of any call. Even the name of a request with a body may have to wait for that body.
func Begin(c Call, r *Request) (*Response, Rest) {
	if b, ok := c.(Beginner); ok && r.Body == nil {
		return b.Begin(r)
	}
	return nil, func(ctx context.Context) (*Response, error) { return c.Fetch(ctx, r) }
}

// A Sample makes a read once more, to try another version of a handler. Its fetches get only what the
// cache holds, and count nowhere. Any other, and so each write, fails with [ErrNotTried]. The call ends with ctx.
type Sample func(ctx context.Context) Call

// A Request is what a handler fetches.
type Request struct {
	Method   string
	URL      string      // a path of the handler's mirror, or a URL whose host is that of Call.URL or the name of a mirror
	Inherits bool        // it has the client's headers that Header does not name
	Header   http.Header // with canonical names; a name without lines is not inherited
	Body     *Body       // nil: none
	Caching  *Caching    // nil: it is a plain request
}

// A Response has neither this node's Age and Cache-Status, nor a word about gzip. The server ignores
// Content-Length and Age in a result.
type Response struct {
	Status int
	Header http.Header // with canonical names
	Body   *Body       // never nil

	Staleness Staleness // nil: it is never stale

	// Warning says what the mirror has not done of what the request has asked for. It is one of a few fixed texts, or "".
	Warning string

	// Location is where a redirect leads, as a [Request] names it. The header has a path of the
	// mirror, which may not be that of its origin. "": the header is right.
	Location string
}

// A Result is a handler's answer. Its body is one that the call has provided, or the guest's own.
type Result struct {
	Response

	Cacheable bool // the guest promises the same result for the same reads
	Volatile  bool // but this time it has asked the clock or chance, so the result holds only for its s-maxage

	// Verdict is nil unless the guest admits the request instead of answering it. Header then has the changes to
	// that request, as in a [Request]. Status is 0, Body is empty, and Volatile does not count the clock.
	Verdict *Verdict

	// Done is nil unless the guest goes on after its answer. It may then use the [Call] until Done
	// is closed, which is soon after the context of [Handler.Handle] has ended at the latest.
	Done <-chan struct{}
}

// A Verdict lets a request go on, with its body, as if its handler were not there.
type Verdict struct {
	Until   time.Time // before which the guest would admit any request with the same reads; zero: it promises nothing
	AllURLs bool      // the guest has seen neither the path nor the query
}
