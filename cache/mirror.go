package cache

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// mirrorMode is the mode of a source of HTTP responses. A response is made for one request, a URL may
// work only once, and a body may still be arriving when clients begin to read it.
type mirrorMode struct {
	*mirrors
	route mirrorRoute
	// grace is how much longer the lookups of a leaf wait at most. The parent may send its copy
	// only when its own timeout is over.
	grace time.Duration
}

// A mirrorRoute is the way by which a mirror gets responses: memberRoute, or parentRoute on a leaf.
type mirrorRoute interface {
	fetch(ctx context.Context, f *flight, h holding) (reply, registry.Position)
	// refetch is for a response whose body could not be had.
	refetch(ctx context.Context, f *flight, h holding) (reply, registry.Position)
	// previewLocked makes the entry that callers get while the body arrives, and does not store it.
	previewLocked(f *flight, held *entry, r *reply, asOf registry.Position) outcome
	storeLocked(u *upstream, f *flight, held *entry, r reply, have *registry.Record, asOf registry.Position) outcome
}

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

func (m *mirrorMode) lookup(ctx context.Context, u *upstream, q *registry.Query, e *entry, _ freshness.Verdict, now, until time.Duration) (f found) {
	l := httpLookup{mirrorMode: m, u: u, q: q, until: until, held: e}
	if !l.serveHead(now, &f) {
		l.answer(ctx, &f)
	}
	return f
}

