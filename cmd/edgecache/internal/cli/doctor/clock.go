package doctor

import (
	"slices"
	"sync"
	"time"
)

// An Offsets collects how far other machines' clocks are from this one, as the
// header Date of their answers says.
type Offsets struct {
	mu sync.Mutex // protects by
	by map[string]time.Duration
}

// Note notes the date of an answer. The request was sent at one time, and the
// answer came at the other.
func (o *Offsets) Note(who string, sent, came, date time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.by == nil {
		o.by = map[string]time.Duration{}
	}
	o.by[who] = offset(sent, came, date)
}

// offset returns how far a clock is ahead at least. The header has whole seconds,
// so the clock showed something between date and the second after it, at some
// time between both ends of the request.
func offset(sent, came, date time.Time) time.Duration {
	switch {
	case date.After(came):
		return date.Sub(came)
	case date.Add(time.Second).Before(sent):
		return date.Add(time.Second).Sub(sent)
	}
	return 0
}

// tolerated is how far clocks may differ without a finding.
const tolerated = 5 * time.Second

// Look compares this machine's clock with the others, and asks the kernel
// whether anything keeps it right.
func (o *Offsets) Look(n *Notes) {
	const mend = "keep the clock right: `timedatectl set-ntp true`, or run chrony; timedatectl shows how it is"
	synchronised, known := kernelClock()
	switch {
	case known && synchronised:
		n.Saw("synchronised, says the kernel")
	case known:
		n.Doubt(mend, "the kernel does not know of anything that keeps the clock right")
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	var far []time.Duration
	for who, by := range o.by {
		if far = append(far, by.Abs()); by.Abs() > tolerated {
			where := "behind"
			if by < 0 {
				where = "ahead of"
			}
			n.Wrong(mend, "this machine's clock is at least %s %s that of %s", by.Abs().Round(time.Second), where, who)
		}
	}
	if len(far) > 0 && slices.Max(far) <= tolerated {
		n.Saw("at most %s from %d others", (slices.Max(far) + time.Second).Round(time.Second), len(far))
	}
}
