package cache_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A slowPoll is a registry whose watch reads all names at once, and needs two seconds to report them.
type slowPoll struct{ *registrytest.Fake }

func (s slowPoll) Watch(ctx context.Context, _ registry.Revision, _ []string, emit func(registry.Event)) error {
	began := time.Now()
	<-time.After(2 * time.Second)
	registry.Attest(ctx, registry.Evidence{Asked: began})
	emit(registry.Event{Kind: registry.EventUpsert, Name: "web", Record: &registry.Record{Instances: []registry.Instance{instance("a")}, Wishes: registry.NoWishes}})
	emit(registry.Event{Kind: registry.EventSynced})
	<-ctx.Done()
	return ctx.Err()
}

func TestALookupAsksAgainIfAnOlderPollOvertakesItsFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.Caps = registry.Capabilities{Watch: true, WatchAll: true}
		f.Put("db", instance("a"))
		f.Put("web", instance("b"))
		r := watched("r", f)
		r.Source = slowPoll{f}
		c := open(t, func(*cache.Options) {}, r)
		if _, err := c.Lookup(t.Context(), query("db")); err != nil { // the watch begins
			t.Fatal(err)
		}
		time.Sleep(1700 * time.Millisecond)
		f.SetDelay(600 * time.Millisecond)
		q := now("web")
		q.Timeout = 5 * time.Second
		if a, err := c.Lookup(t.Context(), q); err != nil || ids(a) != "b" {
			t.Errorf("%s, want the registry's present answer", describe(a, err))
		}
	})
}
