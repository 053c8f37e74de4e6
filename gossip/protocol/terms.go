package protocol

// The lease of leaves by default, and the limits of that setting.
const (
	DefaultLease = 15 * Second
	LeastLease   = 5 * Second // longer than fenceAfter
	MostLease    = 300 * Second
)

// Terms are what a member shows the others of the lease of leaves. A member that shows
// none counts with [DefaultLease].
type Terms struct {
	Offer Time // the longest lease that it lets others grant
	Hold  Time // the longest that may still run on its offers, or on those of earlier members
}

func (t Terms) orDefault() Terms {
	if t == (Terms{}) {
		return Terms{DefaultLease, DefaultLease}
	}
	return t
}

// A Standing says what a member may promise to leaves.
type Standing struct {
	Synced bool // otherwise the rest is not set
	Alone  bool // it is a majority by itself, so Age stays 0
	Age    Time // it has every record that a majority had so long ago
	Lease  Time // the shortest offer of a majority, or less
	Hold   Time // the longest hold of a majority, or more
}

// SetTerms sets what later states show. The hold must cover [Core.Inherited].
func (c *Core) SetTerms(t Terms) { c.terms, c.inherited = t, 0 }

// Inherited returns the longest hold that this node has taken over since the last call of
// [Core.SetTerms], or 0. The caller must show at least that hold, for as long as the hold.
func (c *Core) Inherited() Time { return c.inherited }

// inheritHolds is called before the members change. A later majority may share no member with
// the one that granted a lease, so each node takes over the holds of the present members.
func (c *Core) inheritHolds() {
	if c.terms == (Terms{}) {
		return
	}
	for id, n := range c.nodes {
		if m, known := c.members[id]; known && !m.Out && n.life != 0 {
			c.inherited = max(c.inherited, n.terms.orDefault().Hold)
		}
	}
	c.terms.Hold = max(c.terms.Hold, c.inherited)
}

// Standing returns the node's standing at a time that is not before the last step.
func (c *Core) Standing(now Time) Standing {
	if c.synced <= now || c.ended {
		return Standing{}
	}
	own := c.terms.orDefault()
	s := Standing{Synced: true, Alone: c.synced == Forever, Lease: own.Offer, Hold: own.Hold}
	if !s.Alone {
		s.Age = now - (c.synced - reachWindow)
	}
	for _, n := range c.currentRoster().others {
		if n.reached == 0 {
			continue
		}
		// The holds of a majority would be enough, but a wait should not get shorter while a member is away.
		t := n.terms.orDefault()
		if s.Hold = max(s.Hold, t.Hold); n.reached+reachWindow > now {
			s.Lease = min(s.Lease, t.Offer)
		}
	}
	return s
}
