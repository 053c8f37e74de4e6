package cache

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A leaf asks its parent where another node asks a registry. The parent has judged
// empty answers, revisions and TTLs, so the leaf takes its word, and compares it only
// with its own invalidations.

const (
	// maxQuestionTimeout bounds how long a parent works on one question.
	maxQuestionTimeout = time.Minute
	// travelTimeout is the time that a mirror's client gives a question and its answer besides.
	travelTimeout = 5 * time.Second
	// lateAfter is how long a question may take, besides its round trip, before it counts as late.
	lateAfter = time.Second
	// A parent may lack an invalidation of its leaf for a moment. The leaf asks again after
	// pauses that double between these bounds.
	firstAskAgain, lastAskAgain = 10 * time.Millisecond, 640 * time.Millisecond
)

// A leaf is the part of a cache that talks to the parent.
type leaf struct {
	*fills
	lists       *lists
	lookupAmong lookupFunc // that of the Cache

	asking map[registry.Key]*flight // see awaitTurn; the order lock protects it
}

// lookup is where each lookup on a leaf begins.
func (l *leaf) lookup(ctx context.Context, us *upstreams, q *registry.Query) (registry.Answer, error) {
	if q.MaxAge > 0 && q.Kind != registry.KindResponse {
		return l.lookupYoung(ctx, us, q)
	}
	return l.lookupOnce(ctx, us, q)
}

func (l *leaf) lookupOnce(ctx context.Context, us *upstreams, q *registry.Query) (registry.Answer, error) {
	if us.unlearned() {
		return registry.Answer{}, &registry.LookupError{Name: strings.Clone(q.Name), Err: errUnlearned}
	}
	return l.lookupAmong(ctx, us, q)
}

// leafMode is the mode of a registry on a leaf. It answers like recordMode, and fetches from the parent.
type leafMode struct {
	recordMode
	leaf *leaf
}

func newLeafMode(l *leaf) *leafMode {
	seemsDown := func(u *upstream, now time.Duration) bool { return u.seemsDown(now) || !l.synced() }
	return &leafMode{recordMode: recordMode{fills: l.fills, seemsDown: seemsDown}, leaf: l}
}

func (m *leafMode) lookup(ctx context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, now, until time.Duration) found {
	if !v.Servable() || !v.Within(q.MaxAge) {
		u.noteMiss(q.Name, now)
	}
	return m.recordMode.lookup(ctx, u, q, e, v, now, until)
}

func (m *leafMode) fetch(ctx context.Context, f *flight, h holding) (reply, registry.Position) {
	defer m.leaf.endTurn(f)
	h = m.leaf.awaitTurn(ctx, f, h)
	if ctx.Err() != nil {
		return reply{err: f.up.failure(ctx, ctx.Err()), asked: f.started, received: m.now()}, f.asOf
	}
	x := m.leaf.newExchange(ctx, f, h)
	for {
		// The answer will cross the link even if an invalidation voids the flight, and so ends ctx.
		a, err := m.leaf.ask(m.ctx, f.up, x.nextQuestion())
		r, asOf := x.replyOf(&a, err)
		if r.err == nil && r.rec != nil { // no further question has it sent again
			x.have = r.rec
		}
		if x.accepts(ctx, &a, &r, asOf) {
			return r, asOf
		}
	}
}

func (m *leafMode) store(_ context.Context, f *flight, h holding, r reply, asOf registry.Position) outcome {
	return m.storeReply(f, r, h.have, asOf, m.storeLocked)
}

func (m *leafMode) storeLocked(u *upstream, f *flight, held *entry, r reply, have *registry.Record, asOf registry.Position) outcome {
	switch {
	case r.err != nil && f.voided && errors.Is(r.err, errParentOverrun):
		return outcome{result: "failed"} // the callers start another flight
	case m.purgedInFlightLocked(u, f, &r, have, asOf):
		return m.unstoredLocked(f.key, held, &r, have, asOf)
	}
	out := m.leaf.storeLocked(u, f, held, r, have, asOf)
	out.timely = m.timelyLocked(out.entry)
	return out
}

