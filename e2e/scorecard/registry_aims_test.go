//go:build linux

package scorecard_test

import (
	"fmt"
	"math"
	"slices"
	"testing"
)

// An aim is the limit for one figure of one row.
type aim struct {
	what, row string
	limit     float64
	figure    func(score) float64
}

func idleCalls(s score) float64 { return float64(s.idle.calls) }

func stallFactor(s score) float64 { return float64(s.stalled.calls) / idleCalls(s) }

var aims = []aim{
	{"calls in an idle minute", "httpjson, 1000 names", 110, idleCalls},
	{"calls in an idle minute", "httpjson, 10000 names", 110, idleCalls},
	{"calls in an idle minute", "httpjson, 1000 names, 3 members", 110, idleCalls},
	{"calls in an idle minute", "plugin, 1000 names", 110, idleCalls},
	{"calls in an idle minute", "plugin that only lists, 1000 names", 110, idleCalls},
	{"commands in an idle minute", "Redis, 1000 names", 2000, idleCalls},
	{"KiB for a change of an unused service", "Consul, 1000 names", 24, func(s score) float64 { return float64(s.change.bytes) / kib }},
	{"calls with a stall, as a multiple of those without", "Consul, 300 names, 3 members, a stall", 1.2, stallFactor},
	{"calls with a stall, as a multiple of those without", "Nacos, 300 names, 3 members, a stall", 1.2, stallFactor},
	{"names unanswered in an outage, after one prefetch", "httpjson, 10000 names, warm_rate 100", 0, func(s score) float64 {
		return float64(s.dead.reads - min(s.dead.answered, s.restarted.answered))
	}},
	{"MiB of resident memory while idle", "Consul, 1000 names", 80, func(s score) float64 { return float64(s.idleUsage.memory) / mib }},
	{"MB written in an idle day", "httpjson, 300 names", 50, func(s score) float64 { return float64(s.idleUsage.written) * 24 * 60 / 1e6 }},
}

// mostAboveRelease is by how much a figure that misses its aim may exceed that of the release.
const mostAboveRelease = 1.25

// checkAims returns the table of the aims whose rows have run. Memory, writes and the calls of one
// minute vary with the machine, so a missed aim fails the run only if the release does clearly better.
func checkAims(t *testing.T, all *results, release string) string {
	table := line("figure", "row", release, thisBuild, "aim, at most") + "|---|---|--:|--:|--:|\n"
	for _, a := range aims {
		s, ran := all.get(a.row, thisBuild)
		if !ran {
			continue
		}
		rounded := func(s score) float64 { return math.Round(10*a.figure(s)) / 10 }
		var before, now any = notRun, rounded(s)
		allowed := a.limit
		if s, ran := all.get(a.row, release); ran {
			before, allowed = rounded(s), max(a.limit, mostAboveRelease*rounded(s))
		}
		if rounded(s) > a.limit {
			now = fmt.Sprint(now, ", missed")
		}
		table += line(a.what, a.row, before, now, a.limit)
		if rounded(s) > allowed {
			t.Errorf("%s: %s: %v; the aim is %v, and %s has %v", a.row, a.what, rounded(s), a.limit, release, before)
		}
	}
	return table
}

func TestEachAimHasItsRow(t *testing.T) {
	for _, a := range aims {
		if !slices.ContainsFunc(registryRows(), func(r row) bool { return r.name == a.row }) {
			t.Errorf("there is no row %q", a.row)
		}
	}
}
