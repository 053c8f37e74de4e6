package traffic

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Counts are numbers of requests by outcome.
type Counts [outcomes]uint64

// ByName returns the counts by the names of their outcomes.
func (c Counts) ByName() map[string]uint64 {
	named := make(map[string]uint64, len(c))
	for o := None + 1; o < outcomes; o++ {
		named[o.String()] = c[o]
	}
	return named
}

func (c *Counts) add(more Counts) {
	for o, n := range more {
		c[o] += n
	}
}

// A Ledger has the requests of a node. It is safe for concurrent use.
type Ledger struct {
	accounts atomic.Pointer[map[string]*account] // by source; always has ""
	adding   sync.Mutex                          // protects changes of accounts
}

type account struct {
	requests [outcomes]atomic.Uint64
	sample   atomic.Pointer[sample] // nil until the first read
}

func (a *account) counts() (c Counts) {
	for o := range c {
		c[o] = a.requests[o].Load()
	}
	return c
}

// NewLedger returns a ledger for these sources.
func NewLedger(sources ...string) *Ledger {
	l := &Ledger{}
	l.accounts.Store(&map[string]*account{"": {}})
	l.Add(sources...)
	return l
}

// Add makes sources known. Requests for any other count for the source "", so clients cannot make the
// ledger grow. A source stays when a reload removes it, so that the total never falls.
func (l *Ledger) Add(sources ...string) {
	l.adding.Lock()
	defer l.adding.Unlock()
	accounts := maps.Clone(*l.accounts.Load())
	for _, name := range sources {
		if accounts[name] == nil {
			accounts[name] = &account{}
		}
	}
	l.accounts.Store(&accounts)
}

// Count counts a request. It never waits, and keeps neither r.Source nor r.Name.
func (l *Ledger) Count(r *Request) {
	accounts := *l.accounts.Load()
	a := accounts[r.Source]
	if a == nil {
		a = accounts[""]
	}
	a.requests[r.Outcome].Add(1)
	if !r.isRead() {
		return
	}
	s := a.sample.Load()
	for s == nil {
		a.sample.CompareAndSwap(nil, new(sample))
		s = a.sample.Load()
	}
	s.add(r)
}

// Sources returns the sources in byte order, beginning with "".
func (l *Ledger) Sources() []string { return slices.Sorted(maps.Keys(*l.accounts.Load())) }

// Counts returns the requests for a source.
func (l *Ledger) Counts(source string) Counts {
	a := (*l.accounts.Load())[source]
	if a == nil {
		return Counts{}
	}
	return a.counts()
}

// Total returns all requests since the start.
func (l *Ledger) Total() (total Counts) {
	for _, a := range *l.accounts.Load() {
		total.add(a.counts())
	}
	return total
}

// Reads returns the sample of a source. It has every read as long as there were at most [SampleSize].
func (l *Ledger) Reads(source string) []Read {
	a := (*l.accounts.Load())[source]
	if a == nil {
		return nil
	}
	s := a.sample.Load()
	if s == nil {
		return nil
	}
	return s.reads(source)
}

// Forget drops the sample of a source. Its counts stay.
func (l *Ledger) Forget(source string) {
	if a := (*l.accounts.Load())[source]; a != nil {
		a.sample.Store(nil)
	}
}

// Expire drops the reads that are older than [Window]. The owner calls it every few seconds.
func (l *Ledger) Expire(now time.Time) {
	for _, a := range *l.accounts.Load() {
		if s := a.sample.Load(); s != nil {
			s.expire(now)
		}
	}
}
