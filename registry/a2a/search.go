package a2a

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/registry"
)

// A search looks for the card of an agent at its places. A place that fails may
// still have the card, so a failure never selects another document. A 5xx, a 429
// and a failed connection are failures.
//
// For an agent at https://example.com/trip, the card at the root of the host may be
// another agent's. The search takes that card only in these cases:
//
//   - One of its interfaces is at or below https://example.com/trip.
//   - The agent has no card below /trip, and an interface has that path on another
//     host, as behind a proxy.
//   - Both paths below /trip answer 404, 405 or 410.
//
// In the last two cases, each fetch looks below /trip again. Otherwise the source asks
// only where it found the card. It searches again every hour, after a restart and
// after an invalidation.
type search struct {
	source *Source
	agent  *agent
	have   *registry.Record // the caller's record; nil: none
	held   place            // where that was read, if it is certainly the agent's own; or zero

	results map[place]result
	other   *registry.Record // the first card that may be another agent's
}

// A result is what one place has answered. After a [registry.NotModified], rec is
// the caller's record.
type result struct {
	rec      *registry.Record
	err      error
	evidence registry.Evidence
}

func (r result) failure() *registry.UpstreamError {
	up, _ := errors.AsType[*registry.UpstreamError](r.err)
	return up
}

// fetched returns what the place with the agent's card has answered.
func (s *Source) fetched(ctx context.Context, a *agent, have *registry.Record) result {
	f := search{source: s, agent: a, have: have, results: map[place]result{}}
	if at, ok := a.lastPlace(have); ok && a.is(have, at) {
		f.held = at
		if r := f.ask(ctx, at); r.rec == nil && !isAbsence(r.failure()) || r.rec != nil && a.is(r.rec, at) && s.searchedLately(ctx, a) {
			return r
		}
	}
	for i, places := range a.groups() {
		share, cancel := ctx, context.CancelFunc(func() {})
		if i == 0 && a.below != "" { // the root may be another server, which must not use up the time
			share, cancel = half(ctx)
		}
		r, found := f.among(share, places)
		cancel()
		if found {
			if a.searched != nil {
				a.searched.Store(new(time.Now()))
			}
			return r
		}
	}
	return f.lastResort()
}

// searchedLately reports whether the place of a card is recent enough to be asked
// alone. The place of a record from the disk is not: a failure may have chosen it.
func (s *Source) searchedLately(ctx context.Context, a *agent) bool {
	if a.searched == nil {
		return true
	}
	last := a.searched.Load()
	return last != nil && time.Since(*last) < s.wholeEvery && !registry.IsReadThrough(ctx)
}

// ask asks a place, once in a search.
func (f *search) ask(ctx context.Context, at place) result {
	r, asked := f.results[at]
	if asked {
		return r
	}
	var have *registry.Record
	if last, ok := f.agent.lastPlace(f.have); ok && last == at {
		have = f.have
	}
	r = f.source.cardAt(ctx, f.agent, at, have)
	f.results[at] = r
	return r
}

// among returns the agent's own card from the first of the places that has it.
func (f *search) among(ctx context.Context, places []place) (r result, found bool) {
	failed := false
	for _, at := range places {
		if failed && at != f.held {
			continue
		}
		switch r := f.ask(ctx, at); {
		case r.rec == nil:
			failed = failed || isOutage(r.failure())
		case f.agent.is(r.rec, at):
			return r, true
		case f.other == nil && at != f.agent.itself():
			f.other = r.rec
		}
	}
	return result{}, false
}

// lastResort ends a search that has found no card of the agent's own.
func (f *search) lastResort() result {
	var asked []string
	var wrong *registry.UpstreamError
	for _, at := range f.agent.places {
		r, ok := f.results[at]
		if !ok {
			continue
		}
		if r.rec != nil && r.rec == f.other && f.mayTakeOther() {
			return r
		}
		if up := r.failure(); up != nil && !isAbsence(up) && (at != f.agent.itself() || isOutage(up)) {
			wrong = cmp.Or(wrong, up)
		}
		asked = append(asked, at.shown())
	}
	if wrong == nil {
		wrong = &registry.UpstreamError{Registry: f.source.options.Name, NameOnly: true, Status: http.StatusNotFound,
			Err: fmt.Errorf("there is no agent card at %s", strings.Join(asked, " or "))}
	}
	return result{err: wrong}
}

// mayTakeOther reports whether the card at the root counts, although it names no
// interface below the agent's URL. It does if the agent has said that it has none of
// its own. If the card names the agent's path on another host, as behind a proxy,
// any answer but an outage is enough. It never replaces a card from below the URL,
// because a gateway answers 404 while the agent restarts.
func (f *search) mayTakeOther() bool {
	if f.held.url != nil && isBelow(f.held.shown(), f.agent.below) {
		return false
	}
	for at, r := range f.results {
		up := r.failure()
		switch {
		case up == nil || isAbsence(up) || up.Status == http.StatusMethodNotAllowed:
		case isOutage(up):
			return false
		case at != f.agent.itself() && isBelow(at.shown(), f.agent.below) && !f.agent.hasPathOf(f.other):
			return false
		}
	}
	return true
}

// isAbsence reports whether a server has said that there is nothing at a place.
func isAbsence(up *registry.UpstreamError) bool {
	return up.Status == http.StatusNotFound || up.Status == http.StatusGone
}

// isOutage reports whether a failure says nothing about what is at a place. Many
// servers answer a path that they do not know with 401, 403, a web page or a redirect
// to a login, so these are no outages.
func isOutage(up *registry.UpstreamError) bool {
	_, denied := errors.AsType[allowlist.Denial](up)
	if _, other := errors.AsType[noCard](up); denied || other {
		return false
	}
	switch up.Status {
	case 0, http.StatusRequestTimeout, http.StatusTooManyRequests:
		return true
	}
	return up.Status >= http.StatusInternalServerError && up.Status != http.StatusNotImplemented
}

// half returns a context with half of the time that is left.
func half(ctx context.Context) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		return context.WithTimeout(ctx, time.Until(deadline)/2)
	}
	return ctx, func() {}
}
