package server_test

import (
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror/bodies"
)

func smallMemory(c *config) { c.memory = 16 << 20 }

// occupy takes memory for bodies as a slow client does.
func (n *node) occupy(size int64) (release func()) {
	s, document := n.cache.Bodies(), make([]byte, size)
	testkit.Until(n.t, "earlier answers have given their memory back", func() bool {
		file, err := s.Pin(document, "no id, so no file", nil)
		return file == nil && err == nil
	})
	return func() { s.Unpin(document) }
}

func TestBeyondTheBudgetAHitIsSentFromTheFileOfItsRecord(t *testing.T) {
	for _, size := range []int{2 * bodies.Tiny, 2 * bodies.MostInSegment} {
		body := noise(1, size)
		n := start(t, answers(body, "Cache-Control: max-age=600"), withDisk, smallMemory)
		store := n.cache.Bodies()
		n.expect(200, "GET /a")
		testkit.Until(t, "the document has a file", func() bool { return store.Stats().Files == 1 })
		n.occupy(store.Memory)
		whole, part := n.expect(200, "GET /a"), n.expect(206, "GET /a", "Range: bytes=5-9")
		if !whole.hit() || whole.body != body || part.body != body[5:10] || store.Stats().Files != 1 {
			t.Fatalf("%s, and %s; %+v", whole, part, store.Stats())
		}
		damage(n.filesAndSegments()[0])
		if r := n.expect(200, "GET /a"); !r.hit() || r.body != body || store.Stats().Damaged != 1 {
			t.Errorf("with a damaged file: %s; %+v", r, store.Stats())
		}
	}
}

func TestWithoutMemoryOrDiskAHitPassesOrWaits(t *testing.T) {
	body := noise(1, 2*bodies.Tiny)
	var dying atomic.Pointer[func()]
	var dead atomic.Bool
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if last := dying.Swap(nil); last != nil {
			dead.Store(true)
			(*last)()
		}
		if dead.Load() {
			panic(http.ErrAbortHandler)
		}
		answers(body, "Cache-Control: max-age=600")(w, r)
	}, smallMemory)
	expect := func(when string, hit bool) {
		if r := n.expect(200, "GET /a"); r.hit() != hit || r.body != body {
			t.Errorf("%s: %s", when, r)
		}
	}
	expect("at first", false)
	n.occupy(n.cache.Bodies().Memory)
	expect("within what the cache holds anyway", true)
	release := n.occupy(n.cache.Bodies().Cached)
	expect("beyond that", false)
	dying.Store(&release)
	expect("in an outage", true)
}
