package simulator

import (
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
)

// A rollWait is a caller that returns as soon as the roll calls of all members allow it. What a real
// member must infer of earlier processes, the simulator knows.
type rollWait struct {
	*record
	calls [3]uint64
	lives [3]int
	until time.Duration // when the lease has made it needless
}

func (s *sim) pollRoll(w *rollWait) {
	if s.now > w.until {
		return
	}
	var tallies []core.Tally
	for i, m := range s.members {
		if !m.up || !w.has[i] {
			continue
		}
		if w.calls[i] == 0 || w.lives[i] != m.life {
			w.calls[i], w.lives[i] = m.parent.CallRoll(), m.life
			m.flush()
		}
		if s.now > m.haltedAt+s.truth.longest || m.haltedAt == 0 {
			tallies = append(tallies, m.parent.Tally(m.clock(), w.calls[i]))
		}
	}
	if len(tallies) == len(s.members) && core.Left(tallies...) == 0 {
		s.Confirmed++
		s.truth.fallDue(w.inv)
		return
	}
	s.after(s.upto(time.Second/2), func() { s.pollRoll(w) })
}
