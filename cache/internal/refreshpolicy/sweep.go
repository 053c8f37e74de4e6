package refreshpolicy

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

const (
	// longestRest ends within the default stale_while_revalidate.
	longestRest = 4 * time.Minute
	// restPart is the part of a copy's life that a rest may take from an outage.
	restPart = 16
	// AskPerName is what each spare copy adds to the pause between two questions to another node.
	AskPerName = 100 * time.Millisecond
	// listPerName is the same for two calls for the list.
	listPerName = 30 * time.Millisecond
	// LongestListPause bounds the latter.
	LongestListPause = 10 * time.Minute
	// ChangesPause is the pause between two questions for the names that have changed.
	ChangesPause = time.Minute
	// ChangesSpeed is how many times as fast as a sweep those names are fetched.
	ChangesSpeed = 5
)

// Rest returns how long a spare copy is left alone after its TTL, if it may be served up to an age.
func Rest(life time.Duration) time.Duration { return min(life/restPart, longestRest) }

// ListPause returns the least pause between two calls for a list that only a sweep needs.
func ListPause(names int) time.Duration {
	return min(time.Duration(names)*listPerName, LongestListPause)
}

// A State says what a node has of a name that it keeps.
type State uint8

// Changed and Doubted differ in how many names one event can bring there.
const (
	Settled State = iota // a watch or the clients' use keeps it fresh, or there is no room for it
	Held                 // a copy, which only grows older
	Doubted              // a copy that an event for many names speaks against, such as a wide invalidation
	Changed              // a copy of a name that is known to have changed
	Missing              // nothing that an outage could be served from
)

// A Copy describes a name that a node keeps.
type Copy struct {
	Name    string
	State   State
	Pinned  bool
	Foreign bool          // another member owns the name
	Due     time.Duration // when its rest ends
	Tries
}

// Tries are what a sweep has done for a name.
type Tries struct {
	Fetched, PeerFetched time.Duration // when it last did so
	InVain               int           // how many fetches in a row have left it worse than Held
	Wanted               bool          // a client has got an error for the lack of a copy
	Unreadable           bool          // on a leaf: the parent has last said that the registry fails to give the name
}

// A Sweep describes the registry whose copies are kept.
type Sweep struct {
	Leaf      bool          // a parent is asked, which gives its own copy
	Peers     bool          // other members may have copies
	Spares    int           // how many names are spare copies on the members; 0: these keep them fresh
	Allowance int           // how many more missing names may be loaded at once
	Look      time.Duration // the pause between two looks at the names
	Rest      time.Duration // see [Rest]; at least Look
}

// Next returns None, PeerFetch, Fetch or Renew.
func (s *Sweep) Next(c *Copy, now time.Duration) Step {
	switch {
	case c.State == Settled, c.State == Held && now < c.Due:
		return None
	case s.asksPeers(c) && now >= c.PeerFetched+s.askEvery():
		return PeerFetch
	case now < c.Fetched+s.pause(c):
		return None
	case s.Leaf && s.awaitsParentsSweep(c):
		return Renew
	case s.Leaf, c.State == Changed, s.LoadsAtOnce(c):
		return Fetch
	case c.State == Held && now < s.turn(c):
		return None
	}
	return Renew
}

// LoadsAtOnce reports whether a name is missing, and need not wait for the budget.
func (s *Sweep) LoadsAtOnce(c *Copy) bool {
	first := s.Allowance > 0 && c.InVain == 0
	return c.State == Missing && (c.Pinned || first)
}

// awaitsParentsSweep reports whether the parent had no copy of a name, which it may lack for hours.
func (s *Sweep) awaitsParentsSweep(c *Copy) bool {
	return s.Spares > 0 && c.State == Missing && c.InVain > 0
}

func (s *Sweep) asksPeers(c *Copy) bool {
	if !s.Peers || c.Pinned || c.State == Changed {
		return false
	}
	return c.Foreign || c.State == Missing
}

// askEvery returns the pause between two questions to another node, whose copy may be as old.
func (s *Sweep) askEvery() time.Duration {
	if s.Spares == 0 {
		return s.Rest / 2
	}
	return max(s.Rest, time.Duration(s.Spares)*AskPerName)
}

// pause returns how long a name is left alone after a fetch.
func (s *Sweep) pause(c *Copy) time.Duration {
	inVain := c.InVain
	switch {
	case c.State == Held && s.Leaf:
		return s.askEvery()
	case c.State == Held, c.State == Doubted && !s.Leaf:
		return s.Rest
	case c.State != Missing: // another change may have overtaken the fetch
		inVain--
	}
	if inVain <= 0 {
		return 0
	}
	return retry.Backoff{Min: s.Look, Max: max(s.Rest, s.askEvery())}.After(inVain)
}

// turn returns when this node renews a copy. The owner has a head start, and sends its result.
func (s *Sweep) turn(c *Copy) time.Duration {
	if c.Wanted && c.State == Missing && c.InVain == 0 {
		return math.MinInt64
	}
	at := max(c.Due, c.Fetched) // a name that always fails must not stay in front
	if c.Foreign {
		at += s.Rest / 2
	}
	return at
}

// Sort puts the copies that wait for the budget in their order: those that clients have missed,
// then those that were never fetched, and then the oldest.
func (s *Sweep) Sort(list []Copy) {
	slices.SortStableFunc(list, func(a, b Copy) int { return cmp.Compare(s.turn(&a), s.turn(&b)) })
}
