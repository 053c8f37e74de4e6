// Package traffic counts what clients get. Each server reports each request once, when it
// knows the answer. The node's status, history and metrics derive from those counts. The
// busiest clients and the forecast of an outage derive from a sample of the last hour's reads.
package traffic

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"strings"
	"unicode"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// An Outcome says how a request was answered.
type Outcome uint8

// A request that needs several lookups has the last of their outcomes in this order.
const (
	None     Outcome = iota // not known yet
	Negative                // no such name
	Denied                  // by a filter
	Hit
	Revalidated // a mirror held a response, and asked the origin whether it is still true
	Miss
	Stale
	Pass // the source has answered past the cache
	Write
	Purge
	Refused // for its form, its token or a limit
	Aborted // the client left before the answer
	Error   // the source or the node has failed
	outcomes
)

var outcomeNames = [outcomes]string{"", "negative", "denied", "hit", "revalidated", "miss", "stale", "pass", "write", "purge", "refused", "aborted", "error"}

func (o Outcome) String() string { return outcomeNames[o] }

// OfLookup returns the outcome of a request that gets the result of a lookup.
func OfLookup(a *registry.Answer, err error) Outcome {
	switch {
	case err == nil && a.Stale:
		return Stale
	case err == nil && a.Hit:
		return Hit
	case err == nil:
		return Miss
	case errors.Is(err, registry.ErrNotFound):
		return Negative
	case errors.Is(err, registry.ErrDenied):
		return Denied
	case errors.Is(err, registry.ErrNoRegistry), errors.Is(err, registry.ErrNotCached):
		return Refused
	case errors.Is(err, context.Canceled):
		return Aborted
	}
	return Error
}

// OfRelayed returns the outcome of a request that gets the source's own response.
func OfRelayed(status int, write bool) Outcome {
	switch {
	case status >= http.StatusInternalServerError:
		return Error
	case write:
		return Write
	}
	return Pass
}

// ReasonProxy is why a request passes that the node only forwards to Consul, Nacos or a name server.
const ReasonProxy = "proxy"

// A Client is who asks, and in which protocol. Its strings are kept, so they must not change.
type Client struct {
	Address netip.Addr
	Token   string // its name
	Way     string // lookup, blocking, batch, list, watch, dns, nacos, mirror, or the name of a face
}

// A Request is what one client has asked for, and what it got.
type Request struct {
	Client
	Source string // the registry or mirror; "": no single one
	// Name is the name in the cache, or "" for a list. A request that has passed without one
	// has its target here, without the first slash. People may only see [Request.Shown].
	Name    string
	URL     bool // Name is a mirror's name or a target
	Writes  bool // it is no read, whatever its outcome
	Outcome Outcome
	Reason  string // why it went past the cache, even if it then failed; a constant
}

// Note adds a part of the work for a request. The part with the last outcome names the source.
func (r *Request) Note(o Outcome, source, name string) {
	if o > r.Outcome {
		r.Outcome, r.Source, r.Name = o, source, name
	}
}

// NoteLookup is Note for a lookup.
func (r *Request) NoteLookup(asked registry.Key, a *registry.Answer, err error) {
	source := asked.Registry
	switch {
	case a.Record != nil:
		source = a.Record.Key.Registry
	case source == "":
		source = blamed(err)
	}
	r.Note(OfLookup(a, err), source, asked.Name)
}

// NoteList is Note for a page of names.
func (r *Request) NoteList(source string, page *registry.NamesPage, err error) {
	r.NoteLookup(registry.Key{Registry: source}, &registry.Answer{Hit: true, Stale: page.Stale}, err)
}

// blamed returns the first registry that has failed, or else the first that was asked.
func blamed(err error) string {
	failed, ok := errors.AsType[*registry.LookupError](err)
	if !ok || len(failed.Registries) == 0 {
		return ""
	}
	for _, one := range failed.Registries {
		if one.Err != nil {
			return one.Registry
		}
	}
	return failed.Registries[0].Registry
}

// isRead reports whether the client has wanted an answer from a source, and was allowed one.
func (r *Request) isRead() bool {
	switch r.Outcome {
	case Denied, Refused, Aborted, Write, Purge:
		return false
	}
	return !r.Writes
}

// maxShown bounds a name for people, in bytes.
const maxShown = 200

// Shown returns the name without secrets and control characters. A URL loses its headers and
// the values of its parameters, because a secret may have any name.
func (r *Request) Shown() string {
	name := r.Name
	if r.URL {
		name, _, _ = strings.Cut(name, "#")
		name = "/" + withoutValues(name)
	}
	name = outbound.Redact(name)
	if len(name) > maxShown {
		name = name[:maxShown] + "…"
	}
	return strings.Map(printable, name)
}

func printable(r rune) rune {
	if !unicode.IsPrint(r) {
		return unicode.ReplacementChar
	}
	return r
}

func withoutValues(target string) string {
	path, query, asks := strings.Cut(target, "?")
	if before, _, found := strings.Cut(path, ";"); found { // as in ;jsessionid=
		path = before + ";" + outbound.Masked
	}
	if !asks {
		return path
	}
	pairs := strings.Split(query, "&")
	for i, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		pairs[i] = key + "=" + outbound.Masked
		if strings.Trim(value, "=") == "" { // the key may be a token, with the padding of base64
			pairs[i] = outbound.Masked
		}
	}
	return path + "?" + strings.Join(pairs, "&")
}
