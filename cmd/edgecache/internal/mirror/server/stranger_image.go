package server

import (
	"cmp"
	"hash/maphash"
	"net/http"
	"strings"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// Many applications give every visitor a cookie, and no header tells their logo from a user's own picture.
// So visitors share the stranger's image once the origin has answered a cookie with the same.

// versionOf returns a digest of the validator of an image that does not seem to be personal, or 0.
func versionOf(h http.Header) uint64 {
	validator := cmp.Or(strings.TrimPrefix(h.Get("Etag"), "W/"), h.Get("Last-Modified"))
	if validator == "" || !mirror.IsImage(h) || mirror.DirectivesOf(h).MayBePersonal(h) {
		return 0
	}
	return maphash.String(versionSeed, mirror.MediaType(h)+" "+validator)
}

var versionSeed = maphash.MakeSeed()

// strangersImage returns the stranger's fresh image if it may answer without a call. The use InOutage says that the origin has just
// failed for a page, so that each of its images need not try again. Unless the use is Never, c.query then has the stranger's
// name. For a hit it does not allocate.
func (c *conn) strangersImage() (registry.Answer, variant.Use) {
	var got found
	r, o := &c.request, c.setup
	if !o.hasStranger || c.query.Private || r.get("Sec-Fetch-Dest") != "image" && !strings.HasPrefix(r.get("Accept"), "image/") {
		return got.Answer, variant.Never
	}
	version := c.server.stranger.Version(c.imageDigest())
	ok := version != 0 || r.has("Cookie") && c.server.silence.hasJustFailed()
	if ok {
		c.strangers, ok = c.appendStranger(c.strangers[:0])
	}
	if !ok {
		return got.Answer, variant.Never
	}
	c.scratch = o.AppendDigest(o.AppendName(c.scratch[:0], r.target, c.strangers), c.strangers)
	c.query.Name, c.query.OnlyCached, c.query.Tentative, c.query.Timeout = asString(c.scratch), true, true, peekTimeout
	got.Answer, got.err = c.guest.Lookup(c.server.base, &c.query)
	if got.err == nil && !got.Stale {
		switch h := o.headOf(got.Record); {
		case h.version == 0, !holds(r, h):
		case version == h.version:
			stored := variant.Stored{Traits: h.traits, Fit: variant.FitByVary, Fresh: true}
			stored.Likeness = variant.LikeUsers
			return got.Answer, variant.UseOf(variant.Request{Cookie: r.has("Cookie")}, &stored)
		case version == 0:
			return got.Answer, variant.InOutage
		}
	}
	c.setName()
	return got.Answer, variant.Never
}

// imageDigest stands for the request's URL. It costs each hit of an image far less than the stranger's name would.
func (c *conn) imageDigest() uint64 {
	return c.server.digest(c.request.target) ^ c.server.digest(c.request.get("Host"))
}
