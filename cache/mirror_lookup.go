package cache

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/internal/base/seeded"
	"github.com/edgecache/edgecache/internal/base/silence"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// A request for a response that is no hit goes to the disk, then to a flight, and at last to any copy that
// fits.

// An httpLookup is a lookup of a response that was no hit.
type httpLookup struct {
	*mirrorMode
	u     *upstream
	q     *registry.Query
	until time.Duration
	disk  diskAnswer

	held    *entry            // nil: none
	verdict freshness.Verdict // on held, as of the last call of reevaluate

	try      bool          // it has got a try for its copy, see [health.Try]
	flight   *flight       // the last one that it has joined; nil: none
	joined   bool          // another lookup has begun that one
	compared time.Duration // for how long its own comparison holds; 0: it has made none
}

// answer serves what is held, or fetches. Without a copy to serve, neither a back-off nor the breaker
// keeps it from asking, so that a client is never worse off than without the cache.
func (l *httpLookup) answer(ctx context.Context, f *found) {
	u, q := l.u, l.q
	if !l.held.known() && !q.OnlyMemory {
		detour := l.readDisk(ctx, q.OnlyCached || u.health.Open())
		if detour {
			defer l.fills.disk.endDetour()
		}
	}
	now, purpose := l.reevaluate(), mirror.PurposeOf(ctx, q.Name)
	wantsCopy := purpose == mirror.ToFallBack || purpose == mirror.ToFallBackIfDown
	switch task := mirror.TicketIn(ctx, q.Name).Fields().Command().Task; {
	case purpose == mirror.ToFallBackIfDown && (u.parentSource != nil || !u.seemsDown(now)): // a leaf may only lack its parent
		f.notCached(u, q)
	case wantsCopy && (u.parentSource == nil || mirror.VisitOf(ctx, q.Name) != mirror.Visit{}): // otherwise a leaf gets the members' copies by a fetch
		if !l.fallBack(ctx, registry.DetailSIE, f) {
			f.notCached(u, q)
		}
	case task == mirror.TaskCopy && u.parentSource == nil && l.fallBack(ctx, registry.DetailSIE, f):
	case task.Reports(), task == mirror.TaskCopy && u.parentSource == nil: // even "none" is an answer for a leaf, and no failure
		l.answerFromFlight(ctx, now, f)
	case l.verdict.State == freshness.Fresh && l.young():
		l.serveHeld(now, 0, f)
	case l.serveArriving(now, f):
	case q.OnlyCached && (l.verdict.Servable() || q.Tentative && l.onlyRevalidates()) && l.young():
		l.serveHeld(now, 0, f)
	case q.OnlyCached:
		f.notCached(u, q)
	case l.serveFreshVariant(ctx, f):
	case purpose == mirror.ToLook:
		f.notCached(u, q)
	case purpose == mirror.ToPrefetch:
		l.fetchSoon(ctx)
		f.notCached(u, q)
	case l.serveInPause(ctx, now, f):
	case l.verdict.State == freshness.Stale && l.young() && (!q.Private || l.held.rec.Wishes.StaleWhileRevalidate > 0):
		l.fetchSoon(ctx)
		l.serveHeld(now, registry.DetailSWR, f)
	default:
		l.answerFromFlight(ctx, now, f)
	}
}

// fetchSoon begins a flight with the headers in ctx, unless one is under way.
func (l *httpLookup) fetchSoon(ctx context.Context) {
	w := wanted{seen: l.held, private: l.q.Private, try: l.try}
	if l.q.MaxAge == 0 && mirror.PurposeOf(ctx, l.q.Name) == mirror.ToPrefetch { // the fresh copy of an owner or a parent will not do
		w.notBefore = max(l.now(), 1)
	}
	renewal, _, _ := l.fills.join(ctx, l.u, l.q.Name, w)
	l.fills.leave(renewal)
}

