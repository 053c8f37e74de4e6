package gossip_test

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// ownedBy returns a name that a member owns, and that begins with prefix.
func ownedBy(m *member, prefix string) string {
	for i := 0; ; i++ {
		if name := fmt.Sprint(prefix, "-", i); m.node.Owns(registry.Key{Registry: "r", Name: name}) {
			return name
		}
	}
}

func TestABurstOfLongCopiesArrives(t *testing.T) {
	t.Cleanup(gossip.AcceptWithin(time.Minute))
	all := cluster(t, "edge-1", "edge-2")
	mustOwn(t, all)
	fake, document := all[0].fake, make([]byte, transport.MaxFrame+100)
	for i := range document {
		document[i] = byte(i % 251)
	}
	const names = 5 // together more than a stream's queue holds
	release := fake.Hold()
	var wg sync.WaitGroup
	for i := range names {
		name := ownedBy(all[0], fmt.Sprint("long", i))
		fake.PutRecord(&registry.Record{Key: registry.Key{Name: name}, Wishes: registry.NoWishes, Document: document[i:], Instances: []registry.Instance{instance(i)}})
		wg.Go(func() {
			if a, err := all[1].get(name); err != nil || a.Stale || !bytes.Equal(a.Record.Document, document[i:]) {
				t.Errorf("%s: not the fresh document: %v", name, err)
			}
		})
	}
	testkit.Until(t, "the owner asks for all names", func() bool { return fake.Calls("") >= names })
	release()
	wg.Wait()
	if calls, copies := fake.Calls(""), all[1].cache.Stats().Copied; calls != names || copies != names {
		t.Errorf("%d calls and %d copies of %d names", calls, copies, names)
	}
}

// evicting is a cache that loses an entry right after it was first seen, until it is filled again.
type evicting struct {
	*cache.Cache
	seen, filled atomic.Bool
}

func (e *evicting) Copy(a registry.Ask) (registry.Copy, bool) {
	if e.seen.Swap(true) && !e.filled.Load() {
		return registry.Copy{}, false
	}
	return e.Cache.Copy(a)
}

func (e *evicting) Fill(ctx context.Context, a registry.Ask) bool {
	e.filled.Store(true)
	return e.Cache.Fill(ctx, a)
}

func TestACopyThatIsEvictedBeforeItsTurnIsFilledAgain(t *testing.T) {
	t.Cleanup(gossip.AcceptWithin(time.Minute))
	all := cluster(t, "edge-1", "edge-2")
	owner, fake := all[1], all[1].fake
	owner.stop()
	owner.local = func(c *cache.Cache) gossip.Local { return &evicting{Cache: c} }
	owner.start()
	owner.mustSync(true)
	all[0].mustSync(true)
	mustOwn(t, all)
	name := ownedBy(owner, "evicted")
	fake.Put(name, instance(1))
	for _, m := range []*member{owner, all[0]} {
		if _, err := m.get(name); err != nil {
			t.Fatal(err)
		}
	}
	if calls := fake.Calls(name); calls != 1 {
		t.Errorf("%d calls, want only that of the owner", calls)
	}
}
