package cache

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/pins"
	"github.com/edgecache/edgecache/cache/internal/refreshpolicy"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// A parent answers a leaf as it answers a client: from memory, from disk, from the owner or from
// the registry, and the name counts as in use. It takes two steps, because the leaf must be told
// which invalidations the answer considers, and these are noted in between.

// A parent is the part of a cache that answers leaves. A leaf may have leaves of its own.
type parent struct {
	*fills
	lists   *lists
	sweeper *sweeper
	mirrors *mirrors
	leaf    *leaf
	pins    *pins.Table
}

// Tell sets the function that hears of changes without an invalidation. It is called with locks
// held, so it must not wait, nor call the cache.
func (c *Cache) Tell(hear func(ask.News)) {
	c.notices.leaves.Store(&hear)
	c.subs.OnList(func(name string) { hear(ask.News{Key: registry.Key{Registry: name}, List: true}) })
}

// Prepare gets what a leaf with these rules asks for, and returns the function that reads the
// answer. Unless wait is set, it returns nil if that takes a fetch.
func (c *Cache) Prepare(ctx context.Context, q ask.Question, reads *registry.Reads, wait bool) (read func() ask.Answer) {
	u, patterns := c.asParent.askedFor(q.Key, reads)
	switch {
	case u != nil && u.mirror != nil && q.Name == refusedName:
		if !wait {
			return nil
		}
		c.mirrors.hearOfRefusals(u.Name, q.Headers, true)
		return failing(q.Key, ask.Failure{Cause: ask.Failed})
	case u == nil || u.shapeForLeaves() != q.Shape:
		return failing(q.Key, ask.Failure{Cause: ask.Overrun})
	case q.Name == "" && !u.can.List, u.personal(q.Name) && !u.hasCredential(ctx, &q), !q.Writes && mirror.TakesTrust(q.Headers),
		reads != nil && mirror.NamesOtherPath(q.Headers):
		return failing(q.Key, ask.Failure{Cause: ask.Overrun})
	case c.refuses():
		return failing(q.Key, ask.Failure{Cause: ask.Unsynced})
	case q.Name == "" && wait:
		return c.asParent.prepareList(ctx, u, q, patterns)
	case q.Through != "" && wait:
		return c.asParent.prepareRun(ctx, u, q, patterns)
	case q.Name == "" || q.Through != "":
		return nil
	case u.mirror != nil && mirror.AsksForRange(q.Headers):
		if !wait {
			return nil
		}
		ctx, handOver := mirror.WithRelayedFor(ctx, q.Name, q.Headers, q.Own)
		defer handOver()
		c.FetchRange(ctx, q.Key)
		return failing(q.Key, ask.Failure{Cause: ask.Failed})
	}
	now := c.now()
	until := now + min(q.Timeout, maxQuestionTimeout)
	if q.Batch != 0 {
		ctx = inBatch(ctx, q.Batch)
	}
	revalidate := u.can.Exact && !c.synced() // see revalidateHTTP
	wantsFetch := q.Since != 0 || revalidate
	if q.Warms && !wantsFetch {
		ctx = warming(ctx)
		if u.spares(q.Name) {
			return c.asParent.prepareSpare(ctx, u, q, wait, until)
		}
	}
	if !wait && (wantsFetch || !c.lasts(u, c.mem.peek(q.Key), now)) {
		return nil
	}
	query := registry.Query{Registry: u.Name, Name: q.Name, Kind: u.Kind, MaxAge: -1, OnlyCached: !wait, Aside: q.Warms, Private: u.personal(q.Name)}
	if q.Since != 0 {
		query.MaxAge = max(now-q.Since, 0)
	}
	wantsOwn := q.Since != 0 && isMarker(c.mem.peek(q.Key).record()) // only a fetch of its own brings the leaf such a response
	if revalidate || wantsOwn {
		query.MaxAge = 0
	}
	if wait {
		var handOver func()
		ctx, handOver = mirror.WithRelayedFor(ownership.AtLeisure(ctx, mostLeisure), q.Name, q.Headers, q.Own)
		defer handOver()
		mirror.ImplyManifest(ctx, q.Name, u.naming(), c.mirrors.shown.of, func(name string) *registry.Record { return c.asParent.validRecord(u, name) })
	}
	var f found
	c.lookupOne(ctx, u, &query, now, until, &f)
	if !wait && (f.class == classDown || f.stale) {
		return nil // an invalidation has just come
	}
	renews := wait && q.Holds && !u.can.Exact
	if renews && f.entry != nil && !c.lasts(u, f.entry, c.now()) {
		c.asParent.awaitRenewal(ctx, u, f.entry, until)
	}
	if wait && u.can.Exact {
		c.asParent.releaseDocument(q, &f)
	}
	return func() ask.Answer { return c.asParent.answerLeaf(u, q, &f) }
}

