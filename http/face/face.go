// Package face is the seam between package http and the faces: the packages
// that serve the answers of this node in the words of another protocol.
//
// A face turns a request into lookups and writes the result in its protocol's
// own words. It holds no data, and it decides nothing about freshness. Package
// http does what all protocols need: limits, tokens, time limits, panics,
// counters and tracing. A body that is made of all services comes from [ViewOf],
// which shares it between requests.
//
// An answer is stale rather than missing: a face answers with what the node
// holds, says how old it is, and fails only if the node holds nothing. [List] has
// that rule for lists of many names.
//
// # A request
//
//  1. Package http finds the [Route], and applies its limits and tokens.
//  2. The face reads the path and the parameters, and looks up one name or many through
//     its [Call]. Filters apply as in any lookup.
//  3. The face says what the result means in its protocol, such as status 404 for what
//     a filter denies. It writes a document of the registry unchanged, or a body of its
//     own.
//
// With consul.proxy, the Consul face forwards requests other than lookups to Consul. It
// finds out which names such a request changes, and invalidates them on all nodes before
// the client has its answer.
package face

import (
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/edgecache/edgecache/registry"
)

// A Face is one protocol.
type Face struct {
	Name   string // in the configuration and in metrics
	Routes []Route
	// Public says that the protocol has clients, such as VS Code, that ask as a browser does. They
	// may read the answers while http.cors is empty. A web page may only if http.cors names it.
	Public bool
	// Rest serves the paths that fit its pattern and for which the node has no
	// other route. It serves all methods, so it has none. The node checks the
	// caller's token only if Serve calls Forward or Await.
	Rest Route
}

// A Route is one path of a protocol.
type Route struct {
	Method string // a GET route also answers HEAD
	// Pattern is the path. {name} stands for one segment or, at the end, for the
	// whole rest. {rest} is the same, but Call.Name returns it as it came, so
	// that the face can tell a slash from a %2F.
	Pattern string
	Serve   func(c Call) error
}

// A Body is the body of an answer and its hash. A face that answers with the same
// body many times keeps it, because hashing a long one takes longer than the lookup.
type Body struct {
	Bytes []byte
	Hash  uint64
	Gzip  *Gzip // nil: the face does not keep the body, so clients get it as it is
	// Packed takes the place of Bytes in a long body that a [Buffer] has made.
	Packed *Packed
}

// NewBody returns a body with its hash.
func NewBody(b []byte) Body { return Body{Bytes: b, Hash: xxhash.Sum64(b)} }

// A Gzip has a kept body in compressed form, once somebody has asked for that.
// In a value of [registry.Record.Derive], that counts towards the memory of the cache.
type Gzip struct {
	once   sync.Once
	bytes  []byte
	growth registry.Growth
}

// Of returns what pack makes of the body, which it calls once.
func (g *Gzip) Of(body []byte, pack func([]byte) []byte) []byte {
	g.once.Do(func() {
		g.bytes = pack(body)
		g.growth.Add(cap(g.bytes))
	})
	return g.bytes
}

// A Found is the result for one name.
type Found struct {
	Key    registry.Key
	Result registry.Result
	Err    error
}

// A Failure is an error that a face returns to answer with a status of its own
// choice. The body is a problem in the form of RFC 9457. Other errors get the
// status that they have in the native API.
type Failure struct {
	Status     int
	Plain      bool          // the body is Detail alone, as plain text
	Detail     string        // what is wrong, and what the client should do instead
	RetryAfter time.Duration // when another request may succeed; 0: it would fail as well
}

func (f *Failure) Error() string { return f.Detail }

// ErrNoRoute is the error for a path that does not exist.
var ErrNoRoute = errors.New("there is nothing at this path")

// Fail returns a Failure.
func Fail(status int, format string, args ...any) error {
	return &Failure{Status: status, Detail: fmt.Sprintf(format, args...)}
}

// Hide returns the error for what a filter denied as that for what does not
// exist, and any other error as it is. The protocols of faces have no word for
// "denied", and clients should not learn of what they may not see.
func Hide(err error) error {
	if errors.Is(err, registry.ErrDenied) {
		return Fail(http.StatusNotFound, "there is no such name")
	}
	return err
}
