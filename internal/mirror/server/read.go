package server

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/fleet/ask"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/bodies"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/registry"
)

const (
	// glanceTimeout is how long the first lookup waits for the disk. The second one goes on
	// waiting, and asks the origin meanwhile.
	glanceTimeout = 20 * time.Millisecond
	// maxRelayed bounds the headers that travel to the node which fetches for this one.
	maxRelayed = 16 << 10
	// lookupTries is how often a request is looked up while the body of its record is gone. Other
	// clients may be quicker each time with a body that streams through.
	lookupTries = 3
)

// A found is the result of a lookup.
type found struct {
	registry.Answer
	err   error
	own   mirror.Own
	final bool // no fetch would bring this client anything better
}

func (f *found) discard() {
	if f.own.Response != nil {
		f.own.Response.Body.Close()
	}
}

// read answers GET and HEAD. For a hit it allocates no memory.
func (c *conn) read() error {
	for range lookupTries {
		if err := c.readOnce(); err != errBodyLost {
			return err
		}
	}
	return c.pass(mirror.ReasonSize)
}

func (c *conn) readOnce() error {
	r, o := &c.request, c.setup
	r.dropHopByHop()
	rule := o.Rule(r.target)
	directives, credential := directivesOf(r, rule), o.First(mirror.RoleCredential, r.fields)
	switch {
	case rule.Pass:
		return c.pass(reasonRule)
	case credential != "" && o.Credentials != mirror.CredentialsSeparate:
		c.server.headers.noteCredential(credential)
		return c.pass(reasonCredentials)
	case r.has("If-Match") || r.has("If-Unmodified-Since") || directives.noStore && o.Strict: // only the origin can answer these
		return c.pass(reasonRequest)
	}
	c.query = registry.Query{MaxAge: directives.maxAge, Private: credential != ""}
	if !c.setName(false) {
		return c.pass(reasonName)
	}
	if mirror.NeedsTicket(c.query.Name) {
		c.server.headers.noteValues(&o.Options, r.fields)
	}
	if directives.onlyCached {
		return c.readCached()
	}
	if c.passesForRange() {
		// If the origin cannot be reached from here, another node may reach it, or have a copy.
		if err := c.pass(reasonRequest); err == nil || c.explain(err).status != http.StatusBadGateway {
			return err
		}
	}
	got := c.glance()
	if !got.final && !c.needsPlain(&got) {
		got = c.fetch()
	}
	if c.needsPlain(&got) {
		got = c.lookUpPlain(got)
	}
	if c.cannotPass(&got) { // a fetch of its own brings the response over the link
		c.query.MaxAge = 0
		got = c.fetch()
	}
	if next := c.server.setup.Load(); c.metOtherParent(&got, next) {
		got.discard()
		c.setup = next
		return c.readOnce()
	}
	return c.deliver(&got)
}

// cannotPass reports whether a lookup has only found that the request must pass, on a leaf without a way to the origin.
func (c *conn) cannotPass(got *found) bool {
	stranded := c.setup.leaf && c.setup.Address == ""
	return stranded && got.err == nil && got.own.Response == nil && mirror.Status(got.Record) == 0
}

// metOtherParent reports whether a leaf's lookup has failed because the next parent has other
// settings, under which the request may have another name. The client was admitted under the
// old ones, so the new ones must not demand more of it.
func (c *conn) metOtherParent(got *found, next *setup) bool {
	o := c.setup
	if next == o || !o.leaf {
		return false
	}
	failed := got.err != nil || got.Stale
	return failed && next.demandsToken == o.demandsToken && next.own == o.own
}

// setName names the request in c.query, or with plain its variant without gzip. It reports
// whether a lookup can stand for the request. The name aliases c.scratch.
func (c *conn) setName(plain bool) bool {
	r, o := &c.request, c.setup
	if c.scratch = o.AppendName(c.scratch[:0], r.target, r.fields); plain {
		c.scratch = mirror.AppendPlain(c.scratch)
	}
	if c.query.Private {
		c.scratch = o.signer.Append(c.scratch, &o.Options, r.fields)
	} else {
		c.scratch = o.AppendDigest(c.scratch, r.fields)
	}
	c.query.Name = asString(c.scratch)
	fits := c.query.Private || len(r.parsed.RawHeaders()) <= maxRelayed
	return fits && registry.CheckName(c.query.Name) == nil
}

