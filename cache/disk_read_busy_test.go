package cache_test

import (
	"context"
	"fmt"
	"io"
	"iter"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

const burstSize = 200

func inBurst(do func(name string)) {
	var clients sync.WaitGroup
	for i := range burstSize {
		clients.Go(func() { do(fmt.Sprint(i, "#")) })
	}
	clients.Wait()
}

// withBusyDisk runs a test with a cache whose fresh responses are only on a disk that needs 100 ms for each.
func withBusyDisk(t *testing.T, test func(*testing.T, *cache.Cache, *testStore, *httpOrigin)) {
	synctest.Test(t, func(t *testing.T) {
		s, o := newStore(t), newOrigin(time.Hour)
		c := openOver(t, s, nil, mirrorOf(o))
		defer closeCache(t, c)
		mustGet(t, c, page, "one")
		time.Sleep(time.Second)
		cache.Squeeze(c) // from now on, evicted entries come back fresh
		inBurst(func(name string) { response(t.Context(), c, request(name)) })
		time.Sleep(time.Second)
		cache.Squeeze(c)
		o.asked()
		s.mu.Lock()
		clear(s.calls)
		s.hold = func(_ string, do func()) { time.Sleep(100 * time.Millisecond); do() }
		s.mu.Unlock()
		test(t, c, s, o)
	})
}

func TestAQuickOriginEmptiesTheQueueOfABusyDisk(t *testing.T) {
	withBusyDisk(t, func(t *testing.T, c *cache.Cache, _ *testStore, o *httpOrigin) {
		began := time.Now()
		o.needs(time.Millisecond)
		inBurst(func(name string) { response(t.Context(), c, request(name)) })
		if took := time.Since(began); took > 600*time.Millisecond {
			t.Errorf("the burst took %v", took)
		}
	})
}

func TestABusyDiskCostsASlowOriginFewDownloads(t *testing.T) {
	withBusyDisk(t, func(t *testing.T, c *cache.Cache, _ *testStore, o *httpOrigin) {
		o.needs(4 * time.Second)
		inBurst(func(name string) { response(t.Context(), c, request(name)) })
		if asked := o.asked(); len(asked) > 6 {
			t.Errorf("%d downloads, want at most 6", len(asked))
		}
	})
}

func TestADiskThatHangsHoldsUpOnlyTheFirstResponse(t *testing.T) {
	withBusyDisk(t, func(t *testing.T, c *cache.Cache, s *testStore, _ *httpOrigin) {
		defer s.stop("get")()
		mustGet(t, c, "1#", "one after 500ms")
		mustGet(t, c, "2#", "one after 25ms")
	})
}

func TestAbandonedReadsHoldUpNoClient(t *testing.T) {
	withBusyDisk(t, func(t *testing.T, c *cache.Cache, _ *testStore, _ *httpOrigin) {
		inBurst(func(name string) {
			c.Fill(t.Context(), registry.Ask{Key: registry.Key{Registry: "m", Name: name}, Source: c.Fingerprint("m"), Younger: -1})
		})
		mustGet(t, c, page, "one after 200ms")
	})
}

// A stallingCluster has a peer that is silent for 2 s before each answer, and whose memory keeps nothing.
type stallingCluster struct{ onePeerCluster }

func (s *stallingCluster) EachCopy(ctx context.Context, a registry.Ask) iter.Seq2[registry.Copy, registry.Position] {
	return onlyCopy(s.Fetch(ctx, a))
}

func (s *stallingCluster) Fetch(ctx context.Context, a registry.Ask) (cp registry.Copy, asOf registry.Position, ok bool) {
	if !a.Any {
		return cp, 0, false
	}
	s.peer.Recall(ctx, a)
	time.Sleep(2 * time.Second)
	cache.Squeeze(s.peer)
	cp, asOf, ok = s.onePeerCluster.Fetch(ctx, a)
	return cp, asOf, ok && ctx.Err() == nil
}

func TestABurstInAnOutageWaitsForABusyPeer(t *testing.T) {
	withBusyDisk(t, func(t *testing.T, peer *cache.Cache, _ *testStore, o *httpOrigin) {
		cluster := &stallingCluster{onePeerCluster{recordingCluster: recordingCluster{synced: true}, peer: peer}}
		cluster.self = open(t, func(o *cache.Options) { o.Members = cluster }, mirrorOf(o))
		o.failsWith(errRefused)
		inBurst(func(name string) {
			if got := getWithTicket(t.Context(), cluster.self, name); !strings.HasPrefix(got, "one") {
				t.Errorf("%s: %s", name, got)
			}
		})
	})
}

func TestReadingAResponseDoesNotWriteItAgain(t *testing.T) {
	withBusyDisk(t, func(t *testing.T, c *cache.Cache, s *testStore, _ *httpOrigin) {
		defer s.stop("write")()
		mustGet(t, c, "unsaved#", "one")
		cache.Squeeze(c)
		q := request(page)
		q.OnlyCached = true
		response(t.Context(), c, q)
		if n := cache.Unfinished(c); n != 1 {
			t.Errorf("%d writes wait, want only that of the new response", n)
		}
	})
}

func TestBodiesThatWaitForTheDiskCountTowardsTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, o, body := newStore(t), newOrigin(time.Hour), strings.Repeat("a", 2_000_000)
		o.has(body)
		c := openOver(t, s, func(o *cache.Options) { o.Memory, o.BodyDir = 8<<20, t.TempDir() }, mirrorOf(o))
		defer closeCache(t, c)
		defer s.stop("write")()
		mustDownload := func(when string, inMemory bool) {
			download, err := c.Bodies().Begin(bodies.Incoming{ID: bodies.NewID(), Body: io.NopCloser(strings.NewReader(body)), Length: int64(len(body)), Timeout: time.Minute})
			if err != nil {
				t.Fatal(err)
			}
			defer download.Drop()
			if document, err := download.Wait(t.Context()); err != nil || (document != nil) != inMemory {
				t.Errorf("%s: %d bytes in memory, %v", when, len(document), err)
			}
		}
		mustDownload("with an empty queue", true)
		for i := range 22 {
			response(t.Context(), c, request(fmt.Sprint(i, "#")))
		}
		mustDownload("with a long queue", false)
		time.Sleep(5 * time.Second)
		mustDownload("when the disk hangs", true)
	})
}
