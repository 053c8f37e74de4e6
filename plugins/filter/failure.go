package filter

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// errBroken is the error of a call that a breaker does not allow.
var errBroken = guest.Fail("broken", errors.New("its breaker is open: too many calls failed"))

// skip counts a call that a breaker does not allow, and returns its error.
func (g *generation) skip() error {
	g.Stats.Broken.Add(1)
	g.countUnfiltered()
	return errBroken
}

// succeeded reports to a breaker that the guest has answered a call which it allowed.
func (g *generation) succeeded(b *breaker, trial bool) {
	if b != &g.breakers.common {
		b.made.Add(1)
	}
	b.succeeded(trial)
	g.Stats.Well()
}

// failed reports a failure to the breaker that allowed the call. The common breaker does
// not hear of it if the guest works for another name.
func (g *generation) failed(b *breaker, q *question, e *guest.Failure) {
	if e.Kind == "deadline" {
		g.failing.Store(nil)
	} else {
		g.failing.Store(new(g.requestKey(plainOf(q.attrs))))
	}
	trial := q.trial
	if b == &g.breakers.common && g.worksBeside(q.rec) {
		b.succeeded(trial)
		if b, _ = g.breakers.suspect(q.subject()); b == nil {
			return
		}
		trial = false
	}
	opened := g.breakers.failed(b, q.subject(), trial, g.Stats.Called)
	switch {
	case opened == &g.breakers.common:
		g.warn("plugins: a filter has failed for many services, and its breaker is open", e, q.rec.Key, g.answers())
	case opened != nil && len(g.breakers.all()) <= breakerNames: // for more names, the status has a list
		g.warn("plugins: a filter's breaker is open for one service", e, q.rec.Key, g.answers())
	}
}

// mayFailAgain reports whether an open breaker holds a question back. The plain request that
// has opened it may fail for lack of a header, and then says nothing about those who send one.
// So others are still asked, unless a failure takes the whole time of a call.
func (g *generation) mayFailAgain(q *question) bool {
	failing := g.failing.Load()
	return failing == nil || *failing == g.requestKey(q.attrs)
}

func (g *generation) requestKey(attrs registry.Attrs) key {
	return g.keyOf(attrs, &registry.Selection{All: true})
}

// fail reports a failure, and returns the error that leaves the request to on_failure.
func (g *generation) fail(e *guest.Failure, key registry.Key) error {
	g.countUnfiltered()
	g.report(e, key, g.answers())
	return e
}

// refuse reports a failure, and returns the error that refuses the request.
func (g *generation) refuse(e *guest.Failure, key registry.Key) error {
	if g.report(e, key, "refused"); !g.failsOpen.Load() {
		return e
	}
	return refusal(e)
}

func refusal(e *guest.Failure) *guest.Failure { return guest.Fail(e.Kind, refusing{e.Err}) }

// A refusing is an error that also matches [registry.ErrFilterFailed].
type refusing struct{ error }

func (r refusing) Unwrap() []error { return []error{r.error, registry.ErrFilterFailed} }

// report counts a failure, and logs it if it is new. answers says what became of the request.
func (g *generation) report(e *guest.Failure, key registry.Key, answers string) {
	if g.failures.Note(g.Program, e, key, true) {
		g.warn("plugins: a filter failed", e, key, answers)
	}
}

func (g *generation) countUnfiltered() {
	if g.failsOpen.Load() {
		g.Stats.Unfiltered.Add(1)
		g.unfiltered.Add(1)
	}
}

// answers says what becomes of answers while the filter fails.
func (g *generation) answers() string {
	if g.failsOpen.Load() {
		return "unfiltered"
	}
	return "refused"
}

func (g *generation) warn(message string, e *guest.Failure, key registry.Key, answers string) {
	g.Logger.Warn(message, "service", key.Name, "registry", key.Registry, "version", g.Module.Version(), "answers", answers, "kind", e.Kind, "err", e.Err)
}

// isFailing reports whether the filter has failed lately, or has not worked since its last failure.
// Time alone mends nothing.
func (g *generation) isFailing() bool {
	state, _ := g.breakers.state()
	return state != "closed" || g.failures.Failing() || g.Stats.Failing()
}

// fault describes a filter that is failing. It does not quote the guest, because a leaf's faults reach its parents.
func (g *generation) fault() registry.Fault {
	const mostNamed = 3
	what := "it has failed, and where it fails, answers are " + g.answers()
	if state, names := g.breakers.state(); state != "closed" {
		services := cmp.Or(strings.Join(names[:min(len(names), mostNamed)], ", "), "all services")
		if len(names) > mostNamed {
			services += fmt.Sprintf(" and %d more", len(names)-mostNamed)
		}
		what = fmt.Sprintf("its breaker is open for %s, so answers are %s", services, g.answers())
	}
	f := fault.New(fault.FilterFailing, g.Name, "filter %s: %s", g.Name, what)
	f.Remedy = "correct the plugin or its settings: `edgecache plugin failures " + g.Name + "` shows its errors"
	return f
}
