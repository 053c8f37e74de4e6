package cache_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestWatchOfEverythingDuringAFirstFetchWins(t *testing.T) {
	for _, change := range []string{"upsert", "delete"} {
		t.Run(change, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := fill(registrytest.NewFake("r"))
				f.Caps = registry.Capabilities{Watch: true, WatchAll: true, Ordered: true}
				f.Early = true
				c := open(t, nil, watched("r", f))
				time.Sleep(time.Minute)
				release := f.Hold() // the fetch reads a, and returns late
				var callers sync.WaitGroup
				background(t, c, &callers)
				if change == "upsert" {
					f.Put("web", instance("b"))
				} else {
					f.Remove("web")
				}
				synctest.Wait()
				release()
				callers.Wait()
				time.Sleep(time.Second)
				c.Lookup(t.Context(), query("web"))
				time.Sleep(time.Second)
				a, err := c.Lookup(t.Context(), query("web"))
				if err == nil && ids(a) == "a" && !a.Stale {
					t.Errorf("%s; the watch has told of the %s", describe(a, err), change)
				}
			})
		})
	}
}

// A registry may list its names only after the first load has ended.
func TestWithWarmAllAWatchOfEverythingFillsTheMemory(t *testing.T) {
	for _, all := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			f := registrytest.NewFake("r")
			f.Caps = registry.Capabilities{List: true, Watch: true, WatchAll: true, Ordered: true}
			r := watched("r", f)
			r.WarmAll = all
			c := open(t, nil, r)
			time.Sleep(time.Minute)
			f.Put("new", instance("a"))
			synctest.Wait()
			rows, _ := c.Entries(registry.EntriesQuery{Limit: 10})
			if got := len(rows) == 1; got != all {
				t.Errorf("WarmAll %t: %d entries", all, len(rows))
			}
		})
	}
}

func TestWatchEventDuringAFetchWins(t *testing.T) {
	for _, ordered := range []bool{true, false} {
		t.Run(fmt.Sprintf("ordered=%t", ordered), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := fill(each("r"))
				f.Caps.Ordered, f.Early = ordered, true
				c := open(t, nil, watched("r", f))
				askedTwice(c, "web")
				synctest.Wait()
				release := f.Hold() // the next fetch reads a, and returns late
				refreshed := make(chan struct{})
				go func() {
					defer close(refreshed)
					c.Refresh(t.Context(), []registry.Selector{{Key: registry.Key{Name: "web"}}})
				}()
				synctest.Wait()
				f.Put("web", instance("b"))
				synctest.Wait()
				release()
				<-refreshed
				if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "b" || a.Stale {
					t.Errorf("%s stale=%t, %v; want b, the newer", ids(a), a.Stale, err)
				}
			})
		})
	}
}

func TestOlderRevisionNeverReplacesNewer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(each("r"))
		f.Caps.Watch = false
		order := uint64(10)
		source := registry.SourceFunc(func(ctx context.Context, name string, _ *registry.Record) (*registry.Record, error) {
			rec, err := f.Lookup(ctx, name, nil)
			if err == nil {
				rec.Revision = registry.Revision{Order: order}
			}
			return rec, err
		})
		c := open(t, nil, cache.Registry{Name: "r", Kind: registry.KindService, Source: source})
		c.Lookup(t.Context(), query("web"))
		order = 9 // a server that lags behind
		f.Put("web", instance("old"))
		c.Refresh(t.Context(), []registry.Selector{{All: true}})
		a, err := c.Lookup(t.Context(), query("web"))
		if err != nil || ids(a) != "a" || !a.Stale {
			t.Errorf("%s stale=%t, %v; want a, stale: something newer is known", ids(a), a.Stale, err)
		}
		time.Sleep(40 * time.Second) // longer than empty.grace, so the registry must have been reset
		synctest.Wait()
		if a, err = c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "old" || a.Stale {
			t.Errorf("%s stale=%t, %v; want old, believed after the grace", ids(a), a.Stale, err)
		}
	})
}

func TestProbationIsNotHiddenByALiveWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(each("r"))
		c := open(t, nil, watched("r", f))
		askedTwice(c, "web")
		synctest.Wait()
		if a, _ := c.Lookup(t.Context(), query("web")); a.TTL <= time.Second {
			t.Errorf("ttl under a live watch = %s, want the watch's", a.TTL)
		}
		// After the invalidation, the registry gives the same answer as before.
		// It may not know of the change yet.
		if err := c.Invalidate(t.Context(), &registry.Invalidation{Mode: registry.ModeVerify, Selectors: []registry.Selector{{All: true}}}); err != nil {
			t.Fatal(err)
		}
		if a, err := c.Lookup(t.Context(), query("web")); err != nil || a.Stale || a.TTL > time.Second {
			t.Errorf("after the invalidation: ttl=%s stale=%t, %v; want at most 1s, fresh", a.TTL, a.Stale, err)
		}
	})
}

