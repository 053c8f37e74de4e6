package load

import (
	"math"
	"time"

	"github.com/edgecache/edgecache/internal/base/cputime"
)

// A recorder collects what the counters have, and makes the result.
type recorder struct {
	o        *Options
	callers  []*caller
	counters []*counter
	start    time.Time

	total  *period
	recent *period // since the last call of collect
	spare  *period // empty
	last   time.Duration
	used   time.Duration // by this process before the start
	result Result
}

func newRecorder(o *Options, callers []*caller, counters []*counter, start time.Time) *recorder {
	r := &recorder{o: o, callers: callers, counters: counters, start: start, total: newPeriod(), recent: newPeriod(), spare: newPeriod(), used: cputime.Used()}
	r.result = Result{
		Kinds: []KindFigures{},
		URL:   ShownURL(o.URL), Speed: o.Speed, Started: start.UTC().Truncate(time.Second), Rate: o.Rate, Connections: o.Connections, Threads: o.Threads,
		Names: len(o.Names), Zipf: o.Zipf, Seed: o.Seed, Periods: []Period{},
	}
	if o.List != nil {
		r.result.List = &o.List.Survey
	}
	return r
}

// watch collects in regular intervals, until the drivers are done.
func (r *recorder) watch(done <-chan struct{}) {
	ticker := time.NewTicker(r.o.Every)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			r.collect()
		case <-done:
			return
		}
	}
}

// collect adds what was counted since the last call.
func (r *recorder) collect() {
	now := time.Since(r.start)
	r.recent.reset()
	for _, c := range r.counters {
		full := c.swap(r.spare)
		r.recent.add(full)
		full.reset()
		r.spare = full
	}
	r.total.add(r.recent)
	all := r.recent.all()
	f := all.figures((now - r.last).Seconds())
	p := Period{
		At: math.Round(now.Seconds()*1e3) / 1e3, PerSecond: f.PerSecond, P50: f.Latency.P50, P99: f.Latency.P99, Max: f.Latency.Max,
		Failed: f.Failed, Stale: f.Stale,
	}
	for _, c := range r.callers {
		p.Waiting = max(p.Waiting, milliseconds(int64(c.waiting(now))))
	}
	if all.latency.TotalCount() == 0 { // a server that stands still must not look quick
		p.P50, p.P99, p.Max = p.Waiting, p.Waiting, p.Waiting
	}
	r.last = now
	r.result.Periods = append(r.result.Periods, p)
	if r.o.Progress != nil {
		r.o.Progress(p)
	}
}

// all returns one tally for all kinds but invalidations, which are slower by
// their nature.
func (p *period) all() *tally {
	sum := newTally()
	for k := range Invalidate {
		sum.add(&p[k])
	}
	return sum
}

// finish returns the result, once the drivers are done.
func (r *recorder) finish() *Result {
	end := min(time.Since(r.start), r.o.For)
	if time.Since(r.start)-r.last >= r.o.Every/2 || len(r.result.Periods) == 0 {
		r.collect()
	} else {
		for _, c := range r.counters { // too short a period says little
			r.total.add(c.swap(newPeriod()))
		}
	}
	seconds := end.Seconds()
	r.result.Busy = math.Round((cputime.Used()-r.used).Seconds()/time.Since(r.start).Seconds()*100) / 100
	r.result.Seconds = math.Round(seconds*1e3) / 1e3
	all := r.total.all()
	if len(r.o.Nodes) > 1 {
		r.result.Nodes = r.nodes(seconds)
	}
	seconds = max(seconds, all.until.Seconds()) // a slow server answers the last requests later
	r.result.All, r.result.Curve = all.figures(seconds), curve(all.latency)
	r.result.Waited = all.waited
	for k := range r.total {
		r.result.Unanswered += r.total[k].unanswered
		if f := r.total[k].figures(seconds); f.Count+f.Unanswered > 0 {
			r.result.Kinds = append(r.result.Kinds, KindFigures{Kind(k).String(), f})
		}
	}
	return &r.result
}

// nodes returns the figures of each node, once the drivers are done.
func (r *recorder) nodes(seconds float64) (rows []NodeFigures) {
	for i, node := range r.o.Nodes {
		sum := newTally()
		for _, c := range r.counters {
			if c.nodes[i] != nil {
				sum.add(c.nodes[i])
			}
		}
		row := NodeFigures{Node: ShownURL(node), Figures: sum.figures(max(seconds, sum.until.Seconds())), LastAnswerS: -1}
		if sum.until > 0 {
			row.LastAnswerS = math.Round(sum.until.Seconds()*1e3) / 1e3
		}
		rows = append(rows, row)
	}
	return rows
}
