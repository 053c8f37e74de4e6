package gossip_test

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestANonMemberAtTheAddressOfADeadMemberStaysANonMember(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	said := &logBuffer{}
	a := clusterWith(t, func(o *gossip.Options) {
		if o.Name == "edge-1" {
			o.Logger = slog.New(slog.NewTextHandler(said, nil))
		}
	}, "edge-1", "edge-2")
	b := cluster(t, "edge-1", "edge-2")
	a[0].meets(1)
	b[1].stop()
	b[1].options.PeerListen, b[1].options.Listen = a[1].node.Address(), a[1].node.GossipAddress()
	a[1].stop()
	b[1].start()
	if _, err := a[0].node.JoinMemberlist(b[1].node.GossipAddress()); err != nil {
		t.Log("the address is shunned already:", err)
	}
	testkit.Eventually(t, "the non-member and the loss of the majority are logged", func() error {
		if text := said.String(); !strings.Contains(text, "another cluster") || !strings.Contains(text, "no answer from edge-2") {
			return errors.New(text)
		}
		return nil
	})
	for _, m := range []*member{a[0], b[0], b[1]} {
		if list := m.node.Members(t.Context()); len(list) != 2 {
			t.Errorf("the clusters have united: %+v", list)
		}
	}
	a[0].meets(0)
	b[1].meets(1)
}
