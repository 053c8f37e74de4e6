package gossip_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/gossip/internal/keyring"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// On a stream, a record that claims to be the receiver's own, and that the
// receiver never issued, means that the machine was copied. Through memberlist it
// means nothing, because anybody with the key can forge it.
func TestForgedMessagesChangeNothing(t *testing.T) {
	t.Parallel()
	all := sealedCluster(t, "edge-1", "edge-2")
	victim := all[1]
	victim.meets(1)
	forger := nonMember(t, sealed, keyring.MemberlistKey([]byte(firstKey)))
	if _, err := forger.Join([]string{victim.node.GossipAddress()}); err != nil {
		t.Fatal(err)
	}
	own := protocol.EpochID{Origin: protocol.NodeID(victim.store.Node()), Epoch: victim.store.Epoch()}
	raw := registry.AppendInvalidation(nil, &registry.Invalidation{Origin: uint64(own.Origin), Epoch: own.Epoch, Seq: 1 << 40,
		Mode: registry.ModeHard, Selectors: []registry.Selector{{All: true}}})
	forged, err := protocol.ParseRecord(raw)
	if err != nil {
		t.Fatal(err)
	}
	long := forged
	long.Raw = make([]byte, 1<<20)
	out := protocol.Record{ID: protocol.RecordID{EpochID: protocol.EpochID{Origin: protocol.NodeID(all[0].store.Node()), Epoch: all[0].store.Epoch()}, Seq: 1 << 41}}
	out.Raw = protocol.AppendChange(nil, out.ID, protocol.Member{ID: own.Origin, Entry: 1 << 40, Out: true, Name: "edge-2"})
	stray := forged
	stray.ID.Origin++
	stray.Raw = registry.AppendInvalidation(nil, &registry.Invalidation{Origin: uint64(stray.ID.Origin), Epoch: 1, Seq: 1 << 40,
		Mode: registry.ModeHard, Selectors: []registry.Selector{{All: true}}})
	messages := [][]byte{victim.node.MessageOf(forged), victim.node.MessageOf(long), victim.node.MessageOf(out), victim.node.MessageOf(stray), []byte("garbage")}
	for _, msg := range messages {
		for _, to := range forger.Members() {
			if strings.HasPrefix(to.Name, strconv.FormatUint(victim.store.Node(), 16)+"-") {
				if err := forger.SendReliable(to, msg); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	testkit.Eventually(t, "forged messages are counted", func() error {
		if s := victim.node.Memberlist(); s.Bad != 3 || s.Received < 5 {
			return fmt.Errorf("%+v", s)
		}
		return nil
	})
	if conf, err := all[0].invalidate(registry.LevelAll); err != nil || len(conf.Confirmed) != 2 {
		t.Errorf("%+v, %v; want both", conf, err)
	}
	_ = victim.store.Epochs(func(e registry.EpochState) bool {
		if e.Origin == uint64(stray.ID.Origin) {
			t.Error("a record of a non-member was taken")
		}
		return true
	})
	if epoch := victim.store.Epoch(); epoch != own.Epoch || !victim.node.Synced() {
		t.Errorf("the node began anew with epoch %x, it had %x; synced %t", epoch, own.Epoch, victim.node.Synced())
	}
}
