package load

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// A Result is what came out of a run. Times are in milliseconds unless their
// name says otherwise.
type Result struct {
	URL         string        `json:"url"`
	Started     time.Time     `json:"started"`
	Seconds     float64       `json:"seconds"`
	Rate        float64       `json:"rate"` // that was asked for; 0: as fast as the answers came
	Connections int           `json:"connections"`
	Threads     int           `json:"threads"`
	Names       int           `json:"names"`
	Zipf        float64       `json:"zipf"`
	Seed        uint64        `json:"seed"`
	Unanswered  int64         `json:"unanswered"` // requests that were due, and had no answer when the test ended
	All         Figures       `json:"all"`        // of all requests but invalidations
	Kinds       []KindFigures `json:"kinds"`
	Nodes       []NodeFigures `json:"nodes,omitempty"`       // only if there are several; URL is then that of the first
	Propagation *Propagation  `json:"propagation,omitempty"` // only with probes
	Periods     []Period      `json:"periods"`
	Curve       []Point       `json:"curve"`
	Busy        float64       `json:"busy"` // processors that the load test itself used, on average

	BehindS float64 `json:"behind_s"`                    // how long after it was due the last request was sent
	Waited  uint64  `json:"waited"`                      // requests that found no free connection when they were due
	Added   int     `json:"added_connections,omitempty"` // opened beside Connections, because all were busy
	Speed   float64 `json:"speed,omitempty"`             // that was asked for in place of Rate
	List    *Survey `json:"list,omitempty"`              // only with a file of requests
	Pass    *Pass   `json:"pass,omitempty"`              // only of one pass
	Search  *Search `json:"search,omitempty"`            // only from FindRate

	Interrupted bool `json:"interrupted,omitempty"` // a signal ended the test
}

// leastBehindS is a delay of the last request that a hiccup of the machine does not explain.
const leastBehindS = 0.5

// FellBehind reports whether the server got its requests more slowly than was asked for.
func (r *Result) FellBehind() bool { return r.BehindS > max(leastBehindS, leastChange*r.Seconds) }

// KindFigures are the figures of the requests of one kind.
type KindFigures struct {
	Kind string `json:"kind"`
	Figures
}

// NodeFigures are the figures of the requests to one node.
type NodeFigures struct {
	Node string `json:"node"`
	Figures
	LastAnswerS float64 `json:"last_answer_s"` // since the start; -1: there was none
}

// Propagation says how long the probes took to show on the nodes.
type Propagation struct {
	Probes    uint64      `json:"probes"`   // that the admin port acknowledged; no others count
	Failures  []Failure   `json:"failures"` // of the probes that it did not acknowledge
	TimeoutMS float64     `json:"timeout_ms"`
	All       Shown       `json:"all"` // for each probe, the slowest node
	Nodes     []NodeShown `json:"nodes"`
}

// Shown has the times from sending a probe until a client heard of it.
type Shown struct {
	Latency Latency `json:"latency_ms"` // a missed probe counts with the timeout
	Missed  uint64  `json:"missed"`     // probes that did not show within the timeout
}

// NodeShown says how the probes showed on one node.
type NodeShown struct {
	Node string `json:"node"`
	Shown
	Problem string `json:"problem,omitempty"` // why its watch failed, the last time that it did
}

// Figures are the numbers of some requests.
type Figures struct {
	Count      uint64            `json:"count"`      // answers, and requests that failed
	PerSecond  float64           `json:"per_second"` // answers
	Latency    Latency           `json:"latency_ms"`
	Failed     uint64            `json:"failed"`
	Lost       uint64            `json:"lost"` // those of Failed without an answer, whose latency is at least the timeout
	Failures   []Failure         `json:"failures"`
	Unanswered uint64            `json:"unanswered"` // requests that were due, and had no answer when the test ended; not in Count
	Stale      uint64            `json:"stale"`      // old answers
	StaleBy    map[string]uint64 `json:"stale_by"`   // the same, by the details of Cache-Status
	Asked      uint64            `json:"asked"`      // answers for which the cache had to ask its registry
	OldestS    int64             `json:"oldest_s"`   // the greatest Age; -1: no answer had one
}

