package cache

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// All nodes confirm most invalidations. Their names are then kept once, and not
// again for each of the many invalidations of an hour.
func TestConfirmationsShareTheirMembers(t *testing.T) {
	var cs confirmations
	here := &registry.Confirmation{Members: 1, Confirmed: []string{"a"}}
	for seq := range uint64(maxConfirmations + 1000) {
		inv := &registry.Invalidation{Origin: 0xa1, Epoch: 0xb2, Seq: seq + 1}
		cs.put(inv, here, 0, time.Second)
		cs.update(inv, registry.Confirmation{Members: 2, Confirmed: []string{"a", "b"}})
	}
	lists := map[*registry.Confirmation]bool{}
	for _, kept := range cs.list {
		lists[kept.members] = true
	}
	if len(lists) != 1 || len(cs.list) != maxConfirmations {
		t.Errorf("%d lists of members for %d invalidations; want one for %d", len(lists), len(cs.list), maxConfirmations)
	}
}

// Invalidations may end in another order than they began, and a disk that breaks
// begins another epoch meanwhile.
func TestConfirmationsAreFoundByTheirIDs(t *testing.T) {
	var cs confirmations
	ids := []string{"a1/b2/1", "a1/b2/4", "a1/b2/3", "a1/77/1", "a1/b2/5", "a1/77/2"}
	for _, id := range ids {
		cs.put(parseID(id), &registry.Confirmation{Confirmed: []string{id}}, 0, time.Second)
	}
	for _, id := range ids {
		if kept, ok := cs.get(parseID(id), time.Second); !ok || kept.confirmation(id).Confirmed[0] != id {
			t.Errorf("%s: found %v, %+v", id, ok, kept)
		}
	}
	for _, id := range []string{"", "a1", "a1/b2", "a1/b2/", "a1/b2/2", "a1/b2/3/4", "a1/b2/-3", "x/b2/3", "a1/b2/0x3", "a1/78/1"} {
		if kept, ok := cs.get(parseID(id), time.Second); ok {
			t.Errorf("%q: found %+v", id, kept)
		}
	}
}