func (m *leafMode) scan(ctx context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, now, until time.Duration) (f found, ok bool) {
	ok = m.answerInBatch(ctx, u, q, e, v, now, until, &f) || m.answerGlance(u, q, e, v, &f)
	return f, ok
}

// answerInBatch answers a lookup of a leaf's batch revalidation from a record that may be served, and reports whether
// it did. A name that is confirmed in runs does not count as in use, which would have it renewed alone.
func (m *leafMode) answerInBatch(ctx context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, now, until time.Duration, f *found) bool {
	s := revalidationOf(ctx)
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

// parentRoute is the mirrorRoute of a leaf.
type parentRoute struct{ *leaf }

func (via parentRoute) fetch(ctx context.Context, f *flight, h holding) (reply, registry.Position) {
	x := via.newExchange(ctx, f, h)
	for {
		a, err := via.ask(ctx, f.up, x.nextQuestion())
		r, asOf := x.replyOf(&a, err)
		r.firsthand = r.err == nil && !a.Stale && asOf >= f.asOf
		if x.accepts(ctx, &a, &r, asOf) {
			return r, asOf
		}
	}
}

func (via parentRoute) refetch(ctx context.Context, f *flight, h holding) (reply, registry.Position) {
	return via.fetch(ctx, f, h)
}

func (via parentRoute) previewLocked(f *flight, held *entry, r *reply, asOf registry.Position) outcome {
	n, out := via.entryOfParentLocked(f.up, f.key, held, r, asOf)
	n.raise(max(via.gens.WorstModeSince(f.key, r.rec.Tags, asOf), r.mode))
	return out
}

func (via parentRoute) storeLocked(u *upstream, f *flight, held *entry, r reply, have *registry.Record, asOf registry.Position) outcome {
	return via.leaf.storeLocked(u, f, held, r, have, asOf)
}

// An exchange is the questions of one flight. The parent is asked again while its answer is older
// than what this node knows or a caller wants.
type exchange struct {
	*leaf
	flight    *flight
	q         ask.Question
	have      *registry.Record // the record that the parent may confirm; nil: none
	pause     time.Duration    // before the next question
	outranked time.Duration    // when the parent's answer was found to be older than this node's
}

func (l *leaf) newExchange(ctx context.Context, f *flight, h holding) exchange {
	q := f.up.question(ctx, f.key)
	q.Warms, q.Spare = isWarming(ctx), f.spare
	q.Batch, _ = batchOf(ctx)
	q.Holds, q.Renews = h.servable, h.fresh || q.Warms
	return exchange{leaf: l, flight: f, q: q, have: h.have}
}

func (x *exchange) nextQuestion() ask.Question {
	f, q := x.flight, &x.q
	x.pause = max(2*x.pause, firstAskAgain)
	q.Since = time.Duration(f.since.Load())
	if x.outranked != 0 {
		q.Since = max(q.Since, x.outranked)
	}
	if q.Since != 0 {
		q.Renews, q.Warms = false, false
	}
	q.Have = recordDigest(x.have)
	q.Timeout = min(max(time.Duration(f.until.Load())-x.now(), f.up.fillBudget()), maxQuestionTimeout)
	return *q
}

func (x *exchange) replyOf(a *ask.Answer, err *registry.UpstreamError) (reply, registry.Position) {
	if err != nil {
		return reply{err: err, asked: x.flight.started, received: x.now()}, x.flight.asOf
	}
	return x.replyOfParent(x.flight.up, a, x.have), a.AsOf
}

// accepts reports whether a reply ends the exchange, and then completes it. Otherwise it returns when
// the next question is due.
func (x *exchange) accepts(ctx context.Context, a *ask.Answer, r *reply, asOf registry.Position) bool {
	f, q := x.flight, x.q
	since := time.Duration(f.since.Load())
	tooOld := r.err == nil && since != 0 && r.confirmedAt() < since
	if tooOld && (q.Since == 0 || since > q.Since) { // a caller with max_age has joined meanwhile
		return false
	}
	if x.outranked == 0 && r.err == nil && x.holdsNewer(f.up, f.key, r, asOf) {
		x.outranked = max(x.now(), 1) // or the parent would repeat its answer until that expires
		return false
	}
	overrun := a.Failure != nil && a.Failure.Cause == ask.Overrun
	behind := overrun || r.err == nil && x.lacksInvalidation(f.key, r, asOf)
	invalidatedThere := a.Mode > registry.ModeNone && a.RetryIn == 0
	overtaken := invalidatedThere && q.Holds && x.pause == firstAskAgain
	outdated := (behind || overtaken) && !r.firsthand
	wanted := x.pause <= lastAskAgain && !x.isVoided(f)
	if outdated && wanted && retry.Sleep(ctx, x.pause) == nil {
		return false
	}
	r.awaited, r.tooOld, r.spare = q.Holds || behind || x.outranked != 0, tooOld, q.Spare
	if !unswept(q, a) {
		x.stats.countFill(r)
	}
	return true
}

// awaitTurn waits for a voided flight of the key whose answer is late, and returns what is held
// then. Otherwise a record that changes faster than it crosses the link would fill the link.
func (l *leaf) awaitTurn(ctx context.Context, f *flight, h holding) holding {
	late := lateAfter + l.travel()
	l.order.Lock()
	defer l.order.Unlock()
	for earlier := l.asking[f.key]; earlier != nil; earlier = l.asking[f.key] {
		if l.now()-earlier.started < late || ctx.Err() != nil {
			return h
		}
		l.order.Unlock()
		l.await(ctx, earlier, forever)
		l.order.Lock()
		h = l.holdingLocked(f)
	}
	l.asking[f.key] = f
	return h
}

func (l *leaf) endTurn(f *flight) {
	l.order.Lock()
	defer l.order.Unlock()
	if l.asking[f.key] == f {
		delete(l.asking, f.key)
	}
}

// ask asks the parent once. The answer is also returned if it is a failure.
func (l *leaf) ask(ctx context.Context, u *upstream, q ask.Question) (ask.Answer, *registry.UpstreamError) {
	call, cancel := context.WithTimeout(ctx, keyTimeout)
	defer cancel()
	u.health.Count()
	a, err := l.opts.Parent.Ask(call, q)
	if err == nil && q.Warms {
		u.warm.noteUnreadable(q.Name, a.Failure != nil && a.Failure.Unreadable)
	}
	seen := health.Parent{Name: q.Name}
	switch {
	case err != nil:
		seen.Err = u.failure(call, err)
	case unswept(q, &a):
		return a, u.failureOfParent(&a)
	case a.Failure != nil:
		seen.Err, seen.Replied = u.failureOfParent(&a), true
		seen.Called = a.Failure.Cause == ask.Failed || a.Failure.Cause == ask.TimedOut
		if a.Failure.Status != 0 && mirror.TicketIn(ctx, q.Name).Fields().AreStrangers() { // as on the member that has got it
			seen.Err.Harmless, seen.Err.NameOnly = true, true
		}
	default:
		a.Confirmed = min(a.Confirmed, l.now())
		seen.Confirmed = a.Confirmed
	}
	u.observe(l.now(), seen)
	return a, seen.Err
}

// unswept reports whether the parent has no spare copy yet, which is no failure.
func unswept(q ask.Question, a *ask.Answer) bool {
	return q.Spare && a.Failure != nil && a.Failure.Cause == ask.Busy
}

var errParentOverrun = errors.New("it was invalidated or reloaded while the parent fetched it")

// replyOfParent turns an answer that is no failure into a reply. have is the record
// that the parent was asked about.
func (l *leaf) replyOfParent(u *upstream, a *ask.Answer, have *registry.Record) reply {
	r := reply{copied: true, parent: a, rec: a.Record, mode: a.Mode, from: a.From, asked: a.Confirmed, received: l.now(), lapsed: !l.synced(),
		via: precedence.Parent, turn: precedence.Turn{Connection: a.Connection, Order: a.Order}}
	if a.Settled > 0 {
		a.Fresh = max(a.Fresh, freshness.ProvisionalAfar(l.travel(), a.Settled))
	}
	if a.Same {
		r.rec = have
	} else {
		r.rec = withHeldDocument(r.rec, cmp.Or(have, l.mem.peek(a.Key).record()))
	}
	foreign := r.rec != nil && (r.rec.Key != a.Key || r.rec.Kind != u.Kind)
	switch {
	case a.Same && have == nil, foreign:
		r.err = &registry.UpstreamError{Registry: u.Name, Err: errForeign}
	case r.rec == nil:
		r.absent, r.deliberate = true, true
	default:
		r.hash = r.rec.Hash()
		l.clock.Observe(r.rec.Index)
	}
	return r
}

// lacksInvalidation reports whether an invalidation covers a reply that the parent did
// not know of.
func (l *leaf) lacksInvalidation(key registry.Key, r *reply, asOf registry.Position) bool {
	l.order.Lock()
	defer l.order.Unlock()
	return l.gens.WorstModeSince(key, tagsOf(r.rec), asOf) > r.mode
}

// holdsNewer reports whether this node would keep its own entry instead of a reply.
func (l *leaf) holdsNewer(u *upstream, key registry.Key, r *reply, asOf registry.Position) bool {
	l.order.Lock()
	defer l.order.Unlock()
	_, why := l.decideLocked(u, key, l.mem.peek(key), r, nil, asOf)
	return why == precedence.ConfirmedLater || why == precedence.Deleted
}

// IsLeaf reports whether the cache asks a parent instead of registries.
func (c *Cache) IsLeaf() bool { return c.opts.Parent != nil }

// Time returns the cache time, by which the values of package ask count.
func (c *Cache) Time() time.Duration { return c.now() }

var (
	errParentStale  = errors.New("the parent has no fresh answer")
	errParentBehind = errors.New("the parent's answer is older than what this node knows")
)

// storeLocked is a storeFunc.
func (l *leaf) storeLocked(u *upstream, f *flight, held *entry, r reply, have *registry.Record, asOf registry.Position) outcome {
	if r.err != nil {
		return l.entries.storeLocked(u, f.key, held, r, have, asOf)
	}
	return l.storeFromParentLocked(u, f.key, held, r, asOf)
}

// storeFromParentLocked stores a reply of the parent that is no failure.
func (l *leaf) storeFromParentLocked(u *upstream, key registry.Key, held *entry, r reply, asOf registry.Position) outcome {
	a, mode := r.parent, l.gens.WorstModeSince(key, tagsOf(r.rec), asOf)
	if mode == registry.ModeNone && !l.formerShapeLocked(u) {
		asOf = l.gens.Position()
	}
	verdict, why := l.decideLocked(u, key, held, &r, nil, asOf)
	pushedOver := why == precedence.SentLater
	unkept := pushedOver || why == precedence.Purged || verdict == precedence.ServeOnce || mirror.Spares(r.rec, held.record())
	if unkept && r.firsthand || pushedOver && u.can.Exact { // a pushed response was made for another request, and may be of any age
		n, out := l.entryOfParentLocked(u, key, held, &r, asOf)
		if n.raise(max(mode, r.mode)); r.firsthand {
			n.raise(registry.ModeHard)
		}
		if r.tooOld { // the parent's copy may be fresh, but it stands in for an answer of the origin
			n.ownReasons()
			n.calledStale = true
		}
		return out
	}
	if pushedOver {
		return outcome{entry: held, result: "unchanged", fwdStatus: 200, current: true}
	}
	behind := verdict != precedence.Store
	switch {
	case behind && !r.awaited:
		return outcome{result: "failed"}
	case behind:
		r.err = &registry.UpstreamError{Registry: u.Name, Err: errParentBehind}
		return l.entries.storeFailureLocked(u, key, held, r)
	}
	n, out := l.entryOfParentLocked(u, key, held, &r, asOf)
	n.mark.Store(uint32(max(mode, r.mode)))
	n.pace(u, held, &r)
	if r.tooOld {
		out.result, out.err = "failed", &registry.UpstreamError{Registry: u.Name, Err: errParentStale, RetryAfter: a.RetryIn}
	}
	switch {
	case a.Stale && u.can.Exact && mirror.Displaces(n.rec, held.record()) && l.heldAnswerLocked(u, held).Usable:
		// In an outage, the parent sends the client's variant under any name. Other clients need held, as in httpLookup.fetchFromPeer.
	case n.rec != nil && u.passes(n.rec):
		r.copied = false // no peer will announce that the old record is withdrawn
		l.entries.passLocked(u, held, n, &r)
	case n.rec != nil || n.mode() == registry.ModeNone || !r.pushed: // An absence that a client gets must end the record, even if it is invalidated.
		l.entries.replaceLocked(held, n)
		out.stored = true
	}
	return out
}

// entryOfParentLocked makes an entry with the parent's own windows, so that the leaf starts
// no TTL.
func (l *leaf) entryOfParentLocked(u *upstream, key registry.Key, held *entry, r *reply, asOf registry.Position) (*entry, outcome) {
	a := r.parent
	n := &entry{staleReasons: &noReasons, key: key, asOf: asOf, confirmed: r.confirmedAt(), by: &provenance{means: "peer", peer: a.From, arrival: a.Arrival, carried: a.Carried},
		relay: &freshness.Relay{Windows: freshness.Windows(a.Windows), Parent: true, Settled: a.Settled}}
	out := outcome{entry: n, result: "changed", fwdStatus: 200, current: true}
	switch {
	case r.rec != nil:
		n.rec = l.entries.indexedLocked(held, *r)
		if n.index = n.rec.Index; held != nil && held.index == n.index {
			out.result = "unchanged"
		}
	case held.absent():
		n.index, out.result, out.fwdStatus = held.index, "absent", 404
	default:
		n.index, out.result, out.fwdStatus = l.clock.Next(0), "absent", 404
	}
	n.size = charge(key, n.rec)
	u.setWindows(n)
	n.markedUpTo.Store(u.newestWide.Load())
	n.flags.Store(refreshBegun) // the refresher renews it, together with others
	n.noteOutlasted(r)
	n.noteUse(u, held, r)
	l.noteSinceLocked(u, n, held, r)
	if a.Stale || a.Partial {
		n.ownReasons()
		n.calledStale, n.unsynced, n.partial = a.Stale, a.Unsynced, a.Partial
	}
	return n, out
}

// pace decides when the parent is asked again for an entry that is not fresh, or soon will not
// be. At once it would only give the same answer. e must be unpublished.
func (e *entry) pace(u *upstream, held *entry, r *reply) {
	a := r.parent
	staleAgain := a.Stale && held != nil && held.calledStale
	staysStale := r.awaited || a.RetryIn > 0
	if a.Mode == registry.ModeNone && staleAgain {
		staysStale = true
	}
	switch stale := a.Stale || e.mode() > registry.ModeNone; {
	case u.can.Exact: // only lookups ask, and the parent has its own back-off
		u.noteRelayed(r)
	case stale && r.spare && !r.used: // the sweep has its own back-off, and the parent's may not have come to it yet
		e.ownReasons()
		e.nextTry = r.received + u.policy.Recheck.Min
	case stale && staysStale:
		e.ownReasons()
		e.setBackoff(u.health.BackOff(r.received, held.backoff(), nil))
		e.nextTry = r.received + max(min(a.RetryIn, u.policy.Recheck.Max), u.policy.Recheck.Min)
		if e.rec != nil { // an absence with a failure would be no absence
			e.failure = &registry.UpstreamError{Registry: u.Name, Err: errParentStale}
		}
		if !a.Unsynced && !r.lapsed { // that is no fault of the registry, and the lease tells of it
			u.health.Observe(r.received, health.OldAnswer{Relayed: true, Until: e.nextTry + u.policy.Recheck.Min})
		}
	case stale:
		e.ownReasons()
		e.nextTry = r.received + leastPause
	case u.lacksTTL(e) && r.used: // if a client follows the name, the next question has it watched
	case u.renewAt(e) <= r.received+leastPause:
		e.ownReasons()
		e.nextTry = max(e.confirmed+e.windows.Fresh, r.received+u.policy.Recheck.Min)
	default:
		u.health.Observe(r.received, health.FreshAnswer{Confirmed: r.received})
	}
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
