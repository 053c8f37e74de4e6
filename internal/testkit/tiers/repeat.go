package main

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"time"
)

// rounds says how often each round runs a test, which makes 200 runs in all. Every test takes part
// in the first round, which shows what it costs. Later rounds take only the tests that fit into the time.
var rounds = []int{3, 7, 20, 50, 120}

// mostForOne is how long the runs of one test may take together, with or without the race detector.
const mostForOne = 20 * time.Second

// A suite is the changed tests of one package, with or without the race detector.
type suite struct {
	folder string
	race   bool
	binary string
	tests  []*repeated
	failed bool
}

// A repeated is a test of a suite. It has no runs if it skips itself.
type repeated struct {
	name   string
	runs   int
	failed bool
	cost   time.Duration // of one run
}

// A runner runs some tests of a suite count times in one process. It returns the events, and whether all went well.
type runner func(s *suite, tests []*repeated, count int) (events []event, ok bool)

// linkWithin links suites in their order, begins none after the limit, and returns those that it has linked.
// A link takes seconds, so without a limit a change of many packages would take minutes before its first test.
func linkWithin(suites []*suite, limit time.Duration, atOnce int, link func(i int) error) ([]*suite, error) {
	deadline := time.Now().Add(limit)
	late := make([]bool, len(suites))
	errs := make([]error, len(suites))
	inParallel(len(suites), atOnce, func(i int) {
		late[i] = time.Now().After(deadline)
		if !late[i] {
			errs[i] = link(i)
		}
	})
	if first := slices.Index(late, true); first >= 0 {
		suites = suites[:first]
	}
	return suites, errors.Join(errs...)
}

// repeat runs the rounds, with several suites at a time. It interrupts no test, since that would
// hide one that hangs. Instead it begins only what is likely to end within the budget.
func repeat(suites []*suite, budget time.Duration, atOnce int, run runner) {
	deadline := time.Now().Add(budget)
	for round, count := range rounds {
		due := slices.DeleteFunc(slices.Clone(suites), func(s *suite) bool {
			return s.failed || round > 0 && len(s.fitting(count, time.Until(deadline))) == 0
		})
		inParallel(len(due), atOnce, func(i int) {
			s, tests := due[i], due[i].tests
			if round > 0 { // the suites that are still to come get their share of the time
				left := time.Until(deadline)
				tests = s.fitting(count, min(left, left*time.Duration(atOnce)/time.Duration(len(due)-i)))
			}
			if len(tests) > 0 {
				began := time.Now()
				events, ok := run(s, tests, count)
				s.failed = !ok
				record(tests, events, count, time.Since(began))
			}
		})
	}
}

// fitting returns as many tests as can run count times within a limit, the cheapest first.
func (s *suite) fitting(count int, limit time.Duration) (tests []*repeated) {
	for _, t := range slices.SortedFunc(slices.Values(s.tests), func(a, b *repeated) int { return cmp.Compare(a.cost, b.cost) }) {
		needs, spent := t.cost*time.Duration(count), t.cost*time.Duration(t.runs)
		if t.runs > 0 && needs <= limit && spent+needs <= mostForOne {
			tests, limit = append(tests, t), limit-needs
		}
	}
	return tests
}

// record counts the runs of one process, and estimates the cost of each test. The events have times in
// steps of 10 ms, and lack those of the process's start and of parallel subtests. So the tests
// share equally in the time that the events do not explain.
func record(tests []*repeated, events []event, count int, took time.Duration) {
	own := map[string]time.Duration{}
	for _, e := range events {
		if e.Action != "pass" && e.Action != "fail" {
			continue
		}
		if i := slices.IndexFunc(tests, func(t *repeated) bool { return t.name == e.Test }); i >= 0 {
			elapsed := time.Duration(e.Elapsed * float64(time.Second))
			own[e.Test] += elapsed
			took -= elapsed
			tests[i].runs++
			tests[i].failed = tests[i].failed || e.Action == "fail"
		}
	}
	for _, t := range tests {
		t.cost = (own[t.name] + max(took, 0)/time.Duration(len(tests))) / time.Duration(count)
	}
}

// inParallel calls do for the numbers below n in their order, and waits for all calls.
func inParallel(n, atOnce int, do func(i int)) {
	var running sync.WaitGroup
	places := make(chan struct{}, atOnce)
	for i := range n {
		places <- struct{}{}
		running.Go(func() {
			do(i)
			<-places
		})
	}
	running.Wait()
}
