package gossip_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func TestTheMarksOfManyStartsAreFolded(t *testing.T) {
	t.Cleanup(gossip.AcceptWithin(time.Minute))
	all := cluster(t, "a", "b")
	a, b := all[0], all[1]
	ids := fmt.Sprint(a.store.Node(), b.store.Node())
	mustFold := func(m *member) {
		began := time.Now()
		testkit.Until(t, m.name+" has few marks", func() bool { return m.node.Synced() && m.epochs() < 256 })
		t.Logf("%s has %d of %d marks after %s", m.name, m.epochs(), *marks, time.Since(began))
	}
	a.age()
	mustFold(a)
	mustFold(b)
	a.stop()
	a.start()
	c := newMember(t, "c", a.fake, func(o *gossip.Options) { o.Join = []string{a.node.Address()} })
	c.start()
	mustFold(c)

	if now := fmt.Sprint(a.store.Node(), b.store.Node()); now != ids {
		t.Errorf("the members %s were taken for restored, and are %s now", ids, now)
	}
	for _, m := range all {
		_ = m.store.Generations(func(s registry.Selector, _ registry.Mode, _ registry.Position) {
			if s.All {
				t.Errorf("%s has invalidated everything", m.name)
			}
		})
		if _, ok := m.cache.Began(func(origin, _ uint64) uint64 {
			if registry.NodeID(origin) == registry.CheckpointOrigin {
				return 0
			}
			return 1 << 60
		}); ok {
			t.Errorf("%s takes copies from a node without the checkpoint", m.name)
		}
	}
	all = append(all, c)
	mustOwn(t, all)
	names := 0
	testkit.Until(t, "the members share their copies", func() bool {
		for range 12 {
			names++
			name := fmt.Sprint("name-", names)
			a.fake.Put(name, instance(1))
			for _, m := range all {
				if _, err := m.get(name); err != nil || a.fake.Calls(name) > 1 {
					return false
				}
			}
		}
		return true
	})
}
