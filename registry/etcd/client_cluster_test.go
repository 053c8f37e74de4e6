package etcd_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/etcd"
)

// TestAClusterMayLoseMembers kills the leader of three members, and then another
// one, so that the last has no leader.
func TestAClusterMayLoseMembers(t *testing.T) { eachVersion(t, loseMembers) }

func loseMembers(t *testing.T, program string) {
	members := map[string]*server{}
	var all, addresses []string
	for _, name := range []string{"a", "b", "c"} {
		m := newServer(t, program, name)
		members[name] = m
		all, addresses = append(all, name+"="+m.peer), append(addresses, m.client)
	}
	for _, m := range members {
		m.start(strings.Join(all, ","))
	}
	for _, m := range members {
		// A member listens before it has joined, and cannot join once the others are dead.
		m.ready()
		c := m.writer()
		do(t, func(ctx context.Context) (*clientv3.GetResponse, error) { return c.Get(ctx, "any") })
		_ = c.Close() // it says only that its context has ended
	}
	put := func(address string) {
		t.Helper()
		for _, m := range members {
			if !m.Running() {
				continue
			}
			c := m.writer()
			defer c.Close()
			key, value := micro("/micro/registry/", "web", "a", address)
			do(t, func(ctx context.Context) (*clientv3.PutResponse, error) { return c.Put(ctx, key, value) })
			return
		}
	}
	put("10.0.0.1:80")
	source := members["a"].open(func(o *etcd.Options) { o.Address, o.Timeout = addresses, time.Second })
	v := watch(t, source)
	v.until("the first address", func() bool { return v.services["web"] == "a=10.0.0.1:80" })
	leaderOf(t, members).Kill()
	put("10.0.0.2:80")
	v.until("the change after the leader was killed", func() bool { return v.services["web"] == "a=10.0.0.2:80" })

	leaderOf(t, members).Kill()
	testkit.Eventually(t, "the missing leader is reported", func() error {
		_, err := source.Lookup(registry.ReadThrough(t.Context()), "web", nil)
		if err == nil || !strings.Contains(err.Error(), "no leader") {
			return fmt.Errorf("lookup without a leader: %w", err)
		}
		return nil
	})
	v.stop()
}

func leaderOf(t testing.TB, members map[string]*server) *server {
	t.Helper()
	return do(t, func(ctx context.Context) (*server, error) {
		for _, m := range members {
			if !m.Running() {
				continue
			}
			c := m.writer()
			status, err := c.Status(ctx, m.client)
			_ = c.Close() // it says only that its context has ended
			if err == nil && status.Leader == status.Header.MemberId {
				return m, nil
			}
		}
		return nil, fmt.Errorf("no member leads")
	})
}