// readDisk reports whether the lookup makes a detour, see disk.lookupResponse. A patient one makes none.
func (l *httpLookup) readDisk(ctx context.Context, patient bool) (detour bool) {
	var got *entry
	if patient {
		got, l.disk = l.fills.disk.lookupFor(ctx, l.u, l.q, true, l.until)
	} else {
		got, l.disk, detour = l.fills.disk.lookupResponse(ctx, l.u, l.q, l.until)
	}
	if got != nil {
		l.held, l.disk = got, diskUnasked // memory may lose it again
	}
	return detour
}

// reevaluate finds the newest entry and its state, and returns the time.
func (l *httpLookup) reevaluate() time.Duration {
	now := l.now()
	if e := l.mem.peek(registry.Key{Registry: l.u.Name, Name: l.q.Name}); e != nil && (e.known() || l.held == nil) {
		l.held = e
	}
	l.verdict = freshness.Unknown()
	if l.held != nil {
		l.verdict = l.evaluate(l.u, l.held, now)
	}
	return now
}

// onlyRevalidates reports whether the entry is for no outage. A caller that will ask again still learns from it how its URL varies.
func (l *httpLookup) onlyRevalidates() bool {
	return l.held.record() != nil && mirror.AudienceOf(l.held.rec).IsNobody() && l.held.mode() < registry.ModeHard
}

func (l *httpLookup) young() bool { return l.verdict.Within(l.q.MaxAge) }

func (l *httpLookup) serveHeld(now time.Duration, d registry.Details, f *found) {
	if comesAgain := l.q.Tentative && l.verdict.State != freshness.Fresh; !comesAgain {
		l.held.countHit(now)
	}
	f.serve(l.held, l.verdict)
	f.hit, f.details = true, f.details|d
}

// answerFromFlight answers from a flight, or with the copy if the origin fails.
//
// Another lookup's flight may have read what a write has replaced since, or a ticket that
// works only once. So its result counts only if it would be a hit now. If not, the lookup
// begins a flight of its own.
func (l *httpLookup) answerFromFlight(ctx context.Context, now time.Duration, f *found) {
	w := wanted{disk: l.disk, seen: l.held, client: clientOf(l.q), until: l.until, private: l.q.Private, insists: true, try: l.try}
	if l.q.MaxAge >= 0 {
		w.notBefore = max(now-l.q.MaxAge, 1)
	}
	switch {
	case l.verdict.Servable() && !l.young():
		f.fwd = registry.ForwardRequest
	case l.held != nil && l.held.rec != nil:
		f.fwd = registry.ForwardStale
	}
	l.until += l.grace
	// One flight is enough to find out whether a silent origin is back.
	probes := l.verdict.Servable() && l.originHangs()
	w.hidden = mirror.TicketIn(ctx, l.q.Name).Fields().Command().Task != mirror.TaskFetch // it brings others no response
	w.own = w.hidden || (l.q.MaxAge == 0 || !l.held.reusable()) && !probes
	for {
		flight, joined, fits := l.fills.join(ctx, l.u, l.q.Name, w)
		if joined && l.now()-flight.started >= mirror.LeastFallbackTimeout && l.giveUp(flight) {
			l.fills.leave(flight)
			continue
		}
		l.flight, l.joined = flight, joined
		ended := l.await(ctx, flight, f)
		l.fills.leave(flight)
		switch {
		case !ended:
			if joined {
				l.bypass(ctx, flight)
			}
			return
		case flight.out.err != nil && !l.mustInsist(flight):
			f.fwdStatus = flight.out.err.Status
			if !l.fallBack(ctx, registry.DetailSIE, f) {
				f.fail(flight.out.err, flight.out.err.RetryAfter)
			}
			return
		case fits && l.parentFellBack(ctx, flight) && l.fallBack(ctx, registry.DetailSIE, f):
			return
		case fits && l.serveFetched(flight.out, joined, f):
			f.collapsed = joined
			return
		case joined && !w.own: // the wait for another lookup's flight does not count against the origin
			l.until += l.now() - now
		case l.now() >= l.until:
			f.fail(&registry.UpstreamError{Registry: l.u.Name, Err: errOverrun}, 0)
			return
		}
		w.own, w.until = true, l.until
		l.reevaluate()
	}
}

