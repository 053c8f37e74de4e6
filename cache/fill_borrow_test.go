package cache_test

import (
	"context"
	"math"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
)

// A lendingCluster has one peer, which owns nothing and has all invalidations.
type lendingCluster struct {
	recordingCluster
	self, peer *cache.Cache
}

func (l *lendingCluster) Fetch(_ context.Context, a registry.Ask) (registry.Copy, registry.Position, bool) {
	cp, ok := l.peer.Copy(a)
	asOf, _ := l.self.Began(func(_, _ uint64) uint64 { return math.MaxUint64 })
	return cp, asOf, ok && a.Any
}

func (*lendingCluster) Publish(*registry.Invalidation, bool) {}

func borrowerOf(t *testing.T, peer *cache.Cache, o *httpOrigin) *cache.Cache {
	cluster := &lendingCluster{recordingCluster: recordingCluster{synced: true}, peer: peer}
	cluster.self = open(t, func(o *cache.Options) { o.Cluster = cluster }, mirrorOf(o))
	return cluster.self
}

func TestAPeersCopyIsServedWhileTheOriginHangs(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, peer *cache.Cache, o *httpOrigin) {
		mustGet(t, peer, personal, "one")
		c := borrowerOf(t, peer, o)
		o.has("two")
		o.needs(10 * time.Second)
		time.AfterFunc(time.Second, func() {
			invalidate(t, c, registry.ModeVerify, registry.Selector{Key: registry.Key{Registry: "m"}, Prefix: "other"})
		})
		mustGet(t, c, page, "one stale after 2s")
		mustGet(t, c, personal, "two after 10s")
		mustGet(t, c, page, "two stale after 2s")
	})
}

func TestNoCopyIsBorrowedThatAWriteHasOutdated(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, peer *cache.Cache, o *httpOrigin) {
		invalidate(t, peer, registry.ModeVerify, pageURL)
		o.has("two")
		o.needs(10 * time.Second)
		mustGet(t, borrowerOf(t, peer, o), page, "two after 10s")
	})
}

func TestASlowOriginIsWaitedForAfterAWriteToABorrowedCopy(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, peer *cache.Cache, o *httpOrigin) {
		c := borrowerOf(t, peer, o)
		o.needs(10 * time.Second)
		mustGet(t, c, page, "one stale after 2s")
		o.has("two")
		invalidate(t, c, registry.ModeVerify, pageURL)
		mustGet(t, c, page, "two after 10s")
	})
}
