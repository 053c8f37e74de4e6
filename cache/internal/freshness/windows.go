package freshness

import (
	"time"

	"github.com/edgecache/edgecache/registry"
)

// Windows are the ages up to which an entry is in each state, if nothing else
// speaks against it.
type Windows struct {
	Fresh      time.Duration
	Revalidate time.Duration // stale up to this age
	Serve      time.Duration // a fallback up to this age
	OnError    time.Duration // the registry forbids older answers while it fails; 0: it does not
	Ends       time.Duration // the value expires at this age, and is a fallback at best from then on; 0: it does not
}

// Ended reports whether the value has expired in its registry at this age.
func (w *Windows) Ended(age time.Duration) bool { return w.Ends > 0 && age > w.Ends }

// extend keeps an entry fresh at least up to an age, and moves the later windows along.
func (w *Windows) extend(age time.Duration) {
	more := max(age-w.Fresh, 0)
	w.Fresh, w.Revalidate = w.Fresh+more, w.Revalidate+more
	w.Serve = max(w.Serve, w.Revalidate)
	if w.OnError > 0 {
		w.OnError += more
	}
}

// Left returns how much longer the registry allows a client to use an answer with
// this verdict, if the registry limits that. A client cannot tell whether the
// registry works, so a value that has expired gets no more time.
func (w *Windows) Left(v Verdict) (left time.Duration, limited bool) {
	switch {
	case w.Ends > 0:
		return max(w.Ends-v.Age, 0), true
	case w.OnError > 0:
		return max(w.OnError-v.Age, v.TTL, 0), true
	}
	return 0, false
}

// A Basis has the facts from which the windows of an entry follow.
type Basis struct {
	Directives  *registry.Freshness // what the answer asks of caches; nil: it says that there is no such name
	Relay       *Relay              // nil: no cache in between has called the answer fresh
	Jitter      float64             // the share by which its TTL is shorter
	Unfollowed  bool                // its watch or feed has been down since it was fetched
	Spare       bool                // it is only kept for an outage, and may have missed a change that a name in use would not
	Provisional bool                // the registry repeated it after an invalidation
	Cutoff      time.Duration       // a leaf has lost the parent's pushes, and trusts it up to this age; 0: it has not
}

// A Relay is what a cache between this node and the registry has said of an answer.
type Relay struct {
	// A parent sets all windows of its leaf. Another cache sets only Fresh, or none.
	Windows
	Parent  bool
	Watched bool          // the answer is from the last poll of a watch, which counts as live up to the age Fresh
	Age     time.Duration // of the answer when it came

	Settled time.Duration // only of a parent, see [Policy.Settled]
}

// Restore returns a relay with which an entry that has the windows w is fresh up to
// an age. It stands in for one of which only that age was kept.
func Restore(w Windows, fresh time.Duration, parent bool) *Relay {
	if !parent {
		return &Relay{Windows: Windows{Fresh: fresh}, Age: max(fresh-w.Fresh, 0)}
	}
	w.extend(fresh)
	w.Fresh = fresh
	return &Relay{Windows: w, Parent: true}
}

// provisionalTTL is short, because the answer may come from a server that lags behind.
const provisionalTTL = time.Second

// ProvisionalAfar returns the age up to which a leaf calls a provisional answer fresh. It must last for
// the way down, and for that of its renewal. The member's own rechecks go on, and it pushes a change.
func ProvisionalAfar(travel, settled time.Duration) time.Duration {
	return min(provisionalTTL+2*travel, settled)
}

// Settled returns the age up to which a provisional answer would otherwise be fresh, and 0 for any other.
func (p *Policy) Settled(b Basis) time.Duration {
	var settled time.Duration
	switch {
	case b.Provisional:
		b.Provisional = false
		settled = p.Windows(b).Fresh
	case b.Relay != nil && b.Relay.Settled > 0:
		relay := *b.Relay
		relay.Fresh, b.Relay = relay.Settled, &relay
		settled = p.Windows(b).Fresh
	}
	return settled
}
