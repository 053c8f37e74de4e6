package server_test

import (
	"context"
	"iter"
	"math"
	"net/http"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/cache/cachetest"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// withPeer is a cluster whose other member only hands out its copies.
type withPeer struct {
	cachetest.Alone
	peer  *cache.Cache
	takes time.Duration
}

func (w *withPeer) EachCopy(ctx context.Context, a registry.Ask) iter.Seq2[registry.Copy, registry.Position] {
	return func(yield func(registry.Copy, registry.Position) bool) {
		if cp, ok := w.peer.Copy(a); ok && retry.Sleep(ctx, w.takes) == nil {
			yield(cp, math.MaxInt32) // after all invalidations
		}
	}
}

func TestASearchForOneLanguageHidesNoPeersEntryInAnother(t *testing.T) {
	cluster := &withPeer{takes: 400 * time.Millisecond} // too long for a copy that is only newer
	s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
		answers("in "+r.Header.Get("Accept-Language"), aPage, forAnHour, "Vary: Accept-Language")(w, r)
	}, func(c *config) { c.cluster = cluster })
	peer := start(t, http.NotFound, website, withStranger, func(c *config) { c.mirror.Address = s.origin.URL })
	cluster.peer = peer.cache
	s.view("GET /a", "Accept-Language: fr", ann)
	peer.expectBody("in de", "GET /a", "Accept-Language: de")
	s.down.Store(true)
	s.expectBody("in ", "GET /a", "Accept-Language: es")
	s.expectBody("in de", "GET /a", "Accept-Language: de")
}
