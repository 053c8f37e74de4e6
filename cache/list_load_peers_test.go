package cache_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func withList(r *cache.Registry) { r.Source.(*registrytest.Fake).Caps.List = true }

func withWatchedList(r *cache.Registry) {
	withList(r)
	r.Source.(*registrytest.Fake).Caps.WatchList = true
}

// loseRegistry takes the registry from the nodes, and waits until they know it.
func loseRegistry(mates ...*mate) {
	for _, m := range mates {
		m.fake.SetError(errors.New("connection refused"))
		m.fake.DropWatches(errors.New("connection reset"))
	}
	time.Sleep(10 * time.Second)
}

func (m *mate) mustList(name, want string) registry.NamesPage {
	t := m.crew.t
	t.Helper()
	page, err := m.Names(t.Context(), &registry.NamesQuery{Limit: 100})
	got := "lacks it"
	if slices.ContainsFunc(page.Rows, func(r registry.NameRow) bool { return r.Name == name }) {
		got = "has it"
	}
	if page.Stale {
		got += ", stale"
	}
	if err != nil || got != want || !page.Complete {
		t.Fatalf("%s: the list %s (complete: %t, %v); want: %s", name, got, page.Complete, err, want)
	}
	return page
}

func TestANodeWithoutItsRegistryFollowsThePeersList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrew(t, true, func(r *cache.Registry) { withWatchedList(r); r.WarmAll = true }, withWatchedList)
		cut, peer := c.mates[0], c.mates[1]
		loseRegistry(cut)
		peer.fake.Put("new", instance("1"))
		peer.fake.Remove("a")
		time.Sleep(2 * time.Second)
		cut.mustList("new", "has it")
		cut.mustList("a", "lacks it")

		time.Sleep(time.Second)
		peer.mustList("new", "has it") // loads the list once, if the invalidations of the changes came after it
		loads := peer.fake.Lists()
		time.Sleep(20 * time.Second)
		if own, theirs := cut.mustList("new", "has it"), peer.mustList("new", "has it"); own.Age < theirs.Age {
			t.Errorf("the copy is %v old, and the peer's list %v", own.Age, theirs.Age)
		}
		if n := peer.fake.Lists() - loads; n > 0 {
			t.Errorf("the peer loaded a list that it watches %d times", n)
		}

		loseRegistry(peer)
		time.Sleep(5 * time.Second)
		cut.mustList("new", "has it, stale")

		cut.fake.SetError(nil)
		time.Sleep(time.Minute)
		cut.mustList("new", "lacks it") // its own way to the registry never had that name
	})
}

func TestWarmLearnsNamesFromAPeersList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrew(t, false, func(r *cache.Registry) { withWatchedList(r); r.WarmAll = true }, withWatchedList)
		cut, peer := c.mates[0], c.mates[1]
		loseRegistry(cut)
		peer.fake.Put("new", instance("1"))
		time.Sleep(2 * time.Second)
		if a, err := cached(cut.Cache, "new"); err != nil || a.Stale {
			t.Errorf("the new name is not at hand: %s", describe(a, err))
		}
	})
}

func TestAPeerLoadsAListThatNobodyWatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrew(t, false, func(r *cache.Registry) { withList(r); r.Overrides.TTL = new(10 * time.Second) }, withList)
		cut, peer := c.mates[0], c.mates[1]
		cut.fake.SetError(errors.New("connection refused")) // the node does not know that yet
		cut.mustList("a", "has it")
		peer.fake.Put("new", instance("1"))
		if a, err := asked(cut.Cache, "new"); err != nil {
			t.Fatalf("a name that the peer's list lacks: %s", describe(a, err))
		}
		time.Sleep(time.Second)
		peer.fake.Put("newer", instance("1"))
		time.Sleep(20 * time.Second)
		cut.mustList("newer", "has it")
	})
}

func TestAListDoesNotComeFromAPeerThatDiffers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrew(t, true, withWatchedList, func(r *cache.Registry) { withWatchedList(r); r.Scope = "another token" })
		cut, peer := c.mates[0], c.mates[1]
		loseRegistry(cut)
		peer.fake.Put("secret", instance("1"))
		time.Sleep(10 * time.Second)
		cut.mustList("secret", "lacks it, stale")
		for _, m := range c.mates {
			if _, ok := peer.CopyList(ownership.ListRequest{Registry: "r", Fingerprint: m.Fingerprint("r")}); ok != (m == peer) {
				t.Errorf("for the fingerprint of node %d, the peer gives a list: %t", m.id, ok)
			}
		}
	})
}

func TestAPeersListUndoesNoInvalidation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrew(t, true, withWatchedList, withWatchedList)
		cut, peer := c.mates[0], c.mates[1]
		loseRegistry(cut)
		cut.mustList("a", "has it")
		c.change(func() { cut.behind = true })
		cut.RaiseAll(registry.ModeVerify)
		time.Sleep(2 * time.Second)
		cut.mustList("a", "has it, stale")
		c.change(func() { cut.behind = false })
		cut.mustList("a", "has it")

		c.change(func() { cut.behind = true })
		peer.fake.Put("new", instance("1"))
		time.Sleep(10 * time.Second)
		cut.mustList("new", "lacks it, stale")
	})
}

// A slowLister's list is on its way for some time.
type slowLister struct{ *registrytest.Fake }

func (s slowLister) List(ctx context.Context) ([]string, error) {
	defer time.Sleep(100 * time.Millisecond)
	return s.Fake.List(ctx)
}

func TestAPeersListFromBeforeAWriteDoesNotEndTheWaitForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrew(t, true, withWatchedList, func(r *cache.Registry) {
			withList(r)
			r.Source = slowLister{r.Source.(*registrytest.Fake)}
		})
		cut, peer := c.mates[0], c.mates[1]
		loseRegistry(cut)
		cut.mustList("a", "has it")
		go peer.Names(t.Context(), &registry.NamesQuery{Limit: 1, NoCache: true})
		synctest.Wait()
		peer.fake.Put("new", instance("1"))
		invalidate(t, cut.Cache, registry.ModeHard, registry.Selector{Key: registry.Key{Name: "new"}})
		cut.mustList("new", "has it")
	})
}

func TestNodesWithoutTheRegistryDoNotAskEachOtherForLists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrew(t, true, withWatchedList, withWatchedList)
		loseRegistry(c.mates[0])
		loseRegistry(c.mates[1])
		asks := func() (text string) {
			c.change(func() { text = fmt.Sprint(c.mates[0].listAsks, c.mates[1].listAsks) })
			return text
		}
		before := asks()
		time.Sleep(time.Minute)
		for _, m := range c.mates {
			m.mustList("a", "has it, stale")
			if _, ok := m.CopyList(ownership.ListRequest{Registry: "r", Fingerprint: m.Fingerprint("r")}); ok {
				t.Errorf("node %d gives a list", m.id)
			}
		}
		if after := asks(); after != before {
			t.Errorf("the questions went from %s to %s", before, after)
		}
	})
}
