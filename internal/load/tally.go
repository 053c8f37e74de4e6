package load

import (
	"strconv"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// These are the limits of the histograms, which keep three digits of a latency.
const (
	longest    = int64(time.Hour)
	digitsKept = 3
)

// A reason says why a request failed. It is either a status or a text.
type reason struct {
	status int
	text   string
}

func (r reason) String() string {
	if r.text != "" {
		return r.text
	}
	return "status " + strconv.Itoa(r.status)
}

// A failure counts the requests that failed for one reason.
type failure struct {
	count   uint64
	example example
}

// A tally counts the requests of one kind.
type tally struct {
	latency    *hdrhistogram.Histogram // of all requests that were due, in nanoseconds
	failed     map[reason]failure
	stale      map[string]uint64 // old answers, by the details of Cache-Status
	staleAll   uint64
	lost       int64         // requests that failed without an answer
	unanswered int64         // requests that were due, and had no answer when the test ended
	waited     uint64        // requests that found no free connection when they were due
	asked      uint64        // answers for which the cache had to ask its registry
	oldest     int64         // seconds; -1: no answer said its age
	until      time.Duration // when the last answer came
}

// maxDetails bounds the details that are told apart, because any server may send
// any text.
const maxDetails = 50

// A period has the tallies of all kinds for some time.
type period [kinds]tally

func newPeriod() *period {
	var p period
	for k := range p {
		p[k] = *newTally()
	}
	return &p
}

func newTally() *tally {
	return &tally{latency: hdrhistogram.New(1, longest, digitsKept), failed: map[reason]failure{}, stale: map[string]uint64{}, oldest: -1}
}

func (p *period) reset() {
	for k := range p {
		t := &p[k]
		t.latency.Reset()
		clear(t.failed)
		clear(t.stale)
		t.staleAll, t.lost, t.unanswered, t.waited, t.asked, t.oldest, t.until = 0, 0, 0, 0, 0, -1, 0
	}
}

// add adds all that another period has.
func (p *period) add(other *period) {
	for k := range p {
		p[k].add(&other[k])
	}
}

func (t *tally) add(o *tally) {
	if o.latency.TotalCount() > 0 {
		t.latency.Merge(o.latency)
	}
	for r, f := range o.failed {
		t.fail(r, f.count, f.example)
	}
	for detail, n := range o.stale {
		t.stale[detail] += n
	}
	t.staleAll += o.staleAll
	t.lost += o.lost
	t.unanswered += o.unanswered
	t.waited += o.waited
	t.asked += o.asked
	t.oldest = max(t.oldest, o.oldest)
	t.until = max(t.until, o.until)
}

func (t *tally) fail(r reason, count uint64, e example) {
	f, known := t.failed[r]
	if !known {
		f.example = e
	}
	f.count += count
	t.failed[r] = f
}

// took counts n requests with a latency.
func (t *tally) took(d time.Duration, n int64) {
	_ = t.latency.RecordValues(min(max(int64(d), 1), longest), n) // a value between the limits is always recorded
}

// answered counts an answer with the freshness that it states.
func (t *tally) answered(a *answer) {
	t.oldest = max(t.oldest, a.age)
	if a.asked {
		t.asked++
	}
	if a.stale {
		t.staleAll++
		if n, known := t.stale[string(a.detail)]; known || len(t.stale) < maxDetails {
			t.stale[string(a.detail)] = n + 1
		}
	}
}

// A counter has the tallies of the connections of one thread. The thread counts
// in one period while the other one is read.
type counter struct {
	mu    sync.Mutex // protects now and the tallies of nodes
	now   *period
	nodes []*tally // of the whole test; nil for a node that the thread does not ask
}

// of returns the tally of a node. It is called before the test begins.
func (c *counter) of(node int) *tally {
	if c.nodes[node] == nil {
		c.nodes[node] = newTally()
	}
	return c.nodes[node]
}

// swap returns the tallies since the last call. From now on, the counter uses
// the empty period that is given.
func (c *counter) swap(empty *period) *period {
	c.mu.Lock()
	defer c.mu.Unlock()
	full := c.now
	c.now = empty
	return full
}
