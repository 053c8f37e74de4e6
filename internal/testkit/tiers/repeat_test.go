package main

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// pretend is a runner for tests whose names say what they do: "skips", "flaky", or how long they take.
// With "hidden" after that, the events do not show the time.
func pretend(_ *suite, tests []*repeated, count int) (events []event, ok bool) {
	for run := range count {
		for _, t := range tests {
			e := event{test: test{Test: t.name}, Action: "pass"}
			took, _ := time.ParseDuration(strings.Fields(t.name)[0])
			if time.Sleep(took); !strings.HasSuffix(t.name, "hidden") {
				e.Elapsed = took.Seconds()
			}
			switch {
			case t.name == "skips":
				e.Action = "skip"
			case t.name == "flaky" && t.runs+run == 41:
				e.Action = "fail"
				return append(events, e), false
			}
			events = append(events, e)
		}
	}
	return events, true
}

func suiteOf(folder string, race bool, names ...string) *suite {
	s := &suite{folder: folder, race: race}
	for _, name := range names {
		s.tests = append(s.tests, &repeated{name: name})
	}
	return s
}

func TestCheapTestsRunOftenAndEachRunsAFewTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		suites := []*suite{suiteOf("a", false, "1ms", "1s", "9s", "skips"), suiteOf("b", false, "1s hidden"), suiteOf("c", false, "1ms"), suiteOf("c", true, "flaky")}
		repeat(suites, time.Hour, 2, pretend)
		var out strings.Builder
		printRuns(&out, suites)
		const want = `RUNS  WITH -race  TEST
200   -           a 1ms
10    -           a 1s
3     -           a 9s
-     -           a skips
10    -           b 1s hidden
200   42 FAILED   c 1ms
`
		if out.String() != want || suites[0].failed || !suites[3].failed {
			t.Errorf("got\n%swant\n%s", &out, want)
		}
	})
}

func TestManyTestsShareTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var suites []*suite
		for i := range 50 {
			suites = append(suites, suiteOf(fmt.Sprint(i), false, "1ms", "5ms", "20ms", "50ms", "100ms", "400ms"))
		}
		const budget = 2 * time.Minute
		began := time.Now()
		repeat(suites, budget, 4, pretend)
		if took := time.Since(began); took > budget || took < budget*3/4 { // on the fake clock
			t.Errorf("it took %s of %s", took, budget)
		}
		for _, s := range suites {
			if cheapest, dearest := s.tests[0], s.tests[5]; cheapest.runs < 80 || dearest.runs < 10 {
				t.Errorf("suite %s: %v runs", s.folder, s.tests)
			}
		}
	})
}

func TestAChangeOfManyPackagesLinksOnlyThoseThatFitIntoTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		suites := make([]*suite, 50)
		var links atomic.Int32
		linked, err := linkWithin(suites, 30*time.Second, 2, func(int) error {
			links.Add(1)
			time.Sleep(4 * time.Second)
			return nil
		})
		if len(linked) != 16 || links.Load() != 16 || err != nil {
			t.Errorf("%d suites after %d links, want 16: %v", len(linked), links.Load(), err)
		}
	})
}
