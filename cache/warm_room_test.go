package cache_test

import (
	"context"
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/cache/cachetest"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A nearParent is the cluster of a leaf that asks a cache in the same process. Both must have begun
// at the same time.
type nearParent struct {
	cachetest.Alone
	parent  *cache.Cache
	leaf    atomic.Pointer[cache.Cache]
	cutOff  atomic.Bool
	records atomic.Int64 // how many were sent

	onTheWay atomic.Pointer[func(*ask.Answer)] // nil: nothing happens while an answer travels
}

func leafOf(t *testing.T, parent *cache.Cache) (*cache.Cache, *nearParent) {
	p := &nearParent{parent: parent}
	p.leaf.Store(open(t, func(o *cache.Options) { o.Parent = p }, parent.Bequeath(nil)[0].Registry()))
	return p.leaf.Load(), p
}

func (*nearParent) Submit(*registry.Invalidation, registry.Position) {}

func (p *nearParent) Ask(ctx context.Context, q ask.Question) (ask.Answer, error) {
	if time.Sleep(time.Millisecond); p.cutOff.Load() {
		return ask.Answer{}, ask.ErrNoParent
	}
	a := p.parent.Prepare(ctx, q, nil, true)()
	if change := p.onTheWay.Load(); change != nil {
		(*change)(&a)
	}
	a.AsOf, _ = p.leaf.Load().Began(func(_, _ uint64) uint64 { return math.MaxUint64 })
	if a.Record != nil {
		p.records.Add(1)
	}
	return a, nil
}

type tightStore struct{ *testStore }

func (tightStore) Headroom() (uint64, bool) { return 1 << 20, true }

const keptNames = 100

func smallLeaf(t *testing.T, store cache.Store, journal cache.Journal) (*cache.Cache, *nearParent) {
	f := registrytest.NewFake("r")
	for i := range keptNames {
		in := instance("a")
		in.ID = strings.Repeat("a", 20<<10)
		f.Put(fmt.Sprint("svc-", i), in)
	}
	r := unwatched("r", f)
	r.WarmAll = true
	p := &nearParent{parent: open(t, nil, r)}
	leaf := open(t, func(o *cache.Options) { o.Memory, o.Parent, o.Store, o.Journal = 1<<20, p, store, journal },
		p.parent.Bequeath(nil)[0].Registry())
	p.leaf.Store(leaf)
	time.Sleep(5 * time.Second)
	return leaf, p
}

func TestASmallLeafKeepsOnDiskWhatMemoryHasNoRoomFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		leaf, p := smallLeaf(t, store, store)
		if _, degraded := leaf.Ready(); !strings.Contains(fmt.Sprint(degraded), "only the disk has them") {
			t.Errorf("degraded: %q", degraded)
		}
		time.Sleep(5 * time.Minute)
		leaf.Heard(ask.News{})
		time.Sleep(5 * time.Minute)
		if sent := p.records.Load(); sent != keptNames {
			t.Errorf("%d records were sent for %d names", sent, keptNames)
		}
		leaf.Apply(&registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{{All: true}}})
		time.Sleep(time.Minute)
		p.cutOff.Store(true)
		for i := range keptNames {
			if _, err := leaf.Lookup(t.Context(), query(fmt.Sprint("svc-", i))); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestALeafWithASmallStoreSaysSoAndDoesNotFetchAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		leaf, p := smallLeaf(t, tightStore{store}, store)
		time.Sleep(10 * time.Minute)
		if _, degraded := leaf.Ready(); !strings.Contains(fmt.Sprint(degraded), "store.max_bytes") || p.records.Load() != keptNames {
			t.Errorf("%d records were sent; degraded: %q", p.records.Load(), degraded)
		}
	})
}

func TestAPeersCopyReplacesAnEvictedOneOnlyIfItIsNewer(t *testing.T) {
	for _, test := range []struct {
		age  time.Duration
		want string
	}{
		{age: 8 * time.Second, want: "own"},
		{age: 0, want: "peer"},
	} {
		synctest.Test(t, func(t *testing.T) {
			f, store := registrytest.NewFake("r"), newStore(t)
			f.Put("web", instance("own"))
			r := unwatched("r", f)
			r.WarmUpTo = 10
			c := open(t, store.attach, r)
			time.Sleep(5 * time.Second)
			synctest.Wait()
			cache.Squeeze(c)

			key := registry.Key{Registry: "r", Name: "web"}
			rec := &registry.Record{Key: key, Kind: r.Kind, Instances: []registry.Instance{instance("peer")}, Wishes: registry.NoWishes}
			rec.Seal(c.NextIndex())
			asOf, _ := c.Began(everythingLogged)
			c.Offer(registry.Copy{Entry: registry.Entry{Key: key, Record: rec}, Fresh: true, Age: test.age}, c.Fingerprint("r"), asOf)

			a, err := cached(c, "web")
			if err != nil || ids(a) != test.want {
				t.Errorf("after a copy of age %s: %s, want %s", test.age, describe(a, err), test.want)
			}
		})
	}
}
