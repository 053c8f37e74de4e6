package cache_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// used fills a store with n0 to n99. Of these, n0 to n9 were looked up lately.
func used(t *testing.T) (*testStore, *registrytest.Fake) {
	t.Helper()
	f, s := registrytest.NewFake("r"), newStore(t)
	c := openOver(t, s, nil, unwatched("r", f))
	for i := range 100 {
		f.Put(fmt.Sprint("n", i), instance("a"))
		c.Lookup(t.Context(), query(fmt.Sprint("n", i)))
	}
	closeCache(t, c)
	s.check(s.Close()) // its timers would make these hours costly
	time.Sleep(3 * time.Hour)
	c = openOver(t, s, nil, unwatched("r", f))
	for i := range 10 {
		c.Lookup(t.Context(), query(fmt.Sprint("n", i)))
	}
	time.Sleep(time.Minute)
	closeCache(t, c)
	f.SetError(errors.New("down"))
	return s, f
}

func TestRestartLoadsWhatIsConfigured(t *testing.T) {
	for what, test := range map[string]struct {
		change func(*cache.Registry)
		want   int
	}{
		"nothing":     {func(*cache.Registry) {}, 0},
		"all":         {func(r *cache.Registry) { r.WarmAll = true }, 100},
		"in use":      {func(r *cache.Registry) { r.WarmWatched = true }, 10},
		"names":       {func(r *cache.Registry) { r.Warm = []string{"n50", "n51", "unknown"} }, 2},
		"covered":     {func(r *cache.Registry) { r.WarmAll, r.Services = true, []string{"n1*"} }, 11},
		"both":        {func(r *cache.Registry) { r.WarmWatched, r.Warm = true, []string{"n50"} }, 11},
		"idle longer": {func(r *cache.Registry) { d := 4 * time.Hour; r.WarmWatched, r.Overrides.Idle = true, &d }, 100},
	} {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, f := used(t)
				r := unwatched("r", f)
				test.change(&r)
				c := openOver(t, s, nil, r)
				synctest.Wait()
				held := 0
				gets := s.called("get")
				s.renew(0) // the disk is gone, so answers can only come from memory
				for i := range 100 {
					a, err := cached(c, fmt.Sprint("n", i))
					switch {
					case err == nil && a.Stale && a.Age > 30*time.Second && a.Details&registry.DetailDisk > 0:
						held++
					case err == nil:
						t.Errorf("n%d: %s, %s old", i, describe(a, err), a.Age)
					}
				}
				if held != test.want || s.called("get") != gets {
					t.Errorf("%d entries are in memory, want %d", held, test.want)
				}
				closeCache(t, c)
			})
		})
	}
}

func TestNamesInUseBeforeTheRestartAreFetchedFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, f := used(t)
		f.SetError(nil)
		f.SetDelay(time.Second)
		r := unwatched("r", f)
		r.WarmWatched = true
		calls := f.Calls("")
		c := openOver(t, s, nil, r)
		synctest.Wait()
		if ready, _ := c.Ready(); ready {
			t.Error("ready before what was in use is fetched")
		}
		time.Sleep(3 * time.Second)
		if ready, _ := c.Ready(); !ready || f.Calls("")-calls != 10 {
			t.Errorf("ready=%t after %d calls, want ready after 10", ready, f.Calls("")-calls)
		}
		if a, err := cached(c, "n5"); err != nil || a.Stale || a.Details != 0 {
			t.Errorf("n5: %s, want it fresh", describe(a, err))
		}
		if got := c.Stats(); got.Unchanged != 10 {
			t.Errorf("%d of the fetches were conditional, want all 10", got.Unchanged)
		}
		closeCache(t, c)
	})
}

func TestDiskThatHangsHoldsUpNoStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, f := used(t)
		f.SetError(nil)
		release := s.stop("scan")
		r := unwatched("r", f)
		r.WarmAll = true
		c := openOver(t, s, nil, r)
		time.Sleep(time.Minute)
		if ready, _ := c.Ready(); !ready {
			t.Error("not ready: the first load waits for the disk")
		}
		if a, err := c.Lookup(t.Context(), query("n5")); err != nil || !a.Hit {
			t.Errorf("n5: %s", describe(a, err))
		}
		release()
		closeCache(t, c)
	})
}

func TestRestartLoadsNoMoreThanMemoryHolds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, s := registrytest.NewFake("r"), newStore(t)
		c := openOver(t, s, nil, unwatched("r", f))
		for i := range 4000 {
			rec := &registry.Record{Key: registry.Key{Registry: "r", Name: fmt.Sprintf("n%04d", i)}, Instances: []registry.Instance{instance("a")}, Wishes: registry.NoWishes}
			c.Upsert(t.Context(), rec)
		}
		synctest.Wait()
		closeCache(t, c)
		f.SetError(errors.New("down"))
		r := unwatched("r", f)
		r.WarmAll = true
		c = openOver(t, s, func(o *cache.Options) { o.Memory = 1 << 20 }, r)
		synctest.Wait()
		m, loaded := c.Memory(), c.Stats().Persisted.Loaded
		if m.Bytes > m.Limit || m.Bytes < m.Limit/2 || loaded > 2*uint64(m.Entries) {
			t.Errorf("%d entries loaded, %d of %d bytes in use by %d", loaded, m.Bytes, m.Limit, m.Entries)
		}
		if a, err := cached(c, "n3999"); err != nil {
			t.Errorf("what was not loaded is not read: %s", describe(a, err))
		}
		closeCache(t, c)
	})
}

func TestLoadedEntryHonoursInvalidations(t *testing.T) {
	for _, mode := range []registry.Mode{registry.ModeSoft, registry.ModeVerify, registry.ModeHard} {
		for _, during := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				f := tagged()
				s, start := onDisk(t, f, nil)
				f.SetError(errors.New("down"))
				if !during {
					c := start()
					invalidate(t, c, mode, web)
					closeCache(t, c)
				}
				release := s.stopDone("scan")
				r := unwatched("r", f)
				r.WarmAll = true
				c := openOver(t, s, nil, r)
				synctest.Wait()
				if during {
					invalidate(t, c, mode, web)
				}
				release()
				synctest.Wait()
				if loaded := c.Stats().Persisted.Loaded; loaded != 1 && mode != registry.ModeHard {
					t.Errorf("%d loaded", loaded)
				}
				coveredAnswer(t, c, mode)
				closeCache(t, c)
			})
		}
	}
}

func TestLoadReplacesNothingNewer(t *testing.T) {
	for _, evicted := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := tagged()
			s, start := onDisk(t, f, nil)
			_ = start
			f.Put("web", instance("b"))
			release := s.stopDone("scan")
			r := unwatched("r", f)
			r.WarmAll = true
			c := openOver(t, s, nil, r)
			synctest.Wait()
			if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "b" {
				t.Fatal(describe(a, err))
			}
			synctest.Wait()
			if evicted {
				cache.Squeeze(c)
			}
			release()
			synctest.Wait()
			if a, err := cached(c, "web"); err != nil || ids(a) != "b" {
				t.Errorf("evicted=%t: %s, want b", evicted, describe(a, err))
			}
			closeCache(t, c)
		})
	}
}
