package server

import (
	"context"
	"slices"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A URL of a web site may have both a shared entry and a stranger's copy. This file chooses between them in an outage.

// fetchUnlessFailing is [conn.fetch] for a request whose glance has found held. The cache falls back on the entries
// of the request's own name. If the origin fails, and those are missing or older, spare is the stranger's copy.
func (c *conn) fetchUnlessFailing(held *found) (got found, spare *registry.Answer) {
	if !c.isVisit() {
		return c.fetch(), nil
	}
	base := c.server.base
	waiting, abort := context.WithCancel(base)
	defer abort()
	lookUp, stop := c.prepare(waiting, mirror.ToAnswer), func() *registry.Answer { return nil }
	if held.err != nil || mirror.Status(held.Record) == 0 {
		stop = c.watchSilence(base, mirror.ReasonPrivate, abort)
	}
	got = lookUp()
	if spare = stop(); spare == nil {
		got = c.followFetch(got)
		if got.err != nil && !c.mayOnlyFailForParent(&got) || got.Details&registry.DetailSIE != 0 && c.strangerHasNewer(&got) {
			spare = c.strangersSpare(base, mirror.ToFallBack)
		}
	}
	if spare != nil {
		got.discard()
	}
	return got, spare
}

// mayOnlyFailForParent reports whether a lookup for a web site has failed without a word from the origin, which this leaf may reach itself.
func (c *conn) mayOnlyFailForParent(got *found) bool {
	return c.setup.Website && c.setup.leaf && c.setup.Address != "" && got.own.Response == nil && got.FwdStatus == 0
}

func (c *conn) strangerHasNewer(than *found) bool {
	held := c.stranger().held(c.server.base)
	return c.setup.isOfPage(&held) && held.Age < than.Age && !(c.setup.isOfPage(than) && c.hasOwnVariant(held.Record))
}

// betterThan returns the shared entry if that is newer than the stranger's copy, or is in the visitor's own language.
func (c *conn) betterThan(ctx context.Context, strangers *registry.Answer) *registry.Answer {
	shared := c.anonymous()
	if held := shared.held(ctx); shared == nil || !c.setup.isOfPage(&held) && !mirror.MayBeShared(strangers.Record) {
		return nil // a search of the peers would only keep the visitor waiting
	}
	got := shared.run(ctx, mirror.ToFallBack, mirror.Errand{Task: mirror.TaskCopy}, true)
	if !c.setup.isOfPage(&got) || c.unfit(got.Record) != "" || got.Age > strangers.Age && !c.hasOwnVariant(strangers.Record) {
		return nil
	}
	got.Details &^= registry.DetailSIE // nobody has asked the origin, see [conn.originIsSilent]
	return &got.Answer
}

// hasOwnVariant reports whether the origin would answer the request otherwise than the stranger, by a header such as Accept-Language.
func (c *conn) hasOwnVariant(strangers *registry.Record) bool {
	chooses := func(name string) bool { return name != "Accept" && c.request.has(name) }
	return slices.ContainsFunc(c.setup.headOf(strangers).Unkeyed, chooses) || slices.ContainsFunc(c.setup.Vary, chooses)
}
