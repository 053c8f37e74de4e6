package load

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"
)

func testSchedule(t *testing.T, o *Options) *schedule {
	t.Helper()
	o.URL = "http://127.0.0.1:1"
	if err := o.Check(); err != nil {
		t.Fatal(err)
	}
	p, err := o.plan()
	if err != nil {
		t.Fatal(err)
	}
	return o.schedule(p, 0, 1)
}

// simulate drives a schedule by a clock of its own. answered says when a server
// answers request i, which it got at some time.
func simulate(s *schedule, connections int, answered func(i int64, at time.Duration) time.Duration) *tally {
	counts := &counter{now: newPeriod()}
	var callers []*caller
	for range connections {
		callers = append(callers, &caller{schedule: s, counter: counts})
	}
	for {
		c := slices.MinFunc(callers, func(a, b *caller) int { return cmp.Compare(a.free, b.free) })
		now := max(c.free, s.next(c.free))
		if !s.take(c, now) {
			return counts.now.all()
		}
		c.receive(answered(c.index, now), []byte(hit))
	}
}

func TestPercentilesAreThoseOfTheServer(t *testing.T) {
	const ms, requests = time.Millisecond, 4000
	for name, answered := range map[string]func(int64, time.Duration) time.Duration{
		"known delays": func(i int64, at time.Duration) time.Duration { return at + time.Duration(1+i%100)*ms },
		"slow outliers": func(i int64, at time.Duration) time.Duration {
			return at + map[bool]time.Duration{false: 5 * ms, true: 3000 * ms}[i%200 == 0]
		},
		"a stall": func(_ int64, at time.Duration) time.Duration {
			if at >= 5000*ms && at < 7000*ms {
				at = 7000 * ms
			}
			return at + ms
		},
	} {
		var truth []float64
		for i := range int64(requests) {
			due := time.Duration(i) * 5 * ms
			truth = append(truth, (answered(i, due)-due).Seconds()*1e3)
		}
		slices.Sort(truth)
		f := simulate(testSchedule(t, &Options{Rate: 200, For: 20 * time.Second}), 64, answered).figures(20)
		for share, got := range map[float64]float64{0.5: f.Latency.P50, 0.99: f.Latency.P99, 0.999: f.Latency.P999} {
			if want := truth[int(share*requests)-1]; f.Count != requests || math.Abs(got-want) > 0.02*want {
				t.Errorf("%s: %g of %d requests took %g ms, want %g", name, share, f.Count, got, want)
			}
		}
	}
}

func TestAWaitForAConnectionIsCounted(t *testing.T) {
	for connections, want := range map[int]uint64{5: 95, 10: 0} {
		got := simulate(testSchedule(t, &Options{Rate: 100, For: time.Second}), connections, func(_ int64, at time.Duration) time.Duration { return at + 99*time.Millisecond })
		if got.waited != want {
			t.Errorf("%d connections: %d requests waited, want %d", connections, got.waited, want)
		}
	}
}

// Each URL is read once a minute for an hour, and stays fresh for five minutes.
func TestAQuickReplayDoesNotFlatter(t *testing.T) {
	for _, tc := range []struct{ urls, minutes int }{{3, 60}, {mostFollowed + 1000, 10}} {
		r := newReplay()
		for url := range tc.urls {
			q := &request{logged: true, target: fmt.Sprint("/", url)}
			for minute := range tc.minutes {
				q.at = time.Duration(minute) * time.Minute
				r.count(q, "GET", "", &answer{told: true, asked: minute == 0, ttl: 298, age: 2})
			}
		}
		p := r.result(&Options{List: &List{Survey: Survey{SpanS: 1}}}, &Result{Seconds: 1})
		if ratio := float64(*p.LogHits) / float64(p.Reads); math.Abs(ratio-0.8) > 0.005 || int(p.Hits) != tc.urls*(tc.minutes-1) || len(r.fetched) > mostFollowed {
			t.Errorf("%d URLs: a hit ratio of %g, want 0.8; %+v, %d followed", tc.urls, ratio, p, len(r.fetched))
		}
	}
}

func TestCopiesFromBeforeAReplayDoNotCount(t *testing.T) {
	r := newReplay()
	for range 4 {
		r.count(&request{logged: true, target: "/a"}, "GET", "", &answer{told: true, ttl: 60})
	}
	if p := r.result(&Options{List: &List{Survey: Survey{SpanS: 1}}}, &Result{Seconds: 1}); p.Hits != 4 || *p.LogHits != 3 || p.Copies != 3 {
		t.Errorf("%+v, %d at the pace of the log", p, *p.LogHits)
	}
}

func TestTheSearchFindsTheHighestRate(t *testing.T) {
	limit, _ := ParseLimit("p99>10ms")
	for name, overload := range map[string]func(*Result){
		"slow":    func(r *Result) { r.All.Latency.P99 = 11 },
		"failing": func(r *Result) { r.Kinds = []KindFigures{{"lookup", Figures{Failed: 1}}} },
		"behind": func(r *Result) {
			r.Periods = []Period{{At: 0.02, P50: 1, PerSecond: 9}, {At: 0.1, P50: 8, PerSecond: 9}}
		},
	} {
		for _, capacity := range []float64{0, 7, 100, 12345, mostRate} {
			steps := 0
			r, err := findRate(t.Context(), firstRate, []Limit{limit}, func(Step) {}, func(rate float64) (*Result, error) {
				r := &Result{Rate: rate, All: Figures{Count: 1, Latency: Latency{P99: 1, Max: 1}}}
				if steps++; rate > capacity || steps == 3 { // the third step has a hiccup
					overload(r)
				}
				return r, nil
			})
			if err != nil {
				t.Fatal(err)
			}
			if got := r.Search.Highest; got > capacity || got < capacity/1.05 || r.Rate != max(1, got) {
				t.Errorf("%s above %g: found %g, with the result of %g", name, capacity, got, r.Rate)
			}
			if svg := string(r.SVG("")); !strings.Contains(svg, "latency by requests a second") || strings.Contains(svg, "NaN") {
				t.Errorf("%s above %g: %s", name, capacity, svg)
			}
		}
	}
}
