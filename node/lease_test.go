package node

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

const noTokens = "http: {listen: \"127.0.0.1:0\"}\n"

func (f fleetNode) invalidate(t *testing.T, o client.InvalidateOptions) client.Confirmation {
	t.Helper()
	c, err := client.New(client.Options{Address: f.Addrs().Admin})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	done, err := c.Invalidate(t.Context(), client.Selectors{Tags: []string{"web"}}, o)
	if err != nil {
		t.Fatal(err)
	}
	return done
}

func (f *fleetNode) restart(t *testing.T, text string) {
	t.Helper()
	f.Close()
	testkit.WriteFile(t, f.file, f.head+text)
	cfg, _, err := f.source.Load()
	if err == nil {
		f.Node, err = New(cfg, Options{Source: f.source})
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	if err := f.Open(); err != nil {
		t.Fatal(err)
	}
}

func TestTheLeaseOfAMemberThatHasLeftIsOutwaitedAlsoAfterARestart(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	first := openFleetNode(t, "first", noTokens+fmt.Sprintf("gossip: {peer_listen: %q, lease: 5m}\n", testkit.Address(t)))
	const short = noTokens + "gossip: {peer_listen: \"127.0.0.1:0\", lease: 5s, join: [%q]}\n"
	config := fmt.Sprintf(short, first.Addrs().Peer)
	heir := openFleetNode(t, "heir", config)
	testkit.Until(t, "two members", heir.synced)
	if !first.gossip.Leave(t.Context()) {
		t.Fatal("the first member has not left")
	}
	first.Close()
	heir.restart(t, config)
	c := heir.invalidate(t, client.InvalidateOptions{Wait: registry.LevelFleet, Timeout: 6 * time.Second})
	if c.Done || !slices.Contains(c.Pending, registry.PendingLeaves) {
		t.Errorf("within the old lease: %+v", c)
	}
}

func TestALeafKeepsItsOutboxOnDiskAndIsOutwaitedWhenItIsCutOff(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	member := openFleetNode(t, "member", noTokens+"gossip: {peer_listen: \"127.0.0.1:0\", lease: 5s}\n")
	nowhere, near := fmt.Sprintf("parent: {address: [%q]}\n", testkit.Address(t)), fmt.Sprintf("parent: {address: [%q]}\n", member.Addrs().Peer)
	leaf := openFleetNode(t, "leaf", noTokens+nowhere)
	if c := leaf.invalidate(t, client.InvalidateOptions{Wait: registry.LevelLocal}); !c.Done || !slices.Equal(c.Pending, []string{registry.PendingMembers}) {
		t.Errorf("without a parent: %+v", c)
	}

	leaf.restart(t, noTokens+near)
	testkit.Until(t, "the invalidation at the member, and a lease", func() bool {
		return member.cache.Stats().Invalidations > 0 && leaf.synced() && leaf.follower.Status().Outbox == 0
	})
	if c := leaf.invalidate(t, client.InvalidateOptions{Wait: registry.LevelFleet, Timeout: time.Second}); c.Done || !slices.Contains(c.Pending, registry.PendingLeaves) {
		t.Errorf("within the lease: %+v", c)
	}

	leaf.leaf.Close()
	if c := member.invalidate(t, client.InvalidateOptions{Wait: registry.LevelFleet}); !c.Done || leaf.synced() {
		t.Errorf("%+v; the leaf is synced: %v", c, leaf.synced())
	}
}

func TestANodeWithoutAClusterHasNoFleetToWaitFor(t *testing.T) {
	t.Parallel()
	if c := openFleetNode(t, "alone", noTokens).invalidate(t, client.InvalidateOptions{Wait: registry.LevelFleet}); !c.Done || len(c.Pending) > 0 {
		t.Errorf("%+v", c)
	}
}
