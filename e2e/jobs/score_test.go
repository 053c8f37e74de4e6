//go:build linux

package jobs_test

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"
)

// A tally counts the reads of one stage. A wrong answer is not among the answered.
type tally struct{ reads, answered, current int }

func (t *tally) add(other tally) {
	t.reads += other.reads
	t.answered += other.answered
	t.current += other.current
}

// calls counts the origin's requests by stage, method and path.
type calls map[string]int

// add returns how many it has added.
func (c calls) add(more calls) (sum int) {
	for request, n := range more {
		c[request] += n
		sum += n
	}
	return sum
}

// String lists the most frequent ones.
func (c calls) String() (lines string) {
	requests := slices.Sorted(maps.Keys(c))
	slices.SortStableFunc(requests, func(a, b string) int { return c[b] - c[a] })
	for _, request := range requests[:min(len(requests), 12)] {
		lines += fmt.Sprintf("%4d %s\n", c[request], request)
	}
	return lines
}

// A score is what one cache has achieved in one job.
type score struct {
	fill    tally
	outages map[stage]tally
	wrong   []string
	memory  int // in KiB

	// upgraded says that another program has filled the cache, so that the fields below are empty.
	upgraded           bool
	calls, outageCalls int   // while the cache fills, and in the outages in which the origin answers
	logins             int   // those of calls with which further members have got their tokens, as further nginx servers would, or job.extraCalls
	spentOn            calls // all of those
	bodies             int   // those of calls in the steady rounds that have cost a body, where a revalidation would have done
	strangerCalls      int   // further calls, which the nodes have made as a stranger in all stages
	crawlerCost        int   // those that a crawler has caused afterwards
	forecast           float64
	hasForecast        bool
	untilCurrent       time.Duration
	isCurrent          bool
}

// survived returns the percentage of answered reads in the outages in which the origin fails at
// once. A long tail has other reads in each, and together they leave less to chance.
func (s *score) survived() float64 {
	var all tally
	for _, at := range []stage{failing, spent, refused} {
		all.add(s.outages[at])
	}
	return 100 * float64(all.answered) / float64(all.reads)
}

const (
	maxCalls         = 1.2 // times those of nginx
	maxForecastError = 10  // in percentage points

	// As a stranger, a node may make this many calls, and one more for each ten of its visitors' calls.
	strangersAllowance = 500
	crawledPages       = 3 * strangersAllowance
)

// faults names what no cache may do, besides wrong answers. In nginx, one shows a mistake in its configuration.
func (s *score) faults() (found []string) {
	if lost := s.fill.reads - s.fill.answered; lost > 0 {
		found = append(found, fmt.Sprintf("%d of %d reads fail while the origin works", lost, s.fill.reads))
	}
	if !s.isCurrent && !s.upgraded {
		found = append(found, "the answers do not become current after the origin's return")
	}
	return found
}

// headsBeforeGets counts the URLs for which the working origin has got both methods. A client's first HEAD stays one, where
// nginx turns it into a GET. That is the price of fetching no body that nobody wants. A manifest's HEAD only revalidates.
func headsBeforeGets(c calls) (urls int) {
	for request := range c {
		path, isHead := strings.CutPrefix(request, string(working)+": HEAD ")
		if isHead && c[string(working)+": GET "+path] > 0 && !strings.Contains(path, "/manifests/") {
			urls++
		}
	}
	return urls
}

// rechecks are the price of asking the origin who gets a file. nginx ignores the cookie, and never checks the login again.
func (c calls) rechecks(s stage) int { return c[string(s)+": "+recheck] }

// shortfalls names each aim that a node misses. Unless the job is partial, it must answer even the reads that nginx loses.
func (s *score) shortfalls(nginx *score, partial bool) (found []string) {
	miss := func(format string, args ...any) { found = append(found, fmt.Sprintf(format, args...)) }
	if nginx == nil {
		return []string{"nginx has not come to the end of this job"}
	}
	for _, at := range outages {
		got, least := s.outages[at], s.outages[at].reads
		if partial {
			least = nginx.outages[at].answered
		}
		if got.answered < least {
			miss("%s: %d of %d reads are answered, and by nginx %d", at, got.answered, got.reads, nginx.outages[at].answered)
		}
	}
	if s.upgraded {
		return found
	}
	calls := s.calls - s.logins - headsBeforeGets(s.spentOn) - s.spentOn.rechecks(working)
	if float64(calls) > maxCalls*float64(nginx.calls) {
		miss("the working origin gets %d calls, and from nginx %d", s.calls, nginx.calls)
	} else if all, peer := calls+s.outageCalls-s.spentOn.rechecks(failing), nginx.calls+nginx.outageCalls; float64(all) > maxCalls*float64(peer) {
		miss("with the outages, the origin gets %d calls, and from nginx %d", all, peer)
	}
	if s.bodies > nginx.bodies { // Gitea ignores the conditions of some requests
		miss("the origin sends %d bodies again that have a validator, and to nginx %d", s.bodies, nginx.bodies)
	}
	if others := s.calls + s.outageCalls; s.strangerCalls > strangersAllowance+others/10 {
		miss("the origin gets %d calls of the stranger, beside %d others", s.strangerCalls, others)
	}
	if s.crawlerCost > strangersAllowance+crawledPages/10 {
		miss("a crawler of %d pages causes %d calls of the stranger", crawledPages, s.crawlerCost)
	}
	if got := s.survived(); !s.hasForecast {
		miss("there is no forecast")
	} else if math.Abs(s.forecast-got) > maxForecastError {
		miss("the forecast is %.0f %%, and the outage gives %.0f %%", s.forecast, got)
	}
	return found
}

const tableHead = "| job | cache | reads | silent | failing | quota | refused | kill -9 | wrong | calls | bodies | stranger | forecast, % | current, s | MiB | result |\n" +
	"|---|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|---|\n"

func table(rows []*row) string {
	text := tableHead
	for _, r := range rows {
		cells := []string{r.job.name, r.shape.name}
		if r.score != nil {
			cells = append(cells, r.score.cells()...)
		} else {
			cells = append(cells, make([]string, 13)...)
		}
		text += tableLine(append(cells, string(r.Verdict))...)
	}
	return text
}

func (s *score) cells() []string {
	only := func(known bool, format string, args ...any) string {
		if !known {
			return "–"
		}
		return fmt.Sprintf(format, args...)
	}
	cells := []string{fmt.Sprint(s.outages[refused].reads)}
	for _, at := range outages {
		got, met := s.outages[at]
		cells = append(cells, only(met, "%d", got.answered))
	}
	return append(cells, fmt.Sprint(len(s.wrong)), only(!s.upgraded, "%d + %d", s.calls, s.outageCalls), only(!s.upgraded, "%d", s.bodies),
		only(s.strangerCalls+s.crawlerCost > 0, "%d + %d", s.strangerCalls, s.crawlerCost),
		only(s.hasForecast, "%.0f / %.0f", s.forecast, s.survived()),
		only(s.isCurrent, "%.0f", s.untilCurrent.Seconds()), only(s.memory > 0, "%d", s.memory/1024))
}
