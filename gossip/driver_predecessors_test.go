package gossip_test

import (
	"testing"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestASuccessorFailsTheProbeUntilItsPredecessorIsForgotten(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	all := cluster(t, "edge-1", "edge-2", "edge-3")
	old := all[2]
	old.stop()
	host := newMember(t, "new", old.fake, func(o *gossip.Options) { o.Join = old.options.Join })
	passes := func() bool { return len(fault.Select(host.node.Faults(), "", fault.Unsynced)) == 0 }
	host.start()
	if host.mustSync(true); passes() {
		t.Error("the probe passes, though one more death would leave two of four")
	}
	if err := host.node.Forget(t.Context(), old.name); err != nil {
		t.Fatal(err)
	}
	testkit.Until(t, "the probe passes", passes)
}
