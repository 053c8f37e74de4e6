package etcd_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/etcd"
)

func often(o *etcd.Options) { o.Alive = 20 * time.Millisecond }

func TestAWatchIsConfirmedWhileNoServiceChanges(t *testing.T) {
	eachVersion(t, func(t *testing.T, program string) {
		s := startProgram(t, program)
		c := s.writer()
		defer c.Close()
		put(t, c, pairOf(micro("/micro/registry/", "web", "a", "10.0.0.1:80"))...)
		v := watch(t, s.open(often))
		v.until("signs of life while nobody writes", func() bool { return v.count(registry.EventAlive) > 10 })
		put(t, c, "/another/program", "x")
		var before int
		v.until("the count", func() bool { before = v.count(registry.EventAlive); return true })
		v.until("signs of life after a write outside the prefix", func() bool { return v.count(registry.EventAlive) > before+10 })
		// On a busy machine, the watch may be in the middle of a new list.
		v.until("the service was reported once with each list", func() bool { return v.count(registry.EventUpsert) == v.count(registry.EventSynced) })
	})
}

// Without its own deadline, the watch would end only with the keepalive of gRPC,
// which is another error.
func TestAWatchEndsIfEtcdFallsSilent(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	source := s.open(often)
	do(t, func(ctx context.Context) ([]string, error) { return source.List(ctx) })
	paused := false
	err := source.Watch(t.Context(), registry.Revision{}, nil, func(e registry.Event) {
		if e.Kind == registry.EventAlive && !paused {
			s.pause()
			paused = true
		}
	})
	if up, ok := errors.AsType[*registry.UpstreamError](err); !ok || !up.Timeout {
		t.Errorf("the watch ended with %v, want a timeout", err)
	}
}

func TestAWatchOutlastsAStall(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	source := s.open(often)
	testkit.Until(t, "a watch goes on without a new list", func() (lasted bool) { // a busy machine may make the stall too long
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		defer s.resume()
		doubted := false
		_ = source.Watch(ctx, registry.Revision{}, nil, func(e registry.Event) {
			switch {
			case ctx.Err() != nil:
			case doubted:
				lasted = e.Kind == registry.EventAlive
				cancel()
			case e.Kind == registry.EventAlive:
				s.pause()
			case e.Kind == registry.EventUnreadable:
				doubted = true
				s.resume()
			}
		})
		return lasted
	})
}
