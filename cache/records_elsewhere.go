package cache

import (
	"context"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/registry"
)

// A lookup passes the registries that lack its name before it reaches the one that has it, and asks
// all parts of a merge. One that hangs must not hold up the names of the others. So the lookup waits
// only briefly for it, and goes on with a partial answer while the fetch continues.
//
// A registry that is only slow may have the name, and would win. It is passed over only if it has
// denied the name before, if its calls fail, or if a poll takes longer than clients wait.

// missUntil returns the cache time until which a lookup waits for a registry of which it has no answer.
// e is the entry that memory has, or nil, and until is the end of the lookup's own time.
func (m *recordMode) missUntil(ctx context.Context, u *upstream, q *registry.Query, e *entry, now, until time.Duration) time.Duration {
	others := m.ups.Load().besides(u, q)
	if len(others) == 0 || e.record() != nil || u.listed(q.Name) {
		return until
	}
	denied := q.MaxAge < 0 && u.hasDenied(e)
	outlastsClients := u.polled && u.health.Silence.Length(now) >= health.ClientPatience
	wait := m.verifyWait(u)
	switch {
	case u.fails(now), outlastsClients, denied && m.seemsDown(u, now):
	case denied:
		wait = max(wait, confirmWithin+m.travel())
	default:
		return until
	}
	if now+wait < until && slices.ContainsFunc(others, func(other *upstream) bool { return m.canAnswer(ctx, other, q.Name, now, until) }) {
		return now + wait
	}
	return until
}

// hasDenied reports whether the registry lacked a name when the node last heard of it, and no
// invalidation has come since. e is the name's entry, or nil if the list lacks the name.
func (u *upstream) hasDenied(e *entry) bool {
	if e.denied() {
		return e.mode() == registry.ModeNone
	}
	s := u.list.newest.Load()
	return s != nil && !s.partial && !s.reshaped && u.list.current()
}

// canAnswer reports whether the node has a record of a name in a registry, or will probably get one.
func (m *recordMode) canAnswer(ctx context.Context, u *upstream, name string, now, until time.Duration) bool {
	if u.listed(name) && !m.seemsDown(u, now) {
		return true
	}
	e := m.mem.peek(registry.Key{Registry: u.Name, Name: name})
	if e == nil && !u.lacks(name, now) {
		e, _ = m.disk.lookup(ctx, u, name, false, until)
	}
	return e.record() != nil && m.evaluate(u, e, now).Servable()
}

// besides returns the registries that can answer a lookup while u is down: the other parts of
// its merge, and the registries after it.
func (us *upstreams) besides(u *upstream, q *registry.Query) (others []*upstream) {
	order, _ := us.named(q.Registry, q.Reads) // a reload may have removed it
	i := slices.IndexFunc(order, func(o *upstream) bool { return o == u || o.has(u) })
	if i < 0 {
		return nil
	}
	if order = order[i:]; order[0].FailOnDown {
		order = order[:1]
	}
	for _, o := range order {
		if !o.answers(q) || q.Registry == "" && !o.joins(q.Kind) {
			continue
		}
		for _, part := range o.listers() {
			if part != u && part.covers("", q.Name) {
				others = append(others, part)
			}
		}
	}
	return others
}
