package trial

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/model/loss"
)

// These say in how many rounds a loss must show before it counts. In a registry that keeps changing, one
// name may be unlucky three times in a row, but not several at once.
const (
	roundsOfLoss  = 3
	roundsInChurn = 6
	severalNames  = 3
)

const (
	// askAgainAfter is how long an answer of the former version serves to spot a loss in a running one.
	askAgainAfter = 15 * time.Second
	// mostRequests bounds the sampled requests of a comparison that goes on.
	mostRequests = 512
)

// A comparison asks two versions the same questions at the same time, round by round. A question on which they
// agree is settled. One on which they differ is asked again, and only the least difference of its rounds counts.
// So a change in the registry, which one version may see a moment before the other, counts for neither.
type comparison struct {
	former, next version
	changes      changes
	trials       []*trial
	known        map[string]bool // by the ids of their questions
	requests     int
	mayChurn     bool // the registry has been seen to change, or the comparison is too short to tell
}

// A trial is one question of a comparison.
type trial struct {
	question
	open    bool      // the next round asks it
	asked   time.Time // when the last round that did so has ended
	last    *verdict  // of that round
	settled *verdict
	doubt   *doubt // nil: the last round has settled it
}

// A doubt is a difference that has not shown often enough yet.
type doubt struct {
	least   *verdict
	began   time.Time
	rounds  int       // those with answers that the registry has given after the round before
	counted time.Time // the end of the last such round
}

// A verdict has the answers of both versions to a question, at one moment.
type verdict struct {
	was, is  answer
	compared bool // the answers say something about the changes
	lost     loss.Change
	fields   []difference
}

// unasked is the verdict before the first round.
var unasked = &verdict{}

func (v *verdict) loses() bool { return v.lost.Loses() }

func (v *verdict) isMilderThan(other *verdict) bool {
	if v.lost.Less(other.lost) || other.lost.Less(v.lost) {
		return v.lost.Less(other.lost)
	}
	if failed, otherFailed := v.is.Outcome == fails, other.is.Outcome == fails; failed != otherFailed {
		return otherFailed
	}
	return len(v.fields) <= len(other.fields)
}

func newComparison(former, next version, list changes) *comparison {
	return &comparison{former: former, next: next, changes: list, known: map[string]bool{}}
}

// add makes the next round ask those of some questions that are new.
func (c *comparison) add(questions []question) {
	for _, q := range questions {
		id := q.id()
		if c.known[id] || q.Form == formRequest && c.requests == mostRequests {
			continue
		}
		if q.Form == formRequest {
			c.requests++
		}
		c.known[id] = true
		c.trials = append(c.trials, &trial{question: q, open: true, last: unasked, settled: unasked})
	}
}

func (c *comparison) isOpen() bool {
	return slices.ContainsFunc(c.trials, func(t *trial) bool { return t.open })
}

// round asks both versions the open questions.
func (c *comparison) round(ctx context.Context) {
	open := slices.DeleteFunc(slices.Clone(c.trials), func(t *trial) bool { return !t.open })
	if len(open) == 0 {
		return
	}
	questions := questionsOf(open)
	began := time.Now()
	var was []answer
	var both sync.WaitGroup
	both.Go(func() { was = c.former.ask(ctx, questions) })
	is := c.next.ask(ctx, questions)
	both.Wait()
	if ctx.Err() != nil {
		return
	}
	now := time.Now()
	for i, t := range open {
		c.mayChurn = c.mayChurn || t.last.compared && t.last.was.Basis != was[i].Basis
		t.take(c.judge(&t.question, was[i], is[i]), began, now)
	}
	c.settleLosses()
}

