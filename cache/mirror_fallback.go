package cache

import (
	"context"
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/internal/base/silence"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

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
	diskTime := l.u.silencePatience()
	if ranked = vs.ranked(); len(ranked) > 0 {
		if l.comparedLately(l.memoOf(ranked[0].entry), now) {
			return ranked, false
		}
		diskTime = betterCopyWithin
	}
	vs.searchDisk(ctx, now+diskTime)
	var fetched <-chan struct{}
	if l.flight != nil && !l.flight.ended() {
		fetched = l.flight.done
	}
	if l.u.heir != nil {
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
	patience, usual := mirror.LeastFallbackTimeout, time.Duration(0)
	if best != nil {
		patience, usual = mirror.FallbackTimeout(best), mirror.UsualDuration(best)
	}
	more := l.afterParent(l.u)
	return silence.Wait{Began: f.started, Timeout: patience + min(more, l.grace), Brief: silence.Brief(usual) + more}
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
			e = l.borrow(ctx, v)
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

// borrow stores a peer's copy, and returns its entry, or nil. The body may still be arriving.
func (l *httpLookup) borrow(ctx context.Context, v storedVariant) *entry {
	if l.flight != nil {
		v.offer.asOf = min(v.offer.asOf, l.flight.asOf) // so that the origin's late answer replaces the copy
	}
	vs := l.fallbacksOf(ctx, l.u, l.q.Name)
	request := vs.request
	if held := l.mem.peek(v.rec.Key).record(); held != nil && v.rec.Key.Name != vs.strangers && request.IsForOthers(held) {
		v.offer.reply.forOneClient = true
	}
	v.offer.reply.surplus = l.homes.lacksRoomFor(v.rec)
	l.stats.copied.Add(1)
	taking, _, _ := l.fills.join(ctx, l.u, v.rec.Key.Name, wanted{direct: true, own: true, seen: mustFetch, offer: v.offer})
	defer l.fills.leave(taking)
	if !l.fills.await(ctx, taking, l.now()+variantTimeout+l.u.silencePatience()) || taking.out.err != nil {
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
		vs.searchDisk(ctx, l.now()+diskPatience)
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
	return l.verdict.Servable() && !f.client.Answered() && l.u.heir == nil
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
	seed     maphash.Seed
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
		s.seed, s.buckets = maphash.MakeSeed(), make([]uint64, shownBuckets)
	}
	s.list = s.addLocked(s.list, mirror.Spelling(name))
	if selected := mirror.UpToSelection(name); selected != "" {
		s.selected = s.addLocked(s.selected, selected)
	}
}

func (s *shownHeaders) addLocked(list []shownSpelling, spelling string) []shownSpelling {
	url, text, _ := strings.Cut(spelling, "#")
	added := shownSpelling{text, 1 << (maphash.String(s.seed, text) % 64)}
	*s.bucketLocked(url) |= added.bit
	if at := slices.Index(list, added); at >= 0 || len(list) == maxShown {
		list = slices.Delete(list, max(at, 0), max(at, 0)+1)
	}
	return append(list, added)
}

func (s *shownHeaders) bucketLocked(url string) *uint64 {
	return &s.buckets[maphash.String(s.seed, url)%shownBuckets]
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
