package cache

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/registry"
)

// A request for all services finds thousands of warm names at rest, and a question for each would
// fill a slow link. So the leaf asks about runs of names that follow each other in the list, with one
// digest of their records. If the parent has the same records, and all are fresh, it answers with the
// oldest confirmation and the earliest end of freshness. Any other run is asked for name by name.

const (
	// runLength is how many names share a question, and so how many one difference costs.
	runLength = 128
	// leastSurvey is the number of keys below which a request asks for each.
	leastSurvey = 8
)

// A survey is a request for many names.
type survey struct {
	until time.Duration // from then on, it waits for the renewal of nothing that may be served
	many  bool          // it has so many keys that it gets warm ones confirmed in runs
}

type surveyKey struct{}

// Survey prepares for a page of the keys that a request looks up, and returns the context for these
// lookups and for its lists. All its pages are one batch. On a leaf, they together wait for renewals
// no longer than patience.
func (c *Cache) Survey(ctx context.Context, keys []registry.Key, began time.Time, patience time.Duration) context.Context {
	elapsed := time.Since(began)
	start := c.now() - elapsed // rather too late than too early
	if len(keys) >= leastSurvey {
		ctx = inBatch(ctx, start)
	}
	if !c.IsLeaf() {
		return ctx
	}
	s := survey{until: start + patience, many: len(keys) >= leastSurvey}
	us, rounds := c.ups.Load(), map[*upstream]chan struct{}{}
	var single, inRuns []registry.Key
	for _, key := range keys {
		for _, u := range us.byName[key.Registry].listersIfAny() {
			key := registry.Key{Registry: u.Name, Name: key.Name}
			e := c.mem.peek(key)
			switch {
			case !s.confirmsInRuns(u, e):
				single = append(single, key)
			case c.evaluate(u, e, c.now()).State != freshness.Fresh:
				inRuns = append(inRuns, key)
				if rounds[u] == nil {
					rounds[u] = c.leaf.roundSince(u, start)
				}
			}
		}
	}
	c.prefetch(ctx, single)
	for u, done := range rounds {
		if c.leaf.awaitsRuns(u, s) {
			c.awaitDone(ctx, done, s.until)
		}
	}
	c.prefetch(ctx, slices.DeleteFunc(inRuns, func(key registry.Key) bool { return !c.leaf.awaitsRuns(us.byName[key.Registry], s) }))
	return context.WithValue(ctx, surveyKey{}, s)
}

// awaitsRuns reports whether a survey still waits for the confirmation of names at rest.
func (l *leaf) awaitsRuns(u *upstream, s survey) bool {
	return l.now() < s.until && l.synced() && u.policy.Verify > 0
}

// listersIfAny is listers for a registry that may be nil.
func (u *upstream) listersIfAny() []*upstream {
	if u == nil {
		return nil
	}
	return u.listers()
}

// surveyOf returns the survey that a context belongs to, or one that changes nothing.
func surveyOf(ctx context.Context) survey {
	if s, ok := ctx.Value(surveyKey{}).(survey); ok {
		return s
	}
	return survey{until: forever}
}

// confirmsInRuns reports whether the survey leaves an entry at rest. e may be nil.
func (s survey) confirmsInRuns(u *upstream, e *entry) bool {
	if !s.many || e.record() == nil {
		return false
	}
	list := u.list.newest.Load()
	return list != nil && len(list.names) > runLength && u.keeps(e.key.Name)
}

// A surveyRound is the last confirmation of all runs of a registry.
type surveyRound struct {
	mu    sync.Mutex // protects the fields below
	done  chan struct{}
	ended time.Duration // forever: it has not
}

// roundSince returns the end of a round that had not ended at a cache time, and begins it if there is none.
func (l *leaf) roundSince(u *upstream, since time.Duration) chan struct{} {
	w := &u.warm.round
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.done != nil && w.ended >= since {
		return w.done
	}
	done := make(chan struct{})
	w.done, w.ended = done, forever
	begun := l.spawn(func() {
		var runs sync.WaitGroup
		for run := range slices.Chunk(u.list.newest.Load().names, runLength) {
			runs.Go(func() { l.confirmRun(u.ctx, u, run[0], run[len(run)-1]) })
		}
		runs.Wait()
		w.mu.Lock()
		defer w.mu.Unlock()
		w.ended = l.now()
		close(done)
	})
	if !begun {
		close(done)
	}
	return done
}