// validRecord returns the record in memory of a name that no invalidation covers, or nil.
func (p *parent) validRecord(u *upstream, name string) *registry.Record {
	e := p.mem.peek(registry.Key{Registry: u.Name, Name: name})
	if e == nil || !p.evaluate(u, e, p.now()).Servable() || e.mode() > registry.ModeNone {
		return nil
	}
	return e.rec
}

func failing(key registry.Key, f ask.Failure) func() ask.Answer {
	return func() ask.Answer { return ask.Answer{Key: key, Failure: &f} }
}

// askedFor returns the registry of a key and the patterns that the rules allow there, or nil if
// a leaf with these rules cannot know the key.
func (p *parent) askedFor(key registry.Key, reads *registry.Reads) (*upstream, []string) {
	us := p.ups.Load()
	u := us.byName[key.Registry]
	if u == nil || u.merges() {
		return nil, nil
	}
	patterns, some := us.readablePatterns(u, reads)
	readable := u.mayHold(key.Name) && !u.local(key.Name) && registry.MatchAny(patterns, key.Name)
	if !some || key.Name != "" && !readable {
		return nil, nil
	}
	return u, patterns
}

// awaitRenewal waits for the fetch that a lookup has begun for an entry. A leaf renews its entries
// later than it would have to for its own leaves, so there it begins the fetch.
func (p *parent) awaitRenewal(ctx context.Context, u *upstream, e *entry, until time.Duration) {
	if u.standsIn(e, p.now()) { // the leaf's clients may be waiting, since its own entry has the former shape too
		return
	}
	if u.health.Hangs(e.backoff()) { // the leaf's next question brings a try, and waiting would hold that up
		return
	}
	if now := p.now(); u.parentSource != nil && e.nextTry <= now && p.mem.peek(e.key) == e {
		p.fetchSoon(u, e.key.Name, e)
	}
	p.order.Lock()
	f := p.flights[e.key]
	p.order.Unlock()
	if f != nil {
		p.await(ctx, f, until)
	}
}

// Held returns the answer for a key that is in memory, to be pushed to leaves that have asked for
// it. may says that a leaf with these rules may hear of the key, and ok that there is an answer.
func (c *Cache) Held(key registry.Key, reads *registry.Reads) (a ask.Answer, may, ok bool) {
	u, _ := c.asParent.askedFor(key, reads)
	if u == nil || u.personal(key.Name) {
		return a, false, false
	}
	a = c.asParent.answerLeaf(u, ask.Question{Key: key}, &found{class: classFound})
	return a, true, a.Failure == nil
}

// InMemory returns the record that memory holds of a key, however old it is, or nil. It must not be served.
func (c *Cache) InMemory(key registry.Key) *registry.Record { return c.mem.peek(key).record() }

// answerLeaf returns the answer as of now. f is what the lookup has found.
func (p *parent) answerLeaf(u *upstream, q ask.Question, f *found) ask.Answer {
	a := ask.Answer{Key: q.Key, Shape: u.shapeForLeaves()}
	e, now := f.entry, p.now()
	if f.class == classDown && !errors.Is(f.err, registry.ErrTooOld) { // the leaf sees by itself that an answer is too old
		a.Failure = failureOf(f)
		a.Failure.Unreadable = p.givesUp(u, q)
		return a
	}
	if _, v := u.provenAbsence(now); f.class == classAbsent && e == nil && u.lacks(q.Name, now) {
		if s := u.list.newest.Load(); s != nil && s.copy != nil {
			a.Carried = s.copy.carried
		}
		a.Confirmed = now - v.Age
		if !p.synced() {
			a.Stale, a.Unsynced, a.RetryIn = true, true, time.Millisecond
		}
		fresh := v.Age + min(v.TTL, u.policy.NegativeTTL)
		a.Windows = ask.Windows{Fresh: fresh, Revalidate: fresh, Serve: fresh}
		return a
	}
	p.order.Lock()
	held := p.mem.peek(q.Key)
	firsthand := p.firsthandLocked(u, f)
	isVariant := e != nil && e.key != q.Key
	isFromPeer := u.can.Exact && f.hit && f.details&registry.DetailPeer != 0 // memory may not have it yet
	replaced := held.known() && held.supersedes(e) && !isFromPeer
	if replaced && !firsthand && !isVariant {
		e = held
		e.raise(p.modeOfLocked(e))
	} else if e != nil {
		e.raise(p.gens.WorstModeSince(e.key, tagsOf(e.rec), e.asOf))
	}
	retired := p.retiredLocked(u)
	p.order.Unlock()
	e = u.forOtherNodes(e)
	built := e != nil && !retired && p.buildAnswer(u, e, e == f.entry, now, &a)
	if !built || a.Mode == registry.ModeHard && !firsthand {
		failure := &ask.Failure{Cause: ask.Overrun}
		if f.class == classDown {
			failure = failureOf(f)
		}
		return ask.Answer{Key: a.Key, Shape: a.Shape, Failure: failure}
	}
	if u.can.Exact { // its windows say when it is fresh, and may be 0
		outdated := e.calledStale || u.reshaped(e)
		mayLackPurges := !p.synced() && (f.entry == nil || f.hit)
		a.Stale = f.stale || outdated || mayLackPurges
	}
	rec := e.rec
	if isVariant {
		rec = mirror.Renamed(rec, q.Name)
	}
	if a.Same = rec != nil && q.Have == recordDigest(rec); !a.Same {
		a.Record = rec
	}
	return a
}

