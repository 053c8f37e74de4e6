package gossip_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// An interruptedLocal loses its streams during its first read from disk.
type interruptedLocal struct {
	*cache.Cache
	interrupt func()
	recalls   *atomic.Int64
}

func (l interruptedLocal) Recall(context.Context, registry.Ask) {
	l.recalls.Add(1)
	l.interrupt()
}

func TestAStreamThatEndsIsNotTakenForAPeerWithoutACopy(t *testing.T) {
	t.Cleanup(gossip.ReconnectTimeout(time.Hour))
	asker := cluster(t, "edge-1")[0]
	peer := newMember(t, "edge-2", asker.fake, func(o *gossip.Options) { o.Join = []string{asker.node.Address()} })
	var recalls atomic.Int64
	peer.local = func(c *cache.Cache) gossip.Local {
		return interruptedLocal{Cache: c, interrupt: sync.OnceFunc(peer.node.CloseStreams), recalls: &recalls}
	}
	peer.start()
	mustOwn(t, []*member{asker, peer})
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	a := registry.Ask{Key: registry.Key{Registry: "r", Name: "web"}, Younger: -1, Any: true, Headers: "Via:a\n"}
	testkit.Until(t, "the peer is asked", func() bool {
		asker.node.Copies(ctx, a)
		return recalls.Load() > 0
	})
	if recalls.Load() < 2 {
		t.Error("the question was not repeated on the next stream")
	}

	a.ImplicitPurge = true
	id := asker.node.Others()[0]
	answers := func() bool {
		_, answered := asker.node.CopiesOf(ctx, id, a)
		return answered
	}
	testkit.Until(t, "the peer says that it has no copy", answers)
	peer.stop()
	if answers() {
		t.Error("a member that is away has answered")
	}
}
