package cache_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// instance returns a passing instance with that id.
func instance(id string) registry.Instance {
	return registry.Instance{ID: id, Health: registry.HealthPassing, Weight: registry.DefaultWeight,
		Endpoints: []registry.Endpoint{{Address: "10.0.0.1", Port: 8080}}}
}

// open returns an open cache, which is closed when the test ends.
func open(t testing.TB, change func(*cache.Options), list ...cache.Registry) *cache.Cache {
	t.Helper()
	o := cache.Defaults()
	o.Jitter = 0
	o.Registries = list
	if change != nil {
		change(&o)
	}
	c, err := cache.New(o)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Open(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Errorf("Close: %v", err)
		}
	})
	return c
}

// unwatched returns a registry that the cache asks but does not watch.
func unwatched(name string, s registry.Source) cache.Registry {
	return cache.Registry{Name: name, Type: "fake", Kind: registry.KindService, Source: s}
}

func watched(name string, f *registrytest.Fake) cache.Registry {
	r := unwatched(name, f)
	r.Watch = true
	return r
}

func query(name string) *registry.Query {
	return &registry.Query{Name: name, MaxAge: -1, Timeout: 5 * time.Second, Select: registry.DefaultSelect}
}

// cached looks up a name without asking the registry.
func cached(c *cache.Cache, name string) (registry.Answer, error) {
	q := query(name)
	q.OnlyCached = true
	return c.Lookup(context.Background(), q)
}

func now(name string) *registry.Query {
	q := query(name)
	q.MaxAge = 0
	return q
}

func ids(a registry.Answer) string {
	if a.Record == nil {
		return "-"
	}
	s := ""
	for i, in := range a.Record.Instances {
		if i > 0 {
			s += ","
		}
		s += in.ID
	}
	return s
}

// describe returns an answer in the form that the scenarios use.
func describe(a registry.Answer, err error) string {
	var b strings.Builder
	w := bufio.NewWriter(&b)
	switch e, _ := errors.AsType[*registry.LookupError](err); {
	case e != nil:
		fmt.Fprint(w, e.Err)
	case len(a.Record.Instances) == 0:
		fmt.Fprintf(w, "%s: no instances", a.Record.Key.Registry)
	default:
		fmt.Fprintf(w, "%s: %s", a.Record.Key.Registry, ids(a))
	}
	if err == nil {
		if a.Stale {
			fmt.Fprint(w, " stale")
		}
		fmt.Fprintf(w, " age=%s", a.Age)
	}
	if a.Hit {
		fmt.Fprint(w, " hit")
	}
	for i, name := range registry.DetailTokens {
		if a.Details&(1<<i) != 0 {
			fmt.Fprintf(w, " %s", name)
		}
	}
	w.Flush()
	return b.String()
}

func fill(f *registrytest.Fake) *registrytest.Fake {
	f.Put("web", instance("a"))
	return f
}

// tagged returns a registry that has the name web, with the tag x.
func tagged() *registrytest.Fake {
	f := registrytest.NewFake("r")
	f.PutRecord(&registry.Record{Key: registry.Key{Name: "web"}, Instances: []registry.Instance{instance("a")}, Tags: []string{"x"}, Wishes: registry.NoWishes})
	return f
}

// each returns a fake that is watched name by name, like Consul.
func each(name string) *registrytest.Fake {
	f := registrytest.NewFake(name)
	f.Caps = registry.Capabilities{Watch: true, Ordered: true, Interval: 10 * time.Second}
	return f
}

// A heldSource passes each call to the test, which answers it.
type heldSource chan heldCall

func (s heldSource) Lookup(ctx context.Context, name string, _ *registry.Record) (*registry.Record, error) {
	call := heldCall{name, make(chan func() (*registry.Record, error), 1)}
	s <- call
	select {
	case answer := <-call.answer:
		return answer()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// A heldCall is one lookup in a heldSource. It returns when the test answers.
type heldCall struct {
	name   string
	answer chan func() (*registry.Record, error)
}

func (c heldCall) says(id string) {
	c.answer <- func() (*registry.Record, error) {
		return &registry.Record{Instances: []registry.Instance{instance(id)}, Wishes: registry.NoWishes}, nil
	}
}

func (c heldCall) saysAbsent() {
	c.answer <- func() (*registry.Record, error) { return nil, registry.ErrNotFound }
}

func (c heldCall) fails() {
	c.answer <- func() (*registry.Record, error) { return nil, errors.New("down") }
}

func (heldSource) Can() registry.Capabilities { return registry.Capabilities{} }

// holding opens a cache with a heldSource, whose calls may take an hour.
func holding(t *testing.T) (*cache.Cache, heldSource) {
	s := make(heldSource, 64)
	zero := time.Duration(0)
	return open(t, nil, cache.Registry{Name: "r", Kind: registry.KindService, Source: s, Timeout: time.Hour,
		Overrides: cache.Overrides{Verify: &zero}}), s
}

// background looks up web, and does not wait for the answer.
func background(t *testing.T, c *cache.Cache, callers *sync.WaitGroup) {
	q := query("web")
	q.Timeout = time.Hour
	callers.Go(func() { c.Lookup(t.Context(), q) })
	synctest.Wait()
}

func invalidate(t *testing.T, c *cache.Cache, mode registry.Mode, sel ...registry.Selector) {
	t.Helper()
	if err := c.Invalidate(t.Context(), &registry.Invalidation{Mode: mode, Selectors: sel}); err != nil {
		t.Fatal(err)
	}
}

var web = registry.Selector{Key: registry.Key{Name: "web"}}

var errIO = errors.New("input/output error")
