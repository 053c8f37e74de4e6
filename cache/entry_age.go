package cache

import (
	"errors"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// An answer may be old when it comes, because it is from a source's own copy or
// from a cache in between. This file says what that means for its entry.

// confirmedAt returns the cache time at which the registry confirmed the reply.
func (r *reply) confirmedAt() time.Duration { return r.asked - r.age }

// aged reports whether the reply is anything less than the registry's own word
// of this moment.
func (r *reply) aged() bool { return r.age > 0 || r.evidence.Stale }

// weigh sets the evidence of a reply, and its age at r.asked. now is the cache
// time.
func (r *reply) weigh(e registry.Evidence, now time.Duration) {
	r.evidence = e
	if !e.Asked.IsZero() {
		r.age = max(r.asked-(now-e.Age()), 0)
	}
}

// relay returns what a cache in between has said of an old reply that it calls fresh, or nil.
func (r *reply) relay() *freshness.Relay {
	e := &r.evidence
	if r.age == 0 || !e.Relayed || e.Stale {
		return nil
	}
	relay := &freshness.Relay{Age: r.received - r.confirmedAt()}
	if !e.Until.IsZero() {
		relay.Fresh = e.Until.Sub(e.Asked)
	}
	return relay
}

var errOldAnswer = errors.New("its answer is not fresh: it comes from an old copy, or from a cache in between")

// ailmentOf returns what is wrong with a watch whose last round rests on e, or
// nil.
func (u *upstream) ailmentOf(e registry.Evidence) *registry.UpstreamError {
	if !e.Stale {
		return nil
	}
	return &registry.UpstreamError{Registry: u.Name, Err: errOldAnswer}
}

// takeAge adapts e, which was made of r, to how old that was when it came. The
// source would give the same answer again, so e is not fetched again at once.
// Nobody else may see e yet.
func (e *entry) takeAge(u *upstream, held *entry, r *reply) {
	if !r.aged() {
		return
	}
	left := e.confirmed + e.windows.Fresh - r.received
	valid := !r.evidence.Stale && e.mode() == registry.ModeNone
	if r.watch != nil || valid && (e.confirmedLive(r.received) || left > u.ahead(e.windows.Fresh)) {
		return
	}
	e.ownDoubts()
	if valid && left >= 0 {
		e.nextTry = r.received + max(left, u.policy.Recheck.Min)
		e.flags.Or(refreshBegun)
		return
	}
	e.calledStale, e.fails = r.evidence.Stale, 1
	if held != nil {
		e.fails += held.fails
	}
	pauses := retry.Backoff{Min: u.policy.Recheck.Min, Max: max(u.policy.Recheck.Max, u.policy.TTL), Jitter: retryJitter}
	e.failedAt, e.nextTry = r.received, r.received+pauses.After(e.fails)
	if e.rec != nil { // an absence with a failure would be no absence
		e.failure = &registry.UpstreamError{Registry: u.Name, Err: errOldAnswer}
	}
}

// compareRevisions compares a revision that came with the one that is held. Each
// source begins its own epoch when it notices a reset, and knows none when it
// starts. So a lower epoch does not show that an answer is from before a reset,
// and then only the registry's own order counts.
func compareRevisions(came, held registry.Revision) (order int, ok bool) {
	came.Epoch = max(came.Epoch, held.Epoch)
	return came.Compare(held)
}
