package redis_test

import (
	"testing"

	"github.com/edgecache/edgecache/internal/testkit/nameserver"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/redis"
)

func TestLookupsAndTheFeedFollowTheHostName(t *testing.T) {
	old, next := start(t), start(t)
	old.do("SET a old")
	next.do("SET a new")
	move := nameserver.StartMove(t, old.address, next.address)
	n := newNode(t, old.open(func(o *redis.Options) { o.Address = registry.Strings{move.Address} }))
	n.until("a", "old")
	move.Now()
	n.until("a", "new")
	next.do("SET a newer")
	n.until("a", "newer")
	if status := n.follower.Status(); status.State != "following" {
		t.Errorf("the feed is %+v", status)
	}
}
