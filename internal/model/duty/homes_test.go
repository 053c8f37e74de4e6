package duty_test

import (
	"strconv"
	"testing"

	"github.com/edgecache/edgecache/internal/model/duty"
)

func TestTheHomesAreTheOwnerAndItsSuccessor(t *testing.T) {
	for i := range 100 {
		name, list := strconv.Itoa(i), members()
		for _, m := range list {
			m.Said.Disk = 1
		}
		table := duty.Choose(list)
		homes, roster := table.Registry("r").Homes(name), table.Roster()
		if owner, _ := table.Registry("r").Owner(name); len(homes) != 2 || homes[0].ID != owner.ID {
			t.Fatalf("%s has the homes %+v and the owner %d", name, homes, owner.ID)
		}
		homes[0].Said.Disk = 0 // as a member does that leaves, or is of an earlier release
		homes[1].Reaches = false
		table = duty.Choose(list)
		if after := table.Registry("r").Homes(name); after[0].ID != homes[1].ID || after[1].ID == homes[0].ID || table.Roster() == roster {
			t.Fatalf("%s had the homes %d and %d, and has %d and %d", name, homes[0].ID, homes[1].ID, after[0].ID, after[1].ID)
		}
	}
}
