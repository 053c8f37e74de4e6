package traffic

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/seeded"
)

const (
	// Window is how long a read stays in the sample.
	Window = time.Hour
	// Recent is the longest time before the last read in which the sample is dense.
	Recent = 15 * time.Minute
	// SampleSize is how many reads of the present period are kept for each source, and how many of
	// all earlier ones. A share that is estimated from them has a standard error below two points.
	SampleSize = 1024
	othersSize = 64

	recentPeriods = 3
	recentDensity = 4 // a recent period keeps so many times more reads than an older one

	usualName = 160 // bytes; a slot grows for a longer name
	maxName   = 1024
)

// RecentAfter returns the time in which a sample of that age is dense, and a forecast looks back.
// The earlier three quarters are what has filled the cache.
func RecentAfter(age time.Duration) time.Duration { return min(age/4, Recent) }

// A Read is a request in the sample.
type Read struct {
	Request
	Weight uint64 // how many requests it stands for
	At     time.Time
}

// A sample is stratified by periods of time, so that a burst does not displace the reads of quiet
// minutes. Within the present period, it deals requests to its slots in turn. The nth request of a
// slot replaces the one in it with the chance 1/n, and the slot weighs n. Every request so has the
// expected weight 1, and keeps that when an earlier period is thinned.
type sample struct {
	began  time.Time
	next   atomic.Uint64
	random seeded.Source
	slots  []slot // a power of two
	// weights has those of the slots. Most requests touch nothing else, and so few bytes stay in the processor's cache.
	weights []atomic.Uint64

	mu      sync.Mutex // protects the fields below; no request takes it
	opened  time.Time  // the present period
	periods [][]Read   // the earlier ones, each in the order of time; none is empty
	expired uint64     // the weight that has left the window
}

type slot struct {
	mu      sync.Mutex // protects the fields below; no request waits for it
	request Request    // without Source and Name, which may lie in a server's buffer
	at      time.Time  // zero: the slot is empty
	name    []byte
	room    [usualName]byte
}

func newSample(size int) *sample {
	now := time.Now()
	return &sample{began: now, opened: now, slots: make([]slot, size), weights: make([]atomic.Uint64, size)}
}

func (s *sample) add(r *Request, describe func()) {
	i := s.next.Add(1) & uint64(len(s.slots)-1)
	if chosen := s.random.Below(s.weights[i].Add(1)) == 0; !chosen {
		return
	}
	to := &s.slots[i]
	if describe != nil {
		describe()
	}
	if !to.mu.TryLock() {
		return
	}
	defer to.mu.Unlock()
	if to.name == nil {
		to.name = to.room[:]
	}
	to.name = append(to.name[:0], r.Name[:min(len(r.Name), maxName)]...)
	to.request, to.at = *r, time.Now()
	to.request.Source, to.request.Name = "", ""
}

// present returns the reads of the present period, and empties the slots if the period ends.
func (s *sample) present(ends bool) (list []Read) {
	for i := range s.slots {
		one, weight := &s.slots[i], &s.weights[i]
		if weight.Load() == 0 {
			continue
		}
		one.mu.Lock()
		read := Read{Request: one.request, Weight: weight.Load(), At: one.at}
		read.Name = string(one.name)
		if ends {
			clear(one.name[:cap(one.name)])
			one.request, one.at, read.Weight = Request{}, time.Time{}, weight.Swap(0)
		}
		one.mu.Unlock()
		if !read.At.IsZero() {
			list = append(list, read)
		}
	}
	return list
}

// all returns the reads of all periods, and the weight of those that have expired.
func (s *sample) all(source string) (list []Read, expired uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	list = append(slices.Concat(s.periods...), s.present(false)...)
	for i := range list {
		list[i].Source = source
		list[i].resolveScans()
	}
	return list, s.expired
}

func (s *sample) expire(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.opened) >= RecentAfter(now.Sub(s.began))/recentPeriods {
		s.opened = now
		if reads := s.present(true); reads != nil {
			slices.SortFunc(reads, byTime)
			s.periods = append(s.periods, reads)
			s.thinLocked()
		}
	}
	for len(s.periods) > 0 && now.Sub(s.periods[0][0].At) > Window {
		oldest := s.periods[0]
		s.expired += oldest[0].Weight
		if oldest[0], s.periods[0] = (Read{}), oldest[1:]; len(oldest) == 1 {
			s.periods = slices.Delete(s.periods, 0, 1)
		}
	}
}

// thinLocked halves the densest of the earlier periods, until together they are no larger than the present one.
func (s *sample) thinLocked() {
	endOf := func(reads []Read) time.Time { return reads[len(reads)-1].At }
	last := endOf(s.periods[len(s.periods)-1])
	recent := RecentAfter(last.Sub(s.began))
	for {
		var total, densest, most int
		for i, reads := range s.periods {
			density := len(reads) - 1 // one read cannot be halved
			if last.Sub(endOf(reads)) >= recent {
				density *= recentDensity
			}
			if total += len(reads); density > most {
				densest, most = i, density
			}
		}
		if total <= len(s.slots) {
			return
		}
		s.periods[densest] = s.halved(s.periods[densest])
	}
}

// halved keeps one of each two neighbours, with a chance in proportion to its weight, and gives it the weight of both.
// Neighbours have the same outcome where they can, so the share of misses is not left to chance.
func (s *sample) halved(reads []Read) []Read {
	slices.SortStableFunc(reads, func(a, b Read) int { return cmp.Compare(a.Outcome, b.Outcome) })
	kept := make([]Read, 0, (len(reads)+1)/2)
	for pair := range slices.Chunk(reads, 2) {
		one := pair[0]
		if len(pair) == 2 {
			both := one.Weight + pair[1].Weight
			if s.random.Below(both) >= one.Weight {
				one = pair[1]
			}
			one.Weight = both
		}
		kept = append(kept, one)
	}
	slices.SortFunc(kept, byTime)
	return kept
}

func byTime(a, b Read) int { return a.At.Compare(b.At) }
