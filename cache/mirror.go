package cache

import (
	"context"
	"errors"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// An httpLookup is a lookup of a response that was no hit.
type httpLookup struct {
	*Cache
	u     *upstream
	q     *registry.Query
	until time.Duration
	disk  diskAnswer

	held    *entry            // nil: none
	verdict freshness.Verdict // on held, as of the last call of reevaluate

	flight   *flight       // the last one that it has joined; nil: none
	compared time.Duration // for how long its own comparison holds; 0: it has made none
}

// answerHTTP takes the place of answerStale and answerMiss for an exact source. Without a
// copy to serve, neither a back-off nor the breaker keeps it from asking, so that a client
// is never worse off than without the cache. e is what memory holds, or nil.
func (c *Cache) answerHTTP(ctx context.Context, u *upstream, q *registry.Query, e *entry, until time.Duration, f *found) {
	l := httpLookup{Cache: c, u: u, q: q, until: until, held: e}
	if !e.known() {
		l.readDisk(ctx, q.OnlyCached || u.breaker.IsOpen())
	}
	now, purpose := l.reevaluate(), mirror.PurposeOf(ctx, q.Name)
	switch {
	case l.verdict.State == freshness.Fresh && l.young():
		l.serveHeld(now, 0, f)
	case l.serveArriving(now, f):
	case q.OnlyCached && l.verdict.Servable() && l.young():
		l.serveHeld(now, 0, f)
	case q.OnlyCached:
		f.notCached(u, q)
	case l.serveFreshVariant(ctx, f):
	case purpose == mirror.ToPrefetch:
		l.fetchSoon(ctx)
		f.notCached(u, q)
	case purpose == mirror.ToFallBack && u.heir == nil: // a leaf gets the members' copies only by a fetch
		if !l.fallBack(ctx, registry.DetailSIE, f) {
			f.notCached(u, q)
		}
	case l.pausing(now) && l.fallBack(ctx, registry.DetailSIE, f):
	case l.verdict.State == freshness.Stale && l.young() && !q.Private:
		l.fetchSoon(ctx)
		l.serveHeld(now, registry.DetailSWR, f)
	default:
		l.fetch(ctx, now, f)
	}
}

// fetchSoon begins a flight with the headers in ctx, unless one is under way.
func (l *httpLookup) fetchSoon(ctx context.Context) {
	renewal, _, _ := l.fills.join(ctx, l.u, l.q.Name, wanted{seen: l.held, private: l.q.Private})
	l.fills.leave(renewal)
}

func (l *httpLookup) readDisk(ctx context.Context, patient bool) {
	var got *entry
	if got, l.disk = l.Cache.disk.lookup(ctx, l.u, l.q.Name, patient, l.until); got != nil {
		l.held, l.disk = got, diskUnasked // memory may lose it again
	}
}

// reevaluate finds the newest entry and its state, and returns the time.
func (l *httpLookup) reevaluate() time.Duration {
	now := l.now()
	if e := l.mem.peek(registry.Key{Registry: l.u.Name, Name: l.q.Name}); e != nil && (e.known() || l.held == nil) {
		l.held = e
	}
	if l.verdict = freshness.Unknown(); l.held != nil {
		l.verdict = l.evaluate(l.u, l.held, now)
	}
	return now
}

func (l *httpLookup) young() bool { return l.verdict.Within(l.q.MaxAge) }

func (l *httpLookup) serveHeld(now time.Duration, d registry.Details, f *found) {
	if comesAgain := l.q.Tentative && l.verdict.State != freshness.Fresh; !comesAgain {
		l.held.touch(now)
	}
	f.serve(l.held, l.verdict)
	f.hit, f.details = true, f.details|d
}

// serveArriving answers with a fresh response whose body is still arriving, and reports whether there is one.
func (l *httpLookup) serveArriving(now time.Duration, f *found) bool {
	e := l.fills.arriving(registry.Key{Registry: l.u.Name, Name: l.q.Name})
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

// pausing reports whether the origin has failed so lately that the copy is served without
// a try. An invalidation since then may stand for a write, and so for an origin that is back.
func (l *httpLookup) pausing(now time.Duration) bool {
	u, e := l.u, l.held
	if !l.verdict.Servable() { // a try costs little, unless it keeps the client waiting for another variant
		return !e.known() && u.silent(e) && !u.takeTry(e, now)
	}
	backsOff := u.backingOff(e, now)
	if backsOff && failedAlone(e) { // tries that look for the origin's return would only add to its load
		return !l.invalidatedSinceFailure()
	}
	stillUnanswered := backsOff && u.breaker.Status().LastSuccess <= e.failedAt // an answer for any URL ends that
	seemsDown := stillUnanswered || !l.originReachable(now)
	return seemsDown && !u.takeTry(e, now) && !l.invalidatedSinceFailure()
}

// failedAlone reports whether the origin was there when the last fetch of an entry failed: it
// sent an error status, or a part of a response.
func failedAlone(e *entry) bool {
	return e.failure != nil && (e.failure.Status != 0 || e.failure.NameOnly)
}

// originReachable reports whether this node reaches the origin, or an owner that can fetch for it does.
func (l *httpLookup) originReachable(now time.Duration) bool {
	u, name := l.u, l.held.key.Name
	breakerAllows := u.breaker.RetryIn(now) <= time.Millisecond
	return breakerAllows || u.shareable(name, l.held) && l.peers.ownerReaches(u, name)
}

// invalidatedSinceFailure reports whether an invalidation covers the copy, and may have come after its fetch failed.
func (l *httpLookup) invalidatedSinceFailure() bool {
	l.order.Lock()
	defer l.order.Unlock()
	return l.held.mode() != registry.ModeNone && l.u.invalidations.newest() >= l.held.failedAt
}

// fetch answers from a flight, or with the copy if the origin fails.
//
// Another lookup's flight may have read what a write has replaced since, or a ticket that
// works only once. So its result counts only if it would be a hit now. If not, the lookup
// begins a flight of its own.
func (l *httpLookup) fetch(ctx context.Context, now time.Duration, f *found) {
	w := wanted{disk: l.disk, seen: l.held, client: clientOf(l.q), until: l.until, private: l.q.Private, insists: true}
	if l.q.MaxAge >= 0 {
		w.notBefore = max(now-l.q.MaxAge, 1)
	}
	switch {
	case l.verdict.Servable() && !l.young():
		f.fwd = registry.ForwardRequest
	case l.held != nil && l.held.rec != nil:
		f.fwd = registry.ForwardStale
	}
	if l.u.heir != nil { // the parent sends its copy only when its own timeout is over
		l.until += travelPatience
	}
	// One flight is enough to find out whether a silent origin is back.
	probes := l.verdict.Servable() && l.u.silent(l.held)
	w.own = (l.q.MaxAge == 0 || !l.held.reusable()) && !probes
	for {
		flight, joined, fits := l.fills.join(ctx, l.u, l.q.Name, w)
		l.flight = flight
		ended := l.await(ctx, flight, f)
		l.fills.leave(flight)
		switch {
		case !ended:
			return
		case flight.out.err != nil && !l.mustInsist(flight):
			if f.fwdStatus = flight.out.err.Status; !l.fallBack(ctx, registry.DetailSIE, f) {
				f.fail(flight.out.err, flight.out.err.RetryAfter)
			}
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

// mustInsist reports whether the breaker has refused a failed flight, which a peer or the node
// itself began, and there is no copy to serve instead.
func (l *httpLookup) mustInsist(failed *flight) bool {
	return !failed.insists && errors.Is(failed.out.err, errBreakerOpen) && !l.verdict.Servable()
}

// await reports whether a flight has ended in time. If not, it has answered, with a copy if there
// is one, and the flight goes on. Once the head of its response has come, the origin has all of its timeout.
func (l *httpLookup) await(ctx context.Context, flight *flight, f *found) (ended bool) {
	step, since := l.u.silencePatience(), flight.started
	if l.u.heir != nil { // the parent has the same patience, and may have a newer copy
		since += travelPatience
	}
	due := since + mirror.LeastPatience
	for next := flight.started + step; !l.fills.await(ctx, flight, min(next, due, l.until)); next = l.now() + step {
		now := l.reevaluate()
		over := ctx.Err() != nil || now >= l.until
		hopeless := over || l.u.silent(l.held) || now-flight.started >= l.u.Timeout
		if flight.client.Answered() {
			due = forever
		}
		if !hopeless && now < due {
			continue
		}
		copies := l.copies(ctx)
		if flight.ended() {
			break
		}
		if due = forever; len(copies) > 0 {
			due = since + mirror.Patience(copies[0].rec)
		}
		if hopeless || now >= due {
			if l.serveFirst(ctx, copies, registry.DetailSIE|registry.DetailVerifyTimeout, f) {
				return false
			}
			due = forever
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
	case joined && v.State != freshness.Fresh:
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
	e.touch(now)
	f.serve(e, v)
	f.stored, f.fwdStatus = out.stored, out.fwdStatus
	if out.copied {
		f.details |= registry.DetailPeer
	}
	if e.calledStale {
		f.details |= registry.DetailSIE
	}
	return true
}

// revalidateHTTP answers while this node may lack purges. No client of a mirror reads
// that an answer is stale, so the copy is only for an origin that fails.
func (c *Cache) revalidateHTTP(ctx context.Context, q *registry.Query) (registry.Answer, error) {
	now := *q
	now.MaxAge = 0
	a, err := c.lookup(ctx, &now)
	a.Details |= registry.DetailUnsynced
	if err == nil && a.Hit {
		a.Stale, a.TTL = true, min(a.TTL, 0)
	}
	return a, err
}
