package server

import (
	"cmp"
	"hash/maphash"
	"net/http"
	"strings"

	"github.com/edgecache/edgecache/internal/mirror"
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

// An imageUse says how a fresh image of the stranger's may answer a visitor.
type imageUse uint8

const (
	imageUnfit imageUse = iota
	imageShared
	imageInPlace // the origin has just failed for a page, so each of its images need not try again
)

// strangersImage does not allocate for a hit. Unless the image is unfit, c.query then has the stranger's name.
func (c *conn) strangersImage() (a registry.Answer, use imageUse) {
	r, o := &c.request, c.setup
	if !o.hasStranger || c.query.Private || r.get("Sec-Fetch-Dest") != "image" && !strings.HasPrefix(r.get("Accept"), "image/") {
		return a, imageUnfit
	}
	version := c.server.stranger.Version(c.imageDigest())
	ok := version != 0 || r.has("Cookie") && c.server.silence.hasJustFailed()
	if ok {
		c.strangers, ok = o.AppendStranger(c.strangers[:0], r.fields)
	}
	if !ok {
		return a, imageUnfit
	}
	c.scratch = o.AppendDigest(o.AppendName(c.scratch[:0], r.target, c.strangers), c.strangers)
	c.query.Name, c.query.OnlyCached, c.query.Tentative, c.query.Timeout = asString(c.scratch), true, true, glanceTimeout
	switch a, err := c.guest.Lookup(c.server.base, &c.query); {
	case err != nil, a.Stale, o.headOf(a.Record).version == 0, !holds(r, o.headOf(a.Record)):
	case version == o.headOf(a.Record).version:
		return a, imageShared
	case version == 0:
		return a, imageInPlace
	}
	c.setName()
	return a, imageUnfit
}

// imageDigest stands for the request's URL. It costs each hit of an image far less than the stranger's name would.
func (c *conn) imageDigest() uint64 {
	return c.server.digest(c.request.target) ^ c.server.digest(c.request.get("Host"))
}
