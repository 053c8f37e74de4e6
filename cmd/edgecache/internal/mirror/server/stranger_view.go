package server

import (
	"context"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/mirror/stranger"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

const (
	// visitPatience is how long a visit may hold up the next ones. Its fetch goes on.
	visitPatience = 2 * mirror.LeastPatience
	// reportPatience is how long a visitor's 404 waits until the copies of its page are gone.
	reportPatience = time.Second
	// A shared entry that only an outage would serve needs no stranger until it is sharedSuffices old.
	sharedSuffices = time.Hour
	// packedBy is the least factor by which a page is taken to have shrunk.
	packedBy = 3
)

// heedStatus takes the status with which the origin has just answered a read of a web site, before the
// visitor gets it. Once anybody has been told that a page is gone, no outage may bring it back. passed says that the
// cache has not seen the answer.
func (c *conn) heedStatus(status int, passed bool) {
	if !c.setup.Website || !c.request.reads() {
		return
	}
	c.server.stranger.Earn()
	c.server.silence.noteAnswer()
	var task mirror.Task
	switch {
	case status == http.StatusNotFound, status == http.StatusGone:
		task = mirror.TaskGone
	case c.setup.hasStranger && (mirror.IsRefusal(status) || mirror.IsRedirect(status)):
		task = mirror.TaskRefused
	}
	if !task.Reports() || c.setup.Rule(c.request.target).Pass {
		return
	}
	if passed || c.setup.ClientCredential(c.request.fields) != "" {
		c.report(c.anonymous(), task)
	}
	c.report(c.stranger(), task)
}

// report tells the cache of an answer that it has not fetched. The cache asks all members for their copies.
func (c *conn) report(in *standIn, task mirror.Task) {
	if in == nil {
		return
	}
	s := c.server
	held := in.held(s.base)
	hasCopy := c.setup.isOfPage(&held)
	if hasCopy && !c.request.fields.Accepts(held.Record.MediaType) { // the origin may only lack this client's format
		task = mirror.TaskRefused
	}
	if task == mirror.TaskRefused && !s.stranger.Doubts(s.digest(in.name)) {
		return
	}
	tell := func() found {
		ctx, cancel := context.WithTimeout(s.base, reportPatience)
		defer cancel()
		return s.runErrand(ctx, in, mirror.Errand{Task: task}, true)
	}
	if !hasCopy || task == mirror.TaskRefused {
		s.start(func() {
			if !hasCopy || in.claim(s.serving, s.stranger.Claim(mirror.CauseRefusal)) != mirror.NeedsAllowance {
				tell()
			}
		})
	} else if got := tell(); got.err != nil || c.setup.isOfPage(&got) { // the origin or a leaf's parent does not answer
		_ = c.guest.Invalidate(registry.ModeHard, []registry.Selector{{Key: held.Record.Key}}) // it logs its error
	}
}

func (s *Server) runErrand(ctx context.Context, in *standIn, e mirror.Errand, anew bool) found {
	e.Addresses = s.headers.withAddresses()
	return in.run(ctx, mirror.ToAnswer, e, anew)
}

// A view is a visitor's read whose size is not known yet.
type view struct {
	*stranger.View
	held *registry.Record // this node's copy of the stranger's; nil: none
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
	if hasCookie && mirror.IsImage(resp.Header) {
		s.stranger.SetVersion(c.imageDigest(), versionOf(resp.Header))
	}
	held := in.held(s.base)
	has := c.stateOf(&held)
	if has == stranger.Current && kind != stranger.Page {
		return nil
	}
	var shared *standIn
	if hasCookie && has != stranger.Current {
		if shared = c.anonymous(); c.isCoveredBy(shared, resp) {
			return nil
		}
	}
	v := &stranger.View{URL: s.digest(in.name), Target: in.target, Kind: kind, Copy: has, Anonymous: !hasCookie,
		Visitor: c.visitorOf(resp)}
	v.Claim = func(e mirror.Errand) mirror.Grant { return in.claim(s.serving, e) }
	onlyHere := c.setup.leaf && has == stranger.Invalidated // its token may not let it invalidate the parent's copy
	v.Run = func(e mirror.Errand, anew bool) stranger.Result { return s.visit(in, shared, e, anew || onlyHere) }
	return &view{v, held.Record}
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
	in.name, in.keyed = strings.Clone(c.query.Name), c.isKeyed() // with the request's own variant
	if in.held(c.server.base).err == nil {
		return false
	}
	in.run(c.server.base, mirror.ToPrefetch, mirror.Errand{}, false)
	return true
}

// visitorOf returns [mirror.Claim.Visitor]. A member that has relayed a view to a leaf counts it too, and may see another address.
func (c *conn) visitorOf(resp *http.Response) int {
	r := &c.request
	if c.setup.leaf && strings.Contains(strings.Join(resp.Header["Cache-Status"], ","), "edgecache;") {
		return 0
	}
	return stranger.Visitor(r.target, c.guest.ClientIP().String()+r.get("User-Agent")+r.get("Cookie"))
}

func (c *conn) stateOf(held *found) stranger.Copy {
	switch {
	case !c.setup.isOfPage(held):
		return stranger.Missing
	case held.Details&registry.DetailInvalidated != 0:
		return stranger.Invalidated
	case held.Stale:
		return stranger.Old
	}
	return stranger.Current
}

// kindOf is false for a response of which the stranger makes no copy.
func (c *conn) kindOf(resp *http.Response) (stranger.Kind, bool) {
	h := resp.Header
	switch unchanged := resp.StatusCode == http.StatusNotModified; {
	case !c.setup.hasStranger, !unchanged && (resp.StatusCode != http.StatusOK || !mirror.IsForStranger(h)):
		return 0, false
	case mirror.IsPage(h), unchanged && c.asksForPage():
		return stranger.Page, true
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
func (c *conn) isCoveredBy(shared *standIn, resp *http.Response) bool {
	held := shared.held(c.server.base)
	switch {
	case !c.setup.isOfPage(&held), c.setup.headOf(held.Record).Selection != mirror.SelectionOf(c.setup.headOf(held.Record).Unkeyed, shared.fields):
		return false
	case versionOf(resp.Header) != 0 && held.Record.Wishes.TTL > 0: // see [conn.strangersImage]
		return false
	}
	return !held.Stale || held.Age < sharedSuffices && held.Details&registry.DetailInvalidated == 0
}

// noteView follows the answer, whose size is then known. v may be nil.
func (c *conn) noteView(v *view, resp *http.Response) {
	if v == nil {
		return
	}
	if !c.broken && v.Kind == stranger.Page && resp.StatusCode == http.StatusOK {
		if v.Size = c.sent; resp.Header["Content-Encoding"] != nil {
			v.Size *= packedBy
		}
	}
	v.Changed = mirror.MayHaveChanged(v.held, v.Size)
	if s := c.server; s.stranger.Note(v.View) {
		s.start(s.stranger.Work)
	}
}

// visit implements [stranger.View.Run]. shared is nil, or the request whose entry a refusal concerns too.
func (s *Server) visit(in, shared *standIn, e mirror.Errand, anew bool) stranger.Result {
	ctx, cancel := context.WithTimeout(s.serving, visitPatience)
	defer cancel()
	if ctx.Err() != nil {
		return stranger.Failed
	}
	switch got := s.runErrand(ctx, in, e, anew); {
	case got.FwdStatus == http.StatusTooManyRequests:
		return stranger.Limited
	case got.err != nil, got.Details&registry.DetailSIE != 0:
		return stranger.Failed
	case mirror.Why(got.Record) == mirror.ReasonDoubt:
		return stranger.Doubtful
	case mirror.Status(got.Record) != http.StatusOK:
		if held := shared.held(ctx); in.setup.isOfPage(&held) {
			s.runErrand(ctx, shared, mirror.Errand{Task: mirror.TaskRefused}, true)
		}
		return stranger.Refused
	case !anew && mirror.MayHaveChanged(got.Record, e.Size): // the disk or another node had a copy from before the view
		return s.visit(in, shared, e, true)
	case !anew && (got.Hit || got.Age > visitPatience):
		return stranger.Found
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