// parentFellBack reports whether a leaf's parent has sent a visitor a copy that is only for an outage. The stranger's may outrank that.
func (l *httpLookup) parentFellBack(ctx context.Context, ended *flight) bool {
	e := ended.out.entry
	if l.u.parentSource == nil || e == nil || !e.calledStale {
		return false
	}
	return l.now()-e.confirmed > e.windows.Revalidate && mirror.VisitOf(ctx, l.q.Name).TakesStrangers
}

// mustInsist reports whether the breaker has refused a failed flight, which a peer or the node
// itself began, and there is no copy to serve instead.
func (l *httpLookup) mustInsist(failed *flight) bool {
	return !failed.insists && errors.Is(failed.out.err, health.ErrPaused) && !l.verdict.Servable()
}

// await reports whether a flight has ended in time. If not, it has answered, with a copy if there
// is one, and the flight goes on. Once the head of its response has come, the origin has all of its timeout.
func (l *httpLookup) await(ctx context.Context, flight *flight, f *found) (ended bool) {
	var best *registry.Record // the copy that sets the fallback timeout; nil: there was no search yet
	step, mayServe := l.u.silenceTimeout(), true
	due := func(now time.Duration) time.Duration {
		if !mayServe || flight.client.Answered() {
			return forever
		}
		at := now + l.u.health.Silence.Next(now, l.waitFor(flight, best))
		if flight.delegated.Load() && best != nil && mirror.IsNegative(best) {
			return max(at, flight.trustsRefusalAt())
		}
		return at
	}
	for next := flight.started + step; !l.fills.await(ctx, flight, min(next, due(l.now()), l.until)); {
		now := l.reevaluate()
		over := ctx.Err() != nil || now >= l.until
		if now >= next {
			next = now + step
		}
		hangs := now-flight.started >= min(step, mirror.LeastFallbackTimeout+l.grace) && l.originHangs()
		hopeless := over || hangs || now-flight.started >= l.u.Timeout
		if !hopeless && now < due(now) {
			continue
		}
		copies, cutShort := l.copies(ctx)
		if flight.ended() {
			break
		}
		next = l.now() + step
		switch {
		case len(copies) > 0:
			best, mayServe = copies[0].rec, true
		case !cutShort: // otherwise the search is repeated
			mayServe = false
		}
		if now = l.now(); hopeless || now >= due(now) {
			if l.serveFirst(ctx, copies, registry.DetailSIE|registry.DetailVerifyTimeout, f) {
				if !flight.client.Answered() {
					l.u.noteWait(health.Waited{Since: flight.started, Direct: flight.direct && l.u.parentSource == nil}, now)
				}
				return false
			}
			if len(copies) > 0 { // none of them could be had
				mayServe = false
			}
		}
		if over {
			f.fail(l.u.tooSlow(), 0)
			return false
		}
	}
	return true
}

