package gossip_test

import (
	"flag"
	"testing"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

var marks = flag.Uint64("marks", 600, "how many starts an old cluster has had")

// age gives a member the records of many starts, and restarts it.
func (m *member) age() {
	m.t.Helper()
	var list []registry.Received
	for start := range *marks {
		inv := &registry.Invalidation{Origin: 1<<32 + start, Epoch: protocol.Mix(start), Seq: 1, Mode: registry.ModeHard, Selectors: []registry.Selector{{Tag: "t"}}}
		list = append(list, registry.Received{Inv: inv, Raw: registry.AppendInvalidation(nil, inv)})
	}
	if err := m.cache.Receive(list)(m.t.Context()); err != nil {
		m.t.Fatal(err)
	}
	m.stop()
	m.start()
}

func (m *member) epochs() (n uint64) {
	m.t.Helper()
	if err := m.store.Epochs(func(registry.EpochState) bool { n++; return true }); err != nil {
		m.t.Fatal(err)
	}
	return n
}

func TestANewMemberGetsTheRecordsOfManyStarts(t *testing.T) {
	t.Parallel()
	all := cluster(t, "a", "witness", "absent")
	all[2].stop() // or the members would fold the marks
	a, b := all[0], newMember(t, "b", all[0].fake, nil)
	a.age()
	b.options.Join = []string{a.node.Address()}
	began := time.Now()
	b.start()
	b.mustSync(true)
	t.Logf("%d marks: synced after %s", *marks, time.Since(began))
	if got := b.epochs(); got < *marks {
		t.Errorf("the new member has %d epochs", got)
	}
}