// heldRun returns the entries with the records of the warm names from first to last.
func (c *core) heldRun(u *upstream, first, last string) (run []*entry) {
	s := u.list.newest.Load()
	if s == nil {
		return nil
	}
	from, _ := slices.BinarySearch(s.names, first)
	for _, name := range s.names[from:] {
		if name > last {
			break
		}
		if e := c.mem.peek(registry.Key{Registry: u.Name, Name: name}); e.record() != nil && u.keeps(name) {
			run = append(run, e)
		}
	}
	return run
}

// confirmRun has the parent confirm a run, unless all of it outlasts the question.
func (l *leaf) confirmRun(ctx context.Context, u *upstream, first, last string) {
	run, now, needed := l.heldRun(u, first, last), l.now(), l.travel()+lateAfter
	if !slices.ContainsFunc(run, func(e *entry) bool { return l.evaluate(u, e, now).TTL < needed }) {
		return
	}
	q := u.question(ctx, run[0].key)
	q.Through, q.Holds, q.Renews = run[len(run)-1].key.Name, true, true
	for _, e := range run {
		q.Have = mixRecord(q.Have, e.rec)
	}
	ctx, cancel := context.WithTimeout(ctx, keyPatience)
	defer cancel()
	a, err := l.parent.Ask(ctx, q)
	if confirmed := err == nil && a.Same && !a.Stale; !confirmed {
		return
	}
	a.Confirmed = min(a.Confirmed, l.now())
	l.order.Lock()
	defer l.order.Unlock()
	for _, e := range run {
		if l.mem.peek(e.key) == e && !l.retiredLocked(u) {
			l.prolongLocked(u, e, &a)
		}
	}
}

// prolongLocked applies the confirmation of its run to an entry, if only its age speaks against that.
// The entry keeps its arrival, so that whatever the parent sends of the name replaces it.
func (l *leaf) prolongLocked(u *upstream, e *entry, a *ask.Answer) {
	e.raise(l.modeOfLocked(e))
	followed := !u.doubts(e) && e.arrival().Connection == a.Connection
	end := a.Confirmed + a.Fresh
	if !followed || e.partial || end <= e.confirmed+e.windows.Fresh {
		return
	}
	n, by, relay := e.clone(), *e.by, *e.relay
	if a.Confirmed > e.confirmed {
		n.confirmed, by.carried = a.Confirmed, a.Carried
	}
	w := &relay.Windows
	if w.Fresh = min(end-n.confirmed, w.Serve); w.Ends > 0 {
		w.Fresh = min(w.Fresh, w.Ends)
	}
	w.Revalidate = max(w.Revalidate, w.Fresh)
	n.by, n.relay, n.staleReasons = &by, &relay, &noReasons
	n.flags.Or(refreshBegun)
	u.setWindows(n)
	l.entries.replaceLocked(e, n)
}

func (m *leafMode) scan(ctx context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, now, until time.Duration) (f found, ok bool) {
	ok = m.answerSurvey(ctx, u, q, e, v, now, until, &f) || m.answerGlance(u, q, e, v, &f)
	return f, ok
}

// answerSurvey answers a lookup of a leaf's survey from a record that may be served, and reports whether
// it did. A name that is confirmed in runs does not count as in use, which would have it renewed alone.
func (m *leafMode) answerSurvey(ctx context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, now, until time.Duration, f *found) bool {
	s := surveyOf(ctx)
	usable := v.Servable() && v.Within(q.MaxAge) && !e.windows.Ended(v.Age)
	if !usable || s.until == forever {
		return false
	}
	switch inRuns := s.confirmsInRuns(u, e); {
	case v.State == freshness.Fresh && !inRuns:
		return false
	case v.State == freshness.Fresh:
		f.serve(e, v)
		f.hit = true
	case inRuns && !m.leaf.awaitsRuns(u, s):
		f.serveStale(e, v, now, registry.DetailVerifyTimeout)
	default:
		f.atRest = inRuns
		if !inRuns {
			e.used.Store(int64(now))
		}
		m.answerStale(ctx, u, q, e, v, now, min(until, s.until), f)
	}
	return true
}
