package filter

import (
	"errors"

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

// settle reports the result of a call to the breaker that allowed it.
func (g *generation) settle(b *breaker, key *registry.Key, err error, trial bool) {
	switch e, failed := err.(*guest.Failure); { //nolint:errorlint // callers do not wrap it
	case err == guest.ErrOver: //nolint:errorlint // likewise
		b.abstained(trial)
	case failed:
		g.failed(b, *key, e, trial)
	default:
		if b != &g.breakers.common {
			b.made.Add(1)
		}
		b.succeeded(trial)
	}
}

func (g *generation) failed(b *breaker, key registry.Key, e *guest.Failure, trial bool) {
	_ = g.report(e, key)                       // the caller has the error already
	if e.Kind == "frame" || e.Kind == "busy" { // the guest was not called
		b.abstained(trial)
		return
	}
	opened := g.breakers.failed(b, key, trial, g.Stats.Called)
	switch {
	case opened == &g.breakers.common:
		g.warn("plugins: a filter has failed for many services, and its breaker is open", e, key)
	case opened != nil && len(g.breakers.all()) <= breakerNames: // for more names, the status has a list
		g.warn("plugins: a filter's breaker is open for one service", e, key)
	}
}

// report counts a failure, logs it if it is new, and returns it.
func (g *generation) report(e *guest.Failure, key registry.Key) error {
	g.countUnfiltered()
	if g.failures.Note(g.Program, e, key, true) {
		g.warn("plugins: a filter failed", e, key)
	}
	return e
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

func (g *generation) warn(message string, e *guest.Failure, key registry.Key) {
	g.Logger.Warn(message, "service", key.Name, "registry", key.Registry, "version", g.Module.Version(), "answers", g.answers(), "kind", e.Kind, "err", e.Err)
}
