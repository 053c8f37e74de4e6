package gossip_test

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/registrytest"
	"github.com/edgecache/edgecache/store"
)

func TestAJoinAddressWhereNobodyAnswersIsToldOf(t *testing.T) {
	t.Parallel()
	fake := registrytest.NewFake("r")
	nobody := unusedAddresses(t, 1)[0]
	m := newMember(t, "edge-1", fake, func(o *gossip.Options) {
		o.Join, o.ReadyAfter, o.Expect = []string{nobody}, time.Second, 1
	})
	m.start()
	told := func() bool {
		return slices.ContainsFunc(m.node.Degraded(), func(s string) bool { return strings.Contains(s, "gossip.join: "+nobody) })
	}
	m.mustSync(true) // it began a cluster alone
	if !told() {
		t.Errorf("degraded: %q", m.node.Degraded())
	}
	other := newMember(t, "edge-2", fake, func(o *gossip.Options) { o.Join = []string{m.node.Address()} })
	other.start()
	testkit.Eventually(t, "they met", func() error {
		if told() {
			return fmt.Errorf("degraded: %q", m.node.Degraded())
		}
		return nil
	})
}

func TestANewNodeThatReachesOnlyItselfWaitsForTheOthers(t *testing.T) {
	t.Parallel()
	fake := registrytest.NewFake("r")
	start := func(name string, join func(o *gossip.Options) []string) *member {
		m := newMember(t, name, fake, func(o *gossip.Options) { o.ReadyAfter, o.Join = time.Millisecond, join(o) })
		m.start()
		return m
	}
	nobody := unusedAddresses(t, 2)
	cutOff := start("cut-off", func(o *gossip.Options) []string { return []string{o.PeerListen, nobody[0]} })
	byName := start("by-name", func(o *gossip.Options) []string {
		return []string{strings.Replace(o.PeerListen, "127.0.0.1", "localhost", 1)}
	})
	behindNAT := start("behind-nat", func(o *gossip.Options) []string {
		o.Advertise = nobody[1]
		return nobody[1:]
	})
	byName.mustSync(true)
	behindNAT.mustSync(true)
	if cutOff.mustSay("may run at " + nobody[0] + ": start those nodes, or set gossip.expect to 1"); cutOff.node.Synced() {
		t.Error("it is synced")
	}
}

func TestOneNodeWithAnotherKeyKeepsNoClusterFromBeginning(t *testing.T) {
	t.Parallel()
	fake, addresses := registrytest.NewFake("r"), unusedAddresses(t, 3)
	var all []*member
	for i, key := range []string{secondKey, firstKey, firstKey} {
		m := newMember(t, fmt.Sprint("edge-", i), fake, func(o *gossip.Options) {
			o.PeerListen, o.Join, o.SecretFile, o.ReadyAfter = addresses[i], addresses, secretFile(t, key), time.Millisecond
		})
		m.start()
		all = append(all, m)
	}
	all[1].mustSync(true)
	all[2].mustSync(true)
	if all[0].mustSay("no key in common"); all[0].node.Synced() {
		t.Error("the node with the other key is synced")
	}
	testkit.Eventually(t, "the advice", func() error {
		if why := all[0].node.WhyUnsynced(t.Context()); why == nil || !strings.HasPrefix(why.Remedy, "Give all nodes the same key") {
			return fmt.Errorf("%+v", why)
		}
		return nil
	})
}

func TestAJoinAddressWhereNobodyAnswersIsTriedAgain(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	tries := make(chan struct{}, 64)
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			tries <- struct{}{}
			conn.Close()
		}
	}()
	m := newMember(t, "edge-1", registrytest.NewFake("r"), func(o *gossip.Options) { o.Join = []string{listener.Addr().String()} })
	m.start()
	for n := range 3 {
		select {
		case <-tries:
		case <-time.After(time.Minute):
			t.Fatalf("not tried again after %d tries", n)
		}
	}
}

// An address in gossip.join needs no stream of its own if a connected node
// gives it as its address, even if that node dialed.
func TestWhoSaysToHaveAJoinAddressNeedNotBeDialed(t *testing.T) {
	t.Parallel()
	addresses := unusedAddresses(t, 2)
	one, other := addresses[0], addresses[1]
	fake := registrytest.NewFake("r")
	first := newMember(t, "edge-1", fake, func(o *gossip.Options) { o.Advertise, o.Join = one, []string{other} })
	first.start()
	second := newMember(t, "edge-2", fake, func(o *gossip.Options) {
		o.Advertise, o.Join = other, []string{one, first.node.Address()}
	})
	second.start()
	first.mustSync(true)
	second.mustSync(true)
}

// unusedAddresses returns addresses where nobody listens.
func unusedAddresses(t *testing.T, n int) []string {
	t.Helper()
	ports := testkit.Ports(t, n)
	for i := range ports {
		ports[i] = "127.0.0.1:" + ports[i]
	}
	return ports
}

func TestExpectedNodesThatJoinOnlyTheFirstBeginACluster(t *testing.T) {
	t.Parallel()
	fake := registrytest.NewFake("r")
	var all []*member
	for id := uint64(3); id > 0; id-- { // so the first one is not the one that begins the cluster
		m := newMember(t, fmt.Sprint("edge-", id), fake, func(o *gossip.Options) {
			if o.Expect = 3; len(all) > 0 {
				o.Join = []string{all[0].node.Address()}
			}
		})
		m.journal = func(s *store.Store) gossip.Log {
			for s.Node()>>62 != id {
				if err := s.Renew(true); err != nil {
					t.Fatal(err)
				}
			}
			return s
		}
		m.start()
		all = append(all, m)
	}
	for _, m := range all {
		m.mustSync(true)
	}
}
