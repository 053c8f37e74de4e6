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

// stranger returns the stranger's request for the URL of the present read, or nil.
func (c *conn) stranger() *anonymousRequest {
	var ok bool
	if c.strangers, ok = c.appendStranger(c.strangers[:0]); !ok {
		return nil
	}
	in := c.setup.newAnonymousRequest(c.request.target, c.strangers)
	if in != nil && c.inner != nil && c.inner.asker.server == c.server {
		in.fetcher = c.inner.asker.handler
	}
	return in
}

// appendStranger is [mirror.Options.AppendStranger] for the present read.
func (c *conn) appendStranger(dst mirror.Fields) (_ mirror.Fields, ok bool) {
	if !c.setup.hasStranger || c.handlerChooses() {
		return dst, false
	}
	return c.setup.AppendStranger(dst, c.request.fields)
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
	return c.setup.newAnonymousRequest(c.request.target, slices.DeleteFunc(c.fieldsForOrigin(), func(f mirror.Field) bool { return c.setup.RoleOf(f) == mirror.RoleCredential }))
}

func (in *anonymousRequest) query() *registry.Query {
	return &registry.Query{Registry: in.setup.Name, Kind: registry.KindResponse, Name: in.name, MaxAge: -1, Timeout: in.setup.Timeout, Aside: true}
}

// held returns what this node has stored. in may be nil.
func (in *anonymousRequest) held(ctx context.Context) (got found) {
	if in == nil {
		return found{err: registry.ErrNotFound}
	}
	q := in.query()
	q.OnlyCached, q.Tentative, q.Timeout = true, true, peekTimeout
	got.Answer, got.err = in.setup.cache.Lookup(ctx, q)
	return got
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

// strangersCopy tells the forecast the name that an outage would look up, or else why there is none.
func (c *conn) strangersCopy() (name, whyNone string) {
	switch o, in := c.setup, c.stranger(); {
	case !o.FetchAsStranger:
		return "", "fetch_as_stranger is off"
	case !o.hasStranger:
		return "", "the mirror is strict or lends a credential to the origin, so the node is no stranger"
	case in == nil:
		return "", "a handler or a header in vary chooses the response, so no stranger gets it"
	case !c.isVisit():
		return "", ""
	default:
		return in.name, ""
	}
}

func (s *Server) digest(text string) uint64 { return maphash.String(s.headers.seed, text) }
