package server

import (
	"context"
	"hash/maphash"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// This file finds the stranger's copy of a URL for a request, and stranger_view.go says what makes and ends one.

// An anonymousRequest is one that the node makes in place of a visitor's: that of a stranger, or the
// visitor's own without its credentials. It shares no memory with a connection.
type anonymousRequest struct {
	setup        *setup
	name, target string
	fields       mirror.Fields
	keyed        bool       // the name has a handler's key in place of the query
	fetcher      *web.Named // the handler whose fetch the visitor's request is, or nil
}

// newAnonymousRequest returns nil if no name can stand for a target with these headers.
func (s *setup) newAnonymousRequest(target string, fields mirror.Fields) *anonymousRequest {
	in := &anonymousRequest{setup: s, target: strings.Clone(target), fields: fields.Clone()}
	if in.name = s.NameOf(in.target, in.fields); in.name == "" {
		return nil
	}
	return in
}

// strangersRoom lets a read find the stranger's copy without making the stranger's request, which few reads need.
type strangersRoom struct {
	fields mirror.Fields
	name   []byte
	query  registry.Query
}

// nameStranger returns the name of the stranger's request for the URL of the present read, or "". It leaves the
// headers in c.strangers.fields. Both alias the connection's buffers, and are valid until the next call.
func (c *conn) nameStranger() string {
	if !c.setup.hasStranger || c.handlerChooses() {
		return ""
	}
	room, ok := &c.strangers, false
	if room.fields, ok = c.setup.AppendStranger(room.fields[:0], c.request.fields); !ok {
		return ""
	}
	room.name = c.setup.NameInto(room.name, c.request.target, room.fields)
	return asString(room.name)
}

// heldForStranger is [anonymousRequest.held] for a result of [conn.nameStranger].
func (c *conn) heldForStranger(name string) found {
	c.strangers.query = c.setup.queryAside(name)
	return c.setup.held(c.server.base, &c.strangers.query)
}

// stranger returns the stranger's request for the URL of the present read, or nil.
func (c *conn) stranger() *anonymousRequest {
	name := c.nameStranger()
	if name == "" {
		return nil
	}
	in := &anonymousRequest{setup: c.setup, name: strings.Clone(name), target: strings.Clone(c.request.target), fields: c.strangers.fields.Clone()}
	if c.inner != nil && c.inner.asker.server == c.server {
		in.fetcher = c.inner.asker.handler
	}
	return in
}

// handlerChooses reports whether a handler has set a header that counts. There is no stranger then, since
// an origin may show everything to a request that names no user.
func (c *conn) handlerChooses() bool {
	c.set = c.chain.appendSet(c.set[:0])
	for i := range c.set {
		if f := c.set[i].Field; c.setup.RoleOf(f) == mirror.RoleHashed && !mirror.IsOfLinks(f.Name) {
			return true
		}
	}
	return false
}

// anonymous returns the present read without its credentials, or nil.
func (c *conn) anonymous() *anonymousRequest {
	isCredential := func(f mirror.Field) bool { return c.setup.RoleOf(f) == mirror.RoleCredential }
	return c.setup.newAnonymousRequest(c.request.target, slices.DeleteFunc(c.selectingFields(c.guest), isCredential))
}

// queryAside returns a query that does not count as a client's.
func (s *setup) queryAside(name string) registry.Query {
	return registry.Query{Registry: s.Name, Kind: registry.KindResponse, Name: name, MaxAge: -1, Timeout: s.Timeout, Aside: true}
}

// held returns what this node has stored. It changes q.
func (s *setup) held(ctx context.Context, q *registry.Query) (got found) {
	q.OnlyCached, q.Tentative, q.Timeout = true, true, peekTimeout
	got.Answer, got.err = s.cache.Lookup(ctx, q)
	return got
}

func (in *anonymousRequest) query() *registry.Query { return new(in.setup.queryAside(in.name)) }

// held returns what this node has stored. in may be nil.
func (in *anonymousRequest) held(ctx context.Context) found {
	if in == nil {
		return found{err: registry.ErrNotFound}
	}
	return in.setup.held(ctx, in.query())
}

// run makes a lookup. With anew, it takes no fresh response.
func (in *anonymousRequest) run(ctx context.Context, purpose mirror.Purpose, e mirror.Command, anew bool) (got found) {
	q := in.query()
	if anew {
		q.MaxAge = 0
	}
	ctx, ticket := in.setup.NewTicket(ctx, in.name, append(slices.Clip(in.fields), e.Field()))
	if ticket.Purpose = purpose; mirror.IsAbbreviated(in.name) || in.keyed {
		ticket.Target = in.target
	}
	got.Answer, got.err = in.setup.cache.Lookup(ctx, q)
	got.own = ticket.TakeAll()
	got.discard()
	return got
}

// claim asks the cluster whether the node may make the request.
func (in *anonymousRequest) claim(ctx context.Context, e mirror.Command) mirror.Grant {
	ctx, cancel := context.WithTimeout(ctx, visitTimeout)
	defer cancel()
	if ctx.Err() != nil {
		return 0
	}
	q := in.query()
	q.Name, q.MaxAge = mirror.ClaimName(in.name), 0
	ctx, ticket := in.setup.NewTicket(ctx, q.Name, mirror.Fields{e.Field()})
	defer ticket.Take()
	return in.setup.cache.Claim(ctx, q)
}

// asksForPage reports whether a browser navigates. Over plain HTTP, only its Accept says so.
func (r *request) asksForPage() bool {
	if destination := r.get("Sec-Fetch-Dest"); destination != "" {
		return destination == "document"
	}
	return strings.HasPrefix(r.get("Accept"), "text/html")
}

// isVisit reports whether the stranger's copy may stand for the answer to the present request.
func (c *conn) isVisit() bool {
	r := &c.request
	if !c.setup.hasStranger || !r.reads() || r.opensWebSocket() || c.inner.mode() != web.ModeDefault {
		return false
	}
	return c.setup.otherCredential(r.fields) == "" && !c.setup.Rule(r.target).Pass
}

// passesForCookie reports whether the present read passes although [conn.namePublicCopy] has named it. On
// a mirror with a stranger, such a read is a visit.
func (c *conn) passesForCookie() bool {
	return c.setup.Website && c.counted.Reason == string(reasonCredentials) && c.query.Name != ""
}

// strangersCopy tells the forecast the name that an outage would look up, or else why there is none.
func (c *conn) strangersCopy() (name, whyNone string) {
	switch o, name := c.setup, c.nameStranger(); {
	case !o.FetchAsStranger:
		return "", "fetch_as_stranger is off"
	case !o.hasStranger:
		return "", "the mirror is strict or lends a credential to the origin, so the node is no stranger"
	case name == "":
		return "", "a handler or a header in vary chooses the response, so no stranger gets it"
	case !c.isVisit():
		return "", ""
	default:
		return strings.Clone(name), ""
	}
}

func (s *Server) digest(text string) uint64 { return maphash.String(s.headers.seed, text) }
