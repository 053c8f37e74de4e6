package client_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// isStale returns nil once Get returns a stale user with this number of visits.
func isStale(t *testing.T, n *client.Near[user], name string, visit int) func() error {
	return func() error {
		u, fresh, err := n.Get(t.Context(), name)
		if err != nil || !fresh.Stale || u.Visit != visit {
			return fmt.Errorf("%s: %+v %+v %w, want a stale visit %d", name, u, fresh, err, visit)
		}
		return nil
	}
}

func TestNearOutlivesItsNodes(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("users")
	const names = 1000
	for i := range names {
		putUser(f, fmt.Sprintf("user:%d", i), 1)
	}
	node := startNode(t, testkit.Address(t), f, nil)
	n := openNear[user](t, node.addr, client.NearOptions{})
	for i := range names {
		if err := gets(n, fmt.Sprintf("user:%d", i), 1)(); err != nil {
			t.Fatal(err)
		}
	}
	node.stop()
	testkit.Eventually(t, "the value is stale", isStale(t, n, "user:7", 1))
	for i := range names {
		if err := isStale(t, n, fmt.Sprintf("user:%d", i), 1)(); err != nil {
			t.Fatal(err)
		}
	}
	if _, _, err := n.Get(t.Context(), "user:unknown"); err == nil || errors.Is(err, client.ErrNotFound) {
		t.Errorf("a name that nobody can look up: %v, want an outage", err)
	}
	for i := range names {
		putUser(f, fmt.Sprintf("user:%d", i), 2)
	}
	startNode(t, node.addr, f, nil)
	for i := range names {
		testkit.Eventually(t, "the value is fresh", gets(n, fmt.Sprintf("user:%d", i), 2))
	}
}

func TestNearMovesToAnotherNode(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("users")
	putUser(f, "user:1", 1)
	first, second := startNode(t, testkit.Address(t), f, nil), startNode(t, "127.0.0.1:0", f, nil)
	n := openNear[user](t, first.addr+", "+second.addr, client.NearOptions{})
	if err := gets(n, "user:1", 1)(); err != nil {
		t.Fatal(err)
	}
	first.stop()
	putUser(f, "user:1", 2)
	testkit.Eventually(t, "the value is fresh", gets(n, "user:1", 2))
	if !n.Stats().Connected {
		t.Error("no node reports changes")
	}
	putUser(f, "user:1", 3)
	testkit.Eventually(t, "the value is fresh", gets(n, "user:1", 3))
}

func TestNearOpensWithoutANode(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("users")
	putUser(f, "user:1", 1)
	node := startNode(t, testkit.Address(t), f, nil)
	node.stop()
	n := openNear[user](t, node.addr, client.NearOptions{})
	if _, _, err := n.Get(t.Context(), "user:1"); err == nil || errors.Is(err, client.ErrNotFound) {
		t.Errorf("Get without a node: %v", err)
	}
	startNode(t, node.addr, f, nil)
	testkit.Eventually(t, "the value is fresh", gets(n, "user:1", 1))
}

// While the registry is down, the node says how old its answer is, and so does
// the cache. A hard invalidation forbids the old answer all the same.
func TestNearOutlivesItsRegistry(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("users")
	putUser(f, "user:1", 1)
	putUser(f, "user:2", 1)
	node := startNode(t, "127.0.0.1:0", f, nil)
	n := openNear[user](t, node.addr, client.NearOptions{})
	for _, name := range []string{"user:1", "user:2"} {
		if err := gets(n, name, 1)(); err != nil {
			t.Fatal(err)
		}
	}
	f.SetError(errors.New("down"))
	node.invalidate(t, registry.ModeVerify, registry.Selector{Key: registry.Key{Name: "user:1"}})
	node.invalidate(t, registry.ModeHard, registry.Selector{Key: registry.Key{Name: "user:2"}})
	testkit.Eventually(t, "the value is stale", isStale(t, n, "user:1", 1))
	testkit.Eventually(t, "the value is withheld", func() error {
		if u, _, err := n.Get(t.Context(), "user:2"); err == nil || errors.Is(err, client.ErrNotFound) {
			return fmt.Errorf("after a hard invalidation: %+v, %w, want an outage", u, err)
		}
		return nil
	})
	f.SetError(nil)
	testkit.Eventually(t, "the value is fresh", gets(n, "user:1", 1))
	testkit.Eventually(t, "the value is fresh", gets(n, "user:2", 1))
}

func TestNearAgeIsBounded(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("users")
	putUser(f, "user:1", 1)
	node := startNode(t, testkit.Address(t), f, nil)
	n := openNear[user](t, node.addr, client.NearOptions{MaxAge: 300 * time.Millisecond})
	testkit.Eventually(t, "the value arrives before it is too old", gets(n, "user:1", 1))
	node.stop()
	testkit.Eventually(t, "the value is too old", func() error {
		_, fresh, err := n.Get(t.Context(), "user:1")
		if err == nil {
			return fmt.Errorf("a value of age %s is still returned", fresh.Age)
		}
		return nil
	})
}

func TestNearAfterClose(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("users")
	putUser(f, "user:1", 1)
	n := openNear[user](t, startNode(t, "127.0.0.1:0", f, nil).addr, client.NearOptions{})
	if err := gets(n, "user:1", 1)(); err != nil {
		t.Fatal(err)
	}
	n.Close()
	n.Close()
	if err := isStale(t, n, "user:1", 1)(); err != nil {
		t.Error(err)
	}
	if _, _, err := n.Get(t.Context(), "user:2"); err == nil {
		t.Error("Get of an unknown name after Close returns no error")
	}
}
