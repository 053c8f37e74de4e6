package cache_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func names(t *testing.T, c *cache.Cache) (text string, page registry.NamesPage, err error) {
	t.Helper()
	page, err = c.Names(t.Context(), &registry.NamesQuery{Limit: 100})
	for _, row := range page.Rows {
		text += row.Name + " "
	}
	return text, page, err
}

func TestAListSurvivesARestartDuringAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := tagged()
		f.Put("api", instance("a"))
		s, r := newStore(t), unwatched("r", f)
		r.WarmWatched = true
		c := openOver(t, s, nil, r)
		want, _, err := names(t, c)
		if err != nil || want != "api web " {
			t.Fatalf("%q, %v", want, err)
		}
		f.Put("late", instance("a")) // after the list, so only its entry is on disk
		if _, err := c.Lookup(t.Context(), query("late")); err != nil {
			t.Fatal(err)
		}
		closeCache(t, c)

		f.SetError(errors.New("down"))
		time.Sleep(time.Hour)
		c = openOver(t, s, nil, r)
		synctest.Wait()
		want = "api late web "
		got, page, err := names(t, c)
		if err != nil || got != want || !page.Stale || !page.Complete || page.Age < time.Hour {
			t.Errorf("%q, %+v, %v; want %q, an hour old", got, page, err, want)
		}
		if _, err := c.Lookup(t.Context(), query("new")); errors.Is(err, registry.ErrNotFound) {
			t.Error("a list from before the restart proves that a name does not exist")
		}
		f.SetError(nil)
		f.Put("new", instance("b"))
		time.Sleep(time.Hour)
		if got, page, err := names(t, c); err != nil || got != "api late new web " || page.Stale {
			t.Errorf("%q, %+v, %v after the outage", got, page, err)
		}
		closeCache(t, c)

		f.SetError(errors.New("down"))
		r.Identity = "elsewhere"
		c = openOver(t, s, nil, r)
		if got, _, err := names(t, c); err == nil && got != "" {
			t.Errorf("another registry has %q", got)
		}
		closeCache(t, c)
	})
}

func TestANodeWithItsListOnDiskIsReadyWhileTheRegistryIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, s := fill(registrytest.NewFake("r")), newStore(t)
		r := unwatched("r", f)
		r.WarmAll = true
		c := openOver(t, s, nil, r)
		time.Sleep(time.Minute)
		closeCache(t, c)
		f.SetError(errors.New("down"))
		f.Put("late", instance("a"))
		c = openOver(t, s, nil, r)
		time.Sleep(5 * time.Second)
		if ready, degraded := c.Ready(); !ready || len(degraded) == 0 {
			t.Errorf("ready=%t degraded=%v, want ready and degraded", ready, degraded)
		}
		f.SetError(nil)
		time.Sleep(5 * time.Minute)
		if a, err := c.Lookup(t.Context(), query("late")); err != nil || !a.Hit {
			t.Errorf("after the registry came up: hit=%t, %v; want it warmed", a.Hit, err)
		}
		closeCache(t, c)
	})
}
