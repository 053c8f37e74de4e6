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
		file, err := s.Pin(document, "no id, so no file")
		return file == nil && err == nil
	})
	return func() { s.Unpin(document) }
}

func TestBeyondTheBudgetAHitIsSentFromAFile(t *testing.T) {
	body := noise(1, 2*bodies.Tiny)
	n := start(t, answers(body, "Cache-Control: max-age=600"), withDisk, smallMemory)
	n.expect(200, "GET /a")
	n.occupy(n.cache.Bodies().Memory)
	testkit.Until(t, "a hit has a file beside that of its record", func() bool {
		whole, part := n.expect(200, "GET /a"), n.expect(206, "GET /a", "Range: bytes=5-9")
		if !whole.hit() || whole.body != body || part.body != body[5:10] {
			t.Fatalf("%s, and %s", whole, part)
		}
		return n.cache.Bodies().Stats().Files == 2
	})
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
