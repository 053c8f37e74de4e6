//go:build linux

package promises_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// counts are the sums of all cases.
type counts struct {
	cases, skipped, starved, faults, writes, violations int
	answers                                             map[string]int // by protocol
	ran, stalled                                        time.Duration
	failures                                            []string
}

func (l *lab) count(add func(c *counts)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	add(&l.counts)
}

// report fails a case with the first violation of each demand, and counts it.
func (l *lab) report(r *run, violations []violation) {
	var failures []string
	told := map[demand]bool{}
	for _, v := range violations {
		if !told[v.demand] {
			told[v.demand], failures = true, append(failures, fmt.Sprintf("%s: %s", r.scenario, r.line(v)))
			r.t.Error(r.explain(v))
		}
	}
	if r.t.Failed() {
		*r.starved = false // another try could not undo the failure
		r.t.Logf("%d violations; to repeat: make promises SEED=%d CASE=%s", len(violations), l.seed, r.scenario)
		if len(failures) == 0 {
			failures = append(failures, fmt.Sprintf("%s: could not be run to its end", r.scenario))
		}
		if err := r.save(violations); err != nil {
			r.t.Error(err)
		}
	}
	l.count(func(c *counts) {
		switch {
		case r.t.Failed():
		case *r.starved:
			c.starved++
			return
		case r.t.Skipped():
			c.skipped++
			return
		}
		c.cases, c.violations, c.failures = c.cases+1, c.violations+len(violations), append(c.failures, failures...)
		c.ran, c.stalled = c.ran+now()-r.began, c.stalled+within(r.stalls, span{r.began, now()})
		for _, writes := range r.writes {
			c.writes += len(writes)
		}
		if c.answers == nil {
			c.answers = map[string]int{}
		}
		for _, a := range r.answers {
			c.answers[a.protocol]++
		}
	})
}

// save writes the logs, the configurations and the history of a case, if -keep asks for it.
func (r *run) save(violations []violation) error {
	if *keep == "" {
		return nil
	}
	events := slices.Clone(r.notes)
	for k, writes := range r.writes {
		for _, w := range writes {
			events = append(events, note{w.to, fmt.Sprint("the registry has ", stamp{k, w.version})})
		}
	}
	for _, a := range r.answers {
		events = append(events, note{a.to, a.String()})
	}
	for _, s := range r.stalls {
		events = append(events, note{s.from, fmt.Sprint("a stall of ", s.to-s.from)})
	}
	for _, v := range violations {
		events = append(events, note{v.at, r.line(v)})
	}
	slices.SortStableFunc(events, func(a, b note) int { return int(a.at - b.at) })
	var all strings.Builder
	for _, e := range events {
		fmt.Fprintf(&all, "%s %9s %s\n", epoch.Add(e.at).Format("15:04:05.000"), r.clock(e.at), e.text)
	}
	files := map[string]string{"history": all.String()}
	for _, n := range r.nodes {
		files[n.name+".log"] = n.process.Output()
	}
	dir := filepath.Join(*keep, strings.ReplaceAll(r.scenario.String(), "/", "_"))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644); err != nil {
			return err
		}
	}
	return nil
}

func (l *lab) summary(took time.Duration) string {
	c := l.counts
	var out strings.Builder
	for _, failure := range slices.Sorted(slices.Values(c.failures)) {
		fmt.Fprintln(&out, "FAILED", failure)
	}
	total, byProtocol := 0, []string{}
	for _, name := range slices.Sorted(maps.Keys(c.answers)) {
		total, byProtocol = total+c.answers[name], append(byProtocol, fmt.Sprint(name, " ", c.answers[name]))
	}
	fmt.Fprintf(&out, "promises: seed %d, %v: %d cases (%d more skipped), %d faults, %d writes, %d answers, %d violations\n",
		l.seed, took.Round(time.Second), c.cases, c.skipped, c.faults, c.writes, total, c.violations)
	fmt.Fprintf(&out, "promises: answers by protocol: %s\n", strings.Join(byProtocol, ", "))
	fmt.Fprintf(&out, "promises: the machine stalled for %.1f%% of the cases' time, and %d cases began anew\n",
		100*c.stalled.Seconds()/max(c.ran.Seconds(), 1), c.starved)
	return out.String()
}
