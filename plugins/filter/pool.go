package filter

import (
	"sync"
	"sync/atomic"

	"github.com/edgecache/edgecache/plugins/guest"
)

// A pool has the instances of a generation. It has a fixed number of places,
// one for each instance.
type pool struct {
	places []place

	mu   sync.Mutex // protects the field below
	free []int      // the places without an instance
}

// A place has one instance of the pool. A single word tells whether the
// instance is idle, and counts its calls. Each change of memory that processors
// share takes about a tenth of a call's time, so one change must do for both.
type place struct {
	word     atomic.Uint64 // the lowest bit: the instance is idle; the others: how many calls have ended
	instance *instance     // belongs to the goroutine that took it; nobody changes it while it is idle
	_        [48]byte      // so that each place has a cache line of its own
}

func newPool(places int) *pool {
	p := &pool{places: make([]place, places), free: make([]int, places)}
	for at := range p.free {
		p.free[at] = places - 1 - at
	}
	return p
}

// take returns an idle instance, or nil. It begins with the place that belongs
// to the processor on which it runs. So goroutines on different processors
// seldom get in each other's way.
func (p *pool) take() *instance {
	n := len(p.places)
	at := guest.Processor()
	if at >= n { // this is rare, because by default there are four places for each processor
		at %= n
	}
	for range n {
		if i := p.takeFrom(at); i != nil {
			return i
		}
		if at++; at == n {
			at = 0
		}
	}
	return nil
}

// takeFrom returns the instance at a place, or nil if none is idle there.
func (p *pool) takeFrom(at int) *instance {
	place := &p.places[at]
	if word := place.word.Load(); word&1 != 0 && place.word.CompareAndSwap(word, word-1) {
		return place.instance
	}
	return nil
}

// put makes an instance idle after a call.
func (p *pool) put(i *instance) {
	p.places[i.at].word.Store(2*(i.before+i.Calls) + 1)
}

// room reserves a place for an instance that is about to start. It returns
// false if all places are taken.
func (p *pool) room() (at int, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.free) == 0 {
		return 0, false
	}
	at, p.free = p.free[len(p.free)-1], p.free[:len(p.free)-1]
	return at, true
}

// settle puts an instance at its place. The caller still has the instance for
// itself.
func (p *pool) settle(i *instance, at int) {
	i.at, i.before = at, p.places[at].word.Load()>>1
	p.places[at].instance = i
}

// replace gives the place of an instance to another one, which the caller has for
// itself.
func (p *pool) replace(old, fresh *instance) {
	p.places[old.at].word.Store(2 * (old.before + old.Calls))
	p.settle(fresh, old.at)
}

// leave frees a place. It may never have had an instance.
func (p *pool) leave(at int) {
	place := &p.places[at]
	if i := place.instance; i != nil {
		place.word.Store(2 * (i.before + i.Calls))
		place.instance = nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = append(p.free, at)
}

// count returns how many instances there are, idle or not.
func (p *pool) count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.places) - len(p.free)
}

// Calls returns how many calls have ended.
func (p *pool) Calls() (n uint64) {
	for at := range p.places {
		n += p.places[at].word.Load() >> 1
	}
	return n
}