// serveFetched answers from the result of a flight, and reports whether it may. joined says
// that another lookup has begun the flight.
func (l *httpLookup) serveFetched(out outcome, joined bool, f *found) bool {
	e := out.entry
	if !e.known() {
		return false
	}
	now := l.now()
	v := l.evaluate(l.u, e, now)
	switch mode := e.mode(); {
	case joined && (v.State != freshness.Fresh || out.copied && l.u.parentSource == nil && !v.Within(l.q.MaxAge)):
		return false
	case out.firsthand: // or steady writes would make the lookup ask again and again
		v.State = freshness.Fresh
	case mode == registry.ModeHard:
		return false
	case out.current && mode == registry.ModeNone && !e.calledStale:
		v.State = freshness.Fresh // for this lookup, however short the TTL is
	case !v.Servable() && out.copied && !out.current:
		f.fail(&registry.UpstreamError{Registry: l.u.Name, Err: errOverkept}, 0)
		return true
	}
	e.countMiss(now)
	f.serve(e, v)
	f.stored, f.fwdStatus = out.stored, out.fwdStatus
	if out.firsthand && out.outrun {
		f.details &^= registry.DetailInvalidated
	}
	if out.copied {
		f.details |= registry.DetailPeer
	}
	if e.calledStale {
		f.details |= registry.DetailSIE
	}
	return true
}

// serveArriving answers with a fresh response whose body is still arriving, and reports whether there is one.
func (l *httpLookup) serveArriving(now time.Duration, f *found) bool {
	e := l.arriving(registry.Key{Registry: l.u.Name, Name: l.q.Name})
	if e == nil {
		return false
	}
	v := l.evaluate(l.u, e, now)
	if v.State != freshness.Fresh || !v.Within(l.q.MaxAge) {
		return false
	}
	f.serve(e, v)
	f.collapsed = true
	return true
}

// serveHead answers the first glance of a mirror's server from a fresh head, and reports whether it has.
func (l *httpLookup) serveHead(now time.Duration, f *found) bool {
	if l.held != nil || !l.q.Tentative {
		return false
	}
	e, id := l.fills.disk.useHead(l.u, l.q.Name)
	if e == nil {
		return false
	}
	v := l.evaluate(l.u, e, now)
	if v.State != freshness.Fresh || !v.Within(l.q.MaxAge) || !l.bodies.IsReady(id) {
		return false
	}
	l.fills.disk.stats.found.Add(1)
	f.serve(e, v)
	f.hit = true
	return true
}

// A request that the origin does not answer gets the newest fitting copy in the cluster. Every
// kind of failure comes here.

// fallBack answers with a copy, and reports whether there is one.
func (l *httpLookup) fallBack(ctx context.Context, d registry.Details, f *found) bool {
	copies, _ := l.copies(ctx)
	return l.serveFirst(ctx, copies, d, f)
}

// copies returns what may be served in an outage, the best first. A search of the disk and the other nodes
// leaves its result in memory, so it is repeated only after a further failure, or a while.
// cutShort says that it has run out of time, so another search may find more.
func (l *httpLookup) copies(ctx context.Context) (ranked []storedVariant, cutShort bool) {
	if l.disk == diskLate {
		l.readDisk(ctx, true)
		l.disk = diskUnasked
	}
	now := l.reevaluate()
	vs := l.fallbacksOf(ctx, l.u, l.q.Name)
	vs.add(l.held)
	vs.searchMemory()
	diskTime := l.u.silenceTimeout()
	if ranked = vs.ranked(); len(ranked) > 0 {
		// The last search may have been for another visitor's language.
		if ranked[0].fit != variant.FitOtherLanguage && l.comparedLately(l.memoOf(ranked[0].entry), now) {
			return ranked, false
		}
		diskTime = vs.patience()
	}
	vs.searchDisk(ctx, now+diskTime)
	var fetched <-chan struct{}
	if l.flight != nil && !l.flight.ended() {
		fetched = l.flight.done
	}
	if l.u.parentSource != nil {
		// Another's flight brings only a copy that fits its headers.
		lacksOwn := l.joined && len(vs.ranked()) == 0 && mirror.HasTicket(ctx, l.q.Name)
		vs.searchParent(ctx, lacksOwn || l.flight == nil && vs.visit != (mirror.Visit{}), l.until, fetched)
	} else {
		vs.searchPeers(ctx, fetched)
	}
	l.compared = l.u.policy.Recheck.Max
	if vs.cutShort {
		l.compared = l.u.policy.Recheck.Min
	}
	return vs.ranked(), vs.cutShort
}

