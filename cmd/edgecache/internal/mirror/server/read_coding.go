package server

import (
	"net/http"

	"github.com/edgecache/edgecache/internal/model/traffic"
)

// A request's name has the response in the coding that its first client has asked for. If that is gzip, the
// clients without gzip get a second entry.

// needsPlain reports whether the request needs the origin's answer for a client without gzip, because
// the response is packed. That may have the same bytes, or others with another ETag.
func (c *conn) needsPlain(got *found) bool {
	if got.err != nil {
		return false
	}
	r, h := &c.request, c.setup.headOf(got.Record)
	if !h.Packed || !r.fields.AcceptsGzip() {
		return h.Packed
	}
	// A range is cut from packed bytes only if all clients get them, as from an object store. A new URL may work only once.
	ranged := r.method == http.MethodGet && (r.has("Range") || !h.index && c.relinking.withheld.Has("Range"))
	return ranged && !h.negotiated && outcomeOf(&got.Answer) != traffic.Miss
}

// lookUpPlain looks up the variant without gzip. If that cannot be had, it returns to the
// packed response, which [conn.answer] unpacks. So does a client with gzip if that variant has other bytes.
func (c *conn) lookUpPlain(packed found) found {
	before := c.variant
	if c.rename(before.withoutGzip()) {
		plain := c.peek()
		if !plain.final {
			plain = c.fetch()
		}
		if plain.err == nil && (!c.request.fields.AcceptsGzip() || c.setup.headOf(plain.Record).Gzip) {
			packed.discard()
			return plain
		}
		plain.discard()
	}
	if c.rename(before); packed.final {
		return packed
	}
	return c.fetch()
}
