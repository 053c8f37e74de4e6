package redis_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nameserver"
	"github.com/edgecache/edgecache/internal/testkit/relay"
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
	testkit.Until(t, "the old connections end", func() bool { return move.Old.Connections() == 0 })
}

func TestALookupUnderWayOutlastsAMove(t *testing.T) {
	old, next := start(t), start(t)
	old.do("SET a", nameserver.OldInstance)
	next.do("SET a", nameserver.NewInstance)
	move := nameserver.StartMove(t, old.address, next.address)
	src := old.open(func(o *redis.Options) { o.Address = registry.Strings{move.Address} })
	err := move.Drain(t, func(ctx context.Context) (string, error) {
		rec, err := src.Lookup(ctx, "a", nil)
		if err != nil {
			return "", err
		}
		return string(rec.Document), nil
	})
	if err != nil {
		t.Error(err)
	}
}

// The servers of a cluster and sentinels tell each other's IP addresses, so the client does not need the name again.
func TestAGroupOfServersFollowsTheHostName(t *testing.T) {
	cluster := func(t *testing.T) (named, master *server) {
		masters, replica := startCluster(t, installed(t, "redis"))
		return replica, masters[2] // it has the slot of the key a
	}
	sentinels := func(t *testing.T) (named, master *server) {
		path := installed(t, "redis")
		master = start(t)
		return startSentinels(t, path, master)[0], master
	}
	for _, row := range []struct {
		name, sentinel string
		start          func(*testing.T) (named, master *server)
	}{{"cluster", "", cluster}, {"sentinels", "users", sentinels}} {
		for _, entrance := range []relay.State{relay.Open, relay.Dead} {
			t.Run(fmt.Sprintf("%s, the named server is dead: %v", row.name, entrance == relay.Dead), func(t *testing.T) {
				oldNamed, old := row.start(t)
				nextNamed, next := row.start(t)
				old.do("SET a old")
				next.do("SET a new")
				move := nameserver.StartMove(t, oldNamed.address, nextNamed.address)
				n := newNode(t, old.open(func(o *redis.Options) {
					o.Address, o.Sentinel.Master = registry.Strings{move.Address}, row.sentinel
				}))
				n.until("a", "old")
				move.Old.Set(entrance)
				old.do("SET a older")
				n.until("a", "older")
				move.Now()
				n.until("a", "new")
				next.do("SET a newer")
				n.until("a", "newer")
				n.follows()
				testkit.Until(t, "the old connections end", func() bool { return !old.says("CLIENT LIST", "name=edgecache") })
			})
		}
	}
}
