package client_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/client"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A counted registry counts the lookups that reach it.
type counted struct {
	*registrytest.Fake
	calls atomic.Int64
	hang  string // lookups of this name hang until their context ends
}

func (c *counted) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	c.calls.Add(1)
	if name == c.hang {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return c.Fake.Lookup(ctx, name, have)
}

func TestNearCallersShareOneFetch(t *testing.T) {
	t.Parallel()
	f := &counted{Fake: registrytest.NewFake("users")}
	f.Caps = registry.Capabilities{}
	putUser(f.Fake, "user:1", 1)
	f.SetDelay(300 * time.Millisecond)
	n := openNear[user](t, startNode(t, "127.0.0.1:0", f, nil).addr, client.NearOptions{})
	short, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	var callers sync.WaitGroup
	for _, name := range []string{"user:1", "user:none"} {
		for i := range 1000 {
			callers.Go(func() {
				ctx := t.Context()
				if i%2 == 1 {
					ctx = short
				}
				_, _, err := n.Get(ctx, name)
				switch {
				case i%2 == 1 && errors.Is(err, context.DeadlineExceeded):
				case name == "user:1" && err != nil, name != "user:1" && !errors.Is(err, client.ErrNotFound):
					t.Errorf("%s: %v", name, err)
				}
			})
		}
	}
	callers.Wait()
	if got := f.calls.Load(); got != 2 {
		t.Errorf("%d lookups in the registry for two names", got)
	}
}

// A name that hangs must not delay those that are asked for with it.
func TestNearSlowNameDelaysNoOther(t *testing.T) {
	t.Parallel()
	f := &counted{Fake: registrytest.NewFake("users"), hang: "user:0"}
	f.Caps = registry.Capabilities{}
	const names = 500
	for i := range names {
		putUser(f.Fake, fmt.Sprintf("user:%d", i), 1)
	}
	node := startNode(t, "127.0.0.1:0", f, func(c *cache.Options, h *httpd.Options, _ *registry.Answerer) {
		c.Registries[0].Timeout, h.Timeout = time.Minute, time.Minute
	})
	n := openNear[user](t, node.addr, client.NearOptions{Client: client.Options{Timeout: time.Minute}})
	var callers, hanging sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	var ended atomic.Bool
	hanging.Go(func() {
		n.Get(ctx, "user:0")
		ended.Store(true)
	})
	for i := 1; i < names; i++ {
		callers.Go(func() {
			if err := gets(n, fmt.Sprintf("user:%d", i), 1)(); err != nil {
				t.Error(err)
			}
		})
	}
	callers.Wait()
	if ended.Load() {
		t.Error("the name that hangs was answered before the others")
	}
	cancel()
	hanging.Wait()
}

// Writers change values while readers fetch them, and invalidations cross both.
// No reader may see a fresh value that is older than one it saw before, and in
// the end each has the newest.
func TestNearNeverGoesBack(t *testing.T) {
	t.Parallel()
	const seed = 1
	f := registrytest.NewFake("users")
	const names, writes, readers = 30, 1500, 4
	name := func(i int) string { return fmt.Sprintf("user:%d", i) }
	for i := range names {
		putUser(f, name(i), 0)
	}
	node := startNode(t, "127.0.0.1:0", f, nil)
	caches := []*client.Near[user]{openNear[user](t, node.addr, client.NearOptions{}), openNear[user](t, node.addr, client.NearOptions{MaxEntries: names / 2})}
	var newest [names]int
	done := make(chan struct{})
	var reading sync.WaitGroup
	for r := range readers {
		reading.Go(func() {
			random := rand.New(rand.NewPCG(seed, uint64(r)))
			n, seen := caches[r%len(caches)], [names]int{}
			for {
				select {
				case <-done:
					return
				default:
				}
				i := random.IntN(names)
				u, fresh, err := n.Get(t.Context(), name(i))
				switch {
				case err != nil:
					t.Errorf("%s: %v", name(i), err)
				case fresh.Stale:
				case u.Visit < seen[i]:
					t.Errorf("%s: fresh visit %d after %d", name(i), u.Visit, seen[i])
				default:
					seen[i] = u.Visit
				}
			}
		})
	}
	random := rand.New(rand.NewPCG(seed, readers))
	for range writes {
		i := random.IntN(names)
		newest[i]++
		putUser(f, name(i), newest[i])
		if random.IntN(4) == 0 {
			node.invalidate(t, registry.ModeVerify, registry.Selector{Key: registry.Key{Name: name(random.IntN(names))}})
		}
		if random.IntN(50) == 0 {
			node.invalidate(t, registry.ModeVerify, registry.Selector{Prefix: "user:1"})
		}
	}
	for _, n := range caches {
		for i := range names {
			testkit.Eventually(t, "the value is fresh", gets(n, name(i), newest[i]))
		}
	}
	close(done)
	reading.Wait()
}

func TestNearMemoryIsBounded(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("users")
	const names = 400
	for i := range names {
		putUser(f, fmt.Sprintf("user:%d", i), 1)
	}
	node := startNode(t, "127.0.0.1:0", f, nil)
	few := openNear[user](t, node.addr, client.NearOptions{MaxEntries: 40})
	small := openNear[user](t, node.addr, client.NearOptions{MaxBytes: 20_000})
	for i := range names {
		for _, n := range []*client.Near[user]{few, small} {
			if _, _, err := n.Get(t.Context(), fmt.Sprintf("user:%d", i)); err != nil {
				t.Fatal(err)
			}
		}
	}
	testkit.Eventually(t, "the caches keep their bounds", func() error { // eviction is a little late
		if a, b := few.Stats(), small.Stats(); a.Entries > 40 || b.Bytes > 20_000 || a.Entries < 20 || b.Bytes < 10_000 {
			return fmt.Errorf("%+v, want at most 40 entries; %+v, want at most 20,000 bytes", a, b)
		}
		return nil
	})
}

// A registry may forbid to keep a value.
func TestNearKeepsNothingThatMustNotBeKept(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("users")
	f.Caps = registry.Capabilities{}
	wishes := registry.NoWishes
	wishes.NoStore = true
	f.PutRecord(&registry.Record{Key: registry.Key{Name: "code"}, Document: []byte("17"), MediaType: "application/json", Wishes: wishes})
	n := openNear[int](t, startNode(t, "127.0.0.1:0", f, nil).addr, client.NearOptions{})
	for range 3 {
		if got, fresh, err := n.Get(t.Context(), "code"); got != 17 || fresh.Stale || err != nil {
			t.Errorf("%d, %+v, %v", got, fresh, err)
		}
	}
	if s := n.Stats(); s.Misses != 3 || s.Entries != 0 {
		t.Errorf("%+v, want three misses and no entry", s)
	}
}
