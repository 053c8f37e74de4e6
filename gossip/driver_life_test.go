package gossip_test

import (
	"os"
	"testing"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

func TestACopyOfAnImageIsANewMemberWithTheOldInvalidations(t *testing.T) {
	t.Parallel()
	gold := cluster(t, "gold")[0]
	inv, id := gold.issue("old"), gold.store.Node()
	gold.stop()
	clone := newMember(t, "clone", gold.fake, nil)
	if err := os.CopyFS(clone.dir, os.DirFS(gold.dir)); err != nil {
		t.Fatal(err)
	}
	clone.start()
	clone.mustSync(true)
	if states := clone.states(); clone.store.Node() == id || len(states) != 1 || states["clone"] != "alive" {
		t.Errorf("id %x of %x, members %v", clone.store.Node(), id, states)
	}
	kept := false
	err := clone.store.Range(inv.Origin, inv.Epoch, inv.Seq, func(uint64, []byte) bool { kept = true; return false })
	if err != nil || !kept {
		t.Errorf("the invalidation is kept: %t, %v", kept, err)
	}
}

func TestADataDirectoryThatMovesToAnotherNameStaysTheMember(t *testing.T) {
	t.Parallel()
	all := cluster(t, "edge-1", "edge-2")
	id := protocol.NodeID(all[1].store.Node())
	all[1].stop()
	moved := newMember(t, "edge-3", all[1].fake, func(o *gossip.Options) { o.Join = []string{all[0].node.Address()} })
	moved.dir = all[1].dir
	moved.start()
	all[0].mustCall("edge-3", "alive")
	all[0].mustCallID(id.String(), "alive")
	if c, err := all[0].invalidate(registry.LevelAll); err != nil || c.Members != 2 {
		t.Errorf("%+v, %v", c, err)
	}
}