// readCached answers a request with only-if-cached.
func (c *conn) readCached() error {
	c.query.OnlyCached, c.query.Timeout = true, c.setup.Timeout
	a, err := c.guest.Lookup(c.server.base, &c.query)
	if err == nil && !(a.Stale && c.setup.Strict) && !c.outlives(&a) {
		if h := c.setup.headOf(a.Record); h.Status != 0 && !c.lacksKey(h.Unkeyed) {
			return c.answer(&a, nil)
		}
	}
	return refuse(http.StatusGatewayTimeout, "no response is stored for this request, which says only-if-cached")
}

// passesForRange reports whether the origin must cut the request's range. A fetch asks for the
// whole body, and unless the node has most of that, the part may lie gigabytes into it.
func (c *conn) passesForRange() bool {
	if !asksFar(&c.request, min(cmp.Or(int64(c.setup.MaxBody), bodies.Short), bodies.Short)) {
		return false
	}
	maxAge := c.query.MaxAge
	c.query.MaxAge = -1
	held := c.glance()
	c.query.MaxAge = maxAge
	if held.err != nil {
		return true
	}
	h := c.setup.headOf(held.Record)
	return h.Status == 0 || !c.hasRangeSoon(h, held.Record.Key)
}

// glance looks at what the cache holds, and begins no fetch.
func (c *conn) glance() (got found) {
	c.query.OnlyCached, c.query.Tentative, c.query.Timeout = true, true, glanceTimeout
	if got.Answer, got.err = c.guest.Lookup(c.server.base, &c.query); got.err == nil {
		// The response to a header that the name lacks would only displace the copy of the others.
		got.final = !got.Stale || c.lacksKey(c.setup.headOf(got.Record).Unkeyed)
	}
	return got
}

// fetch makes a lookup that may begin a fetch. That needs a ticket of its own, which the fetch keeps.
func (c *conn) fetch() (got found) {
	q := &c.query
	q.Name, q.OnlyCached, q.Tentative, q.Timeout = strings.Clone(q.Name), false, false, c.setup.Timeout
	ctx, ticket := c.setup.NewTicket(c.server.base, q.Name, c.fieldsForOrigin())
	got.Answer, got.err = c.guest.Lookup(ctx, q)
	got.own, got.final = ticket.TakeAll(), true
	c.noteRefusal(&got)
	return got
}

// fieldsForOrigin returns the headers of the request. As in a request that passes, the client
// cannot make up its address.
func (c *conn) fieldsForOrigin() mirror.Fields {
	const name = "X-Forwarded-For"
	if !c.request.has(name) || slices.Contains(c.setup.Forward, name) {
		return c.request.fields
	}
	others := slices.DeleteFunc(slices.Clone(c.request.fields), func(f mirror.Field) bool { return f.Name == name })
	return append(others, mirror.Field{Name: name, Value: c.guest.ClientIP().String()})
}

// needsPlain reports whether the origin has packed a response for another client, and this one
// takes no gzip. The origin may give it the same bytes, or others with another ETag.
func (c *conn) needsPlain(got *found) bool {
	return got.err == nil && c.setup.headOf(got.Record).Packed && !c.request.fields.AcceptsGzip()
}

// lookUpPlain looks up the variant without gzip. If that cannot be had, it returns to the
// packed response, which [conn.answer] unpacks.
func (c *conn) lookUpPlain(packed found) found {
	if c.setName(true) {
		plain := c.glance()
		if !plain.final {
			plain = c.fetch()
		}
		if plain.err == nil {
			packed.discard()
			return plain
		}
		plain.discard()
	}
	if c.setName(false); packed.final {
		return packed
	}
	return c.fetch()
}