// waitFor returns the wait for a flight, after which the client gets a copy. That is nil before it was searched for.
func (l *httpLookup) waitFor(f *flight, best *registry.Record) silence.Wait {
	timeout, usual := mirror.LeastFallbackTimeout, time.Duration(0)
	if best != nil {
		timeout, usual = mirror.FallbackTimeout(best), mirror.UsualDuration(best)
	}
	more := l.afterParent(l.u)
	return silence.Wait{Began: f.started, Timeout: timeout + min(more, l.grace), Brief: silence.Brief(usual) + more}
}

// A comparison is a search of the disk and the peers for a newer variant, whose result holds for a time.
type comparison struct{ at, until time.Duration }

// memoOf returns the entry that remembers the comparisons for the request, or nil. The page of a user has no entry of its own.
func (l *httpLookup) memoOf(best *entry) *entry {
	if l.held == nil && mirror.IsStrangersCopy(best.rec) {
		return best
	}
	return l.held
}

func (l *httpLookup) comparedLately(memo *entry, now time.Duration) bool {
	if memo == nil {
		return false
	}
	last := memo.compared.Load()
	return last != nil && now < last.until && last.at >= l.u.health.Status(now).WorkedAt
}

// serveFirst answers with the first variant that can be had, and reports whether there is one.
func (l *httpLookup) serveFirst(ctx context.Context, ranked []storedVariant, d registry.Details, f *found) bool {
	for _, v := range ranked {
		e := v.entry
		if e == nil {
			e = l.fetchFromPeer(ctx, v)
		}
		if e.record() == nil {
			continue
		}
		now := l.reevaluate()
		verdict := l.evaluate(l.u, e, now) // a purge may have come during the search
		if !verdict.Servable() || e.outlivesOutage(verdict.Age) {
			continue
		}
		if memo := l.memoOf(e); l.compared > 0 && memo != nil && l.mem.peek(e.key) == e {
			memo.compared.Store(&comparison{now, now + l.compared})
		}
		if v.entry == nil {
			d |= registry.DetailPeer
		}
		e.countHit(now)
		f.serve(e, verdict)
		f.hit, f.details = true, f.details|d
		f.stale = f.stale || e.key.Name != l.q.Name
		return true
	}
	return false
}

// fetchFromPeer stores a peer's copy, and returns its entry, or nil. The body may still be arriving.
func (l *httpLookup) fetchFromPeer(ctx context.Context, v storedVariant) *entry {
	if l.flight != nil {
		v.offer.asOf = min(v.offer.asOf, l.flight.asOf) // so that the origin's late answer replaces the copy
	}
	vs := l.fallbacksOf(ctx, l.u, l.q.Name)
	request := vs.request
	if held := l.mem.peek(v.rec.Key).record(); held != nil && v.rec.Key.Name != vs.strangers && request.IsForOthers(held) {
		v.offer.reply.forOneClient = true
	}
	v.offer.reply.surplus = l.replicator.lacksRoomFor(v.rec)
	l.stats.copied.Add(1)
	taking, _, _ := l.fills.join(ctx, l.u, v.rec.Key.Name, wanted{direct: true, own: true, seen: mustFetch, offer: v.offer})
	defer l.fills.leave(taking)
	if !l.fills.await(ctx, taking, l.now()+variantTimeout+l.u.silenceTimeout()) || taking.out.err != nil {
		return nil
	}
	if e := taking.out.entry; e.record() != nil && request.Fit(e.rec) > variant.FitNone {
		return e
	}
	return nil
}