// firsthandLocked reports whether a leaf gets what its lookup has found, whatever came since.
func (p *parent) firsthandLocked(u *upstream, f *found) bool {
	switch e := f.entry; {
	case e == nil:
		return false
	case u.can.Exact: // a later response was made for another request
		return !f.hit && !f.stale
	default: // a later write must not fail the leaf's lookup, see recordMode.purgedInFlightLocked
		return max(e.mode(), p.gens.WorstModeSince(e.key, tagsOf(e.rec), e.asOf)) == registry.ModeHard
	}
}

// buildAnswer sets the times and the state of an answer, and reports whether the entry may be served.
// served says that a lookup has just served it, as it does with an answer that expires at once.
func (p *parent) buildAnswer(u *upstream, e *entry, served bool, now time.Duration, a *ask.Answer) bool {
	v := p.evaluate(u, e, now)
	a.Mode = e.mode()
	if !v.Servable() && !served {
		return false
	}
	a.Confirmed, a.Partial, a.Stale = now-v.Age, e.partial, v.State != freshness.Fresh || !p.synced()
	onlyUnsynced := v.State == freshness.Fresh || e.unsynced
	a.Unsynced = a.Stale && !u.can.Exact && onlyUnsynced
	if e.by != nil {
		a.Carried = e.by.carried
	}
	a.Windows = ask.Windows(u.freshness.ForLeaf(u.factsOf(e, now).Windows, v))
	a.Settled = u.freshness.Settled(u.presentBasis(e))
	if p.rests(u, e, v, now) {
		a.Stale, a.Unsynced, a.Fresh = false, false, min(a.Fresh, v.Age)
	}
	pausing := u.failing(e) || e.empties > 0 || e.behindSince > 0
	if a.Stale && (pausing || v.State == freshness.Fresh) {
		a.RetryIn = max(e.nextTry-now, u.health.TurnIn(now), time.Millisecond)
	}
	return true
}

func failureOf(f *found) *ask.Failure {
	out := &ask.Failure{Cause: ask.Failed, Status: f.fwdStatus, RetryIn: f.retryIn}
	up, _ := errors.AsType[*registry.UpstreamError](f.err)
	switch {
	case errors.Is(f.err, registry.ErrRateLimited):
		out.Cause = ask.Busy
	case errors.Is(f.err, errOverrun), errors.Is(f.err, errParentOverrun):
		out.Cause = ask.Overrun
	case up != nil && up.Timeout:
		out.Cause = ask.TimedOut
	}
	return out
}

// prepareList is Prepare for the list of a registry.
func (p *parent) prepareList(ctx context.Context, u *upstream, q ask.Question, patterns []string) func() ask.Answer {
	until := p.now() + min(q.Timeout, maxQuestionTimeout)
	if q.Proof {
		u.needProof(p.now())
	}
	var page registry.NamesPage
	p.lists.namesOf(ctx, u, &page, &registry.NamesQuery{}, until)
	if page.Stale && q.Holds && !u.listStandsIn(p.now()) {
		u.list.mu.Lock()
		loading := u.list.loading
		u.list.mu.Unlock()
		if loading != nil {
			p.awaitDone(ctx, loading, until)
		}
	}
	return func() ask.Answer { return p.listForLeaf(u, q, patterns) }
}

