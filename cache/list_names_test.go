package cache_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestNoRegistryOfAKindIsACompleteEmptyList(t *testing.T) {
	c := open(t, nil, unwatched("r", fill(registrytest.NewFake("r"))))
	page, err := c.Names(t.Context(), &registry.NamesQuery{Kind: registry.KindAgent, Limit: 10})
	if err != nil || len(page.Rows) != 0 || !page.Complete {
		t.Errorf("Names = %+v, %v; want an empty complete list", page, err)
	}
}

// A beginner has found no name yet, because its registry is down.
type beginner struct{ servers }

func (*beginner) List(context.Context) ([]string, error) { return nil, registry.ErrIncomplete }

func TestAListOfHeldNamesIsAsOldAsTheirEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, nil, unwatched("r", new(beginner)))
		_, _ = c.Lookup(t.Context(), query("1"))
		time.Sleep(10 * time.Second)
		if page, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 10}); err != nil || len(page.Rows) != 1 || page.Age != 10*time.Second {
			t.Errorf("Names = %+v, %v; want the name that is held, 10 s old", page, err)
		}
	})
}

func TestAnIncompleteListWithoutNamesIsNoList(t *testing.T) {
	c := open(t, nil, unwatched("r", new(beginner)))
	if page, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 10}); !errors.Is(err, registry.ErrNotReady) {
		t.Errorf("Names = %+v, %v; want ErrNotReady", page, err)
	}
	_, _ = c.Lookup(t.Context(), query("1"))
	if page, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 10}); err != nil || len(page.Rows) != 1 || page.Complete || !page.Stale {
		t.Errorf("Names = %+v, %v; want the name that is held, in a stale and incomplete list", page, err)
	}
}

func TestAListOutlastsItsWatchWithItsTrueAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		f.Caps.WatchAll = false
		c := open(t, func(o *cache.Options) { o.StaleIfError = time.Minute }, watched("r", f))
		time.Sleep(time.Hour)
		f.SetError(errRefused)
		f.DropWatches(errRefused)
		time.Sleep(10 * time.Second)
		if page, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 10}); err != nil || !page.Complete || page.Age > 15*time.Second {
			t.Errorf("%+v, %v; want the list, as old as the last sign of life", page, err)
		}
	})
}

func TestAListBeyondTheBoundIsAwaitedAndItsLossIsStale(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow, other := fill(registrytest.NewFake("r")), registrytest.NewFake("other")
		other.Put("db", instance("a"))
		slow.SetDelay(time.Second)
		c := open(t, func(o *cache.Options) { o.StaleIfError = time.Minute }, unwatched("r", slow), unwatched("other", other))
		check := func(bounded bool, rows int, whole bool) {
			t.Helper()
			time.Sleep(2 * time.Minute)
			page, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 10, Bounded: bounded})
			if err != nil || len(page.Rows) != rows || page.Complete != whole || page.Stale == whole {
				t.Errorf("%+v, %v; want %d rows, whole: %t", page, err, rows, whole)
			}
		}
		check(false, 2, true)
		check(false, 2, true)
		c.Lookup(t.Context(), query("web"))
		slow.SetError(errRefused)
		check(true, 1, false)
		check(false, 2, false)
	})
}

func TestAListAfterAWriteHasTheNewName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		c := open(t, nil, unwatched("r", f))
		list := func() registry.NamesPage {
			page, _ := c.Names(t.Context(), &registry.NamesQuery{Limit: 10})
			return page
		}
		list()
		f.SetDelay(800 * time.Millisecond)
		invalidate(t, c, registry.ModeVerify, registry.Selector{All: true})
		list() // its load is still under way during the write
		f.Put("new", instance("a"))
		invalidate(t, c, registry.ModeHard, registry.Selector{Key: registry.Key{Name: "new"}})
		if page := list(); len(page.Rows) != 2 || page.Stale {
			t.Errorf("%+v", page)
		}
	})
}

func TestAllReadersWaitForTheFirstWriteAfterAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		c := open(t, nil, unwatched("r", f))
		list := func() registry.NamesPage {
			page, _ := c.Names(t.Context(), &registry.NamesQuery{Limit: 10})
			return page
		}
		list()
		f.SetError(failWith(503))
		invalidate(t, c, registry.ModeVerify, registry.Selector{All: true})
		list()
		f.SetError(nil)
		f.SetDelay(200 * time.Millisecond)
		f.Put("new", instance("a"))
		invalidate(t, c, registry.ModeHard, registry.Selector{Key: registry.Key{Name: "new"}})
		lists := f.Lists()
		var readers sync.WaitGroup
		for range 3 {
			readers.Go(func() {
				if page := list(); len(page.Rows) != 2 || page.Stale {
					t.Errorf("%+v", page)
				}
			})
			synctest.Wait()
		}
		if readers.Wait(); f.Lists() != lists+1 {
			t.Errorf("%d calls for the list, want 1", f.Lists()-lists)
		}
	})
}

func TestNoListFromBeforeAWriteEndsTheWaitForIt(t *testing.T) {
	for name, when := range map[string]struct{ first, noCache, overtaken bool }{
		"the first list":      {first: true},
		"with no-cache":       {noCache: true},
		"a list of the watch": {overtaken: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, s := followLists(t)
				send := func(to chan []string, names ...string) {
					synctest.Wait()
					select {
					case to <- names:
					default:
						t.Errorf("nobody asks for %v", names)
					}
					synctest.Wait()
				}
				if !when.first {
					send(s.watch, "old")
				}
				var readers sync.WaitGroup
				readers.Go(func() { _, _ = c.Names(t.Context(), &registry.NamesQuery{Limit: 10, NoCache: true}) })
				synctest.Wait()
				invalidate(t, c, registry.ModeHard, registry.Selector{Key: registry.Key{Name: "new"}})
				readers.Go(func() {
					page, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 10, NoCache: when.noCache})
					if len(page.Rows) != 2 || page.Stale {
						t.Errorf("%+v, %v", page, err)
					}
				})
				send(s.loads, "old")
				if when.overtaken {
					send(s.watch, "old")
					send(s.loads, "new", "old")
				}
				send(s.loads, "new", "old")
				readers.Wait()
			})
		})
	}
}

func TestListsHeedWritesAroundAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		f.Put("db", instance("a"))
		c := open(t, nil, unwatched("r", f))
		want := func(when, names string) {
			t.Helper()
			page, _ := c.Names(t.Context(), &registry.NamesQuery{Limit: 10})
			got := ""
			for _, row := range page.Rows {
				got += row.Name + " "
			}
			if got != names {
				t.Errorf("%s: %q, want %q", when, got, names)
			}
		}
		want("at first", "db web ")
		f.Remove("db")
		invalidate(t, c, registry.ModeHard, registry.Selector{Key: registry.Key{Name: "db"}})
		_, _ = c.Lookup(t.Context(), query("db"))
		f.SetError(failWith(503))
		for _, failing := range []string{"a", "b", "c", "d", "e"} {
			_, _ = c.Lookup(t.Context(), now(failing))
		}
		want("in the outage", "web ")
		lists := f.Lists()
		if want("again", "web "); f.Lists() != lists {
			t.Error("the list does not back off")
		}
		f.SetError(nil)
		f.Put("new", instance("a"))
		invalidate(t, c, registry.ModeHard, registry.Selector{Key: registry.Key{Name: "new"}})
		want("after a write", "new web ")
	})
}
