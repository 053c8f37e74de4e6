package server

import (
	"context"
	"hash/maphash"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/plugin/web"
	"github.com/edgecache/edgecache/registry"
)

// This file says who gets the stranger's copy of a URL, and stranger_view.go what makes and ends one.

// A standIn is a request that the node makes in place of a visitor's: that of a stranger, or the
// visitor's own without its credentials. It shares no memory with a connection.
type standIn struct {
	setup        *setup
	name, target string
	fields       mirror.Fields
	keyed        bool // the name has a handler's key in place of the query
}

// standInWith returns nil if no name can stand for the present target with these headers.
func (c *conn) standInWith(fields mirror.Fields) *standIn {
	o := c.setup
	in := &standIn{setup: o, target: strings.Clone(c.request.target), fields: fields.Clone()}
	if in.name = string(o.AppendDigest(o.AppendName(make([]byte, 0, 256), in.target, in.fields), in.fields)); registry.CheckName(in.name) != nil {
		in.name = string(o.AppendDigest(o.AppendName(nil, mirror.Abbreviated(in.target), in.fields), in.fields))
	}
	if registry.CheckName(in.name) != nil {
		return nil
	}
	return in
}

// stranger returns the stranger's request for the URL of the present read, or nil.
func (c *conn) stranger() *standIn {
	if !c.setup.hasStranger {
		return nil
	}
	fields, ok := c.setup.AppendStranger(make(mirror.Fields, 0, 8), c.request.fields)
	if !ok {
		return nil
	}
	return c.standInWith(fields)
}

// anonymous returns the present read without its credentials, or nil.
func (c *conn) anonymous() *standIn {
	return c.standInWith(slices.DeleteFunc(c.fieldsForOrigin(), func(f mirror.Field) bool { return c.setup.RoleOf(f) == mirror.RoleCredential }))
}

func (in *standIn) query() *registry.Query {
	return &registry.Query{Registry: in.setup.Name, Kind: registry.KindResponse, Name: in.name, MaxAge: -1, Timeout: in.setup.Timeout, Aside: true}
}

// held returns what this node has stored. in may be nil.
func (in *standIn) held(ctx context.Context) (got found) {
	if in == nil {
		return found{err: registry.ErrNotFound}
	}
	q := in.query()
	q.OnlyCached, q.Tentative, q.Timeout = true, true, glanceTimeout
	got.Answer, got.err = in.setup.cache.Lookup(ctx, q)
	return got
}

// run makes a lookup. With anew, it takes no fresh response.
func (in *standIn) run(ctx context.Context, purpose mirror.Purpose, e mirror.Errand, anew bool) (got found) {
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
func (in *standIn) claim(ctx context.Context, e mirror.Errand) mirror.Grant {
	ctx, cancel := context.WithTimeout(ctx, visitPatience)
	defer cancel()
	if ctx.Err() != nil {
		return 0
	}
	question := standIn{setup: in.setup, name: mirror.ClaimName(in.name)}
	if got := question.run(ctx, mirror.ToAnswer, e, true); got.err == nil {
		return mirror.GrantIn(got.Record)
	}
	return 0
}

// isOfPage reports whether a lookup has found a page, or a file that a page shows.
func (s *setup) isOfPage(got *found) bool { return got.err == nil && s.headOf(got.Record).ofPage }

// asksForPage reports whether a browser navigates. Over plain HTTP, only its Accept says so.
func (c *conn) asksForPage() bool {
	if destination := c.request.get("Sec-Fetch-Dest"); destination != "" {
		return destination == "document"
	}
	return strings.HasPrefix(c.request.get("Accept"), "text/html")
}

// isOfScript reports whether a script asks, which would take a stranger's empty cart for that of its user.
func (c *conn) isOfScript() bool {
	return c.request.get("Sec-Fetch-Dest") == "empty" || sameName(c.request.get("X-Requested-With"), "XMLHttpRequest")
}

// isVisit reports whether the stranger's copy may stand for the answer to the present request.
func (c *conn) isVisit() bool {
	r := &c.request
	if !c.setup.hasStranger || !r.reads() || r.opensWebSocket() || c.mode() != web.ModeDefault {
		return false
	}
	return !c.isOfScript() && c.otherCredential() == "" && !c.setup.Rule(r.target).Pass
}

// strangersSpare returns the stranger's copy for a read that the origin does not answer, or nil.
func (c *conn) strangersSpare(ctx context.Context, purpose mirror.Purpose) *registry.Answer {
	in := c.stranger()
	if in == nil || !c.isVisit() {
		return nil
	}
	if got := in.run(ctx, purpose, mirror.Errand{Task: mirror.TaskCopy}, true); c.takesFromStranger(&got) {
		return &got.Answer
	}
	return nil
}

// takesFromStranger reports whether the stranger's response suits the request. Another language is better
// than an error, but any other header in its Vary may ask for a fragment of the page.
func (c *conn) takesFromStranger(got *found) bool {
	if !c.setup.isOfPage(got) || !c.request.fields.Accepts(got.Record.MediaType) {
		return false
	}
	h := c.setup.headOf(got.Record)
	varies := func(name string) bool { return slices.Contains(h.Unkeyed, name) }
	return holds(&c.request, h) && !slices.ContainsFunc(c.setup.Unknown(c.request.fields), varies)
}

// strangersCopy tells the forecast the name that [conn.strangersSpare] would look up, or else why there is none.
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