// serveFreshVariant answers a request without an entry with a fresh response of another name, if
// the origin would give it the same. It reports whether there is one.
func (l *httpLookup) serveFreshVariant(ctx context.Context, f *found) bool {
	if l.held.known() || l.q.MaxAge == 0 {
		return false
	}
	vs := l.variantsOf(ctx, l.u, l.q.Name)
	if !vs.request.MayHit() {
		return false
	}
	vs.searchArriving() // first, because a download that ends meanwhile is in memory then
	vs.searchMemory()
	if len(vs.found) == 0 {
		vs.searchDisk(ctx, l.now()+diskTimeout)
	}
	ranked, now := vs.ranked(), l.now()
	if len(ranked) == 0 || ranked[0].use != variant.AsHit {
		return false
	}
	e := ranked[0].entry
	v := l.evaluate(l.u, e, now)
	otherCoding := mirror.IsPlain(l.q.Name) != mirror.IsPlain(e.key.Name)
	if v.State != freshness.Fresh || !v.Within(l.q.MaxAge) || otherCoding {
		return false
	}
	e.countHit(now)
	f.serve(e, v)
	f.hit = true
	return true
}

// serveInPause answers with a copy if the origin has failed so lately that the client is not to
// wait for it, and reports whether it did.
func (l *httpLookup) serveInPause(ctx context.Context, now time.Duration, f *found) bool {
	gate := l.admit(now)
	l.try = gate.Tries() && l.verdict.Servable()
	waits := gate != health.Hold && gate != health.TryBehind
	if waits || l.invalidatedSinceFailure() {
		return false
	}
	copies, _ := l.copies(ctx)
	// The visitor of a private page always tries for their own.
	sparesCall := func(v storedVariant) bool { return v.rec.Key.Name == l.q.Name || !mirror.IsStrangersCopy(v.rec) }
	if !slices.ContainsFunc(copies, sparesCall) || !l.serveFirst(ctx, copies, registry.DetailSIE, f) {
		return false
	}
	if gate == health.TryBehind {
		l.tryBehind(ctx)
	}
	return true
}

// admit asks the monitor. A client without a copy always gets its call, unless that would keep it
// waiting while another variant may be had.
func (l *httpLookup) admit(now time.Duration) health.Gate {
	u, name := l.u, l.q.Name
	switch {
	case l.verdict.Servable():
		viaOwner := u.health.Pausing(now) && u.shareable(name, l.held) && l.peers.ownerReaches(u, name)
		return u.health.Admit(now, health.Request{Caller: health.Client, Name: name, Backoff: u.backoffOf(l.held), ViaOwner: viaOwner})
	case !l.held.known() && l.originHangs():
		return u.health.TakeTry(now, l.held.backoff())
	}
	return health.Go
}

func (l *httpLookup) originHangs() bool { return l.u.health.Hangs(l.held.backoff()) }

// tryBehind spends a try on a flight for which nobody waits.
func (l *httpLookup) tryBehind(ctx context.Context) {
	try, _, _ := l.fills.join(ctx, l.u, l.q.Name, wanted{private: l.q.Private, seen: mustFetch, try: true, own: true, hidden: true})
	l.fills.leave(try)
}

// mayBeLost reports whether another's flight has had no answer yet. In an outage, its request may
// have been lost, and would hold up the URL for the whole timeout. On a leaf, only the link is slow,
// because a parent does not wait that long.
func (l *httpLookup) mayBeLost(f *flight) bool {
	return l.verdict.Servable() && !f.client.Answered() && l.u.parentSource == nil
}

// giveUp makes room for a new flight if the origin has come back since f began, and reports whether it
// did. If the origin has kept answering others, the URL is only slow.
func (l *httpLookup) giveUp(f *flight) bool {
	return l.mayBeLost(f) && l.u.health.Status(l.now()).ResumedAt > f.started && l.fills.hide(f)
}

