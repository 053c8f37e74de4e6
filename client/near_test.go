package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// gets returns nil once Get returns a fresh user with this number of visits.
func gets(n *client.Near[user], name string, visit int) func() error {
	return func() error {
		u, fresh, err := n.Get(context.Background(), name)
		if err != nil || fresh.Stale || u != (user{name, visit}) {
			return fmt.Errorf("%s: %+v %+v %w, want visit %d", name, u, fresh, err, visit)
		}
		return nil
	}
}

func TestNearFollowsChanges(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("users")
	putUser(f, "user:42", 1)
	node := startNode(t, "127.0.0.1:0", f, nil)
	n := openNear[user](t, node.addr, client.NearOptions{})
	if err := gets(n, "user:42", 1)(); err != nil {
		t.Fatal(err)
	}
	if err := gets(n, "user:42", 1)(); err != nil {
		t.Fatal(err)
	}
	if s := n.Stats(); s.Hits != 1 || s.Misses != 1 || s.Entries != 1 || !s.Connected {
		t.Errorf("%+v, want one hit and one miss", s)
	}
	for visit := 2; visit < 50; visit++ {
		putUser(f, "user:42", visit)
		testkit.Eventually(t, "the value is fresh", gets(n, "user:42", visit))
	}
	f.Remove("user:42")
	testkit.Eventually(t, "the value is gone", func() error {
		if _, _, err := n.Get(t.Context(), "user:42"); !errors.Is(err, client.ErrNotFound) {
			return fmt.Errorf("after the deletion: %w", err)
		}
		return nil
	})
	putUser(f, "user:42", 99)
	testkit.Eventually(t, "the value is fresh", gets(n, "user:42", 99))
}

func TestNearFollowsInvalidations(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("users")
	f.Caps = registry.Capabilities{} // nobody but the invalidation tells of the change
	put(f, "user:1", `{"Name":"user:1","Visit":1}`, "eu")
	node := startNode(t, "127.0.0.1:0", f, nil)
	n := openNear[user](t, node.addr, client.NearOptions{})
	for i, s := range []registry.Selector{
		{Key: registry.Key{Name: "user:1"}}, {Key: registry.Key{Registry: "users", Name: "user:1"}}, {Prefix: "user:"}, {Tag: "eu"}, {Key: registry.Key{Registry: "users"}}, {All: true},
	} {
		for _, mode := range []registry.Mode{registry.ModeSoft, registry.ModeVerify, registry.ModeHard} {
			if _, _, err := n.Get(t.Context(), "user:1"); err != nil {
				t.Fatal(err)
			}
			visit := 10*i + int(mode) + 2
			put(f, "user:1", fmt.Sprintf(`{"Name":"user:1","Visit":%d}`, visit), "eu")
			node.invalidate(t, mode, s)
			testkit.Eventually(t, "the value is fresh", gets(n, "user:1", visit))
		}
	}
}

func TestNearGivesWhatTheTypeExpects(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("users")
	put(f, "text", " \"not trimmed\"\n")
	put(f, "raw", "\x00\xff")
	put(f, "number", "17")
	f.Put("web", registry.Instance{ID: "a", Health: registry.HealthPassing, Weight: registry.DefaultWeight, Endpoints: []registry.Endpoint{{Address: "10.0.0.1", Port: 80}}})
	node := startNode(t, "127.0.0.1:0", f, nil)
	if got, _, err := openNear[string](t, node.addr, client.NearOptions{}).Get(t.Context(), "text"); got != " \"not trimmed\"\n" || err != nil {
		t.Errorf("string: %q, %v", got, err)
	}
	if got, _, err := openNear[[]byte](t, node.addr, client.NearOptions{}).Get(t.Context(), "raw"); string(got) != "\x00\xff" || err != nil {
		t.Errorf("bytes: %q, %v", got, err)
	}
	services := openNear[client.Service](t, node.addr, client.NearOptions{})
	if got, fresh, err := services.Get(t.Context(), "web"); err != nil || fresh.Stale || len(got.Instances) != 1 || got.Instances[0].Port != 80 {
		t.Errorf("service: %+v %+v, %v", got, fresh, err)
	}
	numbers := openNear[int](t, node.addr, client.NearOptions{})
	for range 2 {
		if _, _, err := numbers.Get(t.Context(), "text"); err == nil || !strings.Contains(err.Error(), "text in registry users") || errors.Is(err, client.ErrNotFound) {
			t.Errorf("a text instead of a number: %v", err)
		}
		if got, _, err := numbers.Get(t.Context(), "number"); got != 17 || err != nil {
			t.Errorf("number: %d, %v", got, err)
		}
		if _, _, err := numbers.Get(t.Context(), "web"); !errors.Is(err, client.ErrNotFound) {
			t.Errorf("a service without a document: %v", err)
		}
	}
}

// What a caller does to a value must not change the cache, unless the caller
// has agreed to share it.
func TestNearValuesBelongToTheirCallers(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("users")
	put(f, "user:1", `{"Roles":["a","b"]}`)
	node := startNode(t, "127.0.0.1:0", f, nil)
	type withRoles struct{ Roles []string }
	n := openNear[withRoles](t, node.addr, client.NearOptions{})
	var callers sync.WaitGroup
	for range 20 {
		callers.Go(func() {
			for range 50 {
				u, _, err := n.Get(t.Context(), "user:1")
				if err != nil || u.Roles[0] != "a" {
					t.Errorf("%+v, %v", u, err)
					return
				}
				u.Roles[0] = "changed"
			}
		})
	}
	callers.Wait()
	shared := openNear[withRoles](t, node.addr, client.NearOptions{Shared: true})
	first, _, _ := shared.Get(t.Context(), "user:1")
	second, _, err := shared.Get(t.Context(), "user:1")
	if err != nil || &first.Roles[0] != &second.Roles[0] {
		t.Errorf("shared values are decoded more than once: %v", err)
	}
}

func TestNearHitAllocatesNothing(t *testing.T) {
	f := registrytest.NewFake("users")
	putUser(f, "user:42", 1)
	n := openNear[user](t, startNode(t, "127.0.0.1:0", f, nil).addr, client.NearOptions{})
	ctx := t.Context()
	if err := gets(n, "user:42", 1)(); err != nil {
		t.Fatal(err)
	}
	if got := testing.AllocsPerRun(1000, func() { n.Get(ctx, "user:42") }); got >= 1 {
		t.Errorf("%v allocations for a hit", got)
	}
}

func TestOpenNearSaysWhatIsWrong(t *testing.T) {
	t.Parallel()
	node := startNode(t, "127.0.0.1:0", registrytest.NewFake("users"), nil)
	for _, test := range []struct {
		addresses string
		o         client.NearOptions
		want      string
	}{
		{"", client.NearOptions{}, "host:port"},
		{node.addr + ",", client.NearOptions{}, "host:port"},
		{node.addr, client.NearOptions{Registry: "user"}, `no registry "user"; there are users`},
		{node.addr, client.NearOptions{Kind: "vlaue"}, "Kind"},
		{node.addr, client.NearOptions{MaxEntries: -1, MaxAge: -time.Second}, "MaxAge -1s, MaxEntries -1"},
	} {
		n, err := client.OpenNear[user](test.addresses, test.o)
		if err == nil {
			n.Close()
		}
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%q %+v: %v, want %q", test.addresses, test.o, err, test.want)
		}
	}
}
