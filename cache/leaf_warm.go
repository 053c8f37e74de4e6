package cache

import (
	"context"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/fleet/ask"
	"github.com/edgecache/edgecache/registry"
)

// A leaf keeps the names warm that its parent does, so its questions cost the registry nothing,
// and the parent pushes each change of them. Renewing each name within its TTL would fill a slow
// link. So an entry that nobody uses rests for some minutes after its TTL. It is not fresh then:
// a lookup has the parent confirm it, and an outage finds its age too high by at most the rest.

const (
	// A leaf loads between so many names of one registry at the same time, see warmSlots.
	leafParallel, mostLeafParallel = 64, 256
	// longestRest ends within the default stale_while_revalidate.
	longestRest = 4 * time.Minute
	// restPart is the part of an entry's life that a rest may take from an outage.
	restPart = 16
	// leafReadyAfter bounds the first load of a leaf, whose link may be slow or down.
	leafReadyAfter = 2 * time.Second
)

type warmingKey struct{}

// warming returns a context for fetches that no client wants.
func warming(ctx context.Context) context.Context {
	return context.WithValue(ctx, warmingKey{}, true)
}

func isWarming(ctx context.Context) bool { return ctx.Value(warmingKey{}) != nil }

// bequeathWarm tells a leaf what u keeps warm, as far as the leaf may read it. The parts of a
// merge have what that keeps.
func (u *upstream) bequeathWarm(in *Inherited, readable []string) {
	if u.merges() {
		return
	}
	if in.WarmAll = u.WarmAll; !u.outgrown() { // the leaf's own list may be short, because its rules are narrow
		in.WarmUpTo = u.WarmUpTo
	}
	for _, name := range u.Warm {
		known := u.mayHold(name) && in.Covers(name)
		if !u.warm.names[name] {
			known = readableOf([]string{name}, readable)[0] == name
		}
		if known && !slices.Contains(in.Warm, name) {
			in.Warm = append(in.Warm, name)
		}
	}
}

// Cold returns the registry for a leaf that keeps nothing warm.
func (in Inherited) Cold() Inherited {
	in.WarmAll, in.WarmUpTo, in.Warm = false, 0, nil
	return in
}

// rest returns how long e rests after its TTL. For nil, it is about the list.
func (u *upstream) rest(e *entry) time.Duration {
	if e.record() == nil {
		return min(u.policy.StaleIfError/restPart, longestRest)
	}
	w := &e.windows
	rest := min(w.Serve/restPart, longestRest)
	if w.Ends > 0 {
		rest = min(rest, max(w.Ends-w.Fresh, 0))
	}
	return rest
}

// followedByParent reports whether nothing but its age speaks against an entry, and the present
// parent pushes its changes.
func (e *entry) followedByParent() bool {
	doubted := e.disk || e.cutoff > 0 || e.calledStale
	return !doubted && e.fails == 0 && e.mode() == registry.ModeNone
}

// restsUntil returns when a leaf asks again for an entry that it only keeps warm. If the parent
// has no better answer, it tells the leaf when it gets one.
func (u *upstream) restsUntil(e *entry) time.Duration {
	rest := u.rest(e)
	askedThisParent := e.failedAt >= time.Duration(u.movedAt.Load())
	switch {
	case e.followedByParent() && e.rec == nil:
		return e.confirmed + u.policy.TTL + rest
	case e.followedByParent():
		return onGrid(u.renewAt(e)+rest, rest/4)
	case e.fails > 0 && askedThisParent && e.mode() < registry.ModeHard:
		return e.failedAt + u.warmPause(e.fails)
	}
	return 0
}

// warmPause returns how long a leaf leaves a name alone after so many questions in vain.
func (u *upstream) warmPause(inVain int) time.Duration {
	return retry.Backoff{Min: u.warmEvery(), Max: max(u.rest(nil), u.warmEvery())}.After(inVain)
}

// prepareResting is Prepare for a leaf that only keeps a name warm, if this node is a leaf whose
// entry rests. Its leaves then rest with it, and add nothing to its own link. Otherwise it returns nil.
func (c *Cache) prepareResting(u *upstream, q ask.Question) func() ask.Answer {
	e := c.mem.peek(q.Key)
	rests := func() bool {
		c.updateMark(u, e)
		return e.followedByParent() && c.synced() && c.now() < u.restsUntil(e)-u.rest(e)/2
	}
	kept := u.heir != nil && e.record() != nil && u.keeps(q.Name)
	if !kept || !rests() {
		return nil
	}
	return func() ask.Answer {
		a := c.answerLeaf(u, q, &found{class: classFound})
		if c.mem.peek(q.Key) == e && rests() {
			a.Stale = false // the leaf sees by the age that it is not fresh
		}
		return a
	}
}

// warmingProgress returns how many of its warm names a leaf has got, while it is fetching others
// for the first time. Otherwise it returns nil.
func (u *upstream) warmingProgress() *registry.WarmingStatus {
	if u.heir == nil || u.merges() {
		return nil
	}
	names, w, missing := u.warmNames(), u.warm, 0
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, name := range names {
		if _, got := w.copies[name]; !got && w.queued[name] {
			missing++
		}
	}
	if missing == 0 {
		return nil
	}
	return &registry.WarmingStatus{Done: len(names) - missing, Names: len(names)}
}

// keepsList reports whether the node needs the list to know which names to keep.
func (u *upstream) keepsList() bool { return u.warmsList() || u.warmsIfFew() }

// listRests reports whether a leaf need not ask for a list yet, because its parent tells of changes.
func (u *upstream) listRests(s *nameSnapshot, now time.Duration) bool {
	if u.heir == nil || s.copy == nil {
		return false
	}
	sound := s.copy.fresh && s.copy.news == u.heir.news.Load() && u.list.current()
	return sound && now < s.copy.watchedUntil+u.rest(nil)
}
