//go:build linux

package scorecard_test

import (
	"fmt"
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

var aims = append([]aim{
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
}, machineAims...)

// machineAims have figures that can be compared only within one run, so the release's rows for them are never stored.
var machineAims = []aim{
	{"MiB of resident memory while idle", "Consul, 1000 names", 80, func(s score) float64 { return float64(s.idleUsage.memory) / mib }},
	{"MB written in an idle day", "httpjson, 300 names", 50, func(s score) float64 { return float64(s.idleUsage.written) * 24 * 60 / 1e6 }},
}

// idleAnonymous is the part of the idle memory by which two programs are compared. The rest is their
// own pages, which the kernel may take from one of them and leave to the other.
var idleAnonymous = &figure{what: "MiB of anonymous memory while idle", limit: maxMemory / mib}

// mostAboveRelease is by how much a figure that misses its aim may exceed that of the release.
const mostAboveRelease = 1.25

func dependsOnMachine(row string) bool {
	return slices.ContainsFunc(machineAims, func(a aim) bool { return a.row == row })
}

func aimsOf(row string) (found []aim) {
	for _, a := range aims {
		if a.row == row {
			found = append(found, a)
		}
	}
	return found
}

// missedAims names the aims that fail a row. Memory, writes and the calls of one minute vary between
// runs, so a missed aim counts only if the release does clearly better.
func missedAims(row string, build, release result) (found []string) {
	for _, a := range aimsOf(row) {
		compared := a.what
		if a.what == machineAims[0].what {
			compared = idleAnonymous.what
		}
		if now, before := build.Figures[compared], release.Figures[compared]; build.Figures[a.what] > a.limit && now > mostAboveRelease*before {
			found = append(found, fmt.Sprintf("%s: %v, and the release has %v; the aim for %s is %v", compared, now, before, a.what, a.limit))
		}
	}
	return found
}

// formatAims returns the table of the aims whose rows have run.
func (r *results) formatAims() string {
	table := line("figure", "row", r.release, thisBuild, "aim, at most") + "|---|---|--:|--:|--:|\n"
	for _, a := range aims {
		build, ran := r.get(a.row, thisBuild)
		if !ran {
			continue
		}
		var before, now any = notRun, build.Figures[a.what]
		if release, ran := r.get(a.row, r.release); ran {
			before = release.Figures[a.what]
		}
		if build.Figures[a.what] > a.limit {
			now = fmt.Sprint(now, ", missed")
		}
		table += line(a.what, a.row, before, now, a.limit)
	}
	return table
}

func TestAMissedAimFailsOnlyIfTheReleaseDoesClearlyBetter(t *testing.T) {
	const row = "httpjson, 1000 names"
	idling := func(calls int) result { return new(table).resultOf(row, score{idle: cost{calls: calls}}) }
	for calls, want := range map[[2]int]int{{110, 10}: 0, {111, 10}: 1, {125, 100}: 0, {126, 100}: 1} {
		if got := missedAims(row, idling(calls[0]), idling(calls[1])); len(got) != want {
			t.Errorf("%d calls beside %d: %q", calls[0], calls[1], got)
		}
	}
}

func TestIdleMemoryIsComparedWithoutTheProgramsPages(t *testing.T) {
	const row = "Consul, 1000 names"
	idling := func(resident, anonymous int) result {
		return new(table).resultOf(row, score{idleUsage: usage{memory: resident * mib}, figures: map[*figure]int{idleAnonymous: anonymous}})
	}
	for anonymous, want := range map[int]int{50: 0, 51: 1} {
		if got := missedAims(row, idling(83, anonymous), idling(53, 40)); len(got) != want {
			t.Errorf("%d MiB beside 40: %q", anonymous, got)
		}
	}
}

func TestEachAimHasItsRow(t *testing.T) {
	for _, a := range aims {
		if !slices.ContainsFunc(registryRows(), func(r row) bool { return r.name == a.row }) {
			t.Errorf("there is no row %q", a.row)
		}
	}
}
