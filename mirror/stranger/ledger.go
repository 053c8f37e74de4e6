package stranger

import (
	"sync"
	"time"

	"github.com/edgecache/edgecache/mirror"
)

// The allowance counts in calls of visitors. Views may spend only a part of it, and leave the rest for ending a wrong copy.
const (
	price = 10 // of one visit

	forDifferences = 200 * price
	forViews       = 400 * price
	forChanges     = 500 * price
)

var allowances = map[mirror.Cause]int{mirror.CauseDifference: forDifferences, mirror.CauseView: forViews, mirror.CauseChange: forChanges}

// A Ledger has the allowance of a mirror, for all nodes of a cluster. Each second counts as a call too, because on
// a quiet site most views are the first of their page. Its zero value is ready, and it is safe for concurrent use.
type Ledger struct {
	mu      sync.Mutex // protects the fields below
	spent   int
	settled int64 // the Unix time of the last claim
}

// Grant answers a claim, and takes the price of a visit if it allows one.
func (l *Ledger) Grant(c mirror.Claim) mirror.Grant {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now().Unix()
	earned := int(min(max(now-l.settled, 0), forChanges)) + max(c.Earned, -forChanges)
	l.spent, l.settled = max(l.spent-earned, 0), now
	if l.spent+price > allowances[c.Cause] {
		return mirror.NeedsAllowance
	}
	l.spent += price
	return mirror.Granted
}
