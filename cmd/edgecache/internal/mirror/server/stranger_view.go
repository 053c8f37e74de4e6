package server

import (
	"context"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/mirror/stranger"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

const (
	// visitTimeout is how long a visit may hold up the next ones. Its fetch goes on.
	visitTimeout = 2 * mirror.LeastPatience
	// reportTimeout is how long a visitor's 404 waits until the copies of its page are gone.
	reportTimeout = time.Second
	// A shared entry that only an outage would serve needs no stranger until it is sharedSuffices old.
	sharedSuffices = time.Hour
)

// heedStatus takes the status with which the origin has just answered a read of a web site, before the
// visitor gets it. Once anybody has been told that a page is gone, no outage may bring it back. passed says that the
// cache has not seen the answer.
func (c *conn) heedStatus(status int, passed bool) {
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
	*stranger.View
	request *anonymousRequest // the stranger's
	held    *registry.Record  // this node's copy of the stranger's; nil: none
	body    *bodySum          // nil: the body does not matter, or goes to a handler
}

// viewOf takes each response that is relayed, and alone decides what the node fetches by itself
// to have a public copy. It returns nil if that is nothing more.
func (c *conn) viewOf(resp *http.Response) *view {
	if c.fillsSharedEntry(resp) {
		return nil
	}
	r, s := &c.request, c.server
	kind, ok := c.kindOf(resp)
	if !ok || r.method != http.MethodGet || !c.isVisit() {
		return nil
	}
	in, hasCookie := c.stranger(), r.get("Cookie") != ""
	if in == nil {
		return nil
	}
	c.noteAddresses()
	held := in.held(s.base)
	has := stateOf(&held)
	if has == stranger.Current && kind.IsFile() {
		return nil
	}
	v := &view{View: s.newView(in, has), request: in, held: held.Record}
	v.Kind, v.Anonymous, v.Visitor = kind, !hasCookie, c.visitorOf(resp, kind)
	if has == stranger.Missing {
		c.addReferer(v.View)
	}
	if !kind.IsFile() && c.inner == nil {
		v.body = newBodySum(resp.Header, kind == stranger.Data)
	}
	return v
}

// newView returns a view that the stranger's request may follow, once [Server.letVisit] has completed it.
func (s *Server) newView(in *anonymousRequest, has stranger.Copy) *stranger.View {
	return &stranger.View{URL: s.digest(in.name), Target: in.target, Copy: has}
}

// letVisit gives a view its requests. shared is nil, or the one whose entry a refusal concerns too.
func (s *Server) letVisit(v *stranger.View, in, shared *anonymousRequest) *stranger.View {
	onlyHere := in.setup.leaf && v.Copy == stranger.Invalidated // its token may not let it invalidate the parent's copy
	v.Claim = func(e mirror.Command) mirror.Grant { return in.claim(s.serving, e) }
	v.Run = func(e mirror.Command, anew bool) stranger.Result { return s.visit(in, shared, e, anew || onlyHere) }
	return v
}

// fillsSharedEntry begins to fetch the shared entry if that is missing, and the answer to a cookie has shown that all visitors
// may have it. It reports whether it did. The origin has called the URL reusable, and the entry spares it the later
// views, so this needs no claim. The request keeps the visitor's other headers, as for any shared entry.
func (c *conn) fillsSharedEntry(resp *http.Response) bool {
	passedForCookie := c.setup.Website && c.counted.Reason == string(reasonCredentials) && c.query.Name != ""
	if !passedForCookie || !mirror.IsForAllVisitors(resp.StatusCode, resp.Header) {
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

// visitorOf returns [mirror.Claim.Visitor]. A member that has relayed a view to a leaf counts it too, and may see another address.
// For a page or its data, only the address counts, because one person may have several browsers and cookies.
func (c *conn) visitorOf(resp *http.Response, kind stranger.Kind) int {
	r, address := &c.request, c.guest.ClientIP()
	switch {
	case c.setup.leaf && strings.Contains(strings.Join(resp.Header["Cache-Status"], ","), "edgecache;"):
		return 0
	case kind.IsFile():
		return stranger.Visitor(r.target, address.String()+r.get("User-Agent")+r.get("Cookie"))
	case address.Is6() && !address.Is4In6(): // a device changes its address within its network
		address = netip.PrefixFrom(address, 64).Masked().Addr()
	}
	return stranger.Visitor(r.target, address.String())
}

func stateOf(held *found) stranger.Copy {
	switch {
	case !held.isResponse():
		return stranger.Missing
	case held.Details&registry.DetailInvalidated != 0:
		return stranger.Invalidated
	case held.Stale:
		return stranger.Old
	}
	return stranger.Current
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
	case mirror.IsData(h), unchanged && c.request.fields.AreScripts():
		return stranger.Data, true
	}
	switch said := mirror.DirectivesOf(h); {
	case said.MaxAge.Value > 0 && !said.AnyPrivate && !said.NoStore:
		return stranger.LastingFile, true
	case h["Last-Modified"] != nil:
		return stranger.DatedFile, true
	}
	return stranger.File, true
}

// isCoveredBy reports whether the entry of the visitors without cookies does all that the stranger's copy would.
func (c *conn) isCoveredBy(shared *anonymousRequest) bool {
	held := shared.held(c.server.base)
	if !held.isResponse() {
		return false
	}
	if c.useOf(held.Record, !held.Stale, true) == variant.Never || !c.setup.headOf(held.Record).Selected(shared.fields) {
		return false
	}
	return !held.Stale || held.Age < sharedSuffices && held.Details&registry.DetailInvalidated == 0
}

// noteView follows the answer, whose body is then known.
func (c *conn) noteView(v *view, resp *http.Response) {
	isWhole := !c.broken && resp.StatusCode == http.StatusOK
	switch {
	case v.Kind == stranger.Page && isWhole:
		v.Version, v.Size = mirror.OtherVersion, v.body.unpackedSize(resp.Header, c.sent)
	case v.Kind != stranger.Data:
	case mirror.IsRedirect(resp.StatusCode), resp.Header["Etag"] != nil:
		v.Version = mirror.Version(resp.StatusCode, resp.Header, 0)
	default:
		checksum, known := v.body.checksum()
		if !known || !isWhole {
			return
		}
		v.Version = mirror.Version(resp.StatusCode, resp.Header, checksum)
	}
	s := c.server
	if v.Changed = v.Command().Outdates(v.held); s.stranger.Ignores(v.View) {
		return
	}
	var shared *anonymousRequest
	if !v.Anonymous && v.Copy != stranger.Current {
		if shared = c.anonymous(); c.isCoveredBy(shared) {
			return
		}
	}
	if v.Copy == stranger.Missing {
		c.addSite(v.View, v.request, shared)
	}
	if s.stranger.Note(s.letVisit(v.View, v.request, shared)) {
		s.start(s.stranger.Work)
	}
}

// visit implements [stranger.View.Run].
func (s *Server) visit(in, shared *anonymousRequest, e mirror.Command, anew bool) stranger.Result {
	ctx, cancel := context.WithTimeout(s.serving, visitTimeout)
	defer cancel()
	if ctx.Err() != nil {
		return stranger.Failed
	}
	if e.Task == mirror.TaskFetch {
		switch status := s.meetDoor(ctx, in); {
		case mirror.IsFailure(status):
			return stranger.Failed
		case status != 0: // a copy may be older than the guard
			s.runCommand(ctx, in, mirror.Command{Task: mirror.TaskGone}, true)
			return stranger.Refused
		}
	}
	switch got := s.runCommand(ctx, in, e, anew); {
	case got.FwdStatus == http.StatusTooManyRequests:
		return stranger.Limited
	case mirror.IsFailure(got.FwdStatus):
		return stranger.Unavailable
	case got.err != nil, got.Details&registry.DetailSIE != 0:
		return stranger.Failed
	case mirror.Why(got.Record) == mirror.ReasonKeepStored:
		return stranger.Doubtful
	case !got.isResponse():
		if held := shared.held(ctx); held.isResponse() && !e.ComparesVersions() { // other data is no refusal
			s.runCommand(ctx, shared, mirror.Command{Task: mirror.TaskRefused}, true)
		}
		return stranger.Refused
	case !anew && e.Outdates(got.Record): // the disk or another node had a copy from before the view
		return s.visit(in, shared, e, true)
	case !anew && (got.Hit || got.Age > visitTimeout):
		return stranger.Found
	case !e.Cookie && mirror.IsNothingLike(got.Record, e.Size):
		noteSighting(&s.warnings.unlike, in.target)
	}
	return stranger.Fetched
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
