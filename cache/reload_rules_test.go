package cache_test

import (
	"context"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/cache/cachetest"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// boundRule is a rule that sets stale_if_error for all paths.
type boundRule struct {
	cachetest.Origin
	bound time.Duration
}

func (b boundRule) DirectivesOf(*registry.Record) registry.Freshness {
	return registry.Freshness{StaleIfError: b.bound}
}

// withLowBound returns a mirror after a reload that lets it serve copies for only a second.
func withLowBound(r cache.Registry) cache.Registry {
	r.Shape, r.Rules = "low bound", boundRule{bound: time.Second}
	return r
}

// beginReload stops where a reload has installed the registry, and has yet to visit its entries.
func beginReload(t *testing.T, c *cache.Cache, r cache.Registry) {
	t.Helper()
	if err := c.Replace(r); err != nil {
		t.Error(err)
	}
}

// getWithTicket is [response] for a request that has come through a port.
func getWithTicket(ctx context.Context, c *cache.Cache, name string) string {
	ctx, _ = new(mirror.Options).NewTicket(ctx, name, nil)
	return response(ctx, c, request(name))
}

func TestAMemberAmidAReloadPassesOnNoFormerBound(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, member *cache.Cache, o *httpOrigin) {
		o.failsWith(errRefused)
		peer := peerOf(t, member, o)
		time.Sleep(time.Minute)
		beginReload(t, peer, withLowBound(mirrorOf(o)))
		beginReload(t, member, withLowBound(mirrorOf(o)))
		if got := getWithTicket(t.Context(), peer, page); got != "error" {
			t.Errorf("a peer serves %q", got)
		}
		if a, _, ok := member.Held(registry.Key{Registry: "m", Name: page}, nil); ok {
			t.Errorf("a leaf may serve it for %s", a.Serve)
		}
	})
}

func TestAFetchThatOutlastsAReloadKeepsNoFormerBound(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		o.needs(2 * time.Second)
		time.AfterFunc(time.Second, func() { beginReload(t, c, withLowBound(mirrorOf(o))) })
		mustGet(t, c, "other#", "one after 2s")
		if got := c.InMemory(registry.Key{Registry: "m", Name: "other#"}).Wishes.StaleIfError; got != time.Second {
			t.Errorf("its bound is %s", got)
		}
	})
}

func TestAParentsAnswerThatOutlastsAReloadKeepsNoFormerBound(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, parent *cache.Cache, o *httpOrigin) {
		leaf, link := leafOf(t, parent)
		link.onTheWay.Store(new(func(*ask.Answer) {
			link.cutOff.Store(true)
			beginReload(t, leaf, withLowBound(parent.Bequeath(nil)[0].Registry()))
		}))
		response(t.Context(), leaf, request(page))
		time.Sleep(time.Minute)
		mustGet(t, leaf, page, "error after 1ms")
	})
}
