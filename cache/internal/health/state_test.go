package health_test

import (
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/cache/internal/health"
)

func TestStatesFollowTheTable(t *testing.T) {
	overdue := func(src *source) {
		for i := range 5 {
			src.Observe(src.now, health.Call{Name: fmt.Sprint(i), Err: timedOut, Overdue: true})
		}
	}
	shared := health.Watching{Shared: true, Unseen: true}
	for _, row := range []struct {
		name string
		do   func(*source)
		want health.State
	}{
		{"nothing happens", func(*source) {}, health.Up},
		{"a client waits in vain", func(src *source) { src.Observe(src.now+s, health.Waited{Since: src.now}) }, health.Suspect},
		{"a client waits, but others are answered", func(src *source) { src.Observe(src.now, health.Waited{}) }, health.Up},
		{"a check hangs", func(src *source) {
			src.now += 12 * s
			src.Next(src.now, health.Watching{Unseen: true})
			src.now += 4 * s
		}, health.Suspect},
		{"a call fails", func(src *source) { src.call("web", unreached) }, health.Failing},
		{"a try fails", func(src *source) { src.Observe(src.now, health.Call{Err: unreached, Try: true}) }, health.Up},
		{"a request past the cache fails", func(src *source) { src.Observe(src.now, health.Passed{Err: errFailed}) }, health.Up},
		{"five calls are overdue", overdue, health.Slow},
		{"they stay so", func(src *source) { overdue(src); src.now += 3 * s }, health.Down},
		{"one of them is answered", func(src *source) { overdue(src); src.Observe(src.now, health.Late{Name: "0"}) }, health.Up},
		{"five calls fail", func(src *source) { src.failUntilOpen(unreached) }, health.Down},
		{"two calls and a probe fail", func(src *source) {
			src.call("web", unreached)
			src.call("web", unreached)
			src.probe(health.Watching{}, unreached)
		}, health.Down},
		{"two calls fail, but no probe", func(src *source) {
			src.call("web", unreached)
			src.call("web", unreached)
			src.probe(health.Watching{}, nil)
		}, health.Up},
		{"two checks fail, and a cache in between answers a call", func(src *source) {
			src.probe(shared, unreached)
			src.probe(shared, unreached)
			src.call("web", nil)
		}, health.Down},
		{"a third check is answered", func(src *source) {
			src.probe(shared, unreached)
			src.probe(shared, unreached)
			src.probe(shared, nil)
		}, health.Up},
	} {
		src := newSource()
		src.call("db", nil)
		src.Observe(src.now, health.Answered{Name: "db"})
		src.now += s
		row.do(src)
		reaches := src.Unreached().Text == ""
		if got := src.state(); got != row.want || reaches != (got < health.Slow) {
			t.Errorf("%s: the source is %s, want %s; it is reached: %t", row.name, got, row.want, reaches)
		}
	}
}

func TestALeafWithoutAnyAnswerIsDownUntilItHasANewParent(t *testing.T) {
	src := newSource()
	for range 30 {
		src.Observe(src.now, health.Parent{Err: unreached})
	}
	if src.state() != health.Down || src.Open() {
		t.Errorf("after failures: %+v", src.Report(src.now))
	}
	src.Observe(src.now, health.NewParent{})
	if r := src.Report(src.now); src.state() != health.Up || r.Failures != 30 {
		t.Errorf("with a new parent: %+v", r)
	}
}

func TestASuccessorInheritsTheOutage(t *testing.T) {
	old, same, reshaped := newSource(), newSource(), newSource()
	old.failUntilOpen(status(503, 60*s))
	same.Inherit(old.Monitor, true, old.now)
	reshaped.Inherit(old.Monitor, false, old.now)
	if got, want := same.Status(old.now), old.Status(old.now); got != want || same.TurnIn(old.now) != 60*s {
		t.Errorf("%+v, want %+v with a turn in a minute", got, want)
	}
	if reshaped.state() != health.Suspect || reshaped.Open() {
		t.Errorf("with another shape, the source is %s", reshaped.state())
	}
}
