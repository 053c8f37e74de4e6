package server

import (
	"context"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/stranger"
	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

const (
	// visitTimeout is how long a visit may hold up the next ones. Its fetch goes on.
	visitTimeout = 2 * mirror.LeastFallbackTimeout
	// reportTimeout is how long a visitor's 404 waits until the copies of its page are gone.
	reportTimeout = time.Second
)

// heedStatus takes the status with which the origin has just answered a read of a web site, before the
// visitor gets it. Once anybody has been told that a page is gone, no outage may bring it back. passed says that the
// cache has not seen the answer.
func (c *conn) heedStatus(status int, passed bool) {
	c.noteAddressRules(status)
	if !c.setup.Website || !c.request.reads() {
		return
	}
	if !mirror.IsFailure(status) {
		c.server.stranger.Earn()
	}
	c.server.silence.noteAnswer()
	got := mirror.AnswerWith(status)
	canVerify := got == variant.Gone || c.setup.hasStranger
	if got == variant.Content || !canVerify || c.setup.Rule(c.request.target).Pass {
		return
	}
	if passed || c.setup.ClientCredential(c.request.fields) != "" {
		c.report(c.anonymous(), got)
	}
	c.report(c.stranger(), got)
}

// report carries out what an answer that the cache has not fetched does to a public copy. The cache asks all members for theirs.
func (c *conn) report(in *anonymousRequest, got variant.Answer) {
	if in == nil {
		return
	}
	s, held := c.server, in.held(c.server.base)
	public := variant.Held{Kind: variant.Page, Relation: variant.OtherAudience} // another node may have one
	if held.isResponse() {
		if public.Kind = mirror.KindOf(held.Record); public.Kind.IsContent() && !c.request.fields.Accepts(held.Record.MediaType) {
			public.Relation = variant.OtherFormat
		}
	}
	if c.request.method == http.MethodHead { // many routers know a page only for GET
		public.Relation = variant.OtherFormat
	}
	tell := func(e mirror.Command) found {
		ctx, cancel := context.WithTimeout(s.base, reportTimeout)
		defer cancel()
		return s.runCommand(ctx, in, e, true)
	}
	switch effect := variant.Apply(got, public); {
	case effect == variant.Verify && s.stranger.Doubts(s.digest(in.name)):
		s.start(func() { tell(mirror.Command{Task: mirror.TaskRefused, Redirected: got == variant.Redirected}) })
	case effect == variant.Verify && in.fields.AreStrangers():
		s.recheck(in, stranger.Weak)
	case effect != variant.Purge:
	case !held.isResponse():
		s.start(func() { tell(mirror.Command{Task: mirror.TaskGone}) })
	default:
		if left := tell(mirror.Command{Task: mirror.TaskGone}); left.err != nil || left.isResponse() { // the origin or a leaf's parent does not answer
			_ = c.guest.Invalidate(registry.ModeHard, []registry.Selector{{Key: held.Record.Key}}) // it logs its error
		}
	}
}

func (s *Server) runCommand(ctx context.Context, in *anonymousRequest, e mirror.Command, anew bool) found {
	e.Addresses = s.headers.withAddresses()
	return in.run(ctx, mirror.ToAnswer, e, anew)
}

// A view is a visitor's read whose body is still to come.
type view struct {
	kind    stranger.Kind
	url     uint64   // see [stranger.View.URL]
	held    found    // this node's copy of the stranger's
	covered bool     // see [stranger.View.Covered]
	body    *bodySum // nil: the body does not matter, or goes to a handler
}

// viewOf takes each response that is relayed, and alone decides what the node fetches by itself
// to have a public copy. It returns false if that is nothing more.
func (c *conn) viewOf(resp *http.Response) (v view, ok bool) {
	if c.fillsSharedEntry(resp) {
		return v, false
	}
	if v.kind, ok = c.kindOf(resp); !ok || c.request.method != http.MethodGet {
		return v, false
	}
	if !c.passesForCookie() && !c.isVisit() {
		return v, false
	}
	name := c.nameStranger()
	if name == "" {
		return v, false
	}
	c.noteAddresses()
	v.url, v.held = c.server.digest(name), c.heldForStranger(name)
	if !v.kind.IsFile() && c.inner == nil {
		v.body = newBodySum(resp.Header)
	}
	return v, !v.kind.IsFile() || stateOf(&v.held) != stranger.Current
}

// noteFetched takes each response that the cache has stored for a visitor.
func (c *conn) noteFetched(rec *registry.Record) {
	if !c.setup.hasStranger || mirror.IsNegative(rec) {
		return
	}
	traits, isPublic := c.setup.headOf(rec).traits, c.setup.isPublic(rec) && !c.query.Private
	if isPublic && (traits.Kind != variant.Data || traits.ForAllVisitors) {
		if traits.Kind == variant.Page || traits.Kind == variant.Redirect || strings.HasPrefix(rec.MediaType, "text/css") {
			c.notePublic()
		}
		return
	}
	h := c.setup.Head(rec)
	resp := &http.Response{StatusCode: h.Status, Header: h.Header(), ContentLength: max(int64(len(rec.Document)), h.Body.Length)}
	if v, ok := c.viewOf(resp); ok {
		if v.body = newBodySum(resp.Header); h.Body.ID != "" {
			v.body = nil
		} else if v.body != nil {
			_, _ = v.body.Write(rec.Document) // it does not fail
		}
		v.covered = isPublic // users do not get such data, so it does not outrank the stranger's copy
		c.noteBody(&v, resp, int(resp.ContentLength), true)
	}
}

// notePublic tells the stranger that the URL of the present read has a new shared entry.
func (c *conn) notePublic() {
	if !c.server.stranger.TakesPublic() {
		return
	}
	if in := c.stranger(); in != nil {
		c.server.stranger.NotePublic((&publicURL{c.server, in, c.anonymous()}).view(&found{err: registry.ErrNotFound}))
	}
}

// fillsSharedEntry begins to fetch the shared entry if that is missing, and the answer to a cookie has shown that all visitors
// may have it. It reports whether it did. The origin has called the URL reusable, and the entry spares it the later
// views, so this needs no claim. The request keeps the visitor's other headers, as for any shared entry.
func (c *conn) fillsSharedEntry(resp *http.Response) bool {
	if !c.passesForCookie() || !mirror.IsForAllVisitors(resp.StatusCode, resp.Header) {
		return false
	}
	in := c.anonymous()
	if in == nil {
		return false
	}
	in.name, in.keyed = strings.Clone(c.query.Name), c.inner.isKeyed() // with the request's own variant
	if s, held := c.server, in.held(c.server.base); held.err == nil {
		mayBeOver := held.Stale && mirror.IsNegative(held.Record) // as the 404 of an instance that a deploy had not reached
		if !mayBeOver || !s.stranger.Doubts(^s.digest(in.name)) { // some files exist only for users
			return false
		}
	}
	in.run(c.server.base, mirror.ToPrefetch, mirror.Command{}, false)
	return true
}

// kindOf is false for a response of which the stranger makes no copy. A 304 has no type, so its request must tell.
func (c *conn) kindOf(resp *http.Response) (stranger.Kind, bool) {
	h := resp.Header
	switch unchanged := resp.StatusCode == http.StatusNotModified; {
	case !c.setup.hasStranger:
		return 0, false
	case mirror.IsRedirect(resp.StatusCode):
		return stranger.Data, true
	case !unchanged && (resp.StatusCode != http.StatusOK || !mirror.IsForStranger(h)):
		return 0, false
	case mirror.IsPage(h), unchanged && (c.request.asksForPage() || strings.HasPrefix(c.request.get("Accept"), "text/html")):
		return stranger.Page, true
	case unchanged && c.request.fields.AreScripts(), !unchanged && mirror.IsData(h):
		return stranger.Data, resp.ContentLength <= bodies.Short
	case mirror.IsCodeOrFont(h) && !c.request.asksForPage():
		return stranger.Code, true
	}
	return stranger.File, true
}

// noteView follows the answer, whose body is then known.
func (c *conn) noteView(v *view, resp *http.Response) { c.noteBody(v, resp, c.sent, !c.broken) }

func (c *conn) noteBody(v *view, resp *http.Response, size int, isWhole bool) {
	got := mirror.Command{Cookie: c.request.get("Cookie") != ""}
	checksum, known := v.body.checksum()
	switch isWhole = isWhole && resp.StatusCode == http.StatusOK; {
	case v.kind == stranger.Page && isWhole:
		got.Version, got.Size, got.Sum = mirror.OtherVersion, v.body.unpackedSize(resp.Header, size), int(checksum>>1)
	case v.kind != stranger.Data:
	case mirror.IsRedirect(resp.StatusCode), resp.Header["Etag"] != nil, known && isWhole:
		got.Version = mirror.Version(resp.StatusCode, resp.Header, checksum)
	default:
		return
	}
	seen := stranger.View{URL: v.url, Kind: v.kind, Got: got, Covered: v.covered,
		Copy: stateOf(&v.held), Changed: got.Outdates(v.held.Record), Differs: got.Differs(v.held.Record)}
	if seen.Copy == stranger.Current && !seen.Changed && !seen.Differs {
		return
	}
	if seen.Referer = c.referer(); c.server.stranger.Absorbs(&seen) {
		return
	}
	p := &publicURL{c.server, c.stranger(), c.anonymous()}
	if p.strangers == nil || v.kind.IsFile() && c.isCoveredBy(p.shared) {
		return
	}
	due := p.view(&v.held)
	due.Kind, due.Got, due.Covered, due.Changed, due.Differs = seen.Kind, seen.Got, seen.Covered, seen.Changed, seen.Differs
	due.Referer = strings.Clone(seen.Referer)
	p.Note(due)
}

// isCoveredBy reports whether the fresh entry of the visitors without cookies does all that the stranger's copy of a file would.
// A user's page needs that copy all the same, because only it can show that the page has changed.
func (c *conn) isCoveredBy(shared *anonymousRequest) bool {
	held := shared.held(c.server.base)
	return held.isResponse() && !held.Stale && c.setup.isPublic(held.Record) && c.setup.headOf(held.Record).Selected(shared.fields)
}

// noteAddresses notes the headers in which a trusted proxy sends the visitor's address.
func (c *conn) noteAddresses() {
	if !c.guest.FromTrustedProxy() {
		return
	}
	for _, f := range c.request.fields {
		first, _, _ := strings.Cut(f.Value, ",")
		_, err := netip.ParseAddr(first)
		_, withPortErr := netip.ParseAddrPort(first)
		if (err == nil || withPortErr == nil || f.Name == "Forwarded") && mirror.MayCarryAddress(f.Name) {
			c.server.headers.noteAddress(f.Name)
		}
	}
}
