package http

import (
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/registry"
)

const (
	historyStep  = 10 * time.Second
	historySteps = int(time.Hour / historyStep)
)

// A history has the requests of the last hour in steps of ten seconds. It reads
// the ledger, so requests do nothing for it.
type history struct {
	mu     sync.Mutex               // protects the fields below
	totals [historySteps + 1]totals // a ring of the counters, one total more than there are steps
	taken  int                      // how many totals were taken in all
	until  time.Time                // when the last one was taken
}

// totals are the counters at one moment.
type totals struct {
	registry.LookupStatus
	passed  uint64
	calls   uint64 // of registries; it falls when a reload replaces one
	latency [latencyBuckets]uint64
}

func (s *Server) totals() totals {
	n := s.deps.Traffic.Total()
	t := totals{passed: n[traffic.Pass], calls: s.deps.Calls()}
	t.LookupStatus = registry.LookupStatus{Hits: n[traffic.Hit], Stale: n[traffic.Stale], Misses: n[traffic.Miss] + n[traffic.Revalidated],
		Negative: n[traffic.Negative], Errors: n[traffic.Error]}
	if s.deps.Lookups != nil {
		t.LookupStatus = s.deps.Lookups()
	}
	for i := range s.shards {
		for b := range t.latency {
			t.latency[b] += s.shards[i].lookups[b].Load()
		}
	}
	return t
}

func (h *history) take(now time.Time, total totals) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.totals[h.taken%len(h.totals)] = total
	h.taken++
	h.until = now
}

// A lookupHistory is the answer to GET /v1/history. The lists have the number
// of requests in each step, the oldest first.
type lookupHistory struct {
	StepMS   int64     `json:"step_ms"`
	Until    time.Time `json:"until"`
	Hits     []uint64  `json:"hits"`
	Stale    []uint64  `json:"stale"`
	Misses   []uint64  `json:"misses"`
	Negative []uint64  `json:"negative"`
	Errors   []uint64  `json:"errors"`
	Passed   []uint64  `json:"passed"`

	// These are of all steps together.
	Calls   uint64                 `json:"calls"`
	Latency [latencyBuckets]uint64 `json:"latency"` // as [Latency.Buckets]
}

func (h *history) steps() lookupHistory {
	h.mu.Lock()
	defer h.mu.Unlock()
	steps := max(min(h.taken, len(h.totals))-1, 0)
	out := lookupHistory{StepMS: historyStep.Milliseconds(), Until: h.until.UTC()}
	for _, list := range []*[]uint64{&out.Hits, &out.Stale, &out.Misses, &out.Negative, &out.Errors, &out.Passed} {
		*list = make([]uint64, 0, steps)
	}
	for i := h.taken - steps; i < h.taken; i++ {
		a, b := &h.totals[(i-1)%len(h.totals)], &h.totals[i%len(h.totals)]
		out.Hits = append(out.Hits, b.Hits-a.Hits)
		out.Stale = append(out.Stale, b.Stale-a.Stale)
		out.Misses = append(out.Misses, b.Misses-a.Misses)
		out.Negative = append(out.Negative, b.Negative-a.Negative)
		out.Errors = append(out.Errors, b.Errors-a.Errors)
		out.Passed = append(out.Passed, b.passed-a.passed)
		out.Calls += b.calls - min(a.calls, b.calls)
		for bucket := range out.Latency {
			out.Latency[bucket] += b.latency[bucket] - a.latency[bucket]
		}
	}
	return out
}

// keepHistory takes the counters at the end of each step.
func (s *Server) keepHistory() {
	tick := time.NewTicker(historyStep)
	defer tick.Stop()
	for now := time.Now(); ; {
		s.past.take(now, s.totals())
		s.deps.Traffic.Expire(now)
		select {
		case <-s.base.Done():
			return
		case now = <-tick.C:
		}
	}
}

// history answers GET /v1/history.
func (s *Server) history(c *call) error {
	if err := noParameters(c); err != nil {
		return err
	}
	return writeJSON(c, fasthttp.StatusOK, s.past.steps())
}
