package cache

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/registry"
)

// The waits of a lookup are meant for a registry. On a leaf, the links to a member come on top.

// travel returns the time to allow for the way to a member and back. It is 0 on a member, and
// on a leaf whose answers would be stale anyway.
func (c *core) travel() time.Duration {
	if c.opts.RoundTrip == nil || !c.synced() {
		return 0
	}
	return c.opts.RoundTrip() * 3 / 2
}

// verifyWait returns how long a lookup waits for the renewal of a stale answer.
func (c *core) verifyWait(u *upstream) time.Duration {
	if u.policy.Verify == 0 {
		return 0
	}
	return u.policy.Verify + c.travel()
}

// askAhead has a far leaf ask all registries for a name at once, if a lookup that asked one after
// the other would run out of time on the way.
func (l *leaf) askAhead(order []*upstream, q *registry.Query, left time.Duration) {
	travel, asked := l.travel(), 0
	for _, u := range order {
		asked += len(u.listers())
	}
	if q.OnlyCached || q.Aside || travel*time.Duration(asked) <= left/2 {
		return
	}
	for _, u := range order {
		if !u.answers(q) || q.Registry == "" && !u.joins(q.Kind) {
			continue
		}
		found := false
		for _, part := range u.listers() {
			l.fetchUnlessFresh(l.ctx, part, q.Name)
			found = found || l.mem.peek(registry.Key{Registry: part.Name, Name: q.Name}).record() != nil
		}
		if found {
			return
		}
	}
}

// mostPrefetched bounds the fetches that one request begins at once, because other lookups wait behind them.
const mostPrefetched = 1024

// Prefetch has a leaf ask its parent at once for keys that a request is about to look up, a few
// at a time. Each of these rounds would take a round trip.
func (c *Cache) Prefetch(keys []registry.Key) { c.prefetch(c.ctx, keys) }

func (c *Cache) prefetch(ctx context.Context, keys []registry.Key) {
	if c.travel() == 0 {
		return
	}
	us, begun := c.ups.Load(), 0
	for _, key := range keys {
		u := us.byName[key.Registry]
		if u == nil || begun >= mostPrefetched {
			continue
		}
		for _, part := range u.listers() {
			if c.leaf.fetchUnlessFresh(ctx, part, key.Name) {
				begun++
			}
		}
	}
}

// fetchUnlessFresh begins the fetch that a lookup would begin, and reports whether there is one.
func (l *leaf) fetchUnlessFresh(ctx context.Context, u *upstream, name string) bool {
	if u.can.Exact || !u.mayHold(name) {
		return false
	}
	e, now := l.mem.peek(registry.Key{Registry: u.Name, Name: name}), l.now()
	if e != nil && l.evaluate(u, e, now).State == freshness.Fresh || u.backingOff(e, now) {
		return false
	}
	f, _, _ := l.join(ctx, u, name, wanted{seen: e})
	l.leave(f)
	return true
}

// RoundTrip returns how long a question takes to a member and back. It is 0 on a member, and on a leaf without a parent.
func (c *Cache) RoundTrip() time.Duration {
	if c.opts.RoundTrip == nil {
		return 0
	}
	return c.opts.RoundTrip()
}

// lookupYoung is a leaf's lookup with max_age. The parent's answer grows older on its way, so
// one that was young enough there may be too old here.
func (l *leaf) lookupYoung(ctx context.Context, us *upstreams, q *registry.Query) (registry.Answer, error) {
	began := l.now()
	a, err := l.lookupOnce(ctx, us, q)
	tooOld := func() bool { return a.Age > q.MaxAge && (err == nil || errors.Is(err, registry.ErrNotFound)) }
	waited := l.now() - began
	hasTime := q.Timeout <= 0 || waited < q.Timeout
	if tooOld() && a.Age > waited && hasTime {
		newest := *q
		newest.MaxAge, newest.Timeout = 0, max(q.Timeout-waited, 0)
		a, err = l.lookupOnce(ctx, l.ups.Load(), &newest)
	}
	if !tooOld() {
		return a, err
	}
	why := fmt.Errorf("%w: it was %s old when it reached this leaf; raise max_age, or use max_age=0s", registry.ErrTooOld, a.Age.Round(time.Millisecond))
	return registry.Answer{Kind: a.Kind, Fwd: a.Fwd}, &registry.LookupError{Name: strings.Clone(q.Name), Err: why}
}
