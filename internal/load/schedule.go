package load

import (
	"math"
	"math/rand/v2"
	"sync"
	"time"
)

// An item is a request in the list of a test.
type item struct {
	index   int64 // among the requests to all nodes
	kind    Kind
	name    int      // if request is nil
	request *request // from a file
}

// A source yields the items that go to one node, in their order.
type source interface {
	next() (item, bool)
}

// never is when the next request is due after the last one.
const never = time.Duration(math.MaxInt64)

// A schedule says when the requests to one node are due. All connections to the
// node share it, so a slow answer delays no request while a connection is free.
type schedule struct {
	plan    *plan
	server  server
	rate    float64 // of all nodes together
	speed   float64 // replaces rate: how much faster than in the log
	gap     float64 // the mean time between two requests, in nanoseconds; 0: each is due once a connection is free
	end     time.Duration
	timeout time.Duration // for one answer

	mu       sync.Mutex // protects the fields below
	source   source
	random   *rand.Rand
	left     int64 // how many items the source has at most, with upcoming
	upcoming item
	due      time.Duration // of upcoming
	behind   time.Duration // how late the latest request was sent, or at the end, the first that was not
}

func (s *schedule) paced() bool { return s.gap > 0 }

// advanceLocked makes the next item of the source the upcoming one.
func (s *schedule) advanceLocked() {
	var ok bool
	switch s.upcoming, ok = s.source.next(); {
	case !ok:
		s.due = never
	case s.speed > 0:
		s.due = nanoseconds(float64(s.upcoming.request.at) / s.speed)
	case s.rate > 0:
		s.due = nanoseconds(float64(s.upcoming.index) * float64(time.Second) / s.rate)
	}
}

func nanoseconds(n float64) time.Duration { return time.Duration(min(n, float64(2*longestRun))) }

// next returns when take may succeed. If no request is due before the end of the
// test, it returns that end, and from then on never.
func (s *schedule) next(now time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.due == never || s.dueLocked(now) >= s.end && now >= s.end:
		return never
	default:
		return min(s.due, s.end)
	}
}

func (s *schedule) dueLocked(now time.Duration) time.Duration {
	if s.paced() {
		return s.due
	}
	return max(s.due, now)
}

// take gives the upcoming request to a caller, if it is due.
func (s *schedule) take(c *caller, now time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	due := s.dueLocked(now)
	if due > now || due >= s.end {
		return false
	}
	c.begin(s.upcoming, due, now)
	s.plan.write(&c.request, s.upcoming, s.random)
	s.left, s.behind = s.left-1, now-due
	s.advanceLocked()
	return true
}

// abandonSteps bounds the work of abandon, which may count billions of requests.
const abandonSteps = 1000

// abandon counts the requests that were due and never sent, now that the test has
// ended. Each counts with the time that it has waited. Otherwise a node that hangs
// would leave only its few timeouts in the latencies.
func (s *schedule) abandon(c *caller, now time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	end := min(s.end, now)
	if !s.paced() || s.due >= end {
		return
	}
	s.behind = now - s.due
	n := min(s.left, int64(math.Ceil(float64(end-s.due)/s.gap)))
	for i, step := int64(0), 1+n/abandonSteps; i < n; i += step {
		kind := s.upcoming.kind
		if kind != Invalidate {
			kind = s.plan.draw(s.random)
		}
		c.unanswered(kind, now-s.due-time.Duration(float64(i)*s.gap), min(step, n-i))
	}
}

// named is the source of requests for names. A single URL is one empty name.
type named struct {
	plan        *plan
	random      *rand.Rand
	index, step int64
	invalidates bool
	once        bool // each name in turn, instead of by popularity
}

func (n *named) next() (item, bool) {
	it := item{index: n.index, kind: Invalidate, name: int(n.index)}
	n.index += n.step
	if !n.invalidates {
		it.kind = n.plan.draw(n.random)
	}
	if n.once {
		return it, it.index < int64(len(n.plan.names))
	}
	it.name = n.plan.picker.pick(n.random)
	return it, true
}

// schedule returns the schedule of the lookups on one of the nodes.
func (o *Options) schedule(p *plan, node, nodes int) *schedule {
	s := &schedule{
		plan: p, server: p.lookup.server, rate: o.Rate, speed: o.Speed, end: o.For, timeout: o.Timeout, left: math.MaxInt64,
		random: rand.New(rand.NewPCG(o.Seed, uint64(node))),
	}
	all, rate := int64(len(p.names)), o.Rate
	if o.List == nil {
		s.source = &named{plan: p, random: s.random, index: int64(node), step: int64(nodes), once: o.Once}
	} else {
		all, s.source = o.List.Requests, o.listed(node, nodes)
	}
	own, share := (all-int64(node)+int64(nodes)-1)/int64(nodes), 1/float64(nodes)
	if o.byServer {
		own = o.List.perServer[o.Nodes[node]]
		share = float64(own) / float64(all)
	}
	if o.Once {
		s.left = own
	}
	if o.Speed > 0 {
		rate = float64(all) / o.List.SpanS * o.Speed
	}
	if rate > 0 {
		s.gap = float64(time.Second) / (rate * share)
	}
	s.advanceLocked()
	return s
}

// invalidations returns the schedule of the invalidations.
func (o *Options) invalidations(p *plan) *schedule {
	s := &schedule{
		plan: p, server: p.admin.server, rate: o.Invalidations, gap: float64(time.Second) / o.Invalidations,
		end: o.For, timeout: o.Timeout, left: math.MaxInt64, random: rand.New(rand.NewPCG(o.Seed, uint64(Invalidate)<<32)),
	}
	s.source = &named{plan: p, random: s.random, step: 1, invalidates: true}
	s.advanceLocked()
	return s
}