// settleLosses settles the doubts that have shown often enough.
func (c *comparison) settleLosses() {
	shown := slices.DeleteFunc(slices.Clone(c.trials), func(t *trial) bool { return t.doubt == nil || t.doubt.rounds < roundsOfLoss })
	names := map[string]bool{}
	for _, t := range shown {
		names[t.Name] = true
	}
	for _, t := range shown {
		if !c.mayChurn || len(names) >= severalNames || t.doubt.rounds >= roundsInChurn {
			t.settle(t.doubt.least)
		}
	}
}

func questionsOf(trials []*trial) []question {
	questions := make([]question, len(trials))
	for i, t := range trials {
		questions[i] = t.question
	}
	return questions
}

// screen opens the settled questions whose verdict may have changed. It asks only the new version,
// which runs and so answers from its cache.
func (c *comparison) screen(ctx context.Context) {
	settled := slices.DeleteFunc(slices.Clone(c.trials), func(t *trial) bool { return t.open })
	for i, is := range c.next.ask(ctx, questionsOf(settled)) {
		t := settled[i]
		now := c.judge(&t.question, t.last.was, is)
		c.mayChurn = c.mayChurn || now.compared && is.Outcome == found && is.Basis != t.last.is.Basis
		t.open = now.lost.Less(t.settled.lost) || t.settled.lost.Less(now.lost) || time.Since(t.asked) >= t.last.lasts()
	}
}

// lasts returns for how long the former version need not be asked again.
func (v *verdict) lasts() time.Duration {
	switch {
	case v.compared:
		return askAgainAfter
	case v.was.Outcome == unknown:
		return 0
	}
	return askAgainAfter / 5
}

// take adds the verdict of a round that has just ended.
func (t *trial) take(v *verdict, began, now time.Time) {
	t.last, t.asked = v, now
	if len(v.fields) == 0 && !v.loses() {
		t.settle(v)
		return
	}
	d := t.doubt
	if d == nil {
		t.doubt = &doubt{least: v, began: began, rounds: 1, counted: now}
		return
	}
	if v.isMilderThan(d.least) {
		d.least = v
	}
	// An answer from a cache may be the same old one as in the last round, which proves nothing new.
	if v.was.Basis == v.is.Basis || max(v.was.Age, v.is.Age) < now.Sub(d.counted) {
		d.rounds++
		d.counted = now
	}
	if !d.least.loses() { // a difference without a loss is only reported, so twice is enough
		t.settle(d.least)
	}
}

func (t *trial) settle(v *verdict) {
	t.settled = v
	t.doubt = nil
	t.open = false
}

// judge compares two answers of one moment.
func (c *comparison) judge(q *question, was, is answer) *verdict {
	v := &verdict{was: was, is: is}
	byAdapter := c.changes.adapterOf(was.Registry, is.Registry, q.Registry) != nil
	switch {
	case was.Outcome != found && was.Outcome != absent && was.Outcome != denied, is.Outcome == unknown:
		return v
	case !byAdapter && was.Basis != is.Basis: // the filters have had different records
		return v
	case byAdapter && was.Stale: // what a node has kept is no evidence against a registry
		return v
	case byAdapter && is.Stale:
		v.is = answer{Outcome: unreached, Registry: is.Registry, Why: is.Why, Age: is.Age}
	}
	v.compared = true
	v.fields = differences(&v.was, &v.is)
	switch {
	case was.isEmpty() && v.is.Outcome != fails, isExcused(&v.was, &v.is):
	case v.is.Outcome != found, v.is.Exposed && !was.Exposed:
		v.lost = loss.Compare(was.Got.Record, nil)
		v.lost.Gone = true
	default:
		v.lost = loss.Compare(was.Got.Record, v.is.Got.Record)
	}
	return v
}

// isExcused reports whether an answer is denied by a filter that has joined the former ones. To hide
// names is a reason to add a filter.
func isExcused(was, is *answer) bool {
	replaces := slices.ContainsFunc(was.Filters, func(name string) bool { return !slices.Contains(is.Filters, name) })
	return is.Outcome == denied && !slices.Contains(was.Filters, is.Filter) && !replaces
}
