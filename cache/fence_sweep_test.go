package cache_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestFullTagTableForgetsNoInvalidationOfWhatIsHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		for _, n := range []string{"web", "api"} {
			f.PutRecord(&registry.Record{Key: registry.Key{Name: n}, Instances: []registry.Instance{instance("a")}, Tags: []string{n}, Wishes: registry.NoWishes})
		}
		c := open(t, func(o *cache.Options) { o.TTL = time.Hour }, unwatched("r", f))
		c.Lookup(t.Context(), query("web"))
		c.Lookup(t.Context(), query("api"))
		invalidate(t, c, registry.ModeHard, registry.Selector{Tag: "web"})
		for i := range 3 {
			list := make([]registry.Selector, 40_000)
			for j := range list {
				list[j].Tag = fmt.Sprint("t", i, "-", j)
			}
			invalidate(t, c, registry.ModeSoft, list...)
		}
		q := query("web")
		q.OnlyCached = true
		if a, err := c.Lookup(t.Context(), q); err == nil {
			t.Errorf("web: %s after a hard invalidation of its tag", describe(a, err))
		}
		q.Name = "api"
		if a, err := c.Lookup(t.Context(), q); err != nil || a.Stale {
			t.Errorf("api: %s; no invalidation covers it", describe(a, err))
		}
	})
}

// A full table forgets generations of tags and prefixes. What they covered on
// disk must stay covered, wherever the entry was at that time.
func TestFullTableForgetsNoInvalidationOfWhatIsOnDisk(t *testing.T) {
	fill := func(t *testing.T, c *cache.Cache) {
		for i := range 20 {
			invalidate(t, c, registry.ModeSoft, registry.Selector{Tag: fmt.Sprint("other", i)})
			synctest.Wait() // until the sweep has ended, or the disk holds it up
		}
	}
	places := map[string]func(t *testing.T, c *cache.Cache, s *testStore){
		"on disk": func(t *testing.T, c *cache.Cache, s *testStore) {
			cache.Squeeze(c)
			fill(t, c)
		},
		"waiting to be written": func(t *testing.T, c *cache.Cache, s *testStore) {
			release := s.stop("write")
			c.Refresh(t.Context(), []registry.Selector{{Key: registry.Key{Name: "first"}}}) // is being written
			c.Refresh(t.Context(), []registry.Selector{{Key: registry.Key{Name: "late"}}})  // waits
			invalidate(t, c, registry.ModeHard, registry.Selector{Tag: "y"}, registry.Selector{Prefix: "late"})
			cache.Squeeze(c)
			fill(t, c)
			synctest.Wait()
			release()
		},
		"being written": func(t *testing.T, c *cache.Cache, s *testStore) {
			release := s.stop("write")
			c.Refresh(t.Context(), []registry.Selector{{Key: registry.Key{Name: "late"}}})
			invalidate(t, c, registry.ModeHard, registry.Selector{Tag: "y"}, registry.Selector{Prefix: "late"})
			cache.Squeeze(c)
			fill(t, c)
			synctest.Wait()
			release()
		},
		"being read": func(t *testing.T, c *cache.Cache, s *testStore) {
			cache.Squeeze(c)
			release := s.stopDone("get")
			go cached(c, "web")
			synctest.Wait()
			s.mu.Lock()
			s.hold = nil
			s.mu.Unlock()
			fill(t, c)
			synctest.Wait()
			release()
		},
	}
	for what, place := range places {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := tagged()
				for _, name := range []string{"first", "late"} {
					f.PutRecord(&registry.Record{Key: registry.Key{Name: name}, Instances: []registry.Instance{instance("a")}, Tags: []string{"y"}, Wishes: registry.NoWishes})
				}
				s := newStore(t)
				c := openOver(t, s, nil, unwatched("r", f))
				cache.Forget(c, 1000, 4)
				c.Lookup(t.Context(), query("web"))
				synctest.Wait()
				invalidate(t, c, registry.ModeHard, registry.Selector{Tag: "x"}, registry.Selector{Prefix: "we"})
				f.SetError(errors.New("down"))
				if what != "on disk" && what != "being read" {
					f.SetError(nil)
				}
				place(t, c, s)
				f.SetError(errors.New("down"))
				synctest.Wait()
				cache.Squeeze(c)
				for range 2 {
					for _, name := range []string{"web", "late"} {
						if a, err := cached(c, name); err == nil {
							t.Errorf("%s: %s after a hard invalidation", name, describe(a, err))
						}
					}
					left := map[registry.Selector]bool{}
					s.check(s.Generations(func(wide registry.Selector, _ registry.Mode, _ registry.Position) { left[wide] = true }))
					if len(left) > 10 && !strings.HasPrefix(what, "waiting") && !strings.HasSuffix(what, "written") {
						t.Errorf("%d generations left on disk", len(left))
					}
					closeCache(t, c)
					c = openOver(t, s, nil, unwatched("r", f))
				}
				closeCache(t, c)
			})
		})
	}
}

func TestFullTableDoesNotGrowWhileTheDiskHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := tagged()
		s, start := onDisk(t, f, nil)
		f.SetError(errors.New("down"))
		c := start()
		cache.Forget(c, 1000, 4)
		release := s.stop("scan")
		invalidate(t, c, registry.ModeVerify, registry.Selector{Tag: "x"})
		for i := range 100 {
			invalidate(t, c, registry.ModeSoft, registry.Selector{Prefix: fmt.Sprint("other", i)})
		}
		if got := cache.Generations(c); got > 20 {
			t.Errorf("%d generations kept", got)
		}
		coveredAnswer(t, c, registry.ModeVerify)
		release()
		closeCache(t, c)
		c = start()
		coveredAnswer(t, c, registry.ModeVerify)
		closeCache(t, c)
	})
}

func TestSweepThatTheDiskRefusesForgetsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := tagged()
		s, start := onDisk(t, f, nil)
		f.SetError(errors.New("down"))
		c := start()
		cache.Forget(c, 1000, 4)
		s.breakDown("scan", errIO)
		invalidate(t, c, registry.ModeHard, registry.Selector{Tag: "x"})
		for i := range 10 {
			invalidate(t, c, registry.ModeSoft, registry.Selector{Prefix: fmt.Sprint("other", i)})
		}
		synctest.Wait()
		coveredAnswer(t, c, registry.ModeHard)
		if got := s.called("forget"); got > 0 {
			t.Error("generations were taken off the disk that no entry was marked with")
		}
		s.breakDown("scan", nil)
		time.Sleep(time.Minute)
		if got := s.called("forget"); got == 0 {
			t.Error("the sweep is not tried again")
		}
		closeCache(t, c)
	})
}