// deliver answers with the result of a lookup.
func (c *conn) deliver(got *found) error {
	o, a, err := c.setup, &got.Answer, got.err
	outlived := err == nil && c.outlives(a)
	if own := got.own.Response; own != nil {
		if err != nil || outlived {
			return c.answerOwn(own, mirror.ReasonStatus)
		}
		if h := o.headOf(a.Record); h.Status == 0 {
			return c.answerOwn(own, h.Why)
		}
		own.Body.Close()
		got.own.Exchange = nil
	}
	switch {
	case err == nil && !outlived:
		a.FwdStatus = got.own.Status // that of the cache says only whether the record has changed
		return c.answer(a, got.own.Exchange)
	case outlived, a.FwdStatus != 0: // another client has got the origin's own error
		return c.pass(mirror.ReasonStatus)
	case errors.Is(err, registry.ErrRateLimited):
		return refuse(http.StatusServiceUnavailable, "more requests wait for the origin than the `rate` of the mirror %s allows", c.server.name)
	case errors.Is(err, registry.ErrUnsynced):
		return refuse(http.StatusServiceUnavailable, "this node is not synced with its cluster; ask another one")
	case o.Address != "" && lacksParent(err):
		return c.pass(reasonParent)
	case o.leaf && o.Address != "" && mirror.HasHeaders(c.query.Name): // a parent of an earlier release takes no headers
		return c.pass(reasonName)
	case o.leaf:
		return refuse(http.StatusBadGateway, "mirror %q got no answer from its origin by way of a parent, and no cached response may be served; `edgecache status` says why", c.server.name)
	}
	return c.unanswered(err, ", and no cached response may be served")
}

// lacksParent reports whether a leaf's lookup has failed for want of a parent. After any other
// failure the parent has asked the origin or still does, and the URL may work only once.
func lacksParent(err error) bool {
	failed, ok := errors.AsType[*registry.LookupError](err)
	return ok && slices.ContainsFunc(failed.Registries, func(o registry.Outcome) bool { return errors.Is(o.Err, ask.ErrNoParent) })
}

// outlives reports whether a copy is older than its rule allows. The cache knows only the
// rule that was in force when the copy was fetched.
func (c *conn) outlives(a *registry.Answer) bool {
	if !a.Hit || !a.Stale {
		return false
	}
	rule := c.setup.Rule(c.request.target)
	if rule.StaleIfError == nil {
		return false
	}
	said := a.Record.Wishes
	if ttl, ok := rule.TTLOf(mirror.Status(a.Record)); ok {
		said.TTL = ttl
	}
	return a.Age >= said.TTL+max(*rule.StaleIfError, said.StaleWhileRevalidate)
}

// answerOwn answers with a response that was fetched for this client, and that no other may get.
func (c *conn) answerOwn(resp *http.Response, why mirror.Reason) error {
	defer resp.Body.Close()
	allowed, release, err := c.guest.Hold(c.server.base)
	if err != nil {
		return err
	}
	defer release()
	defer context.AfterFunc(allowed, func() { resp.Body.Close() })()
	c.countPass(why, resp.Header)
	c.relay(narrowed(&c.request, resp), "edgecache; fwd=miss; detail="+string(why))
	return nil
}

// lacksKey reports whether the origin may answer this request differently than its name,
// because it has one of the headers of Vary that names lack.
func (c *conn) lacksKey(unkeyed []string) bool {
	for _, name := range unkeyed {
		if !c.request.has(name) {
			continue
		}
		if c.server.headers.noteUnkeyed(name) {
			c.server.log.Warn("responses vary by a header that `vary` lacks, so such requests are not cached; add it to `vary`",
				"mirror", c.server.name, "header", name)
		}
		return true
	}
	return false
}

// requestDirectives are what a client's Cache-Control asks of the mirror.
type requestDirectives struct {
	maxAge              time.Duration // < 0: any age
	noStore, onlyCached bool
}

func directivesOf(r *request, rule *mirror.Rule) requestDirectives {
	var cc headers.CacheControl
	for _, line := range r.PeekAll("Cache-Control") {
		cc.Add(asString(line))
	}
	d := requestDirectives{maxAge: -1, noStore: cc.NoStore, onlyCached: cc.OnlyIfCached}
	switch {
	case rule.IgnoreNoCache:
		d.noStore = false
	case cc.NoStore || cc.NoCache:
		d.maxAge = 0
	case cc.MaxAge.Present:
		d.maxAge = cc.MaxAge.Value
	}
	return d
}
