package main

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
)

// budgetOfEach limits how many tests are repeated, because the first round does not look at the clock.
// An average test of `make test` needs less for that round, with and without the race detector.
const budgetOfEach = 500 * time.Millisecond

// A stress repeats the changed tests of the repository in the working directory. scripts/stress sets its flags.
type stress struct {
	base, events string
	budget       time.Duration
	module       string
	plain, racy  []string // the packages that `make test` and `make race` run
	raceFlags    []string
	test2json    string // the path of that tool
}

func runStress(out io.Writer, args []string) error {
	var s stress
	flags := flag.NewFlagSet("stress", flag.ExitOnError)
	words := func(name string, to *[]string, usage string) {
		flags.Func(name, usage, func(text string) error { *to = strings.Fields(text); return nil })
	}
	flags.StringVar(&s.base, "base", "", "the `commit` since which tests count as changed")
	flags.DurationVar(&s.budget, "budget", 2*time.Minute, "how long all runs may take together")
	flags.StringVar(&s.events, "events", "", "the `folder` for the events of failures")
	flags.StringVar(&s.module, "module", "", "the `path` of the main module")
	flags.StringVar(&s.test2json, "test2json", "", "the `path` of that tool")
	words("plain", &s.plain, "the `packages` whose tests are repeated")
	words("racy", &s.racy, "the `packages` that also get the race detector")
	words("race-flags", &s.raceFlags, "the `flags` of go test for the race detector")
	_ = flags.Parse(args) // it exits after an error

	suites, err := s.choose(out)
	if err != nil || len(suites) == 0 {
		return err
	}
	binaries, err := os.MkdirTemp("", "stress-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(binaries)
	began := time.Now()
	s.compile(suites)
	linked, err := linkWithin(suites, s.budget/2, runtime.NumCPU(), func(i int) error { return s.link(suites[i], binaries, i) })
	if err != nil {
		return err
	}
	if len(linked) < len(suites) {
		fmt.Fprintf(out, "stress: the time sufficed to link %d of %d test programs; a larger BUDGET takes more\n", len(linked), len(suites))
	}
	suites = linked
	built := time.Now()
	repeat(suites, s.budget, 2*runtime.NumCPU(), s.run) // many tests wait for clocks
	printRuns(out, suites)
	fmt.Fprintf(out, "stress: %.0f s for building, %.0f s for running\n", built.Sub(began).Seconds(), time.Since(built).Seconds())
	if slices.ContainsFunc(suites, func(s *suite) bool { return s.failed }) {
		return errors.Join(failures(out, []string{s.events}), fmt.Errorf("a repeated test has failed; %s has all its output", s.events))
	}
	return nil
}

// choose returns the suites of the changed tests. The largest come first, since they gain most from being linked.
func (s *stress) choose(out io.Writer) (suites []*suite, err error) {
	const here = checkout(".")
	if s.base == "" {
		if s.base, err = here.base(os.Getenv("GITHUB_BASE_REF")); err != nil {
			return nil, err
		}
	}
	tests, err := here.changedTests(s.base)
	if err != nil {
		return nil, err
	}
	tests = slices.DeleteFunc(tests, func(t test) bool { return !slices.Contains(s.plain, path.Join(s.module, t.Package)) })
	fmt.Fprintf(out, "stress: %d tests are new or changed since %.12s\n", len(tests), s.base)
	if most := max(int(s.budget/budgetOfEach), 1); len(tests) > most {
		fmt.Fprintf(out, "stress: only %d are repeated, the new ones first; BUDGET=%s takes all\n", most, budgetOfEach*time.Duration(len(tests)))
		tests = tests[:most]
	}
	add := func(t test, race bool) {
		i := slices.IndexFunc(suites, func(s *suite) bool { return s.folder == t.Package && s.race == race })
		if i < 0 {
			i, suites = len(suites), append(suites, &suite{folder: t.Package, race: race})
		}
		suites[i].tests = append(suites[i].tests, &repeated{name: t.Test})
	}
	for _, t := range tests {
		if add(t, false); slices.Contains(s.racy, path.Join(s.module, t.Package)) {
			add(t, true)
		}
	}
	slices.SortStableFunc(suites, func(a, b *suite) int { return len(b.tests) - len(a.tests) })
	return suites, nil
}

// compile compiles the packages of all suites. Links that run side by side would each compile those that they share.
func (s *stress) compile(suites []*suite) {
	packages := map[bool][]string{}
	for _, one := range suites {
		packages[one.race] = append(packages[one.race], "./"+one.folder)
	}
	for race, list := range packages {
		_ = goCommand([]string{"list", "-buildvcs=false", "-test", "-export"}, s.flags(race), list) // linking reports the same errors
	}
}

// link puts the binary of a suite into a folder, under a number that no other suite has.
func (s *stress) link(one *suite, folder string, number int) error {
	one.binary = filepath.Join(folder, fmt.Sprint(number, "-", path.Base(one.folder), ".test"))
	return goCommand([]string{"test", "-c", "-vet=off", "-ldflags=-s -w", "-o", one.binary}, s.flags(one.race), []string{"./" + one.folder})
}

func (s *stress) flags(race bool) []string {
	if race {
		return s.raceFlags
	}
	return nil
}

func goCommand(args ...[]string) error {
	cmd := exec.Command("scripts/go", slices.Concat(args...)...)
	cmd.Env = append(os.Environ(), "GOGC=400")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %v\n%s", cmd, err, out)
	}
	return nil
}

// run is a [runner]. It stops at the first failure, since the printer drops the output of a test that passes later.
func (s *stress) run(of *suite, tests []*repeated, count int) (events []event, ok bool) {
	var names []string
	for _, t := range tests {
		names = append(names, t.name)
	}
	cmd := exec.Command(s.test2json, "-t", "-p", path.Join(s.module, of.folder), of.binary, "-test.v=test2json", "-test.paniconexit0",
		"-test.short", "-test.failfast", "-test.timeout=10m", "-test.count="+strconv.Itoa(count), "-test.run=^("+strings.Join(names, "|")+")$")
	cmd.Dir, cmd.Stderr = of.folder, os.Stderr
	out, err := cmd.Output()
	_ = readEvents(bytes.NewReader(out), func(e event) { events = append(events, e) }) // memory does not fail
	if err != nil {
		fmt.Fprintf(os.Stderr, "stress: %s, race detector %t: %v\n", of.folder, of.race,
			errors.Join(err, os.MkdirAll(s.events, 0o755), os.WriteFile(filepath.Join(s.events, filepath.Base(of.binary)+".json"), out, 0o644)))
	}
	return events, err == nil
}

// printRuns says how often each test has run. A suite with the race detector has the tests of the one before it.
func printRuns(out io.Writer, suites []*suite) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "RUNS\tWITH -race\tTEST")
	for i, s := range suites {
		if s.race {
			continue
		}
		for j, t := range s.tests {
			withRace := "-"
			if i+1 < len(suites) && suites[i+1].race {
				withRace = suites[i+1].tests[j].String()
			}
			fmt.Fprintf(table, "%s\t%s\t%s %s\n", t, withRace, s.folder, t.name)
		}
	}
	table.Flush()
}

func (t *repeated) String() string {
	switch {
	case t.failed:
		return fmt.Sprint(t.runs, " FAILED")
	case t.runs == 0:
		return "-"
	}
	return strconv.Itoa(t.runs)
}
