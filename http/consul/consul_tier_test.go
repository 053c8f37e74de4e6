package consul_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http/face/facetest"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func TestANodeCanBeTheConsulOfAnother(t *testing.T) {
	parent := facetest.Serve(t, faces(), nil)
	put := func(port uint16) {
		parent.Set(registry.KindService, "web", func() *registry.Record {
			return &registry.Record{Wishes: registry.NoWishes, Instances: []registry.Instance{{ID: "a", Endpoints: []registry.Endpoint{{Address: "10.0.0.1", Port: port}}}}}
		})
	}
	invalidate := func(n *facetest.Node, mode registry.Mode) {
		if err := n.Cache.Invalidate(t.Context(), &registry.Invalidation{Mode: mode, Selectors: []registry.Selector{{All: true}}}); err != nil {
			t.Fatal(err)
		}
	}
	look := func(n *facetest.Node, name string) (registry.Answer, error) {
		return n.Cache.Lookup(t.Context(), &registry.Query{Name: name, MaxAge: -1, Timeout: testkit.Patience, Select: registry.DefaultSelect})
	}
	put(1)
	child := before(t, parent.URL)
	if a, err := look(child, "web"); err != nil || a.Stale {
		t.Fatalf("%+v, %v", a, err)
	}
	put(2)
	invalidate(child, registry.ModeHard)
	if a, err := look(child, "web"); err != nil || a.Record.Instances[0].Main().Port != 2 {
		t.Errorf("after a hard invalidation: %+v, %v; want what the parent's registry has", a, err)
	}
	if _, err := look(child, "none"); !errors.Is(err, registry.ErrNotFound) {
		t.Errorf("a name that does not exist: %v", err)
	}

	parent.Break(registry.KindService, errors.New("down"))
	invalidate(parent, registry.ModeSoft)
	old, _ := look(parent, "web")
	child = before(t, parent.URL)
	if a, err := look(child, "web"); err != nil || !a.Stale || a.Age < old.Age {
		t.Errorf("%+v, %v; want it stale, and at least %s old", a, err, old.Age)
	}
	if _, err := look(child, "unknown"); err == nil || !strings.Contains(err.Error(), "status 502") {
		t.Errorf("a name that the parent cannot look up: %v; want an outage", err)
	}
	if page, err := child.Cache.Names(t.Context(), &registry.NamesQuery{Limit: 10}); err != nil || !page.Stale || page.Age < old.Age {
		t.Errorf("the list: %+v, %v; want it stale, and at least %s old", page, err, old.Age)
	}
}
