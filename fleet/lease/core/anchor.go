package core

import "time"

// driftShare is the share of a duration by which the clocks of two nodes may differ.
// The members assume the same of each other.
const driftShare = 20

// An Anchor relates two clocks: when the parent's showed Came, the leaf's had passed Sent.
// With it a parent tells a leaf when a record was confirmed, so that the record's age
// includes the time on the way.
type Anchor struct{ Sent, Came time.Duration }

// ToLeaf returns when a record was confirmed by the leaf's clock, and which part of its age
// other clocks than the leaf's have measured. The arguments say the same of the parent.
//
// An age is never lower than what the slowest clock would have measured. The parent's clock
// may run faster, so its time since Came counts for less. That includes the time until it
// got the record: a part of the age that a slow clock has measured must not be counted back
// on a fast one.
func (a Anchor) ToLeaf(confirmed, carried time.Duration) (_, _ time.Duration) {
	d := max(confirmed+carried-a.Came, 0)
	carried = a.Came + d - confirmed
	return a.Sent + d - d/driftShare - carried, carried
}

// ToParent returns a time of the parent that ToLeaf turns into t or later, for a record that the
// parent had by Came, or that was confirmed since. t is before Sent.
func (a Anchor) ToParent(t time.Duration) time.Duration {
	if t = a.Came - max(a.Sent-t, 0); t == 0 { // which would mean no time at all
		return 1
	}
	return t
}
