package refreshpolicy

import (
	"testing"
	"time"
)

func TestTheNextStepOfASweep(t *testing.T) {
	const now = time.Hour
	alone := Sweep{Spares: 100, Look: 15 * time.Second, Rest: longestRest}
	starting, member, leaf := alone, alone, alone
	starting.Allowance, member.Peers, leaf.Leaf = 1, true, true
	for name, c := range map[string]struct {
		sweep Sweep
		copy  Copy
		want  Step
	}{
		"at rest":                    {alone, Copy{State: Held, Due: now + 1}, None},
		"rested":                     {alone, Copy{State: Held, Due: now}, Renew},
		"renewed in vain":            {alone, Copy{State: Held, Tries: Tries{Fetched: now - time.Minute}}, None},
		"among the first":            {starting, Copy{State: Missing}, Fetch},
		"among the first, it failed": {starting, Copy{State: Missing, Tries: Tries{InVain: 1}}, Renew},
		"it has just failed":         {starting, Copy{State: Missing, Tries: Tries{InVain: 1, Fetched: now - time.Second}}, None},
		"beyond the first":           {alone, Copy{State: Missing}, Renew},
		"pinned":                     {member, Copy{State: Missing, Pinned: true}, Fetch},
		"changed":                    {member, Copy{State: Changed, Foreign: true}, Fetch},
		"doubted with all others":    {alone, Copy{State: Doubted, Due: now + 1}, Renew},
		"a peer may have it":         {member, Copy{State: Missing}, PeerFetch},
		"the owner's turn":           {member, Copy{State: Held, Foreign: true, Due: now, Tries: Tries{PeerFetched: now}}, None},
		"the owner does not sweep":   {member, Copy{State: Held, Foreign: true, Tries: Tries{PeerFetched: now}}, Renew},
		"a leaf has no budget":       {leaf, Copy{State: Missing}, Fetch},
		"the parent's copy is old":   {leaf, Copy{State: Held, Tries: Tries{Fetched: now - 3*time.Minute}}, None},
	} {
		if got := c.sweep.Next(&c.copy, now); got != c.want {
			t.Errorf("%s: step %d, want %d", name, got, c.want)
		}
	}
}

func TestTheOldestCopyGoesFirstUnlessItHasHadItsTurn(t *testing.T) {
	s := Sweep{Rest: longestRest}
	list := []Copy{{Name: "d", Tries: Tries{Fetched: time.Hour}}, {Name: "c", Foreign: true}, {Name: "b", Due: time.Minute}, {Name: "a"}}
	s.Sort(list)
	if got := list[0].Name + list[1].Name + list[2].Name + list[3].Name; got != "abcd" {
		t.Errorf("the order is %s", got)
	}
}