// mainReason returns the most common reason of the failures, as the end of a sentence.
func (f *Figures) mainReason() string {
	switch len(f.Failures) {
	case 0:
		return ""
	case 1:
		return ": " + f.Failures[0].Reason
	}
	return ", most often: " + f.Failures[0].Reason
}

// Latency has percentiles.
type Latency struct {
	Mean  float64 `json:"mean"`
	P50   float64 `json:"p50"`
	P90   float64 `json:"p90"`
	P95   float64 `json:"p95"`
	P99   float64 `json:"p99"`
	P999  float64 `json:"p99.9"`
	P9999 float64 `json:"p99.99"`
	Max   float64 `json:"max"`
}

// A Failure is why requests failed, with one of the names that they asked for.
type Failure struct {
	Reason string `json:"reason"`
	Count  uint64 `json:"count"`
	Name   string `json:"name,omitempty"`
}

// A Period has the figures of a part of a run. If no request ended in it, its latencies are Waiting.
type Period struct {
	At        float64 `json:"at_s"` // its end, in seconds since the start
	PerSecond float64 `json:"per_second"`
	P50       float64 `json:"p50_ms"`
	P99       float64 `json:"p99_ms"`
	Max       float64 `json:"max_ms"`
	Waiting   float64 `json:"waiting_ms"` // how long the oldest request under way had waited at its end
	Failed    uint64  `json:"failed"`
	Stale     uint64  `json:"stale"`
}

// A Point of the curve says which latency a share of the requests did not
// exceed.
type Point struct {
	Percentile float64 `json:"percentile"`
	MS         float64 `json:"ms"`
}

func milliseconds(ns int64) float64 { return math.Round(float64(ns)/1e3) / 1e3 }

func newLatency(h *hdrhistogram.Histogram) Latency {
	if h.TotalCount() == 0 {
		return Latency{}
	}
	at := func(percentile float64) float64 { return milliseconds(h.ValueAtPercentile(percentile)) }
	return Latency{
		Mean: milliseconds(int64(h.Mean())), P50: at(50), P90: at(90), P95: at(95), P99: at(99), P999: at(99.9), P9999: at(99.99), Max: milliseconds(h.Max()),
	}
}

// figures returns the numbers of a tally.
func (t *tally) figures(seconds float64) Figures {
	f := Figures{Latency: newLatency(t.latency), Failures: []Failure{}, Stale: t.staleAll, StaleBy: t.stale, Asked: t.asked, OldestS: t.oldest}
	f.Count, f.Lost, f.Unanswered = uint64(t.latency.TotalCount()-t.unanswered), uint64(t.lost), uint64(t.unanswered)
	for r, failed := range t.failed {
		f.Failed += failed.count
		f.Failures = append(f.Failures, Failure{Reason: r.String(), Count: failed.count, Name: failed.example.String()})
	}
	slices.SortFunc(f.Failures, func(a, b Failure) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), strings.Compare(a.Reason, b.Reason))
	})
	if seconds > 0 {
		f.PerSecond = math.Round(float64(f.Count-f.Lost)/seconds*10) / 10
	}
	return f
}

// curve returns points that are dense where few requests are left.
func curve(h *hdrhistogram.Histogram) []Point {
	points := []Point{}
	total := float64(h.TotalCount())
	for i := 0; total > 0; i++ {
		left := math.Pow(10, -float64(i)/8)
		if left*total < 1 {
			return append(points, Point{100, milliseconds(h.Max())})
		}
		percentile := 100 * (1 - left)
		points = append(points, Point{math.Round(percentile*1e6) / 1e6, milliseconds(h.ValueAtPercentile(percentile))})
	}
	return points
}
