package traffic

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Window is how long a read stays in the sample.
	Window = time.Hour
	// SampleSize is how many reads are kept for each source. A share that is
	// estimated from them has a standard error below two points.
	SampleSize = 1024

	usualName = 160 // bytes; a slot grows for a longer name
	maxName   = 1024
)

// A Read is a request in the sample.
type Read struct {
	Request
	Weight uint64 // how many reads it stands for
	At     time.Time
}

// A sample deals reads to its slots in turn. The nth read of a slot replaces the one in it with
// the chance 1/n, and the slot weighs n. Every read so has the expected weight 1. Emptying
// a slot whose read is too old does not change that for the others.
type sample struct {
	next  atomic.Uint64
	slots [SampleSize]slot
}

type slot struct {
	weight atomic.Uint64

	mu      sync.Mutex // protects the fields below; no request waits for it
	request Request    // without Source and Name, which may lie in a server's buffer
	at      time.Time  // zero: the slot is empty
	name    []byte
	room    [usualName]byte
}

func (s *sample) add(r *Request) {
	to := &s.slots[s.next.Add(1)%SampleSize]
	chosen := rand.Uint64N(to.weight.Add(1)) == 0
	if !chosen || !to.mu.TryLock() {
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

// expire empties the slots whose reads have left the window.
func (s *sample) expire(now time.Time) {
	for i := range s.slots {
		one := &s.slots[i]
		if one.weight.Load() == 0 {
			continue
		}
		one.mu.Lock()
		if !one.at.IsZero() && now.Sub(one.at) > Window {
			clear(one.name[:cap(one.name)])
			one.at = time.Time{}
			one.weight.Store(0)
		}
		one.mu.Unlock()
	}
}

func (s *sample) reads(source string) (list []Read) {
	for i := range s.slots {
		one := &s.slots[i]
		if one.weight.Load() == 0 {
			continue
		}
		one.mu.Lock()
		read := Read{Request: one.request, Weight: one.weight.Load(), At: one.at}
		read.Source, read.Name = source, string(one.name)
		one.mu.Unlock()
		if !read.At.IsZero() {
			list = append(list, read)
		}
	}
	return list
}
