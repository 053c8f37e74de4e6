package cache

import (
	"cmp"
	"sync"
)

// A leaf loads between so many names of one registry at the same time.
const leafParallel, mostLeafParallel = 64, 256

// warmSlots bound the fetches that warm a registry. A leaf allows one more after each prompt answer,
// so that a long link is used, and one fewer after each answer that had to queue, because a client
// that wants one of these names waits behind them.
type warmSlots struct {
	least, most int

	mu           sync.Mutex // protects the fields below
	freed        sync.Cond
	taken, limit int
	wanted       bool // names have waited for a slot since the last reset
	narrowed     int  // so many further fetches run alone
}

func newWarmSlots(u *upstream) *warmSlots {
	least := cmp.Or(u.can.Parallel, perRegistry)
	if u.Rate > 0 && !u.can.Local { // so that lists and refreshes wait no longer than a second behind them
		least = min(least, max(int(u.Rate), 1))
	}
	s := &warmSlots{least: least, most: least, limit: least}
	if s.freed.L = &s.mu; u.heir != nil {
		s.most = mostLeafParallel
	}
	return s
}

func (s *warmSlots) take() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.taken >= s.limit || s.narrowed > 0 && s.taken > 0 {
		s.wanted = true
		s.freed.Wait()
	}
	s.taken++
	s.narrowed = max(s.narrowed-1, 0)
}

// narrow is called after a lookup in a shared download. Those wait only for the processor, so
// many at a time would gain nothing, and would hold up the lookups of clients.
func (s *warmSlots) narrow() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.narrowed = s.least
}

// give returns a slot, and reports whether all are free.
func (s *warmSlots) give(prompt bool) (idle bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if prompt && s.wanted {
		s.limit = min(s.limit+1, s.most)
	} else {
		s.limit = max(s.limit-1, s.least)
	}
	s.taken--
	s.freed.Signal()
	return s.taken == 0
}

// reset is called when no name waits. The next records may be larger.
func (s *warmSlots) reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.limit, s.wanted = s.least, false
}
