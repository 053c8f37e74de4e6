package ownership_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/internal/model/ownership"
)

var able = ownership.Capability{Name: "r", Fingerprint: "f", Reaches: true, Watches: true}

// members returns four members that are alike. The first is this node.
func members() (list []ownership.Member) {
	for id := range uint64(4) {
		list = append(list, ownership.Member{ID: id + 1, Self: id == 0, Synced: true,
			Said: &ownership.Announcement{Registries: []ownership.Capability{able}, Feeds: []ownership.Capability{able}}})
	}
	return list
}

func TestOnlyAbleMembersOwnAndOnlyTheNamesOfTheOthersMove(t *testing.T) {
	for name, change := range map[string]func(*ownership.Member){
		"unsynced":            func(m *ownership.Member) { m.Synced = false },
		"draining":            func(m *ownership.Member) { m.Said.Draining = true },
		"another name":        func(m *ownership.Member) { m.Said.Registries[0].Name = "renamed" },
		"another fingerprint": func(m *ownership.Member) { m.Said.Registries[0].Fingerprint = "g" },
		"cut off":             func(m *ownership.Member) { m.Said.Registries[0].Reaches = false },
		"no watch":            func(m *ownership.Member) { m.Said.Registries[0].Watches = false },
	} {
		list := members()
		change(&list[3])
		before, after, owners := ownership.Choose(members()), ownership.Choose(list), map[uint64]bool{}
		for i := range 100 {
			key := fmt.Sprint(i)
			w, _ := after.Registry("r").Owner(key)
			if was := before.OwnerAmongAll("r", key); was != 4 && was != w.ID {
				t.Errorf("%s: %s moves from %d to %d", name, key, was, w.ID)
			}
			owners[w.ID] = true
		}
		if got := slices.Sorted(maps.Keys(owners)); !slices.Equal(got, []uint64{1, 2, 3}) {
			t.Errorf("%s: the owners are %v", name, got)
		}
	}
}

func TestADeputyIsAnotherMemberThatReachesTheRegistry(t *testing.T) {
	list := members()
	for i := range 20 {
		if w, ok := ownership.Choose(list).Registry("r").Deputy(fmt.Sprint(i)); !ok || w.Self {
			t.Errorf("%d: %+v, %t", i, w.Member, ok)
		}
	}
	for _, m := range list[1:] {
		m.Said.Registries[0].Reaches = false
	}
	if w, ok := ownership.Choose(list).Registry("r").Deputy("web"); ok {
		t.Errorf("%d stands in", w.ID)
	}
}

func TestOneMemberKeepsThePlaceOfAFeed(t *testing.T) {
	reader := ownership.Choose(members()).OwnerAmongAll("r", "/feed") - 1
	keepers := func(change func([]ownership.Member)) (ids []uint64) {
		for self := range 4 {
			list := members()
			list[0].Self, list[self].Self = false, true
			if change(list); ownership.Choose(list).KeepsPlace("r") {
				ids = append(ids, list[self].ID)
			}
		}
		return ids
	}
	if got := keepers(func(l []ownership.Member) { l[(reader+1)%4].Said.Feeds[0].Fingerprint = "g" }); !slices.Equal(got, []uint64{reader + 1}) {
		t.Errorf("with two fingerprints: %v", got)
	}
	if got := keepers(func(l []ownership.Member) { l[reader].Said.Feeds[0].Reaches = false }); len(got) != 1 || got[0] == reader+1 {
		t.Errorf("when the reader is cut off: %v", got)
	}
}
