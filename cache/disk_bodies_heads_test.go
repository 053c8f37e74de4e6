package cache_test

import (
	"os"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// withHead runs a test after memory has evicted a response that it has read from disk.
func withHead(t *testing.T, test func(*testing.T, *filingCache)) {
	withFiles(t, func(t *testing.T, c *filingCache) {
		for range 2 {
			c.get(page)
			cache.Squeeze(c.Cache)
		}
		if !c.Bodies().IsReady(mirror.BodyOf(c.stored(page)).ID) {
			t.Skip("this file system cannot tell that a read needs no I/O")
		}
		test(t, c)
	})
}

// glance returns the form in which a mirror's server gets the page.
func (c *filingCache) glance() string {
	q := request(page)
	q.OnlyCached, q.Tentative = true, true
	switch a, err := c.Lookup(c.t.Context(), q); {
	case err != nil:
		return "nothing"
	case a.Stale:
		return "stale"
	case mirror.BodyOf(a.Record).ID != "":
		return "head"
	case string(a.Record.Document) == c.body:
		return "whole"
	}
	return "other bytes"
}

func TestAHeadSparesTheStoreUntilItsResponseIsHot(t *testing.T) {
	withHead(t, func(t *testing.T, c *filingCache) {
		release := c.store.stop("get")
		first := c.glance()
		release()
		if second := c.glance(); first != "head" || second != "whole" || c.InMemory(registry.Key{Registry: "m", Name: page}) == nil {
			t.Errorf("%s, and then %s", first, second)
		}
	})
}

func TestARareResponseStaysOutOfMemory(t *testing.T) {
	withHead(t, func(t *testing.T, c *filingCache) {
		for range 4 {
			for _, other := range []string{"x#", "y#", "x#", "y#"} {
				c.get(other)
				cache.Squeeze(c.Cache)
			}
			if got := c.glance(); got != "head" {
				t.Fatal(got)
			}
		}
	})
}

func TestAHeadGivesWayToWhatHasHappenedSince(t *testing.T) {
	purge := func(m registry.Mode, s registry.Selector) func(*filingCache) {
		return func(c *filingCache) {
			if err := c.Invalidate(c.t.Context(), &registry.Invalidation{Mode: m, Selectors: []registry.Selector{s}}); err != nil {
				c.t.Fatal(err)
			}
		}
	}
	ofPage := registry.Selector{Key: registry.Key{Registry: "m", Name: page}}
	for name, step := range map[string]struct {
		do   func(*filingCache)
		want string
	}{
		"a purge of the key": {purge(registry.ModeHard, ofPage), "nothing"},
		"a soft purge":       {purge(registry.ModeSoft, ofPage), "stale"},
		"a purge of all":     {purge(registry.ModeHard, registry.Selector{All: true}), "nothing"},
		"the end of the TTL": {func(*filingCache) { time.Sleep(121 * time.Minute) }, "stale"},
		"a new directory":    {func(c *filingCache) { c.store.renew(2) }, "nothing"},
		"a lost file": {func(c *filingCache) {
			os.Remove(c.fileOf(page))
			c.Bodies().Sweep(func(registry.Key, string) bool { return false })
		}, "nothing"},
		"a newer response": {func(c *filingCache) {
			c.body += "b"
			c.origin.has(c.body)
			q := request(page)
			q.MaxAge = 0
			response(c.t.Context(), c.Cache, q)
			time.Sleep(100 * time.Millisecond)
			cache.Squeeze(c.Cache)
		}, "whole"},
	} {
		t.Run(name, func(t *testing.T) {
			withHead(t, func(t *testing.T, c *filingCache) {
				if step.do(c); c.glance() != step.want {
					t.Errorf("want %s; a second glance gets %s", step.want, c.glance())
				}
			})
		})
	}
}

func TestOnlyAMirrorsServerGetsAHead(t *testing.T) {
	withHead(t, func(_ *testing.T, c *filingCache) { c.get(page) })
}
