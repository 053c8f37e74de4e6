package stranger

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"sync"

	"github.com/edgecache/edgecache/internal/mirror"
)

// The allowance counts in calls of visitors. Each kind of visit may spend it up to its own bound, so
// that a crawler leaves some for the pages that people read, and those leave some for ending a wrong copy.
const (
	price = 10 // of one visit

	forFirstViews = 300 * price
	forLaterViews = 400 * price
	forChanges    = 450 * price
	forRefusals   = 500 * price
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
	seen := l.urls.of(digest(name))
	most := seen.bound(c.Cause)
	seen.add(c.Visitor)
	l.spent = max(l.spent-max(c.Earned, -forRefusals), 0)
	switch {
	case c.Cause == mirror.CauseUnsafeView && !seen.several:
		return mirror.NeedsVisitors
	case l.spent+price > most:
		return mirror.NeedsAllowance
	}
	l.spent += price
	return mirror.Granted
}

// visitors are those of one URL.
type visitors struct {
	first   int // 0: none
	several bool
}

// add reports whether a visitor is the second one.
func (vs *visitors) add(visitor int) bool {
	vs.first = cmp.Or(vs.first, visitor)
	isSecond := !vs.several && visitor != 0 && visitor != vs.first
	vs.several = vs.several || isSecond
	return isSecond
}

// bound returns how much of the allowance may be spent after a further visit to the URL.
func (vs *visitors) bound(cause mirror.Cause) int {
	switch {
	case cause == mirror.CauseRefusal:
		return forRefusals
	case cause == mirror.CauseChange:
		return forChanges
	case vs.first != 0:
		return forLaterViews
	}
	return forFirstViews
}

// Visitor returns [mirror.Claim.Visitor], which is the same on all nodes. It has 16 bits and differs for each URL, so it
// neither tells an address nor links two views. If two visitors collide, the URL only needs a third.
func Visitor(target, traits string) int { return 1 + int(uint16(digest(target+" "+traits))) }

func digest(text string) uint64 {
	sum := sha256.Sum256([]byte(text))
	return binary.BigEndian.Uint64(sum[:])
}
