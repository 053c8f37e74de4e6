package gossip_test

import (
	"errors"
	"net"
	"testing"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/gossip/transport"
)

func TestAProbeTellsWhetherANodeWouldBeLetInAndJoinsNothing(t *testing.T) {
	t.Parallel()
	member := sealedCluster(t, "edge-1")[0]
	o := gossip.Defaults()
	o.PeerListen, o.SecretFile, o.Label = "127.0.0.1:0", secretFile(t, firstKey), sealed
	other := o
	other.SecretFile = secretFile(t, secondKey)
	for _, tc := range []struct {
		o    gossip.Options
		want error
	}{{o, nil}, {other, transport.ErrKeys}} {
		errs, err := tc.o.Probe(t.Context(), []string{member.node.Address()})
		if err != nil || len(errs) != 1 || !errors.Is(errs[0], tc.want) {
			t.Errorf("%v, %v, want %v", errs, err, tc.want)
		}
	}
	tcpOnly, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer tcpOnly.Close()
	for address, want := range map[string][2]bool{member.node.GossipAddress(): {true, true}, tcpOnly.Addr().String(): {true, false}} {
		if tcp, udp, err := o.ProbeMemberlist(t.Context(), address); err != nil || [2]bool{tcp, udp} != want {
			t.Errorf("memberlist at %s: TCP %t, UDP %t, %v", address, tcp, udp, err)
		}
	}
	if states := member.states(); len(states) != 1 {
		t.Errorf("members: %v", states)
	}
}

// The non-member takes any node that announces itself. It does so in the background,
// so the probe is repeated.
func TestAProbeDoesNotAnnounceItself(t *testing.T) {
	t.Parallel()
	list := nonMember(t, "", nil)
	o := gossip.Defaults()
	for range 5 {
		if _, udp, err := o.ProbeMemberlist(t.Context(), list.LocalNode().Address()); err != nil || !udp {
			t.Fatalf("UDP %t, %v", udp, err)
		}
	}
	if nodes := list.Members(); len(nodes) != 1 {
		t.Errorf("nodes: %v", nodes)
	}
}