func (p *parent) listForLeaf(u *upstream, q ask.Question, patterns []string) ask.Answer {
	a := ask.Answer{Key: q.Key, Shape: u.shapeForLeaves()}
	s, now, ttl := u.list.newest.Load(), p.now(), u.listTTL()
	if s == nil {
		a.Failure = &ask.Failure{Cause: ask.Failed}
		return a
	}
	age, fresh := u.listAge(s, ttl, now)
	proves := u.provesToLeaf(patterns, now)
	if u.list.newest.Load() != s { // the age may be that of the newer list
		age, fresh = now-s.confirmed, false
	}
	a.Confirmed, a.Stale, a.Partial = now-age, !fresh || !p.synced(), s.partial
	a.Fresh = max(ttl, age+min(u.listLeft(now), u.fallbackTTL()))
	if u.parentSource != nil && s.copy != nil {
		a.Fresh, a.Carried = max(s.copy.watchedUntil-a.Confirmed, 0), s.copy.carried
	}
	a.Revision = u.tags.listRevision(s)
	if proves > 0 && !a.Stale {
		a.Serve = age + proves
	}
	a.Names = slices.DeleteFunc(slices.Clone(p.lists.withoutDeleted(u, s)), func(name string) bool {
		return !registry.MatchAny(patterns, name)
	})
	for _, name := range a.Names {
		tags, _, ok := p.lists.tagsOf(registry.Key{Registry: u.Name, Name: name})
		if !ok {
			continue
		}
		if a.Tags == nil {
			a.Tags = map[string][]string{}
		}
		a.Tags[name] = tags
	}
	if a.Same = q.Have == listDigest(a.Names, a.Tags); a.Same {
		a.Names, a.Tags = nil, nil
	}
	return a
}

// A long body that is in its record goes to a leaf like one that is a file: the answer refers to it.
// So it streams to the leaf's clients, and crosses the link only if one of them wants it. Its id is a
// hash, by which a leaf that has the body needs only the new headers.

const (
	// leastReferred is the length from which a body is worth the round trip that asks for it.
	leastReferred = 16 << 10
	// Pins may keep a quarter of Options.Memory, or leastPinned bytes if that is more.
	leastPinned = 16 << 20
)

// documentID returns the id by which leaves read the body in a record, or "" if they get it with the
// record. rec may be nil.
func documentID(rec *registry.Record) string {
	isResponse := rec != nil && rec.Kind == registry.KindResponse
	if !isResponse || len(rec.Document) < leastReferred || len(rec.Document) > bodies.Short {
		return ""
	}
	return bodies.DocumentID(rec.Key, rec.Document)
}

// Referring returns a record as a leaf gets it that can read bodies. rec may be nil.
func (c *Cache) Referring(rec *registry.Record) *registry.Record {
	id := documentID(rec)
	if id == "" || !c.asParent.pin(id, rec) && c.InMemory(rec.Key) != rec {
		return rec
	}
	return referTo(id, rec)
}

func (p *parent) pin(id string, rec *registry.Record) bool {
	return p.pins.Pin(id, rec, max(int(p.mem.limit.Load()/4), leastPinned))
}

// releaseDocument makes what a lookup has found refer to its body, which is pinned or else becomes a file.
// The answers to a burst wait for the link, and would all keep bodies for which memory has no room.
func (p *parent) releaseDocument(q ask.Question, f *found) {
	rec := f.entry.record()
	if rec != nil && rec.Key != q.Key {
		rec = mirror.Renamed(rec, q.Name)
	}
	if q.Have == recordDigest(rec) {
		return
	}
	id := documentID(rec)
	if id != "" && (p.pin(id, rec) || p.mirrors.bodies.Park(q.Key, id, rec.Document, maxQuestionTimeout)) {
		f.entry, f.rec = f.entry.clone(), referTo(id, rec)
		f.entry.rec = f.rec
	}
}

func referTo(id string, rec *registry.Record) *registry.Record {
	head := mirror.WithBody(rec, mirror.Body{ID: id, Length: int64(len(rec.Document))})
	head.Seal(rec.Index)
	return head
}

// withHeldDocument is the reverse of [Cache.Referring], if held has the body. Both may be nil.
func withHeldDocument(rec, held *registry.Record) *registry.Record {
	if id := mirror.BodyOf(rec).ID; id != "" && id == documentID(held) {
		return withDocument(rec, held.Document)
	}
	return rec
}

// openDocument returns a body to which [Cache.Referring] has referred, or nil.
func (p *parent) openDocument(key registry.Key, id string, offset int64) io.ReadCloser {
	rec := p.pins.Collect(id)
	if rec == nil {
		if rec = p.mem.peek(key).record(); rec == nil || documentID(rec) != id {
			return nil
		}
	}
	if rec.Key != key || offset < 0 || offset > int64(len(rec.Document)) {
		return nil
	}
	body, _ := p.mirrors.bodies.OpenDocument(key, rec.Document, offset) // without memory it is missing, and the leaf's request passes
	return body
}

