package ownership_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/ownership"
)

func TestTheReplicasAreTheOwnerAndItsSuccessor(t *testing.T) {
	for i := range 100 {
		name, list := strconv.Itoa(i), members()
		for _, m := range list {
			m.Said.Disk = 1
		}
		table := ownership.Choose(list)
		replicas, roster := table.Registry("r").Replicas(name), table.Roster()
		if owner, _ := table.Registry("r").Owner(name); len(replicas) != 2 || replicas[0].ID != owner.ID {
			t.Fatalf("%s has the replicas %+v and the owner %d", name, replicas, owner.ID)
		}
		replicas[0].Said.Disk = 0 // as a member does that leaves
		replicas[1].Reaches = false
		table = ownership.Choose(list)
		if after := table.Registry("r").Replicas(name); after[0].ID != replicas[1].ID || after[1].ID == replicas[0].ID || table.Roster() == roster {
			t.Fatalf("%s had the replicas %d and %d, and has %d and %d", name, replicas[0].ID, replicas[1].ID, after[0].ID, after[1].ID)
		}
	}
}

// withDisks returns members that have these sizes and zones.
func withDisks(sizes []uint64, zones string) *ownership.Group {
	var list []ownership.Member
	for i, size := range sizes {
		said := &ownership.Announcement{Disk: 1, Size: size, Registries: []ownership.Capability{{Name: "r", Reaches: true, Replicated: true}}}
		list = append(list, ownership.Member{ID: uint64(i + 1), Self: i == 0, Synced: true, Zone: strings.TrimSpace(zones[i : i+1]), Said: said})
	}
	return ownership.Choose(list).Registry("r")
}

func TestReplicasFollowTheSizesOfTheDisks(t *testing.T) {
	g, firsts := withDisks([]uint64{1, 3, 6}, "   "), map[uint64]int{}
	for i := range 10_000 {
		name := strconv.Itoa(i)
		first := g.Replicas(name)[0]
		if owner, _ := g.Owner(name); owner.ID != first.ID {
			t.Fatalf("%s has the first replica %d and the owner %d", name, first.ID, owner.ID)
		}
		firsts[first.Said.Size]++
	}
	for _, size := range []uint64{1, 3, 6} {
		if off := firsts[size] - 1000*int(size); off < -150 || off > 150 {
			t.Errorf("first replicas by size: %v", firsts)
		}
	}
}

func TestTwoReplicasLieInTwoZones(t *testing.T) {
	g := withDisks([]uint64{5, 5, 5, 5, 5}, "aabbc")
	for i := range 1000 {
		if replicas := g.Replicas(strconv.Itoa(i)); replicas[0].Zone == replicas[1].Zone {
			t.Fatalf("both replicas of %d are in zone %s", i, replicas[0].Zone)
		}
	}
}

// Sizes and zones move nothing between like members, and count only if all members have a disk.
func TestLikeMembersAndThoseBesideOneWithoutADiskRankByTheirIDs(t *testing.T) {
	released := withDisks([]uint64{0, 0, 0, 0}, "    ")
	for name, g := range map[string]*ownership.Group{
		"like":     withDisks([]uint64{5, 5, 5, 5}, "    "),
		"one zone": withDisks([]uint64{5, 5, 5, 5}, "aaaa"),
		"mixed":    withDisks([]uint64{1, 9, 0, 5}, "aabb"),
	} {
		for i := range 1000 {
			got, want := g.Ranking(strconv.Itoa(i), 9), released.Ranking(strconv.Itoa(i), 9)
			if len(got) != 4 || !slices.EqualFunc(got, want, func(a, b ownership.Worker) bool { return a.ID == b.ID }) {
				t.Fatalf("%s members rank otherwise for %d", name, i)
			}
		}
	}
}
