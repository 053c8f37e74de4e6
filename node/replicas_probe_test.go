package node

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAMemberWaitsForItsCopiesOnlyWhileOthersServe(t *testing.T) {
	serving, starting, draining := &ownership.Announcement{}, &ownership.Announcement{Starting: true}, &ownership.Announcement{Draining: true}
	with := func(others ...*ownership.Announcement) []ownership.Member {
		all := []ownership.Member{{Self: true, Said: serving}}
		for _, said := range others {
			all = append(all, ownership.Member{Said: said})
		}
		return all
	}
	for name, row := range map[string]struct {
		startFacts
		over bool
	}{
		"copies move":                   {startFacts{synced: true, alive: 3, heard: with(serving, serving), uptime: time.Minute}, false},
		"copies move between two":       {startFacts{synced: true, alive: 2, heard: with(serving)}, false},
		"copies have settled":           {startFacts{synced: true, alive: 3, heard: with(serving, serving), settled: true}, true},
		"copies take too long":          {startFacts{synced: true, alive: 3, heard: with(serving, serving), uptime: copiesWaitLimit}, true},
		"it has not joined yet":         {startFacts{alive: 1, heard: with(), settled: true}, false},
		"it has not heard the rest yet": {startFacts{synced: true, alive: 3, heard: with(), settled: true}, false},
		"it finds no majority":          {startFacts{alive: 2, heard: with(serving), uptime: clusterWaitLimit}, true},
		"it is the only member":         {startFacts{synced: true, alive: 1, heard: with()}, true},
		"all start together":            {startFacts{synced: true, alive: 3, heard: with(starting, starting)}, true},
		"another member stops":          {startFacts{synced: true, alive: 3, heard: with(serving, draining)}, true},
	} {
		if over, why := row.endsWait(); over != row.over {
			t.Errorf("%s: the wait is over: %t (%s)", name, over, why)
		}
	}
}

func TestTheWaitForCopiesIsAnnouncedAndNeverBeginsAgain(t *testing.T) {
	t.Parallel()
	first, second := openTwoReplicas(t, originOf(t, "red"))
	hearsOfAStart := func() bool {
		return slices.ContainsFunc(first.gossip.Ownership().Members(), func(m ownership.Member) bool { return m.Said.Starting })
	}
	probe := func(target string, header ...string) bool {
		got, _ := exchange(second.Addrs().HTTP, "GET "+target, header...)
		return strings.HasPrefix(got, "200")
	}
	if second.copiedOnce(false) {
		t.Error("the wait of an unready member is over")
	}
	testkit.Until(t, "word of the wait", hearsOfAStart)
	testkit.Until(t, "the end of the wait", func() bool { return probe("/readyz", "Edgecache-Copied", "once") })
	testkit.Until(t, "word of its end", func() bool { return !hearsOfAStart() })
	if !second.copiedOnce(false) {
		t.Error("the wait has begun again")
	}
	testkit.Until(t, "settled copies", func() bool { return probe("/readyz?copied=true") && second.Status().Copies.Settled })
}
