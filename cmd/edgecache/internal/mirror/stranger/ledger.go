package stranger

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"sync"

	"github.com/edgecache/edgecache/internal/mirror"
)

// The allowance counts in calls of visitors. Views may spend only a part of it, and leave the rest for ending a wrong copy.
const (
	price = 10 // of one visit

	forViews   = 400 * price
	forChanges = 500 * price
)

// A Ledger has the allowance of a mirror, and counts the visitors of its URLs, for all nodes of
// a cluster. Its zero value is ready, and it is safe for concurrent use.
type Ledger struct {
	mu    sync.Mutex // protects the fields below
	urls  notes[visitors]
	spent int
}

// Grant answers the claim for a name, and takes the price of a visit if it allows one.
func (l *Ledger) Grant(name string, c mirror.Claim) mirror.Grant {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.spent = max(l.spent-max(c.Earned, -forChanges), 0)
	if c.Cause == mirror.CauseUnsafeView {
		seen := l.urls.of(digest(name))
		if seen.add(c.Visitor); c.Visitor == 0 || seen.count() < max(c.Needs, int(twoVisitors)) {
			return mirror.NeedsVisitors
		}
	}
	if l.spent+price > allowanceFor(c.Cause) {
		return mirror.NeedsAllowance
	}
	l.spent += price
	return mirror.Granted
}

func allowanceFor(cause mirror.Cause) int {
	if cause == mirror.CauseChange || cause == mirror.CauseRefusal {
		return forChanges
	}
	return forViews
}

// visitors are the first ones of a URL. 0 means none.
type visitors [threeAddresses]int

// add reports whether it has added the visitor.
func (vs *visitors) add(visitor int) bool {
	isNew := vs.isNew(visitor)
	if isNew {
		vs[vs.count()] = visitor
	}
	return isNew
}

func (vs *visitors) isNew(visitor int) bool {
	return vs.count() < len(vs) && !slices.Contains(vs[:], visitor)
}

func (vs *visitors) count() int {
	if n := slices.Index(vs[:], 0); n >= 0 {
		return n
	}
	return len(vs)
}

// Visitor returns [mirror.Claim.Visitor], which is the same on all nodes. It has 16 bits and differs for each URL, so it
// neither tells an address nor links two views. If two visitors collide, the URL only needs a further one.
func Visitor(target, traits string) int { return 1 + int(uint16(digest(target+" "+traits))) }

func digest(text string) uint64 {
	sum := sha256.Sum256([]byte(text))
	return binary.BigEndian.Uint64(sum[:])
}
