//go:build linux

package jobs_test

import (
	"strings"
	"testing"
)

func TestEachMissedAimFailsAJob(t *testing.T) {
	good := func() *score {
		s := &score{fill: tally{reads: 10, answered: 10}, outages: map[stage]tally{}, calls: 100, outageCalls: 100, forecast: 80, hasForecast: true, isCurrent: true}
		for _, at := range outages {
			s.outages[at] = tally{reads: 100, answered: 80}
		}
		return s
	}
	for want, change := range map[string]func(*score){
		"":                       func(s *score) { s.calls, s.outageCalls, s.forecast = 120, 120, 90 },
		"while the origin works": func(s *score) { s.fill.answered-- },
		"do not become current":  func(s *score) { s.isCurrent = false },
		"quota: 79 of 100":       func(s *score) { s.outages[spent] = tally{reads: 100, answered: 79} },
		"gets 121 calls":         func(s *score) { s.calls = 121 },
		"gets 241 calls":         func(s *score) { s.outageCalls = 141 },
		"beside 200 others":      func(s *score) { s.strangerCalls = strangersAllowance + 21 },
		"1 bodies again":         func(s *score) { s.bodies = 1 },
		"a crawler":              func(s *score) { s.crawlerCost = crawledPages / 2 },
		"no forecast":            func(s *score) { s.hasForecast = false },
		"forecast is 91":         func(s *score) { s.forecast = 91 },
		"forecast is 69":         func(s *score) { s.forecast = 69 },
	} {
		s := good()
		change(s)
		found := append(s.faults(), s.shortfalls(good(), true)...)
		if got := strings.Join(found, "; "); len(found) != min(1, len(want)) || !strings.Contains(got, want) {
			t.Errorf("found %q, want %q", got, want)
		}
	}
	if found := good().shortfalls(good(), false); len(found) != len(outages) {
		t.Errorf("where all reads must be answered, found %q, want each outage", found)
	}
}

func TestEachKindOfWrongAnswerIsFound(t *testing.T) {
	for name, c := range map[string]struct {
		owner, read, text string
		want              tally
		wrong             int
	}{
		"current":         {"alice", "page", mark("alice", "page", 3), tally{1, 1, 1}, 0},
		"stale":           {"alice", "page", mark("alice", "page", 2), tally{1, 1, 0}, 0},
		"replaced":        {"alice", "page", mark("alice", "page", 1), tally{reads: 1}, 1},
		"another's":       {"alice", "page", mark("bob", "page", 3), tally{reads: 1}, 1},
		"another page":    {"alice", "page", mark("alice", "other", 3), tally{reads: 1}, 1},
		"for a stranger":  {stranger, "page", mark(nodeUser, "page", 3), tally{}, 1},
		"a whole package": {anybody, payloadFile, job{}.edition(3).payload, tally{1, 1, 1}, 0},
		"a cut package":   {anybody, payloadFile, job{}.edition(3).payload[:small-1], tally{reads: 1}, 1},
	} {
		r := &trial{origin: &origin{}, seen: map[string]int{"alice page": 2}}
		r.origin.version.Store(3)
		got := r.judge(result{owner: c.owner, reads: []string{c.read}, answers: map[string]string{c.read: c.text}}, refused, map[string]int{})
		if got != c.want || len(r.score.wrong) != c.wrong {
			t.Errorf("%s: counted %+v and the wrong answers %q, want %+v and %d", name, got, r.score.wrong, c.want, c.wrong)
		}
	}
}
