package cache_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A muteSource has a watch that never says anything.
type muteSource struct {
	*registrytest.Fake
	declines bool
}

func (s muteSource) Can() registry.Capabilities {
	return registry.Capabilities{Watch: true, WatchAll: true, Interval: time.Minute}
}

func (s muteSource) Watch(ctx context.Context, _ registry.Revision, _ []string, _ func(registry.Event)) error {
	<-ctx.Done()
	return ctx.Err()
}

func (s muteSource) DeclinesWatch() bool { return s.declines }

func TestAWatchThatTheSourceDeclinesIsNoFault(t *testing.T) {
	for declines, want := range map[bool]string{true: "up", false: "degraded"} {
		synctest.Test(t, func(t *testing.T) {
			f := fill(registrytest.NewFake("r"))
			r := unwatched("r", muteSource{f, declines})
			r.Watch = true
			c := open(t, nil, r)
			for i := range 40 {
				switch i { // an outage must leave no trace either
				case 2:
					f.SetError(failWith(503))
				case 10:
					f.SetError(nil)
				}
				if _, err := c.Lookup(t.Context(), query("web")); err != nil {
					t.Fatal(err)
				}
				time.Sleep(10 * time.Second)
			}
			if s := c.Registries()[0]; s.State != want {
				t.Errorf("declines %v: %s, %s; want %s", declines, s.State, s.LastError, want)
			}
		})
	}
}
