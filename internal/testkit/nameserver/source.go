package nameserver

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// These are the addresses of the one instance that the old and the new server have for [Move.CheckSource].
const (
	OldInstance = "10.0.0.1"
	NewInstance = "10.0.0.2"
)

// Instance returns an instance at [OldInstance] or [NewInstance].
func Instance(address string) registry.Instance {
	return registry.Instance{ID: "a", Endpoints: []registry.Endpoint{{Address: address, Port: 80}}}
}

// CheckSource moves the name, and fails the test unless the lookups of a service follow it.
// So must a watch, without ending, if the source has watches.
func (m *Move) CheckSource(t testing.TB, source registry.Source, service string) {
	t.Helper()
	var watched atomic.Pointer[registry.Record]
	watches := source.Can().Watch
	ctx, cancel := context.WithCancel(t.Context())
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	if watches {
		watching.Go(func() {
			err := source.(registry.Watcher).Watch(ctx, registry.Revision{}, []string{service}, func(e registry.Event) {
				if e.Kind == registry.EventUpsert {
					watched.Store(e.Record)
				}
			})
			if ctx.Err() == nil {
				t.Errorf("the watch has ended: %v", err)
			}
		})
	}
	await := func(want string) {
		t.Helper()
		if watches { // first, so that it gets no help from lookups
			testkit.Eventually(t, "the watch", func() error { return has(watched.Load(), want) })
		}
		testkit.Eventually(t, "a lookup", func() error {
			rec, err := source.Lookup(ctx, service, nil)
			if err != nil {
				return err
			}
			return has(rec, want)
		})
	}
	await(OldInstance)
	m.Now()
	await(NewInstance)
}

func has(rec *registry.Record, address string) error {
	if rec == nil || len(rec.Instances) != 1 || rec.Instances[0].Main().Address != address {
		return fmt.Errorf("got %+v, want an instance at %s", rec, address)
	}
	return nil
}
