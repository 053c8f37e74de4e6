package gossip_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func (m *member) join(address string) error {
	ctx, cancel := context.WithTimeout(m.t.Context(), testkit.Patience)
	defer cancel()
	return m.node.Join(ctx, address)
}

func (m *member) mustCount(members int) {
	m.t.Helper()
	testkit.Eventually(m.t, m.name+" counts the members", func() error {
		if list := m.node.Members(m.t.Context()); len(list) != members || !m.node.Synced() {
			return fmt.Errorf("%+v, want %d that are synced", list, members)
		}
		return nil
	})
}

// established returns the only member of a cluster, which its restart has established.
func established(t *testing.T, name string) *member {
	m := cluster(t, name)[0]
	m.stop()
	m.start()
	m.mustSync(true)
	return m
}

func TestTwoClustersSayThatTheyStayApartUntilOneIsToldToJoin(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	a, b := established(t, "a"), established(t, "b")
	b.stop()
	b.options.Join = []string{a.node.Address()}
	b.start()
	refusal := func(of *member) func(registry.Fault) bool {
		return func(f registry.Fault) bool {
			return strings.Contains(f.Text, "is of another cluster") && strings.Contains(f.Remedy, "edgecache members join "+of.node.Address())
		}
	}
	testkit.Until(t, "both say that they refuse the other", func() bool {
		return slices.ContainsFunc(a.node.Faults(), refusal(b)) && slices.ContainsFunc(b.node.Faults(), refusal(a))
	})
	a.mustCount(1)
	b.mustCount(1)
	for range 2 { // the second finds nothing left to do
		if err := a.join(b.node.Address()); err != nil {
			t.Fatal(err)
		}
	}
	a.mustCount(2)
	b.mustCount(2)
	if list := a.node.Faults(); slices.ContainsFunc(list, refusal(b)) {
		t.Errorf("after the union: %+v", list)
	}
}

func TestAJoinThatCannotWorkSaysWhy(t *testing.T) {
	t.Parallel()
	m := cluster(t, "edge-1")[0]
	if err := m.join(m.node.Address()); !errors.Is(err, gossip.ErrSelf) {
		t.Errorf("its own address: %v", err)
	}
	for address, want := range map[string]string{"edge-2": "host:port", unusedAddresses(t, 1)[0]: "refused"} {
		if err := m.join(address); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", address, err, want)
		}
	}
}

func TestANodeThatBeganAloneJoinsTheClusterThatItLookedFor(t *testing.T) {
	t.Parallel()
	first := established(t, "edge-1")
	first.stop()
	early := newMember(t, "edge-2", registrytest.NewFake("r"), func(o *gossip.Options) {
		o.Join, o.Expect, o.ReadyAfter = []string{first.options.PeerListen}, 1, 1
	})
	early.start()
	early.mustSync(true)
	first.start()
	first.mustCount(2)
	early.mustCount(2)
}

func TestTheNodeThatAllJoinIsFoundAgainWithAnEmptyDisk(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	all := cluster(t, "edge-1", "edge-2", "edge-3")
	all[0].stop()
	again := newMember(t, "edge-1", all[0].fake, func(o *gossip.Options) { o.PeerListen = all[0].options.PeerListen })
	again.start()
	again.mustCall("edge-3", "alive")
}
