package client_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestNearLoadsOnceForConcurrentCallers(t *testing.T) {
	t.Parallel()
	n, w := openWriter(t)
	failure := errors.New("the database is down")
	if _, _, err := n.GetOrLoad(t.Context(), "a", 0, func(context.Context) (string, error) { return "", failure }); !errors.Is(err, failure) {
		t.Errorf("a load that fails: %v", err)
	}
	var loads atomic.Int64
	var callers sync.WaitGroup
	for range 100 {
		callers.Go(func() {
			got, _, err := n.GetOrLoad(t.Context(), "a", 0, func(context.Context) (string, error) { loads.Add(1); return "loaded", nil })
			if got != "loaded" || err != nil {
				t.Errorf("%q, %v", got, err)
			}
		})
	}
	callers.Wait()
	if rec, err := w.Lookup(t.Context(), "a", nil); loads.Load() != 1 || err != nil || string(rec.Document) != "loaded" {
		t.Errorf("%d loads; the registry has %+v, %v", loads.Load(), rec, err)
	}
}

func TestNearLoadReplacesNoLaterWrite(t *testing.T) {
	t.Parallel()
	n, w := openWriter(t)
	for _, test := range []struct {
		name, got, then string
		meanwhile       func(name string) error
	}{
		{"set", "set", "set", func(name string) error { return n.Set(t.Context(), name, "set", 0) }},
		{"foreign", "foreign", "foreign", func(name string) error { put(w.Fake, name, "foreign"); return nil }},
		{"deleted", "loaded", "none", func(name string) error { return n.Delete(t.Context(), name) }},
	} {
		got, _, err := n.GetOrLoad(t.Context(), test.name, 0, func(context.Context) (string, error) { return "loaded", test.meanwhile(test.name) })
		if got != test.got || err != nil {
			t.Errorf("%s: %q, %v, want %q", test.name, got, err, test.got)
		}
		reads(t, n, test.name, test.then)
	}
	w.Around(func(func() error) error { return errors.New("full") })
	if got, _, err := n.GetOrLoad(t.Context(), "a", 0, func(context.Context) (string, error) { return "loaded", nil }); got != "loaded" || err == nil {
		t.Errorf("a value that cannot be set: %q, %v", got, err)
	}
}

func TestNearLoadOutlivesItsFirstCaller(t *testing.T) {
	t.Parallel()
	n, _ := openWriter(t)
	for name, end := range map[string]func(context.Context) (string, error){
		"left":     func(ctx context.Context) (string, error) { return "", ctx.Err() },
		"panicked": func(context.Context) (string, error) { panic("no database") },
	} {
		ctx, leave := context.WithCancel(t.Context())
		var second sync.WaitGroup
		func() {
			defer func() { _ = recover() }()
			_, _, _ = n.GetOrLoad(ctx, name, 0, func(ctx context.Context) (string, error) {
				second.Go(func() {
					if got, _, err := n.GetOrLoad(t.Context(), name, 0, func(context.Context) (string, error) { return "second", nil }); got != "second" || err != nil {
						t.Errorf("%s: %q, %v", name, got, err)
					}
				})
				reads(t, n, "other:"+name, "none") // a round trip, in which the second caller mostly joins
				leave()
				return end(ctx)
			})
		}()
		leave()
		second.Wait()
	}
}

func TestNearLoadIsNotStoredAfterADeletionInAnotherProcess(t *testing.T) {
	t.Parallel()
	w := registrytest.NewFakeWriter("users")
	node := startNode(t, "127.0.0.1:0", w, patient)
	loader, other := openNear[string](t, node.addr, client.NearOptions{}), openNear[string](t, node.addr, client.NearOptions{})
	got, _, err := loader.GetOrLoad(t.Context(), "a", 0, func(ctx context.Context) (string, error) { return "old", other.Delete(ctx, "a") })
	if got != "old" || err != nil {
		t.Errorf("%q, %v", got, err)
	}
	reads(t, other, "a", "none")
	if _, _, err = loader.GetOrLoad(t.Context(), "a", 0, func(context.Context) (string, error) { return "new", nil }); err != nil {
		t.Fatal(err)
	}
	if rec, err := w.Lookup(t.Context(), "a", nil); err != nil || string(rec.Document) != "new" {
		t.Errorf("after a load that began later, the registry has %+v, %v", rec, err)
	}
}

func TestNearLoadsInAnOutageWithinItsLimit(t *testing.T) {
	t.Parallel()
	w := registrytest.NewFakeWriter("users")
	w.SetError(errors.New("connection refused"))
	for what, address := range map[string]string{"the registry": startNode(t, "127.0.0.1:0", w, patient).addr, "the node": "127.0.0.1:0"} {
		open := func(loads int) *client.Near[string] {
			n, err := client.OpenNear[string](address, client.NearOptions{OutageLoads: loads})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(n.Close)
			return n
		}
		n, loaded := open(1), func(context.Context) (string, error) { return "loaded", nil }
		var running atomic.Int64
		var callers sync.WaitGroup
		for _, name := range []string{"a", "b", "c", "d", "e", "f"} {
			callers.Go(func() {
				got, _, err := n.GetOrLoad(t.Context(), name, 0, func(ctx context.Context) (string, error) {
					if running.Add(1) > 1 {
						t.Errorf("without %s: two loads at a time", what)
					}
					defer running.Add(-1)
					part, _, err := n.GetOrLoad(ctx, "part:"+name, 0, loaded)
					return part, err
				})
				if got != "loaded" || err != nil {
					t.Errorf("without %s: %q, %v", what, got, err)
				}
			})
		}
		callers.Wait()
		if got, _, err := open(-1).GetOrLoad(t.Context(), "a", 0, loaded); err == nil {
			t.Errorf("without %s and with such loads turned off: %q", what, got)
		}
	}
}
