package server

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

const (
	// peekTimeout is how long the first lookup waits for the disk. The second one goes on
	// waiting, and asks the origin meanwhile.
	peekTimeout = 20 * time.Millisecond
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

// isResponse reports whether the lookup has found content or a redirect, and no refusal or marker.
func (f *found) isResponse() bool { return f.err == nil && !mirror.IsNegative(f.Record) }

func (f *found) discard() {
	if f.own.Response != nil {
		f.own.Response.Body.Close()
	}
}

// read answers from the cache. For a hit it allocates no memory.
func (c *conn) read() error {
	for range lookupTries {
		if err := c.readOnce(); err != errBodyLost {
			return err
		}
	}
	return c.pass(mirror.ReasonSize)
}

// nameRead prepares c.query, or returns why the request must pass.
func (c *conn) nameRead() (onlyCached bool, pass mirror.Reason) {
	r, o := &c.request, c.setup
	r.dropHopByHop()
	rule := o.Rule(r.target)
	if rule.Pass {
		return false, reasonRule
	}
	if o.IgnoresCookies(r.fields) { // also if the read passes later, so that a visitor always gets the same page
		r.drop("Cookie")
	}
	naming := c.namingFields()
	directives, private := directivesOf(r, rule), o.First(mirror.RoleCredential, naming) != ""
	if private && o.Credentials == mirror.CredentialsPass {
		if credential := o.ClientCredential(naming); credential != "" {
			c.server.headers.noteCredential(credential)
			return false, reasonCredentials
		}
	}
	switch c.inner.mode() {
	case web.ModeNoStore:
		return false, reasonRequest
	case web.ModeNoCache:
		directives.maxAge, directives.onlyCached = 0, false
	}
	return directives.onlyCached, c.nameQuery(naming, directives, private)
}

// nameQuery is [conn.nameRead] once it is known whether the name belongs to the request's credential.
func (c *conn) nameQuery(naming mirror.Fields, directives requestDirectives, private bool) (pass mirror.Reason) {
	r, o := &c.request, c.setup
	if asksForItems(r) || directives.noStore && o.Strict { // only the origin can answer these
		return reasonRequest
	}
	if r.has("X-Forwarded-Server") && r.has("X-Forwarded-Host") { // origins prefer that, and each replica of a proxy names itself in the other
		r.drop("X-Forwarded-Server")
		naming = c.namingFields()
	}
	if o.PreserveHost {
		r.lowerHost()
	}
	c.query = registry.Query{MaxAge: directives.maxAge, Private: private}
	c.counted.MaxAge, c.counted.HasMaxAge = directives.maxAge, directives.maxAge >= 0
	if c.nameByUser(); len(o.IdentityHeaders) > 0 {
		naming = c.namingFields()
	}
	if c.variant = (nameSuffix{}); !c.setNameFrom(naming) {
		return reasonName
	}
	if mirror.NeedsTicket(c.query.Name) {
		c.server.headers.noteValues(&o.Options, naming)
	}
	return ""
}

func (c *conn) readOnce() error {
	onlyCached, why := c.nameRead()
	steered, err := c.isSteered()
	switch {
	case err != nil:
		return err
	case steered && why == "" && !onlyCached:
		return c.passOrFallBack(reasonFilter)
	case why == reasonCredentials && c.namePublicCopy():
		return c.readWithCookie(steered)
	case why != "":
		return c.pass(why)
	case onlyCached:
		return c.readCached()
	}
	if c.passesForRange() {
		// If the origin cannot be reached from here, another node may reach it.
		err := c.passOrFallBack(reasonRequest)
		if why, ok := errors.AsType[*refusal](err); !ok || why.status != http.StatusBadGateway {
			return err
		}
	}
	got := c.peek()
	if c.renameAsHead(&got) {
		got = c.peek()
	}
	if c.asksWhetherOriginHas() {
		c.query.MaxAge = 0
		got.final = false
	}
	if !got.final && !c.needsPlain(&got) {
		c.server.batch.Yield()
		got = c.fetch()
	}
	if waited := got.Details&registry.DetailVerifyTimeout != 0; c.needsPlain(&got) && !waited {
		got = c.lookUpPlain(got)
	}
	if c.cannotPass(&got) || c.mayMeetChallenge(&got) { // a fetch of its own brings the response, also over the link
		c.query.MaxAge = 0
		got = c.fetch()
	}
	if next := c.server.setup.Load(); c.metOtherParent(&got, next) {
		got.discard()
		c.setup = next
		return c.readOnce()
	}
	c.fetchGzipSoon(&got)
	if c.tryRangeAtOrigin(&got) {
		return nil
	}
	return c.deliver(&got)
}

// cannotPass reports whether a lookup has only found that the request must pass, on a leaf without a way to the origin.
func (c *conn) cannotPass(got *found) bool {
	return c.isStranded() && got.err == nil && got.own.Response == nil && mirror.Status(got.Record) == 0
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

// readCached answers a request with only-if-cached.
func (c *conn) readCached() error {
	c.query.OnlyCached, c.query.Timeout = true, c.setup.Timeout
	a, err := c.lookUpHeld()
	if got := (found{Answer: a, err: err}); c.selectOwn(&got) || !c.variant.head && c.renameAsHead(&got) {
		return c.readCached()
	}
	if err == nil && !(a.Stale && c.setup.Strict) {
		if c.unfit(a.Record) == "" {
			return c.answer(&a, nil)
		}
	}
	return &refusal{http.StatusGatewayTimeout, "no response is stored for this request, which says only-if-cached", traffic.Refused}
}

// peek looks at what the cache holds, and begins no fetch.
func (c *conn) peek() found {
	c.query.OnlyCached, c.query.Tentative, c.query.Timeout = true, true, peekTimeout
	got, isAlias := c.lookUpAlias()
	if !isAlias {
		got.Answer, got.err = c.lookUpHeld()
	}
	if c.selectOwn(&got) {
		return c.peek()
	}
	// A response that has no name of its own would only displace the copy of the others.
	got.final = got.err == nil && (!got.Stale || c.isForOthers(got.Record)) && !c.outlastsDirective(&got)
	return got
}

// fetch makes a lookup that may begin a fetch, and a further one if that has brought a response for others.
func (c *conn) fetch() found {
	got := c.lookUp(c.server.base, mirror.ToAnswer)
	c.noteRefusal(&got)
	c.noteAlias(&got)
	if c.selectOwn(&got) {
		got.discard()
		return c.fetch()
	}
	return c.judgeFallback(got)
}

// newTicket returns the context for a lookup of the request with these fields, and its ticket.
func (c *conn) newTicket(ctx context.Context, fields mirror.Fields) (context.Context, *mirror.Ticket) {
	ctx, ticket := c.setup.NewTicket(ctx, c.query.Name, fields)
	if mirror.IsAbbreviated(c.query.Name) || c.inner.isKeyed() {
		ticket.Target = strings.Clone(c.request.target)
	} else if ns := c.route.namespace; ns != "" {
		ticket.Target = c.request.target + "?ns=" + ns
	}
	return ctx, ticket
}

// lookUp makes a lookup with a ticket of its own, which a fetch may keep.
func (c *conn) lookUp(ctx context.Context, purpose mirror.Purpose) (got found) {
	ctx, ticket := c.newTicket(ctx, c.selectingFields(c.guest))
	ticket.Purpose, ticket.Visit = purpose, c.visit()
	q := c.query
	c.query = registry.Query{Name: ticket.Name(), MaxAge: q.MaxAge, Private: q.Private, Timeout: c.setup.Timeout, Aside: purpose != mirror.ToAnswer}
	got.Answer, got.err = c.guest.Lookup(ctx, &c.query)
	c.query, got.own, got.final = q, ticket.TakeAll(), true
	return got
}

// deliver answers with the result of a lookup.
func (c *conn) deliver(got *found) error {
	o, a, err := c.setup, &got.Answer, got.err
	if own := got.own.Response; own != nil {
		if err != nil {
			return c.answerOwn(own, mirror.ReasonStatus)
		}
		if h := o.headOf(a.Record); h.Status == 0 {
			return c.answerOwn(own, h.Why)
		}
		own.Body.Close()
		got.own.Exchange = nil
	}
	switch {
	case err == nil && c.inner.lacksConfirmation(a):
		return c.pass(reasonRequest)
	case err == nil:
		if why := c.unfit(a.Record); why != "" {
			c.counted.Unmet = why == reasonRequest
			return c.passOrFallBack(why)
		}
		if mirror.IsStrangersCopy(a.Record) {
			return c.answerInPlace(a)
		}
		if c.completePull(got); !a.Hit && !a.Stale {
			c.heedStatus(o.headOf(a.Record).Status, false)
			c.noteAudience(o.headOf(a.Record))
			c.noteFetched(a.Record)
		}
		a.FwdStatus = got.own.Status // that of the cache says only whether the record has changed
		return c.answer(a, got.own.Exchange)
	case errors.Is(err, errFailsOnlySome):
		return c.passOrFallBack(mirror.ReasonKeepStored)
	case a.FwdStatus != 0: // another client has got the origin's own error
		return c.pass(mirror.ReasonStatus)
	case errors.Is(err, registry.ErrRateLimited):
		return refuse(http.StatusServiceUnavailable, "more requests wait for the origin than the `rate` of the mirror %s allows", c.server.name)
	case errors.Is(err, registry.ErrUnsynced):
		return refuse(http.StatusServiceUnavailable, "this node is not synced with its cluster; ask another one")
	case o.Address != "" && (lacksParent(err) || c.needsParentsTrust()), c.mayOnlyFailForParent(got):
		return c.passOrFallBack(reasonParent)
	case o.leaf && o.Address != "" && c.mayBeNewToParent():
		return c.pass(reasonName)
	case c.needsParentsTrust():
		return refuse(http.StatusBadGateway, "mirror %q got no answer by way of a parent, which fetches with a key or a POST only if the leaf's token has the scope write; `edgecache status` says more", c.server.name)
	case o.leaf:
		return refuse(http.StatusBadGateway, "mirror %q got no answer from its origin by way of a parent, and no cached response may be served; `edgecache status` says why", c.server.name)
	}
	return c.unanswered(err, ", and no cached response may be served")
}

// mayBeNewToParent reports whether the name has headers or a handler's login, which a parent may refuse.
func (c *conn) mayBeNewToParent() bool {
	return mirror.HasHeaders(c.query.Name) || c.query.Private && c.setup.ClientCredential(c.request.fields) == ""
}

// lacksParent reports whether a leaf's lookup has failed for want of a parent. After any other
// failure the parent has asked the origin or still does, and the URL may work only once.
func lacksParent(err error) bool {
	failed, ok := errors.AsType[*registry.LookupError](err)
	return ok && slices.ContainsFunc(failed.Registries, func(o registry.Outcome) bool { return errors.Is(o.Err, ask.ErrNoParent) })
}

// answerOwn answers with a response that was fetched for this client, and that no other may get.
func (c *conn) answerOwn(resp *http.Response, why mirror.Reason) error {
	defer resp.Body.Close()
	whole := outbound.ReplyOf(resp)
	c.relinking.keepBytesUnlessIndex(whole)
	if !holds(&c.request, headOfOwn(resp)) {
		return c.pass(reasonRequest)
	}
	allowed, release, err := c.hold()
	if err != nil {
		return err
	}
	defer release()
	defer context.AfterFunc(allowed, func() { resp.Body.Close() })()
	c.countPass(why, whole)
	c.heedStatus(resp.StatusCode, false)
	c.relayHeeded(outbound.ReplyOf(narrowed(&c.request, resp)), "edgecache; fwd=miss; detail="+string(why))
	return nil
}

// unfit returns why a record cannot answer the request, or "".
func (c *conn) unfit(rec *registry.Record) mirror.Reason {
	switch h := c.setup.headOf(rec); {
	case h.Status == 0:
		return h.Why
	case c.isForOthers(rec):
		return mirror.ReasonVary
	case !holds(&c.request, h): // the client may know a newer version
		return reasonRequest
	}
	return ""
}

// noteUnkeyed tells the operator of the headers in Vary for which a request has passed.
func (c *conn) noteUnkeyed(unkeyed []string) {
	for _, name := range unkeyed {
		if c.request.has(name) && c.server.headers.noteUnkeyed(name) {
			c.server.log.Warn("responses vary by a header that `vary` lacks, so such requests are not cached; add it to `vary`",
				"mirror", c.server.name, "header", name)
		}
	}
}

// requestDirectives are what a client's Cache-Control asks of the mirror.
type requestDirectives struct {
	maxAge              time.Duration // < 0: any age
	noStore, onlyCached bool
}

func directivesOf(r *request, rule *mirror.Rule) requestDirectives {
	var cc headers.CacheControl
	lines := r.PeekAll("Cache-Control")
	for _, line := range lines {
		cc.Add(asString(line))
	}
	if len(lines) == 0 && rule.TTL == nil && !rule.Immutable { // git has only this way to ask for its branches as they are now
		cc.NoCache = r.lists("Pragma", "no-cache")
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
