package readers

import (
	"cmp"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// maxRows bounds a report, and each shard of a sample.
const maxRows = 1000

// A Query says which readers a sample is about. An empty field means any.
type Query struct {
	Service, Registry, Token string
	Address                  netip.Addr
}

func (q *Query) matches(r *reading) bool {
	covered := r.service == q.Service || r.prefix && strings.HasPrefix(q.Service, r.service)
	switch {
	case q.Service != "" && !covered:
	case q.Registry != "" && r.registry != "" && q.Registry != r.registry:
	case q.Token != "" && q.Token != r.Token:
	case q.Address.IsValid() && q.Address != r.Address:
	default:
		return true
	}
	return false
}

// A Report is the answer to GET /v1/readers.
type Report struct {
	Readers   []Row `json:"readers"`  // the most active first
	Complete  bool  `json:"complete"` // false: there were too many for all to be here
	ElapsedMS int64 `json:"elapsed_ms"`
}

// A Row is what one client reads in one way. It has either a service or a prefix.
type Row struct {
	Address   string  `json:"address"`
	Token     string  `json:"token,omitempty"`
	Way       string  `json:"way"`
	Registry  string  `json:"registry,omitempty"`
	Service   string  `json:"service,omitempty"`
	Prefix    *string `json:"prefix,omitempty"`
	PerSecond float64 `json:"per_second"`
	Waiting   int     `json:"waiting"`
}

func newRow(r reading) *Row {
	row := &Row{Address: r.Address.String(), Token: r.Token, Way: r.Way, Registry: r.registry}
	if r.prefix {
		row.Prefix = &r.service
	} else {
		row.Service = r.service
	}
	return row
}

// A sample counts the lookups that one query asks for.
type sample struct {
	query  Query
	full   atomic.Bool // some readings were not counted
	shards [16]shard   // several, so that processors rarely wait for each other
}

type shard struct {
	mu     sync.Mutex       // protects counts
	counts map[reading]*int // pointers, because an assignment would also replace the strings of the key
	_      [48]byte         // keeps the shards on different cache lines
}

func newSample(q Query) *sample {
	s := &sample{query: q}
	for i := range s.shards {
		s.shards[i].counts = map[reading]*int{}
	}
	return s
}

func (s *sample) count(r reading) {
	p := &s.shards[rand.IntN(len(s.shards))]
	p.mu.Lock()
	defer p.mu.Unlock()
	n := p.counts[r]
	if n == nil {
		if len(p.counts) >= maxRows {
			s.full.Store(true)
			return
		}
		n = new(int)
		// These strings are only valid during the request.
		r.registry, r.service = strings.Clone(r.registry), strings.Clone(r.service)
		p.counts[r] = n
	}
	*n++
}

// report returns what was counted in this time, and what the waiters wait for.
func (s *sample) report(elapsed time.Duration, waiting []*waiter) Report {
	byReading := map[reading]*Row{}
	row := func(r reading) *Row {
		if byReading[r] == nil {
			if len(byReading) >= len(s.shards)*maxRows {
				s.full.Store(true)
				return &Row{}
			}
			byReading[r] = newRow(r)
		}
		return byReading[r]
	}
	for i := range s.shards {
		p := &s.shards[i]
		p.mu.Lock()
		for r, n := range p.counts {
			row(r).PerSecond += float64(*n) / elapsed.Seconds()
		}
		p.mu.Unlock()
	}
	for _, w := range waiting {
		for r := range w.readings {
			if s.query.matches(&r) {
				row(r).Waiting++
			}
		}
	}
	rows := make([]Row, 0, len(byReading))
	for _, r := range byReading {
		r.PerSecond = math.Round(r.PerSecond*100) / 100
		rows = append(rows, *r)
	}
	slices.SortFunc(rows, func(a, b Row) int {
		return cmp.Or(cmp.Compare(b.PerSecond, a.PerSecond), cmp.Compare(b.Waiting, a.Waiting), cmp.Compare(a.Service, b.Service),
			cmp.Compare(a.Address, b.Address), cmp.Compare(a.Token, b.Token), cmp.Compare(a.Way, b.Way), cmp.Compare(a.Registry, b.Registry))
	})
	return Report{Readers: rows[:min(len(rows), maxRows)], Complete: len(rows) <= maxRows && !s.full.Load(), ElapsedMS: elapsed.Milliseconds()}
}
