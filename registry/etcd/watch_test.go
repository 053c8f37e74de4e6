package etcd_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/etcd"
)

// A view keeps what a watch of all services reports.
type view struct {
	t    testing.TB
	stop func()

	mu       sync.Mutex // protects the fields below
	starts   int
	services map[string]string
	events   []registry.Event
}

func watch(t testing.TB, source *etcd.Source) *view {
	ctx, cancel := context.WithCancel(context.Background())
	v := &view{t: t, services: map[string]string{}}
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			v.mu.Lock()
			v.starts++
			v.mu.Unlock()
			_ = source.Watch(ctx, registry.Revision{}, nil, v.take) // the engine also begins again
		}
	})
	v.stop = func() { cancel(); running.Wait() }
	t.Cleanup(v.stop)
	v.until("synced", func() bool { return v.count(registry.EventSynced) > 0 })
	return v
}

func (v *view) take(e registry.Event) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.events = append(v.events, e)
	switch e.Kind {
	case registry.EventUpsert:
		v.services[e.Name] = describe(e.Record, nil)
	case registry.EventDelete:
		delete(v.services, e.Name)
	}
}

// count returns how many events of a kind came. The caller holds the lock.
func (v *view) count(kind registry.EventKind) (n int) {
	for _, e := range v.events {
		if e.Kind == kind {
			n++
		}
	}
	return n
}

func (v *view) until(what string, ok func() bool) {
	v.t.Helper()
	testkit.Eventually(v.t, what, func() error {
		v.mu.Lock()
		defer v.mu.Unlock()
		if !ok() {
			return fmt.Errorf("the watch has %d events and %v", len(v.events), slices.Sorted(maps.Keys(v.services)))
		}
		return nil
	})
}

// lease returns a lease that lives until it is revoked.
func lease(t testing.TB, c *clientv3.Client) clientv3.LeaseID {
	t.Helper()
	return do(t, func(ctx context.Context) (*clientv3.LeaseGrantResponse, error) { return c.Grant(ctx, 600) }).ID
}

func TestAllKeysOfALeaseVanishTogether(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	c := s.writer()
	defer c.Close()
	id := lease(t, c)
	var ops []clientv3.Op
	for i := range 50 {
		key, value := micro("/micro/registry/", fmt.Sprintf("service-%d", i), "a", "10.0.0.1:80")
		ops = append(ops, clientv3.OpPut(key, value, clientv3.WithLease(id)))
		key, value = micro("/micro/registry/", "web", fmt.Sprintf("node-%d", i), "10.0.0.1:80")
		ops = append(ops, clientv3.OpPut(key, value, clientv3.WithLease(id)))
	}
	do(t, func(ctx context.Context) (*clientv3.TxnResponse, error) { return c.Txn(ctx).Then(ops...).Commit() })
	put(t, c, pairOf(micro("/micro/registry/", "web", "stays", "10.0.0.2:80"))...)
	v := watch(t, s.open())
	v.until("51 services", func() bool { return len(v.services) == 51 })
	do(t, func(ctx context.Context) (*clientv3.LeaseRevokeResponse, error) { return c.Revoke(ctx, id) })
	v.until("one service", func() bool { return len(v.services) == 1 && v.services["web"] == "stays=10.0.0.2:80" })
	v.mu.Lock()
	defer v.mu.Unlock()
	if n := v.count(registry.EventDelete); n != 50 {
		t.Errorf("%d deletions, want 50", n)
	}
	for _, e := range v.events {
		if e.Deliberate {
			t.Errorf("the deletion of %s counts as deliberate, but its lease has ended", e.Name)
		}
	}
}

func pairOf(key, value string) []string { return []string{key, value} }

func TestADeregisteredServiceIsGoneDeliberately(t *testing.T) { eachVersion(t, deregister) }

func deregister(t *testing.T, program string) {
	s := startProgram(t, program)
	c := s.writer()
	defer c.Close()
	id := lease(t, c)
	leased, value := micro("/micro/registry/", "leased", "a", "10.0.0.1:80")
	do(t, func(ctx context.Context) (*clientv3.PutResponse, error) {
		return c.Put(ctx, leased, value, clientv3.WithLease(id))
	})
	free, value := micro("/micro/registry/", "free", "a", "10.0.0.1:80")
	put(t, c, free, value)
	v := watch(t, s.open())
	for _, key := range []string{leased, free} {
		do(t, func(ctx context.Context) (*clientv3.DeleteResponse, error) { return c.Delete(ctx, key) })
	}
	v.until("no services", func() bool { return len(v.services) == 0 })
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, e := range v.events {
		if e.Kind == registry.EventDelete && !e.Deliberate {
			t.Errorf("the deletion of %s does not count as deliberate", e.Name)
		}
	}
}

// TestAMissedDeletionIsReported blocks the way of a watch while a service is
// deleted and the history is compacted. The watch then goes on by itself.
func TestAMissedDeletionIsReported(t *testing.T) { eachVersion(t, missADeletion) }

func missADeletion(t *testing.T, program string) {
	s := startProgram(t, program)
	c := s.writer()
	defer c.Close()
	var all []string
	for _, name := range []string{"web", "db"} {
		all = append(all, pairOf(micro("/micro/registry/", name, "a", "10.0.0.1:80"))...)
	}
	put(t, c, all...)
	way := wayTo(t, s)
	v := watch(t, s.open(func(o *etcd.Options) { o.Address, o.Alive = registry.Strings{way.address()}, 20*time.Millisecond }))
	v.until("signs of life", func() bool { return v.count(registry.EventAlive) > 1 })
	way.block()
	do(t, func(ctx context.Context) (*clientv3.DeleteResponse, error) { return c.Delete(ctx, all[0]) })
	last := do(t, func(ctx context.Context) (*clientv3.PutResponse, error) { return c.Put(ctx, all[2], all[3]) })
	do(t, func(ctx context.Context) (*clientv3.CompactResponse, error) {
		return c.Compact(ctx, last.Header.Revision, clientv3.WithCompactPhysical())
	})
	if err := s.open().Follow(t.Context(), 2); !errors.Is(err, etcd.ErrAgain) {
		t.Errorf("a watch that needs the compacted history ends with %v", err)
	}
	way.unblock()
	v.until("the deletion", func() bool { return v.services["web"] == "" && v.services["db"] != "" })
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.starts != 1 {
		t.Errorf("the watch was begun %d times", v.starts)
	}
}

func TestLookupsOfAWatchedRegistryAskEtcdOnlyIfTheyMust(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	c := s.writer()
	defer c.Close()
	put(t, c, pairOf(micro("/micro/registry/", "web", "a", "10.0.0.1:80"))...)
	source := s.open(func(o *etcd.Options) { o.Timeout = time.Second })
	v := watch(t, source)
	s.pause()
	lookup := func(ctx context.Context) (string, bool) {
		ctx, spared := registry.Sparing(ctx)
		ctx, age := registry.Aging(ctx)
		rec, err := source.Lookup(ctx, "web", nil)
		if age() < 0 || err == nil && age() == 0 {
			t.Error("the copy has no age")
		}
		return describe(rec, err), spared()
	}
	if got, spared := lookup(t.Context()); got != "a=10.0.0.1:80" || !spared {
		t.Errorf("%s, spared %v", got, spared)
	}
	if got, spared := lookup(registry.ReadThrough(t.Context())); got == "a=10.0.0.1:80" || spared {
		t.Errorf("after an invalidation: %s, spared %v", got, spared)
	}
	s.resume()
	v.stop()
}
