package server

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// glance is how long the first lookup waits for the disk. The second one goes on waiting,
// and asks the origin meanwhile.
const glance = 20 * time.Millisecond

// read answers GET and HEAD. For a hit it allocates no memory.
func (c *conn) read() error {
	r, o := &c.request, c.setup
	directives, private := directivesOf(r), mirror.HasCredential(r)
	switch {
	case o.Rule(r.target).Pass:
		return c.pass(reasonRule)
	case private && o.Credentials != mirror.CredentialsSeparate:
		return c.pass(reasonCredentials)
	case r.has("If-Match") || r.has("If-Unmodified-Since") || directives.noStore && o.Strict: // only the origin can answer these
		return c.pass(reasonRequest)
	}
	if c.scratch = o.AppendName(c.scratch[:0], r.target, r); private {
		c.scratch = o.signer.Append(c.scratch, r)
	}
	name := asString(c.scratch)
	if registry.CheckName(name) != nil {
		return c.pass(reasonName)
	}
	// A lookup that may begin a fetch needs a ticket of its own, which the fetch keeps.
	c.query = registry.Query{Name: name, MaxAge: directives.maxAge, Private: private, OnlyCached: true, Tentative: true, Timeout: glance}
	if directives.onlyCached {
		return c.readCached()
	}
	if a, err := c.guest.Lookup(c.server.base, &c.query); err == nil && !a.Stale {
		return c.answer(&a)
	}
	return c.fetch()
}

// readCached answers a request with only-if-cached.
func (c *conn) readCached() error {
	c.query.Tentative, c.query.Timeout = false, c.setup.Timeout
	a, err := c.guest.Lookup(c.server.base, &c.query)
	if err == nil && !(a.Stale && c.setup.Strict) && !c.outlives(&a) {
		if h := c.setup.headOf(a.Record); h.Status != 0 && !c.lacksKey(h.Unkeyed) && !c.lacksOwnKey(h.Status) {
			return c.answer(&a)
		}
	}
	return refuse(http.StatusGatewayTimeout, "no response is stored for this request, which says only-if-cached")
}

// fetch answers a read for which no fresh entry is at hand.
func (c *conn) fetch() error {
	o, q := c.setup, &c.query
	q.Name, q.OnlyCached, q.Tentative, q.Timeout = strings.Clone(q.Name), false, false, o.Timeout
	ctx, ticket := o.NewTicket(c.server.base, q.Name, &c.request)
	a, err := c.guest.Lookup(ctx, q)
	own, outlived := ticket.Take(), err == nil && c.outlives(&a)
	if own != nil {
		if err != nil || outlived {
			return c.answerOwn(own, mirror.ReasonStatus)
		}
		if h := o.headOf(a.Record); h.Status == 0 {
			return c.answerOwn(own, h.Why)
		}
		own.Body.Close()
	}
	switch {
	case err == nil && !outlived:
		return c.answer(&a)
	case outlived, a.FwdStatus != 0: // another client has got the origin's own error
		return c.pass(mirror.ReasonStatus)
	case errors.Is(err, registry.ErrRateLimited):
		return refuse(http.StatusServiceUnavailable, "more requests wait for the origin than the `rate` of the mirror %s allows", c.server.name)
	case errors.Is(err, registry.ErrUnsynced):
		return refuse(http.StatusServiceUnavailable, "this node is not synced with its cluster; ask another one")
	case o.leaf:
		return refuse(http.StatusBadGateway, "this leaf has got no response from its parent, and no copy may be served; `edgecache status` says why")
	}
	return c.unanswered(err, ", and no copy may be served")
}

// outlives reports whether a copy is older than its rule allows. The cache knows only the
// rule that was in force when the copy was fetched.
func (c *conn) outlives(a *registry.Answer) bool {
	rule := c.setup.Rule(c.request.target)
	if !a.Hit || !a.Stale || rule.StaleIfError == nil {
		return false
	}
	said := a.Record.Wishes
	if rule.TTL != nil && mirror.Status(a.Record) == http.StatusOK {
		said.TTL = *rule.TTL
	}
	return a.Age >= said.TTL+max(*rule.StaleIfError, said.StaleWhileRevalidate)
}

// answerOwn answers with a response that was fetched for this client, and that no other may get.
func (c *conn) answerOwn(resp *http.Response, why mirror.Reason) error {
	forwarded := func(name string) bool { return slices.Contains(c.setup.Forward, name) }
	if c.lacksKey(slices.DeleteFunc(c.setup.Unkeyed(resp.Header), forwarded)) {
		resp.Body.Close()
		return c.pass(mirror.ReasonVary)
	}
	partial := resp.StatusCode == http.StatusOK && c.request.has("Range") // and the body may be huge
	if partial || c.lacksOwnKey(resp.StatusCode) {
		resp.Body.Close()
		return c.pass(why)
	}
	defer resp.Body.Close()
	allowed, release, err := c.guest.Hold(c.server.base)
	if err != nil {
		return err
	}
	defer release()
	defer context.AfterFunc(allowed, func() { resp.Body.Close() })()
	c.countPass(why)
	return c.relay(resp, "edgecache; fwd=miss; detail="+string(why), mirror.IsGzip(resp.Header) && !c.acceptsGzip())
}

// lacksOwnKey reports whether the origin may have refused a fetch only because that did
// not carry a key of this request.
func (c *conn) lacksOwnKey(status int) bool {
	return (status == http.StatusUnauthorized || status == http.StatusForbidden) && slices.ContainsFunc(c.request.fields, isOwnKey)
}

// isOwnKey reports whether a header may be a key that no fetch carries.
func isOwnKey(f field) bool {
	return outbound.IsSecretName(f.name) && !mirror.IsCredential(http.CanonicalHeaderKey(f.name))
}

// lacksKey reports whether the origin may answer this request differently than its name,
// because it has one of the headers of Vary that names lack.
func (c *conn) lacksKey(unkeyed []string) bool {
	for _, name := range unkeyed {
		if c.request.has(name) {
			if c.server.counts.noteUnkeyed(name) {
				c.server.log.Warn("responses vary by a header that `vary` lacks, so such requests are not cached; add it to `vary`",
					"mirror", c.server.name, "header", name)
			}
			return true
		}
	}
	return false
}

func (c *conn) acceptsGzip() bool {
	return slices.ContainsFunc(c.request.PeekAll("Accept-Encoding"), headers.AcceptsGzip)
}

// requestDirectives are what a client's Cache-Control asks of the mirror.
type requestDirectives struct {
	maxAge              time.Duration // < 0: any age
	noStore, onlyCached bool
}

func directivesOf(r *request) requestDirectives {
	var cc headers.CacheControl
	for _, line := range r.PeekAll("Cache-Control") {
		cc.Add(asString(line))
	}
	d := requestDirectives{maxAge: -1, noStore: cc.NoStore, onlyCached: cc.OnlyIfCached}
	switch {
	case cc.NoStore || cc.NoCache:
		d.maxAge = 0
	case cc.MaxAge.Present:
		d.maxAge = cc.MaxAge.Value
	}
	return d
}
