//go:build linux

package scorecard_test

import (
	"fmt"
	"strings"
	"testing"
)

const (
	kib = 1 << 10
	mib = 1 << 20
)

// A cost is what a source has counted: calls, and the bytes that it sent.
type cost struct{ calls, bytes int }

func (c cost) String() string { return fmt.Sprintf("%d / %d", c.calls, (c.bytes+kib-1)/kib) }

// A tally counts the reads of one stage. A wrong answer is not among the answered.
type tally struct{ reads, answered, outdated int }

// A score is one line of the table.
type score struct {
	fill, recovered               tally
	slow, dead, restarted         tally
	wrong                         []string // each wrong answer of any stage
	start, idle, change, recovery cost
	usage
	ofReads forecast

	// Only registries have these.
	ofNames   forecast
	stalled   cost  // an idle minute that begins with a stall
	idleUsage usage // the memory at the end of the idle minute, and the writes in it

	figures map[*figure]int // only clusters have these
}

func (s score) outdated() int { return s.slow.outdated + s.dead.outdated + s.restarted.outdated }

func line(user, program string, cells ...any) string {
	return fmt.Sprintf("| %s | %s |", user, program) + fmt.Sprintf(strings.Repeat(" %v |", len(cells)), cells...) + "\n"
}

// A budget has the highest counts that are right for a row.
type budget struct {
	unanswered                    int // in each stage of the outage
	start, idle, change, recovery cost
}

// These limits hold for every row. They are wide, because both counts depend on the machine.
const (
	maxMemory  = 200 * mib
	maxWritten = 64 * mib
)

// excesses names each count that has left the budget.
func (b budget) excesses(s score) (found []string) {
	limit := func(what string, got, most int) {
		if got > most {
			found = append(found, fmt.Sprintf("%s: %d, and the budget is %d", what, got, most))
		}
	}
	limitCost := func(when string, got, most cost) {
		limit("calls "+when, got.calls, most.calls)
		limit("bytes "+when, got.bytes, most.bytes)
	}
	limit("unanswered before the outage", s.fill.reads-s.fill.answered, 0)
	limit("unanswered with a slow source", s.slow.reads-s.slow.answered, b.unanswered)
	limit("unanswered with a dead source", s.dead.reads-s.dead.answered, b.unanswered)
	limit("unanswered after the restart", s.restarted.reads-s.restarted.answered, b.unanswered)
	limit("unanswered after the outage", s.recovered.reads-s.recovered.answered, 0)
	limitCost("at the start", s.start, b.start)
	limitCost("while idle", s.idle, b.idle)
	limitCost("for one change", s.change, b.change)
	limitCost("on recovery", s.recovery, b.recovery)
	limit("bytes of memory", s.memory, maxMemory)
	limit("bytes written", s.written, maxWritten)
	for what, f := range map[string]forecast{"reads": s.ofReads, "names": s.ofNames} {
		if f.isWrong() {
			found = append(found, fmt.Sprintf("forecast / outage, in %% of the %s: %v, and the budget is %d points", what, f, maxForecastError))
		}
	}
	for f, n := range s.figures {
		if !f.allows(n) && !f.isSpeed {
			found = append(found, fmt.Sprintf("%s: %d, and the budget is %s", f.what, n, f.budget()))
		}
	}
	return found
}

func TestEachCountCanLeaveItsBudget(t *testing.T) {
	lost, one := tally{reads: 1}, cost{1, 1}
	s := score{lost, lost, lost, lost, lost, nil, one, one, one, one, usage{maxMemory + 1, maxWritten + 1}, forecast{}, forecast{}, cost{}, usage{}, nil}
	if got := (budget{}).excesses(s); len(got) != 15 {
		t.Errorf("an empty budget finds %d excesses, want 15: %q", len(got), got)
	}
	s.fill, s.recovered, s.usage = tally{}, tally{}, usage{maxMemory, maxWritten}
	if got := (budget{1, one, one, one, one}).excesses(s); got != nil {
		t.Errorf("counts at their limits are excesses: %q", got)
	}
}
