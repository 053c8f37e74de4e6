package registry

import (
	"context"
	"sync"
	"time"
)

// Evidence says when the registry itself last confirmed an answer. Nothing else
// makes an answer younger: no restart, no new watch, no copy, and no cache in
// between. The zero Evidence means that the registry has just said so.
type Evidence struct {
	Asked time.Time // the answer is what the registry had then, or newer; zero: now
	// Relayed says that the answer came from a cache or a replica in between,
	// which may give the same one again although the registry has a newer one.
	Relayed bool
	Stale   bool      // the answer is not fresh, however young: its giver says so, or its age is unknown
	Partial bool      // that cache lacks the word of one of its registries on this name; Stale is set too
	Until   time.Time // up to when the cache in between calls the answer fresh; zero: it does not say
}

// Age returns how old the answer is now. The monotonic clock stops while the
// machine sleeps, and the wall clock may be set back, so the greater age counts.
func (e Evidence) Age() time.Duration {
	if e.Asked.IsZero() {
		return 0
	}
	now := time.Now()
	age := max(now.Sub(e.Asked), 0)
	if wall := now.Round(0).Sub(e.Asked); wall > age+time.Second { // less than that is the drift of the clocks
		return wall
	}
	return age
}

// And returns the evidence for an answer that was made of two others. It is as
// old and as stale as the worse one.
func (e Evidence) And(other Evidence) Evidence {
	return Evidence{Asked: earlier(e.Asked, other.Asked), Until: earlier(e.Until, other.Until),
		Relayed: e.Relayed || other.Relayed, Stale: e.Stale || other.Stale, Partial: e.Partial || other.Partial}
}

// earlier returns the earlier one of the times that are set.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// An AgeMeter collects the evidence for the result of one call of a source, or
// for one round of a watch after the other. It is safe for concurrent use.
type AgeMeter struct {
	mu       sync.Mutex // protects the fields below
	attested Evidence
	copyAge  time.Duration // the last argument of Aged
	copiedAt time.Time     // the time that it stands for; zero if it is 0
}

type agingKey struct{}

// MeterAge returns a context for one call of a source, and the meter to which
// [Attest] and [Aged] then report. A meter that ctx has already hears nothing of
// that call.
func MeterAge(ctx context.Context) (context.Context, *AgeMeter) {
	m := new(AgeMeter)
	return context.WithValue(ctx, agingKey{}, m), m
}

// Read returns the evidence for all that was reported in this call or round.
func (m *AgeMeter) Read() Evidence {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.attested.And(Evidence{Asked: m.copiedAt})
}

// Take is like Read, and ends the round.
func (m *AgeMeter) Take() Evidence {
	m.mu.Lock()
	defer m.mu.Unlock()
	e := m.attested.And(Evidence{Asked: m.copiedAt})
	m.attested, m.copyAge, m.copiedAt = Evidence{}, 0, time.Time{}
	return e
}

// Of returns the evidence for an event that a watch emits now. EventSynced and
// EventAlive end the round.
func (m *AgeMeter) Of(ev Event) Evidence {
	own := Evidence{Asked: ev.Asked}
	if ev.Kind == EventSynced || ev.Kind == EventAlive {
		return own.And(m.Take())
	}
	return own.And(m.Read())
}

// withMeter changes the meter of ctx, and reports whether there is one.
func withMeter(ctx context.Context, change func(*AgeMeter)) bool {
	m, ok := ctx.Value(agingKey{}).(*AgeMeter)
	if ok {
		m.mu.Lock()
		defer m.mu.Unlock()
		change(m)
	}
	return ok
}

// Attest tells the caller of a source on what the result rests. In Watch and
// WatchList, that holds for what is emitted up to the end of the round: the
// next EventSynced, EventAlive, list, or call of [EndRound]. If Attest is called
// several times, the worst counts. It reports whether the caller takes the
// evidence into account.
//
// Package fetch attests each answer of a cache in between. An adapter does so
// itself only for an answer that it has kept, or got for another caller.
func Attest(ctx context.Context, e Evidence) bool {
	return withMeter(ctx, func(m *AgeMeter) { m.attested = m.attested.And(e) })
}

// EndRound says that what a watch has attested so far does not concern its next
// events.
func EndRound(ctx context.Context) {
	if m, ok := ctx.Value(agingKey{}).(*AgeMeter); ok {
		m.Take()
	}
}

// Aged is called by a source that answers from a copy of its own. It tells the
// caller how long ago the registry confirmed that copy, and reports whether the
// caller takes that into account. If it does not, nobody would see the age, so
// the source must not answer from an old copy. Unlike with [Attest], a later
// call replaces an earlier one.
func Aged(ctx context.Context, age time.Duration) bool {
	return withMeter(ctx, func(m *AgeMeter) {
		if m.copyAge, m.copiedAt = max(age, 0), (time.Time{}); age > 0 {
			m.copiedAt = time.Now().Add(-age)
		}
	})
}

// AgedSince is [Aged] for a source that knows when its copy was confirmed. No
// time is missing from that age if the source is held up before the call.
func AgedSince(ctx context.Context, confirmed time.Time) bool {
	return withMeter(ctx, func(m *AgeMeter) { m.copyAge, m.copiedAt = max(time.Since(confirmed), 0), confirmed })
}

// Aging is like [MeterAge] for a caller who only wants to know afterwards how
// old the answer was.
func Aging(ctx context.Context) (call context.Context, age func() time.Duration) {
	call, m := MeterAge(ctx)
	return call, func() time.Duration {
		m.mu.Lock()
		defer m.mu.Unlock()
		return max(m.copyAge, m.attested.Age())
	}
}