// bypass follows a lookup that has waited in vain for another's flight, and has got its copy.
func (l *httpLookup) bypass(ctx context.Context, overdue *flight) {
	if ctx.Err() != nil || !l.mayBeLost(overdue) {
		return
	}
	now := l.now()
	if now-overdue.started < min(mirror.LeastFallbackTimeout, l.u.Timeout) && !l.originHangs() { // a brief wait must not add calls
		return
	}
	switch silent := now-l.u.health.Status(now).AnsweredAt >= mirror.LeastFallbackTimeout; {
	case l.giveUp(overdue):
		l.fetchSoon(ctx)
	case silent && l.u.health.TakeTry(now, l.held.backoff()).Tries():
		l.tryBehind(ctx)
	}
}

// invalidatedSinceFailure reports whether an invalidation covers the copy, and may have come after its fetch
// failed. It may stand for a write, and so for an origin that is back.
func (l *httpLookup) invalidatedSinceFailure() bool {
	if !l.verdict.Servable() {
		return false
	}
	l.order.Lock()
	defer l.order.Unlock()
	return l.held.mode() != registry.ModeNone && l.u.invalidations.newest() >= l.held.failedAt
}

// revalidateHTTP answers while this node may lack purges. No client of a mirror reads
// that an answer is stale, so the copy is only for an origin that fails.
func (c *Cache) revalidateHTTP(ctx context.Context, q *registry.Query) (registry.Answer, error) {
	now := *q
	now.MaxAge = 0
	a, err := c.lookup(ctx, c.ups.Load(), &now)
	if err == nil && a.Hit && c.AwaitFirstSync(ctx) { // the copy may be purged by now
		return c.lookup(ctx, c.ups.Load(), q)
	}
	a.Details |= registry.DetailUnsynced
	if err == nil && a.Hit {
		a.Stale, a.TTL = true, min(a.TTL, 0)
	}
	return a, err
}

const (
	// maxShown bounds each list in shownHeaders, which clients can fill.
	maxShown = 64
	// shownBuckets take 128 KiB.
	shownBuckets = 1 << 14
)

// shownHeaders have what the names of responses have lately shown of their headers. Clients spell those in few
// ways, so trying each finds the variants of a URL in memory without an index of all names. A Bloom filter
// leaves out the spellings that only other URLs have had.
type shownHeaders struct {
	mu       sync.Mutex // protects the fields below; the lists have the most recent last
	list     []shownSpelling
	selected []shownSpelling // each with a selection
	hasher   seeded.Hasher
	buckets  []uint64 // by the hash of a URL, the bits of its spellings; nil before the first note
}

// A shownSpelling is the part of a name after its #.
type shownSpelling struct {
	text string
	bit  uint64
}

func (s *shownHeaders) note(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.buckets == nil {
		s.hasher, s.buckets = seeded.NewHasher(), make([]uint64, shownBuckets)
	}
	s.list = s.addLocked(s.list, mirror.Spelling(name))
	if selected := mirror.UpToSelection(name); selected != "" {
		s.selected = s.addLocked(s.selected, selected)
	}
}

func (s *shownHeaders) addLocked(list []shownSpelling, spelling string) []shownSpelling {
	url, text, _ := strings.Cut(spelling, "#")
	added := shownSpelling{text, 1 << (s.hasher.String(text) % 64)}
	*s.bucketLocked(url) |= added.bit
	if at := slices.Index(list, added); at >= 0 || len(list) == maxShown {
		list = slices.Delete(list, max(at, 0), max(at, 0)+1)
	}
	return append(list, added)
}

func (s *shownHeaders) bucketLocked(url string) *uint64 {
	return &s.buckets[s.hasher.String(url)%shownBuckets]
}

// of returns the spellings that a URL, which ends with its #, may have.
func (s *shownHeaders) of(url string, withSelections bool) (texts []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.buckets == nil {
		return nil
	}
	bits, list := *s.bucketLocked(strings.TrimSuffix(url, "#")), s.list
	if withSelections {
		list = slices.Concat(list, s.selected)
	}
	for _, spelling := range list {
		if bits&spelling.bit != 0 {
			texts = append(texts, spelling.text)
		}
	}
	return texts
}
