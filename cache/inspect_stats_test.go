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

// cutOff is a cluster in which this node is not synced.
type cutOff struct{ teller }

func (*cutOff) Synced() bool { return false }

func TestANodeThatIsNotSyncedCountsAndShowsWhatClientsGet(t *testing.T) {
	for policy, want := range map[registry.Unsynced]registry.LookupStatus{
		registry.UnsyncedServeStale: {Stale: 3},
		registry.UnsyncedRevalidate: {Misses: 2, Stale: 1},
		registry.UnsyncedRefuse:     {Errors: 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := fill(registrytest.NewFake("r"))
			c := open(t, func(o *cache.Options) { o.Members, o.Unsynced = &cutOff{}, policy }, unwatched("r", f))
			for i := range 3 {
				if i == 2 {
					f.SetError(errIO)
				}
				time.Sleep(time.Second)
				c.Lookup(t.Context(), query("web"))
			}
			if got := c.Lookups(); got != want {
				t.Errorf("%s: counted %+v, want %+v", policy, got, want)
			}
			if rows, _ := c.Entries(registry.EntriesQuery{State: "fresh"}); len(rows) > 0 {
				t.Errorf("%s: shown as fresh: %+v", policy, rows)
			}
			if _, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 1}); errors.Is(err, registry.ErrUnsynced) != (policy == registry.UnsyncedRefuse) {
				t.Errorf("%s: the list: %v", policy, err)
			}
		})
	}
}

func TestATentativeLookupCountsOnlyIfItIsTheLastOne(t *testing.T) {
	c := open(t, nil, unwatched("r", fill(registrytest.NewFake("r"))))
	first := query("web")
	first.OnlyCached, first.Tentative = true, true
	for _, q := range []*registry.Query{first, query("web"), first} {
		c.Lookup(t.Context(), q)
	}
	if got, want := c.Lookups(), (registry.LookupStatus{Misses: 1, Hits: 1}); got != want {
		t.Errorf("counted %+v, want %+v", got, want)
	}
}

func TestAWatchedEntryIsShownWithTheTTLOfItsAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, func(o *cache.Options) { o.TTL = time.Second }, watched("r", fill(each("r"))))
		askedTwice(c, "web")
		time.Sleep(5*time.Minute + time.Second)
		a := wantAnswer(t, c, query("web"), "a")
		if rows, _ := c.Entries(registry.EntriesQuery{}); rows[0].TTLMS != a.TTL.Milliseconds() {
			t.Errorf("shown as %+v, but the answer is fresh for %s", rows[0], a.TTL)
		}
	})
}
