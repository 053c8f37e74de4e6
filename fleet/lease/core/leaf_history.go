package core

import (
	"slices"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A Cause says why a leaf invalidates everything.
type Cause uint8

// These are the causes.
const (
	// Gap: the parent cannot send all records that the leaf lacks.
	Gap Cause = iota
	// UnknownHistory: the members lack records that the leaf has. If they have lost these, they
	// may also have lost records that the leaf has never got.
	UnknownHistory
	// Lapse: the leaf comes back after its lease has ended. If the members were restored
	// meanwhile to the very marks that the leaf has, nothing else would show that.
	Lapse
)

// splitAhead tells the records that the parent lacks from those that are in the sum to adopt.
func (w Welcome) splitAhead() (ahead, folded set) {
	ahead, folded = setOf(w.Ahead), set{}
	if w.Adopt == nil || w.Adopt.Folded == 0 {
		return ahead, folded
	}
	for _, p := range w.Ledger {
		records := ahead[p.EpochID]
		rest := records.Minus(p.Known)
		if known := records.Minus(rest); len(known) > 0 {
			folded[p.EpochID] = known
		}
		if ahead[p.EpochID] = rest; len(rest) == 0 {
			delete(ahead, p.EpochID)
		}
	}
	return ahead, folded
}

// sharesNothing reports whether the parent that sends a welcome has none of a leaf's records.
func sharesNothing(leaf Marks, w Welcome) bool {
	sameFolds := w.Adopt != nil && w.Adopt.Folded != 0 && w.Adopt.Folded == leaf.Folded
	if len(leaf.List) == 0 || sameFolds {
		return false
	}
	if w.Adopt != nil && w.Adopt.Scope != leaf.Scope { // then it has all marks of the parent
		theirs := setOf(w.Adopt.List)
		return !slices.ContainsFunc(leaf.List, func(m Mark) bool { return len(theirs[m.EpochID]) > 0 })
	}
	ahead, _ := w.splitAhead()
	return !slices.ContainsFunc(leaf.List, func(m Mark) bool { return !ahead[m.EpochID].Covers(m.Has) })
}

// endLapse has all entries verified before a grant makes them fresh again, see [Lapse]. The leases
// of this leaf's own leaves have ended too, and these do the same after their next welcome.
func (l *Leaf) endLapse(now time.Duration, g Grant) {
	if g.Left == 0 || !l.rejoined {
		return
	}
	if l.rejoined = false; now >= l.standing.Until {
		l.host.Raise(registry.ModeVerify, Lapse)
		l.again(registry.ModeNone)
	}
}