// A leaf keeps the names that its parent does, and gets the parent's own copies of them. So its
// sweep costs the registry nothing, and makes no name count as in use.

// prepareSpare is Prepare for a name that both nodes keep as a spare copy.
func (p *parent) prepareSpare(ctx context.Context, u *upstream, q ask.Question, wait bool, until time.Duration) func() ask.Answer {
	cp, e := p.sweeper.copyOf(u, q.Name)
	fetches := p.fetchesForLeaf(u, &cp, q) && !u.backingOff(e, p.now())
	if !wait && (fetches || !e.known()) {
		return nil
	}
	if !e.known() {
		e = p.entries.recall(ctx, u, q.Name)
	}
	f := &found{class: classFound}
	if fetches {
		out, _, _ := p.fetchNow(ctx, u, q.Name, wanted{seen: e, spare: q.Spare && u.parentSource != nil}, until)
		if out.entry.known() {
			e = out.entry
		}
	}
	if e == nil || !p.evaluate(u, e, p.now()).Servable() {
		return failing(q.Key, ask.Failure{Cause: ask.Busy, Unreadable: p.givesUp(u, q)})
	}
	f.entry = e
	p.entries.shed(u, e)
	return func() ask.Answer { return p.answerLeaf(u, q, f) }
}

// givesUp reports whether this node's own warming does not wait for a name that a leaf warms.
func (p *parent) givesUp(u *upstream, q ask.Question) bool {
	if !q.Warms || !u.keeps(q.Name) || !u.reaches() {
		return false
	}
	c, e := p.sweeper.copyOf(u, q.Name)
	return u.unreadable(&c, e)
}

// fetchesForLeaf reports whether a leaf has to get more than the copy that this node has.
func (p *parent) fetchesForLeaf(u *upstream, cp *refreshpolicy.Copy, q ask.Question) bool {
	switch {
	case q.Spare && u.parentSource == nil:
		return cp.State == refreshpolicy.Changed || p.sweeper.sweepOf(u).LoadsAtOnce(cp)
	case cp.State == refreshpolicy.Held:
		askedLately := q.Spare && p.now() < cp.Fetched+u.rest()/2
		swept := q.Spare && u.sparesAll() // the members' copy may be no younger
		return p.now() >= cp.Due-u.rest()/2 && !askedLately && !swept
	}
	return cp.State != refreshpolicy.Settled
}

// rests reports whether an entry is stale only because it is a spare copy. A leaf sees that by its
// age, and would take the word "stale" for an outage.
func (p *parent) rests(u *upstream, e *entry, v freshness.Verdict, now time.Duration) bool {
	onlyOld := v.Reason == freshness.PastTTL || v.Reason == freshness.FromDisk
	isSpare := u.spares(e.key.Name) || u.lacksTTL(e)
	if !onlyOld || !isSpare || e.flags.Load()&woken != 0 {
		return false
	}
	return p.synced() && !u.failing(e) && !p.inUse(u, e, now)
}

// prepareRun is Prepare for a run, see leaf_refresh.go. It causes no call to a registry.
func (p *parent) prepareRun(ctx context.Context, u *upstream, q ask.Question, patterns []string) func() ask.Answer {
	if u.parentSource != nil {
		p.leaf.confirmRun(ctx, u, q.Name, q.Through)
	}
	return func() ask.Answer {
		differs := failing(q.Key, ask.Failure{Cause: ask.Overrun})
		out := ask.Answer{Key: q.Key, Shape: q.Shape, Same: true, Confirmed: forever}
		sum, end := uint64(0), time.Duration(forever)
		for _, e := range p.heldRun(u, q.Name, q.Through) {
			if !registry.MatchAny(patterns, e.key.Name) {
				continue
			}
			if u.parentSource == nil { // a client of the leaf reads it
				e.countMiss(p.now())
			}
			a := p.answerLeaf(u, ask.Question{Key: e.key}, &found{class: classFound})
			stale := a.Stale || a.Confirmed+a.Fresh <= p.now()
			if a.Record == nil || stale || a.Partial {
				return differs()
			}
			sum, end = mixRecord(sum, a.Record), min(end, a.Confirmed+a.Fresh)
			out.Confirmed, out.Carried = min(out.Confirmed, a.Confirmed), max(out.Carried, a.Carried)
		}
		if sum != q.Have || end == forever {
			return differs()
		}
		out.Fresh = end - out.Confirmed
		return out
	}
}
