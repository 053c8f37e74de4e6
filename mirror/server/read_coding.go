package server

import (
	"net/http"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A request's name has the response in the coding that its first client has asked for. If that is gzip, the
// clients without gzip get a second entry. Otherwise the first client with gzip has the entry fetched again.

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
		works := plain.err == nil && !mirror.IsFailure(mirror.Status(plain.Record)) // a failure may have a lifetime
		if works && (!c.request.fields.AcceptsGzip() || c.setup.headOf(plain.Record).Gzip) {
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

// missesGzip reports whether the client takes gzip, and the origin has not been asked for that.
func (c *conn) missesGzip(rec *registry.Record) bool {
	return c.setup.headOf(rec).lacksGzip && c.request.fields.AcceptsGzip()
}

// gzipPause keeps hits from asking again and again while the origin fails, or a node that cannot tell its answer fetches for this one.
const gzipPause = 10 * time.Second

// gzipTries has a stamp for each name that was lately fetched for its gzip. A name may lose its slot to another.
type gzipTries [1 << 12]atomic.Uint64

// fetchGzipSoon follows a lookup. If that is a hit which lacks gzip, it begins a fetch for the clients to come.
func (c *conn) fetchGzipSoon(got *found) {
	isHit := got.err == nil && got.Hit && !got.Stale && c.request.method == http.MethodGet
	if !isHit || !c.missesGzip(got.Record) || c.inner != nil && c.inner.asker.trial {
		return
	}
	name, tries := c.server.digest(c.query.Name), &c.server.gzipTries
	slot, stamp := &tries[name%uint64(len(tries))], name+uint64(c.setup.cache.Time()/gzipPause)
	if last := slot.Load(); last == stamp || !slot.CompareAndSwap(last, stamp) {
		return
	}
	maxAge := c.query.MaxAge
	c.query.MaxAge = 0
	c.fetchSoon()
	c.query.MaxAge = maxAge
}