// The entry may already be stale when its watch reports that the service cannot
// be read. The list of names, a lookup or an invalidation can be the reason.
func TestAWatchThatCannotReadANameDoesNotRenewItsAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(each("r"))
		c := open(t, func(o *cache.Options) { o.TTL, o.StaleWhileRevalidate, o.StaleIfError = time.Second, 0, time.Minute }, watched("r", f))
		c.Lookup(t.Context(), query("web"))
		synctest.Wait()
		odd := instance("a")
		odd.Endpoints[0].Address = "a b"
		c.Apply(&registry.Invalidation{Mode: registry.ModeSoft, Selectors: []registry.Selector{web}})
		for age := time.Duration(0); age < time.Minute; age += 10 * time.Second {
			f.Put("web", odd)
			synctest.Wait()
			if a, err := c.Lookup(t.Context(), query("web")); err != nil || !a.Stale || a.Age != age {
				t.Fatalf("%s; want it stale, %s old", describe(a, err), age)
			}
			time.Sleep(10 * time.Second)
		}
		time.Sleep(time.Second)
		if a, err := c.Lookup(t.Context(), query("web")); err == nil {
			t.Errorf("%s; it is older than stale_if_error", describe(a, err))
		}
	})
}

// lateDeletes reports deletions a little later than the list of names does.
type lateDeletes struct{ *registrytest.Fake }

func (f lateDeletes) Watch(ctx context.Context, from registry.Revision, names []string, emit func(registry.Event)) error {
	return f.Fake.Watch(ctx, from, names, func(ev registry.Event) {
		if ev.Kind == registry.EventDelete {
			time.Sleep(10 * time.Millisecond)
		}
		emit(ev)
	})
}

// The list of a registry and the watch of a name report a deletion at the same
// time, in either order.
func TestDeliberateDeletionIsBelievedWhicheverWatchTellsFirst(t *testing.T) {
	for _, late := range []bool{false, true} {
		t.Run(fmt.Sprintf("list first=%t", late), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := fill(each("r"))
				f.Put("other", instance("x")) // an empty list would not be believed
				f.Caps.List, f.Caps.WatchList = true, true
				r := watched("r", f)
				if late {
					r.Source = lateDeletes{f}
				}
				c := open(t, nil, r)
				sub := c.Subscribe(registry.Subscribe{Names: []string{"web"}})
				defer sub.Close()
				c.Lookup(t.Context(), query("web"))
				synctest.Wait()
				sub.Take(nil)
				f.Remove("web")
				time.Sleep(20 * time.Millisecond)
				synctest.Wait()
				if names, _, _ := sub.Take(nil); len(names) != 1 {
					t.Errorf("who follows the name was not woken")
				}
				if a, err := c.Lookup(t.Context(), query("web")); !errors.Is(err, registry.ErrNotFound) {
					t.Errorf("%s, %v; want ErrNotFound", describe(a, err), err)
				}
			})
		})
	}
}

func TestAFirstListDoesNotUndoAHardInvalidation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		f.Caps = registry.Capabilities{Watch: true, WatchAll: true}
		f.Put("api", instance("a"))
		w := &lateWatch{f, make(chan struct{}, 1)}
		r := watched("r", f)
		r.Source, r.WarmAll = w, true
		w.back <- struct{}{}
		c := open(t, nil, r)
		synctest.Wait() // the watch has read both names, and reported none
		f.SetError(errors.New("down"))
		invalidate(t, c, registry.ModeHard, registry.Selector{All: true})
		<-w.back
		synctest.Wait()
		for _, name := range []string{"api", "web"} {
			if a, err := asked(c, name); err == nil {
				t.Errorf("%s: %s", name, describe(a, err))
			}
		}
	})
}

func TestAListCanSayThatWhatItLacksWasRemovedOnPurpose(t *testing.T) {
	for _, deliberate := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newRelay(watchesAll)
			c := s.followed(t, registry.Revision{})
			s.emits(registry.Event{Kind: registry.EventSynced, Deliberate: deliberate})
			if a, err := cached(c, "web"); errors.Is(err, registry.ErrNotFound) != deliberate {
				t.Errorf("deliberate %t: %s", deliberate, describe(a, err))
			}
		})
	}
}
