// Package eviction gives responses their eviction priority, the order in which they leave a full disk. It has no clock.
//
// The facts of a copy give its [Tier]. Within a tier, the copy that was used longest ago goes first. On a lone
// node each copy is a last one, so the order is: what no entry needs, what cannot be served, and then the least recently used.
package eviction

import "time"

const (
	// InUseFor is how long a response counts as in use after a client has read it, or the origin has confirmed it.
	InUseFor = 24 * time.Hour
	// MuchReads is the number of reads from which a response is much read. Chance alone brings one or two.
	MuchReads = 3
	// MuchReadFor is how long it stays that without a further read. Its replicas hear of reads about once an hour.
	MuchReadFor = 3 * time.Hour
)

// Facts are what a node knows of its copy of a response.
type Facts struct {
	Used     time.Time // on any member
	Ends     time.Time // from then on it is too old to be served; zero: not known
	MuchRead bool      // on some member, when it was used
	Role     Role
	Orphaned bool // its entry has got another body, or was never stored
}

// A Role says how much the cluster relies on a copy.
type Role uint8

// The roles of a copy.
const (
	LastCopy   Role = iota // no member of higher rank is known to have the response
	SecondCopy             // the first replica has it, and this member is the second
	ExtraCopy              // a replica has it, and this member is none
	SentCopy               // it was sent to a replica, which has yet to confirm that
)

// A Tier is a group of copies with the same priority.
type Tier uint8

// The tiers. [Next] says in which order the last three go.
const (
	Orphaned  Tier = iota
	Dead           // it cannot be served
	Forgotten      // it is not in use
	Extra
	Second
	Sent
	Last
	MuchReadSecond // or an extra one
	MuchReadLast

	Tiers = iota // their number
)

// Tier returns the tier of a copy at some time.
func (f Facts) Tier(now time.Time) Tier {
	idle := now.Sub(f.Used)
	muchRead := f.MuchRead && idle < MuchReadFor
	switch {
	case f.Orphaned:
		return Orphaned
	case !f.Ends.IsZero() && now.After(f.Ends):
		return Dead
	case idle > InUseFor:
		return Forgotten
	case muchRead && (f.Role == LastCopy || f.Role == SentCopy):
		return MuchReadLast
	case muchRead:
		return MuchReadSecond
	case f.Role == ExtraCopy:
		return Extra
	case f.Role == SecondCopy:
		return Second
	case f.Role == SentCopy:
		return Sent
	}
	return Last
}

// A Shelf sums up the copies of one tier.
type Shelf struct {
	Bytes  int64
	Oldest time.Time // the use of the one that goes first
}

// Next returns the tier that loses a copy next, unless all are empty.
//
// Much-read responses outrank the others as long as they take at most half of the room. Beyond that they lose their
// second copies, and then their privilege. Otherwise they would keep out whatever is about to become much read.
func Next(shelves *[Tiers]Shelf) (_ Tier, ok bool) {
	for t := Orphaned; t < Last; t++ {
		if shelves[t].Bytes > 0 {
			return t, true
		}
	}
	plain, second, last := shelves[Last], shelves[MuchReadSecond], shelves[MuchReadLast]
	switch {
	case second.Bytes+last.Bytes <= plain.Bytes:
		return Last, plain.Bytes > 0
	case second.Bytes > 0:
		return MuchReadSecond, true
	case plain.Bytes > 0 && plain.Oldest.Before(last.Oldest):
		return Last, true
	}
	return MuchReadLast, true
}

// Yielding returns the bytes of the copies that have a lower priority than one which was used at some time, and belongs
// to a tier up to Last. Last copies in use are never among them: to move one must not cost another.
func Yielding(shelves *[Tiers]Shelf, to Tier, used time.Time) (bytes int64) {
	for t := Orphaned; t <= min(to, Second); t++ {
		if t < to || shelves[t].Oldest.Before(used) {
			bytes += shelves[t].Bytes
		}
	}
	return bytes
}
