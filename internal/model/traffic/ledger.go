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

// A Counter counts by outcome. It is safe for concurrent use.
type Counter [outcomes]atomic.Uint64

// Add counts one request.
func (c *Counter) Add(o Outcome) { c[o].Add(1) }

// Counts returns the totals.
func (c *Counter) Counts() (counts Counts) {
	for o := range counts {
		counts[o] = c[o].Load()
	}
	return counts
}

// A Ledger has the requests of a node. It is safe for concurrent use.
type Ledger struct {
	accounts atomic.Pointer[map[string]*account] // by source; always has ""
	adding   sync.Mutex                          // protects changes of accounts
}

type account struct {
	requests Counter
	reads    atomic.Pointer[sample] // nil until the first one
	others   atomic.Pointer[sample] // of the writes and refusals, so that a flood of them displaces no read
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
func (l *Ledger) Count(r *Request) { l.CountDescribed(r, nil) }

// CountDescribed is Count for a request whose details are costly. If the sample takes the request,
// CountDescribed first calls describe, which may set r.Details.
func (l *Ledger) CountDescribed(r *Request, describe func()) {
	accounts := *l.accounts.Load()
	a := accounts[r.Source]
	if a == nil {
		a = accounts[""]
	}
	a.requests.Add(r.Outcome)
	switch {
	case r.Warms:
	case r.IsRead():
		sampleIn(&a.reads, SampleSize).add(r, describe)
	case r.isUnanswerable():
		sampleIn(&a.others, othersSize).add(r, describe)
	}
}

func sampleIn(at *atomic.Pointer[sample], size int) *sample {
	s := at.Load()
	for s == nil {
		at.CompareAndSwap(nil, newSample(size))
		s = at.Load()
	}
	return s
}

// Sources returns the sources in byte order, beginning with "".
func (l *Ledger) Sources() []string { return slices.Sorted(maps.Keys(*l.accounts.Load())) }

// Counts returns the requests for a source.
func (l *Ledger) Counts(source string) Counts {
	a := (*l.accounts.Load())[source]
	if a == nil {
		return Counts{}
	}
	return a.requests.Counts()
}

// Total returns all requests since the start.
func (l *Ledger) Total() (total Counts) {
	for _, a := range *l.accounts.Load() {
		total.add(a.requests.Counts())
	}
	return total
}

// A Sample stands for the last hour's requests for one source.
type Sample struct {
	Reads  []Read // all of them, as long as there were at most [SampleSize]
	Others []Read // the writes, and what the node has refused

	Began   time.Time // when the first read came, however long ago that is
	Earlier uint64    // how many reads have left the hour since
}

// Sample returns the sample of a source.
func (l *Ledger) Sample(source string) (out Sample) {
	a := (*l.accounts.Load())[source]
	if a == nil {
		return out
	}
	if s := a.reads.Load(); s != nil {
		out.Began = s.began
		out.Reads, out.Earlier = s.all(source)
	}
	if s := a.others.Load(); s != nil {
		out.Others, _ = s.all(source)
	}
	return out
}

// Forget drops the sample of a source. Its counts stay.
func (l *Ledger) Forget(source string) {
	if a := (*l.accounts.Load())[source]; a != nil {
		a.reads.Store(nil)
		a.others.Store(nil)
	}
}

// Expire ends the periods of the samples, and drops the requests that are older than [Window].
// The owner calls it every few seconds.
func (l *Ledger) Expire(now time.Time) {
	for _, a := range *l.accounts.Load() {
		for _, s := range []*sample{a.reads.Load(), a.others.Load()} {
			if s != nil {
				s.expire(now)
			}
		}
	}
}