func (m *mirrorMode) scan(_ context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, _, _ time.Duration) (f found, ok bool) {
	ok = m.answerGlance(u, q, e, v, &f)
	return f, ok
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
	case purpose == mirror.ToFallBackIfDown && (u.heir != nil || !u.seemsDown(now)): // a leaf may only lack its parent
		f.notCached(u, q)
	case wantsCopy && (u.heir == nil || mirror.VisitOf(ctx, q.Name) != mirror.Visit{}): // otherwise a leaf gets the members' copies by a fetch
		if !l.fallBack(ctx, registry.DetailSIE, f) {
			f.notCached(u, q)
		}
	case task == mirror.TaskCopy && u.heir == nil && l.fallBack(ctx, registry.DetailSIE, f):
	case task.Reports(), task == mirror.TaskCopy && u.heir == nil: // even "none" is an answer for a leaf, and no failure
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
	if l.u.heir == nil || e == nil || !e.calledStale {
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
	var best *registry.Record // the copy that sets the patience; nil: there was no search yet
	step, mayServe := l.u.silencePatience(), true
	due := func(now time.Duration) time.Duration {
		if !mayServe || flight.client.Answered() {
			return forever
		}
		return now + l.u.health.Silence.Next(now, l.waitFor(flight, best))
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
					l.u.noteWait(health.Waited{Since: flight.started, Direct: flight.direct && l.u.heir == nil}, now)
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
	case joined && (v.State != freshness.Fresh || out.copied && l.u.heir == nil && !v.Within(l.q.MaxAge)):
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

// A mirrorFlight is what a flight has if it fetches a response.
type mirrorFlight struct {
	client   *mirror.Ticket   // of the request that has begun it; nil: none has
	offered  atomic.Bool      // a peer has seen a response to the key that all may have
	download *bodies.Download // the hold on the body, which fetch passes to store; nil: the record needs none
}

var errPersonal = errors.New("only a client with the credential can fetch this, and only from the origin")

var errNoHeaders = errors.New("only a client with the same headers can fetch this")

func (*mirrorMode) admitLocked(ctx context.Context, f *flight, w wanted, held *entry) error {
	u, name := f.up, f.key.Name
	hasHeaders := w.private || mirror.HasTicket(ctx, name)
	switch {
	case u.personal(name) && !w.private && w.offer == nil, u.local(name) && u.heir != nil:
		return errPersonal
	case w.offer == nil && u.needsClient(name) && !hasHeaders:
		return errNoHeaders
	}
	f.client, f.alone, f.persists = mirror.TicketIn(ctx, name), !u.shareable(name, held), true
	return nil
}

// fetch gets a response, and a hold on its body if that is too large or slow to be in the record. If
// the body cannot be had, the record is useless, and a whole response is asked for.
func (m *mirrorMode) fetch(ctx context.Context, f *flight, h holding) (r reply, asOf registry.Position) {
	if f.offer != nil {
		r, asOf = f.offer.reply, f.offer.asOf
	} else {
		r, asOf = m.route.fetch(ctx, f, h)
	}
	if r.copied && r.rec != nil && f.offer == nil { // see also httpLookup.borrow
		r.surplus = m.homes.lacksRoomFor(r.rec)
	}
	download, err := m.holdBody(ctx, f.up, r.record(h.have), &r)
	if err != nil && f.offer == nil {
		h.have = nil
		r, asOf = m.route.refetch(ctx, f, h)
		download, err = m.holdBody(ctx, f.up, r.record(nil), &r)
	}
	switch {
	case errors.Is(err, ask.ErrNoBody):
		return r.passing(), asOf
	case err != nil:
		return r.broken(f.up, err, m.now()), f.asOf
	}
	f.download = download
	return r, asOf
}

// holdBody returns a hold on the body of rec, or nil if rec refers to none.
func (ms *mirrors) holdBody(ctx context.Context, u *upstream, rec *registry.Record, r *reply) (*bodies.Download, error) {
	id := mirror.BodyOf(rec).ID
	if id == "" {
		return nil, nil //nolint:nilnil // there is nothing to hold
	}
	download, err := ms.bodies.Hold(registry.Key{Registry: u.Name, Name: rec.Key.Name}, id)
	if err == nil || !r.copied {
		return download, err
	}
	return ms.downloadFromPeer(ctx, u, rec, r)
}

func (m *mirrorMode) callAdapter(ctx context.Context, f *flight, have *registry.Record) (*registry.Record, error) {
	rec, err := f.up.Source.Lookup(bodies.With(ctx, m.bodies), f.up.upstreamName(f.key.Name), have)
	if failed, ok := errors.AsType[*registry.UpstreamError](err); ok && failed.Status != 0 && !failed.Harmless {
		ofURL := *failed // some URLs that fail must not open the breaker for all others
		ofURL.NameOnly = true
		return rec, &ofURL
	}
	return rec, err
}

// noteResult notes no flaw: a URL may hold a secret, and one that fails says nothing of the origin's data.
func (*mirrorMode) noteResult(_ *flight, r *reply) { r.firsthand = r.err == nil }

func (m *mirrorMode) store(ctx context.Context, f *flight, h holding, r reply, asOf registry.Position) outcome {
	asOf = m.applyImplicitPurge(ctx, f, h, &r, asOf)
	forgetReport(f, &r)
	seen, arriving := m.mem.peek(f.key), r.record(h.have)
	m.moveAside(ctx, f, arriving, seen)
	r.unread = m.bringsUnreadList(f, &r) // now, because a client that reads a growing body has left the flight too
	if f.download != nil {
		return m.followBody(ctx, f, h, r, asOf, f.download)
	}
	var replaced *entry
	out := m.storeReply(f, r, h.have, asOf, func(u *upstream, f *flight, held *entry, r reply, have *registry.Record, asOf registry.Position) outcome {
		replaced = held
		return m.storeLocked(u, f, held, r, have, asOf)
	})
	if replaced != seen { // a flight for a third variant has ended meanwhile
		m.moveAside(ctx, f, arriving, replaced)
	}
	m.giveOwner(f, h, out)
	return out
}

func (m *mirrorMode) storeLocked(u *upstream, f *flight, held *entry, r reply, have *registry.Record, asOf registry.Position) outcome {
	if f.receiving != nil && m.retiredLocked(u) {
		return outcome{result: "failed"}
	}
	if r.unread && r.rec != nil && m.outranksUnreadLocked(u, held, r.rec) {
		return m.keepReadListLocked(held, r.rec)
	}
	if r.copied && m.formerShapeLocked(u) {
		asOf = min(asOf, f.asOf) // the copy is of the former shape, however late it has come
	}
	if r.err != nil && m.gens.ModeSince(f.key, nil, f.asOf) > registry.ModeNone {
		before := *r.err
		before.Harmless, r.err = true, &before // a write since then may show that the origin is back
	}
	if !r.copied {
		r.via = precedence.Origin
	}
	r.final = true // most writes leave most responses below their prefixes as they are
	return m.route.storeLocked(u, f, held, r, have, asOf)
}

// memberRoute leads to the origin, or to the owner or the homes of a name.
type memberRoute struct {
	*fills
	homes *homes
}

// fetch borrows no copy if that fails, because each lookup chooses its own, see httpLookup.fallBack.
func (via memberRoute) fetch(ctx context.Context, f *flight, h holding) (reply, registry.Position) {
	if task := f.client.Fields().Command().Task; task != mirror.TaskFetch {
		return via.replyToCommand(f, task), f.asOf
	}
	ctx = via.sinceInvalidation(ctx, f, h)
	r, asOf, _ := via.askOwnerOrSource(ctx, f, h, func(ctx context.Context, f *flight, have *registry.Record) (reply, registry.Position) {
		if r, asOf, ok := via.homes.ask(ctx, f, h); ok {
			return r, asOf
		}
		return via.askSource(ctx, f, have)
	})
	if r.err != nil && errors.Is(r.err, errOwnerLacks) && f.insists { // the owner hands on no response that is for one client
		r, asOf = via.askSource(ctx, f, h.have)
	}
	unreached := r.err != nil && !r.err.NameOnly
	if unreached && !via.wouldGoUnread(f) && via.mayFailOver(ctx, f, r.err) {
		other, known, ok := via.askFailoverOwner(ctx, f, h)
		if ok {
			return other, known
		}
	}
	if !f.direct {
		via.backOffFromPeers(ctx, &r)
	}
	return r, asOf
}

func (via memberRoute) refetch(ctx context.Context, f *flight, h holding) (reply, registry.Position) {
	return via.askSource(ctx, f, h.have)
}

func (via memberRoute) previewLocked(f *flight, held *entry, r *reply, asOf registry.Position) outcome {
	n := via.entries.entryOfLocked(f.up, f.key, held, r, via.entries.indexedLocked(held, *r), asOf)
	return outcome{entry: n, result: "changed", fwdStatus: 200, current: r.isCurrent(n, n.windows.Fresh)}
}

func (via memberRoute) storeLocked(u *upstream, f *flight, held *entry, r reply, have *registry.Record, asOf registry.Position) outcome {
	out := via.entries.storeLocked(u, f.key, held, r, have, asOf)
	r.replaces = have != nil
	via.homes.noteStoredLocked(u, held, &r, out)
	return out
}

// mirrors hold what the mirrors of a node share, and what outlasts their reloads.
type mirrors struct {
	*fills
	bodies     *bodies.Store
	homes      *homes // nil: this node is no member, or has no store
	shown      shownHeaders
	invalidate invalidateFunc
	hashesURLs func() bool // see [Cache.HashURLsWhile]

	borrowing  chan struct{} // see maxBorrowing
	borrowedAt atomic.Int64  // when a peer last sent a variant

	unanswered  unanswered
	untold      untoldRefusals
	paced       pacedPurges
	recalled    map[registry.Ask]recalled   // the order lock protects it
	credentials map[string]*heldCredentials // by registry; likewise
	traces      traces
}

// An invalidateFunc is Cache.invalidate.
type invalidateFunc func(ctx context.Context, inv *registry.Invalidation) (registry.Position, error)

func newMirrors(fs *fills, invalidate invalidateFunc) *mirrors {
	ms := &mirrors{fills: fs, invalidate: invalidate, borrowing: make(chan struct{}, maxBorrowing), recalled: map[registry.Ask]recalled{}}
	ms.unanswered.changed, ms.unanswered.byMember = newSignal(), map[uint64]*backlog{}
	ms.untold.tags, ms.credentials = map[refusalsFor]map[string]struct{}{}, map[string]*heldCredentials{}
	ms.traces.hashes = map[uint64]struct{}{}
	ms.paced.turns = rate.NewLimiter(pacedPerSecond, pacedBurst)
	ms.bodies = newBodies(&fs.opts, fs.disk, ms.loseBody)
	if fs.disk != nil {
		fs.disk.bodies = ms.bodies
	}
	ms.homes = newHomes(ms)
	return ms
}

// newMode makes u a mirror. The caller sets the route.
func (ms *mirrors) newMode(u *upstream) *mirrorMode {
	m := &mirrorMode{mirrors: ms}
	u.mode, u.mirror = m, m
	if u.Overrides.RefreshAhead == nil { // an origin expects no request that no client has made
		u.policy.RefreshAhead = 0
	}
	u.refreshed = u.policy.RefreshAhead > 0
	u.Patience = 0         // a lookup with a copy stops waiting by itself, see httpLookup.await
	u.scope.anyName = true // a mirror checks its own paths
	return m
}

// silencePatience is [health.SilencePatience] for the timeout of u.
func (u *upstream) silencePatience() time.Duration { return health.SilencePatience(u.Timeout) }

// knownReusable reports whether this node or a peer has seen a TTL on a response.
// Any other response may not reach the peer, whose own fetch would then be the second
// request for a URL that may work only once.
func (ms *mirrors) knownReusable(a registry.Ask) bool {
	e := ms.mem.peek(a.Key)
	ms.order.Lock()
	defer ms.order.Unlock()
	f := ms.flights[a.Key]
	seenHere := e.record() != nil && e.reusable()
	offered := f != nil && f.offered.Load()
	return a.Younger >= 0 || seenHere || offered
}

// giveOwner sends the owner the first response that this node has fetched for a name, if that is fresh.
// The other members then find it there at once, while an offer would wait for others.
func (ms *mirrors) giveOwner(f *flight, h holding, out outcome) {
	fetched := out.stored && out.firsthand
	isFirst := !h.known && fetched
	if isFirst && f.up.shareable(f.key.Name, out.entry) && !ms.peers.owns(f.up, f.key.Name) {
		ms.opts.Members.Push([]registry.Ask{{Key: f.key, Source: f.up.fingerprint, Member: ms.homes.ownerOf(f.key)}})
	}
}

// storeCopyLocked stores the copy of a member outside any flight.
func (ms *mirrors) storeCopyLocked(u *upstream, key registry.Key, held *entry, r reply, asOf registry.Position) outcome {
	out := ms.entries.storeLocked(u, key, held, r, nil, asOf)
	if ms.disk != nil && held.record() == nil {
		ms.disk.outdateUnheldLocked(u, held, &r, nil, out)
	}
	ms.refresher.scheduleLocked(u, out)
	ms.entries.makeRoomLocked(u, held, out)
	ms.homes.noteStoredLocked(u, held, &r, out)
	return out
}

// The records of an exact source are HTTP responses, see [registry.Capabilities]. This
// file has what differs for their entries, and mirror.go for their lookups.

// personal reports whether a name belongs to one credential. Only a lookup that has the
// credential can fetch it.
func (u *upstream) personal(name string) bool {
	return u.Kind == registry.KindResponse && mirror.IsPrivate(name)
}

// local reports whether a personal name means something only on this node, so that no other gets its record.
func (u *upstream) local(name string) bool {
	return u.Kind == registry.KindResponse && mirror.IsLocal(name)
}

// hasCredential reports whether a leaf's question has the credential to which its name belongs.
func (u *upstream) hasCredential(ctx context.Context, q *ask.Question) bool {
	rules := u.rules()
	return rules != nil && rules.Proves(mirror.WithRelayed(ctx, q.Name, q.Headers), q.Name)
}

// needsClient reports whether a name hides a part of its request, so that the node cannot
// fetch it by itself.
func (u *upstream) needsClient(name string) bool {
	return u.Kind == registry.KindResponse && mirror.NeedsTicket(name)
}

// naming returns the options by which a mirror names requests. It is nil on a leaf.
func (u *upstream) naming() *mirror.Options {
	if u.Origin != nil {
		return u.Origin.Naming()
	}
	return nil
}

// shown returns a name without the secrets that a URL may have.
func (u *upstream) shown(name string) string {
	if u.Kind == registry.KindResponse {
		return mirror.Shown(name)
	}
	return name
}

// isMarker reports whether a record only says that requests must pass. rec may be nil.
func isMarker(rec *registry.Record) bool {
	return rec != nil && rec.Kind == registry.KindResponse && mirror.Status(rec) == 0
}

// staysInMemory reports whether a record is a marker, or a response that no outage may serve and that may be a secret. rec may be nil.
func staysInMemory(rec *registry.Record) bool {
	return isMarker(rec) || rec != nil && rec.Kind == registry.KindResponse && mirror.AudienceOf(rec).IsNobody()
}

// shareable reports whether a fetch of an entry may be good for other requests than those
// that wait for it, as far as its last answer tells. e may be nil.
func (u *upstream) shareable(name string, e *entry) bool {
	return !u.can.Exact || e.reusable() && !u.personal(name)
}

// reusable reports whether the next response may answer more than one request, as far as
// the one in e tells. e may be nil.
func (e *entry) reusable() bool {
	if e.record() == nil {
		return true
	}
	return e.windows.Fresh > 0 && e.flags.Load()&outlasted == 0 && !isMarker(e.rec)
}

// outlivesOutage reports whether a stranger's copy is older than stale_if_error.
func (e *entry) outlivesOutage(age time.Duration) bool {
	return mirror.IsStrangersCopy(e.rec) && age > strangersCopyLasts(e.windows)
}

// noteOutlasted notes whether the response in e was already stale when it came.
func (e *entry) noteOutlasted(r *reply) {
	if r.firsthand && r.received-e.confirmed >= e.windows.Fresh {
		e.flags.Or(outlasted)
	}
}

// repeatsFailureOf reports whether held has noted the outage that has failed a reply. Flights of one
// name run side by side, see wanted.own, and must not lengthen the back-off once each.
func (r *reply) repeatsFailureOf(held *entry) bool {
	return r.via == precedence.Origin && held != nil && held.fails > 0 && held.failedAt > r.asked
}

// onlyConfirmsLocked reports whether the disk need not hear that e has confirmed held.
// Without a TTL each request does that, and the disk has the entry only for an outage, in
// which it may count as a little older than it is.
func (d *disk) onlyConfirmsLocked(held, e *entry) bool {
	if e.windows.Fresh > 0 || e.savedIn.Load() != d.store.Directory() {
		return false
	}
	savedLately := e.confirmed-time.Duration(e.savedAt.Load()) < min(backfillAge, e.windows.Serve/10)
	return savedLately && max(d.modeOfLocked(held), e.mode()) == registry.ModeNone
}

// Rules are the settings of a mirror that set the windows of its responses.
type Rules interface {
	// WishesOf returns the wishes that a response would have if it were fetched under these rules.
	WishesOf(rec *registry.Record) registry.Freshness
	// Disowns reports whether a former login of the node has fetched a response. Each hit calls it.
	Disowns(rec *registry.Record) bool
	// Adopted is [mirror.Options.Adopted].
	Adopted(rec *registry.Record) *registry.Record
	// Proves is [mirror.Options.Proves].
	Proves(ctx context.Context, name string) bool
	// MayBeList is [mirror.Options.MayBeList].
	MayBeList(name string) bool
}

// An Origin is the source of a mirror on a member.
type Origin interface {
	Rules
	// Naming returns the options by which the mirror names requests.
	Naming() *mirror.Options
	// Keeps reports whether the source would have stored a response as it is, so that no change of
	// the configuration concerns it.
	Keeps(rec *registry.Record) bool
	// WindowSources says to people what has set the TTL of a response, and what its time in an
	// outage; "" stands for the registry's settings.
	WindowSources(rec *registry.Record) (fresh, served string)
	// Grant answers a claim from the ledger of this node.
	Grant(c mirror.Claim) mirror.Grant
	// MaxBody returns the length of the longest body that may be stored, or 0 for any.
	MaxBody() int64
	// Resume returns the body of a record from an offset on. before has the bytes up to there, or is nil.
	// The first Read is the last call that needs it.
	Resume(ctx context.Context, rec *registry.Record, offset int64, before io.Reader) (io.ReadCloser, error)
}

// rules returns those of a mirror's source, or what a leaf has learned of them, or nil.
func (u *upstream) rules() Rules {
	if u.Origin != nil {
		return u.Origin
	}
	return u.Rules
}

// applyRules gives a response from before a change of the rules the wishes that follow from
// the present ones. Its record carries them to peers and leaves. e must be unpublished.
func (u *upstream) applyRules(e *entry) (changed bool) {
	if !u.reshaped(e) {
		return false
	}
	rec := u.ruled(e.rec)
	if changed = rec != e.rec; changed {
		e.rec, e.relay = rec, nil
		u.setWindows(e)
	}
	return changed
}

// ruled returns a record with the provenance and the wishes that the present rules give it. rec may be nil.
func (u *upstream) ruled(rec *registry.Record) *registry.Record {
	rules := u.rules()
	if rules == nil || rec == nil {
		return rec
	}
	rec = rules.Adopted(rec)
	if u.Origin != nil && u.Origin.Keeps(rec) {
		return rec
	}
	if wishes := rules.WishesOf(rec); wishes != rec.Wishes {
		rec = rec.WithIndex(rec.Index)
		rec.Wishes = wishes
	}
	return rec
}

// forOtherNodes returns an entry as a peer or a leaf may get it. A reload may not have visited it
// yet, and the other node would keep the former wishes for good. e may be nil.
func (u *upstream) forOtherNodes(e *entry) *entry {
	if e != nil && u.reshaped(e) {
		if n := e.clone(); u.applyRules(n) {
			return n
		}
	}
	return e
}

// formerShapeLocked reports whether a reload has given a mirror another shape since the caller found u.
func (c *core) formerShapeLocked(u *upstream) bool {
	next := c.ups.Load().byName[u.Name]
	return u.can.Exact && next != nil && !next.sameAs(u)
}
