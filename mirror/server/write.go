package server

import (
	"context"
	"errors"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/stranger"
	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// write passes a request that may change something. It answers when no member has an old
// response of what has changed.
func (c *conn) write() error {
	allowed, release, err := c.hold()
	if err != nil {
		return err
	}
	defer release()
	defer c.endUpload()
	if err := c.beginUpload(); err != nil {
		return err
	}
	request, links := c.passed(), restoring{relinking: &c.relinking}
	defer links.close()
	if err := links.restore(allowed, &request); err != nil {
		return err
	}
	expected := c.changed(noAnswer, nil)
	if len(expected) == 0 { // its method or its rule says that it only reads
		c.counted.Writes, c.counted.Reason = false, traffic.ReasonMethod
	}
	defer c.setup.pending.Begin(c.toInvalidate(expected))()
	// The origin goes on when the client leaves, and an invalidation before its answer
	// would come too early.
	ctx, cancel := context.WithCancel(c.server.base)
	defer cancel()
	timeout := c.setup.Timeout
	stop := context.AfterFunc(allowed, func() { time.AfterFunc(timeout, cancel) })
	reply, err := c.forward(ctx, request)
	stop()
	if err != nil {
		_, notSent := errors.AsType[mirror.NotSentError](err)
		if notSent || outbound.OutcomeOf(nil, err) == outbound.NotSent {
			return c.unanswered(err, "; nothing was written")
		}
		c.invalidate(registry.ModeVerify, noAnswer, nil)
		return c.unanswered(err, "; the write may have happened")
	}
	resp := reply.Response()
	defer resp.Body.Close()
	defer context.AfterFunc(allowed, cancel)()
	status, mode := resp.StatusCode, c.modeAfter(resp)
	changed := mode != registry.ModeNone
	if changed && (c.unread() || links.isLong()) { // the origin answers while it still takes the body, so it may apply that later
		defer c.invalidate(mode, status, resp.Header)
	}
	if !changed || c.invalidate(mode, status, resp.Header) {
		c.audit(status)
	}
	if mode == registry.ModeVerify && len(expected) > 0 && c.request.method != http.MethodDelete {
		c.server.recheck(c.stranger(), stranger.Weak)
	}
	c.meter().countWrite(resp)
	c.relay(reply, "edgecache; fwd=method")
	return nil
}

// modeAfter returns how a write with this result invalidates. With verify, the copy is kept for an outage.
func (c *conn) modeAfter(resp *http.Response) registry.Mode {
	got := variant.Written
	switch status := resp.StatusCode; {
	case status == http.StatusBadGateway, status == http.StatusGatewayTimeout: // a gateway in front of the origin does not know either
		got = variant.Unconfirmed
	case status >= http.StatusBadRequest:
		return registry.ModeNone
	case c.request.method != http.MethodDelete:
	case status == http.StatusNoContent, status == http.StatusAccepted: // no check would show a deletion that comes later
		got = variant.Deleted
	default:
		got = variant.Deleting
	}
	// Any visitor of a web site may send any method to a page, and PHP answers them all as it does a GET.
	effect := variant.Apply(got, variant.Held{StaysUsable: c.setup.Website || c.onlyAdds(resp)})
	if effect == variant.Outdate || effect == variant.Verify && c.stillHasPage() {
		return registry.ModeVerify
	}
	return registry.ModeHard
}

// onlyAdds reports whether a write is a push or a publish, after which the former lists still lead to the stored files.
func (c *conn) onlyAdds(resp *http.Response) bool {
	if c.request.method == http.MethodDelete {
		return false
	}
	switch c.setup.ContentOf(c.request.target) {
	case mirror.ContentHistory:
		return !c.upload.mayRewrite()
	case mirror.ContentIndex:
		return c.changedByNPM(c.request.target) == nil && !slices.ContainsFunc(c.changed(resp.StatusCode, resp.Header), c.mayCoverFile)
	}
	return false
}

// mayCoverFile is false only for the selector of one URL that holds an index.
func (c *conn) mayCoverFile(s registry.Selector) bool {
	return !strings.HasSuffix(s.Prefix, "#") || c.setup.ContentOfName(s.Prefix) != mirror.ContentIndex
}

// safeMethods are those of WebDAV that change nothing (RFC 4918, 3253 and 5323). They still need the scope of a write,
// because their answers may cover more than the path that a token may read.
var safeMethods = []string{"PROPFIND", "REPORT", "SEARCH"}

// noAnswer is the status of a write that the origin has not answered.
const noAnswer = 0

// changed returns what a write changes. response is nil if the origin has not answered.
func (c *conn) changed(status int, response http.Header) []registry.Selector {
	if slices.Contains(safeMethods, c.request.method) {
		return nil
	}
	target := strings.Clone(c.request.target)
	changed := c.setup.Changed(target, c.request.get("Host"), response)
	if len(changed) > 0 {
		changed = mirror.Distinct(append(changed, c.changedByWebDAV(target, status)...))
	}
	changed = slices.DeleteFunc(changed, coversNothing)
	if c.request.method == http.MethodDelete && len(changed) > 0 {
		resource, _, _ := strings.Cut(target, "?")
		if tag := c.setup.ManifestTag(target, path.Base(resource)); tag != "" {
			changed = append(changed, registry.Selector{Key: registry.Key{Registry: c.server.name}, Tag: tag})
		}
	}
	if len(changed) > 0 {
		changed = append(changed, c.changedByNPM(target)...)
	}
	return c.chain.withDirected(changed)
}

// invalidate invalidates what a write has changed, and reports whether there is any.
func (c *conn) invalidate(mode registry.Mode, status int, response http.Header) bool {
	changed := c.changed(status, response)
	if len(changed) == 0 {
		return false
	}
	_ = c.guest.Invalidate(mode, c.toInvalidate(changed)) // the write has happened, even if a node is dead
	// A registry's former lists still lead to the stored images, so they stay for an outage.
	if lists := c.setup.ChangedLists(c.request.method, strings.Clone(c.request.target), response); lists != nil {
		_ = c.guest.Invalidate(registry.ModeVerify, c.toInvalidate(lists))
	}
	return true
}

// toInvalidate returns the selectors that other nodes must hear of. It leaves out the paths of which nothing
// can be stored, so that a form there waits for no disk and no member.
func (c *conn) toInvalidate(changed []registry.Selector) []registry.Selector {
	if !c.setup.hasHandlers() { // with the Cache API, a handler can store under any path of its mirror
		changed = slices.DeleteFunc(slices.Clone(changed), c.setup.PassesAll)
	}
	return c.setup.cache.OfWrite(changed)
}

func (s *setup) hasHandlers() bool {
	isOwn := func(h web.Named) bool { return registry.MatchAny(h.Registries, s.Name) }
	return slices.ContainsFunc(s.handlers(), isOwn)
}

func coversNothing(s registry.Selector) bool { return !utf8.ValidString(s.Prefix) }
