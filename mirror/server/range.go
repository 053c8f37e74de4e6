package server

import (
	"cmp"
	"hash/maphash"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
)

// passesForRange reports whether the origin must cut the request's range. A fetch asks for the
// whole body, and unless the node has most of that, the part may lie gigabytes into it.
func (c *conn) passesForRange() bool {
	if !asksFar(&c.request, min(cmp.Or(int64(c.setup.MaxBody), bodies.Short), bodies.Short)) {
		return false
	}
	maxAge := c.query.MaxAge
	c.query.MaxAge = -1
	held := c.peek()
	if c.query.MaxAge = maxAge; held.err != nil { // aria2 asks for the first part with another Accept
		held = c.lookUp(c.server.base, mirror.ToLook)
	}
	if held.err != nil {
		return true
	}
	h := c.setup.headOf(held.Record)
	return h.Status == 0 || !c.hasRangeSoon(h, held.Record.Key)
}

// The whole of a body is fetched once clients have read a prefetchShare-th of it in ranges that passed,
// or if it has at most alwaysPrefetched bytes. So a look at the end of a huge file costs the origin nothing more.
const prefetchShare, alwaysPrefetched = 8, 32 << 20

// prefetch has the whole body stored of which a response has a part, if that is possible and worth it.
func (c *conn) prefetch(part *http.Response) {
	_, total, _ := strings.Cut(part.Header.Get("Content-Range"), "/")
	size, err := strconv.ParseInt(total, 10, 64)
	room := max(bodies.Short, c.setup.bodies.Largest(true))
	fits := err == nil && size <= min(room, cmp.Or(int64(c.setup.MaxBody), room))
	private := headers.ParseCacheControl(part.Header["Cache-Control"]).Private && c.setup.ContentOf(c.request.target) == mirror.ContentNone
	forOneClient := private || mirror.Shown(c.request.target) != c.request.target
	if !fits || forOneClient {
		return
	}
	resumes := strings.HasSuffix(c.request.get("Range"), "-")
	read := c.server.ranges.add(maphash.String(c.server.headers.seed, c.query.Name), part.ContentLength)
	if resumes || size <= alwaysPrefetched || read >= size/prefetchShare {
		c.fetchSoon()
	}
}

func (c *conn) fetchSoon() {
	got := c.lookUp(c.server.base, mirror.ToPrefetch)
	got.discard()
}

// rangeNotes count the bytes that have passed in ranges, for a bounded number of names.
type rangeNotes struct {
	mu    sync.Mutex // protects slots
	slots [256]struct {
		name  uint64
		bytes int64
	}
}

// add returns the sum for the hash of a name.
func (n *rangeNotes) add(name uint64, bytes int64) int64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	slot := &n.slots[name%uint64(len(n.slots))]
	if slot.name != name {
		slot.name, slot.bytes = name, 0
	}
	slot.bytes += bytes
	return slot.bytes
}
