package cache

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/registry"
)

// Lookup implements [registry.Engine].
func (c *Cache) Lookup(ctx context.Context, q *registry.Query) (a registry.Answer, err error) {
	if c.synced() {
		a, err = c.lookup(ctx, c.ups.Load(), q) // this is lookupAmong, to which a leaf adds leaf.lookup
	} else {
		a, err = c.lookupUnsynced(ctx, q)
	}
	settled := err == nil && !a.Stale || errors.Is(err, registry.ErrNotFound)
	if !q.Aside && (settled || !q.Tentative) {
		c.stats.count(&a, err)
	}
	return a, err
}

// MayLackInvalidations reports whether this node is not synced. It takes no lock.
func (c *Cache) MayLackInvalidations() bool { return !c.synced() }

// AwaitFirstSync waits while a member that has just started catches up, and reports whether it is synced.
// Until then, its disk may have what was purged while it was away.
func (c *Cache) AwaitFirstSync(ctx context.Context) bool { return c.awaitFirstSync(ctx) }

type lookupFunc func(ctx context.Context, us *upstreams, q *registry.Query) (registry.Answer, error)

// lookupAmong asks those of the registries that a query reaches.
func (c *Cache) lookupAmong(ctx context.Context, us *upstreams, q *registry.Query) (registry.Answer, error) {
	now := c.now()
	until := now + q.Timeout
	if q.Timeout <= 0 {
		until = now + maxLookup
	}
	if q.Registry == "" {
		if len(us.order) == 1 && !us.order[0].merges() && us.order[0].joins(q.Kind) {
			return c.lookupIn(ctx, us.order[0], q, now, until)
		}
		return c.resolve(ctx, us.order, q, now, until)
	}
	u := us.byName[q.Registry]
	switch {
	case u == nil || !q.Reads.ReachIn(u.Kind, u.Name):
		return registry.Answer{}, &registry.LookupError{Name: strings.Clone(q.Name), Err: us.unknown(q.Registry, q.Reads)}
	case u.merges():
		return c.resolve(ctx, u.self[:], q, now, until)
	}
	return c.lookupIn(ctx, u, q, now, until)
}

// maxLookup bounds a lookup that has no timeout of its own.
const maxLookup = time.Minute

// lookupIn answers a lookup in a single registry that is not a merge.
func (c *Cache) lookupIn(ctx context.Context, u *upstream, q *registry.Query, now, until time.Duration) (registry.Answer, error) {
	if !u.answers(q) {
		return registry.Answer{Hit: true, Kind: u.Kind}, &registry.LookupError{Name: q.Name, Err: registry.ErrNotFound}
	}
	var f found
	c.lookupServed(ctx, u, q, now, until, &f)
	a := f.answer(u)
	if f.class == classFound {
		return a, nil
	}
	a.Record = nil
	return a, f.failure(q.Name, u)
}

// lookupOne finds out what one registry that is not a merge knows of the name,
// and stores that in f.
func (c *Cache) lookupOne(ctx context.Context, u *upstream, q *registry.Query, now, until time.Duration, f *found) {
	e := c.mem.get(registry.Key{Registry: u.Name, Name: q.Name})
	if e == nil {
		*f = u.mode.lookup(ctx, u, q, nil, freshness.Unknown(), now, until)
		return
	}
	if !q.Aside {
		e.watch.noteUse(now)
	}
	v := c.evaluate(u, e, now)
	if q.Aside {
		scanned, ok := u.mode.scan(ctx, u, q, e, v, now, until)
		if ok {
			*f = scanned
			return
		}
	}
	if v.State == freshness.Fresh && v.Within(q.MaxAge) {
		e.forgetVisits(u, now)
		e.countVisit()
		e.countHit(now)
		f.serve(e, v)
		f.hit = true
		if f.ttl < u.ahead(e.windows.Fresh) && e.rec != nil {
			c.refresher.refreshAhead(u, e, now)
		}
		return
	}
	c.wake(u, q, e, now)
	*f = u.mode.lookup(ctx, u, q, e, v, now, until)
}

// errOverrun says that an invalidation covers the answer to a lookup, so it may
// not be served.
var errOverrun = errors.New("invalidated while it was fetched")

// lookupUnsynced answers while this node may lack invalidations. So it calls no
// answer fresh that was fetched before the lookup.
func (c *Cache) lookupUnsynced(ctx context.Context, q *registry.Query) (registry.Answer, error) {
	switch policy := c.opts.Unsynced; {
	case policy == registry.UnsyncedRefuse:
		return registry.Answer{Details: registry.DetailUnsynced}, &registry.LookupError{Name: strings.Clone(q.Name), Err: registry.ErrUnsynced}
	case q.OnlyCached:
	case q.Kind == registry.KindResponse:
		return c.revalidateHTTP(ctx, q)
	case policy == registry.UnsyncedRevalidate:
		now := *q
		now.MaxAge = 0
		a, err := c.lookup(ownAge(ctx, q), c.ups.Load(), &now)
		if err == nil || errors.Is(err, registry.ErrNotFound) {
			a.Details |= registry.DetailUnsynced
			return a, err
		}
		// The registry did not answer: serve the entry that is held, as stale.
	}
	a, err := c.lookup(ctx, c.ups.Load(), q)
	a.Details |= registry.DetailUnsynced
	a.Stale = a.Stale || err == nil
	a.TTL = min(a.TTL, 0)
	return a, err
}

// resolve asks the registries in their configured order, and answers from the
// first that has the name, even if that record is stale. If a registry does not
// have the name, or is down, it asks the next one. A registry that is down
// makes the answer partial or, if its OnDown says so, ends the
// lookup. So does one whose record is only too old for the query. resolve
// answers "not found" only if every registry says so.
func (c *Cache) resolve(ctx context.Context, order []*upstream, q *registry.Query, now, until time.Duration) (registry.Answer, error) {
	var (
		f, failed, absent found
		partial, hit      = false, true
		shared            = order
		said              [4]registry.Outcome
		outcomes          = said[:0]
	)
	if c.travel() > 0 {
		c.leaf.askAhead(order, q, until-now)
	}
	for _, u := range order {
		if !u.covers(q.Kind, q.Name) || q.Registry == "" && !u.joins(q.Kind) {
			continue
		}
		if !q.Reads.Allow(u.Name, q.Name) {
			shared = nil // other callers may get the name from here, so they share no index with this one
			continue
		}
		f = found{}
		c.lookupEither(ctx, u, q, now, until, &f)
		hit = hit && f.unasked()
		switch f.class {
		case classFound:
			if partial {
				f.details |= registry.DetailPartial
			}
			f.hit = f.hit && hit
			return c.answerFound(shared, u, q, &f), nil
		case classDown:
			failed.noteDown(&f, !partial || f.withheld)
			partial = true
		case classAbsent:
			f.share(&absent)
			absent = f
		}
		if len(outcomes) == len(said) {
			outcomes = slices.Grow(outcomes, len(order)) // once, as there may be a thousand
		}
		outcome := f.outcome(u)
		outcome.Listed = f.class == classDown && c.isKnownIn(u, q.Name)
		outcomes = append(outcomes, outcome)
		if f.class == classDown && (u.OnDown.Ends(outcome) || f.withheld) {
			break
		}
		now = c.now()
	}
	if partial {
		return c.answerDown(q, failed, slices.Clone(outcomes))
	}
	return c.answerAbsent(shared, q, f, slices.Clone(outcomes))
}

// isKnownIn reports whether a registry, or a part of a merge, had a name when the node last heard of it.
func (c *Cache) isKnownIn(u *upstream, name string) bool {
	if u.merges() {
		return slices.ContainsFunc(u.parts, func(part *upstream) bool { return part.covers("", name) && c.isKnownIn(part, name) })
	}
	e := c.mem.peek(registry.Key{Registry: u.Name, Name: name})
	return e.record() != nil || !e.denied() && u.listed(name)
}

// lookupEither asks a registry that may be a merge.
func (c *Cache) lookupEither(ctx context.Context, u *upstream, q *registry.Query, now, until time.Duration, f *found) {
	if u.merges() {
		c.lookupMerged(ctx, u, q, now, until, f)
	} else {
		c.lookupServed(ctx, u, q, now, until, f)
	}
}

// answerDown returns the error of a lookup that found nothing, while at least
// one registry was down.
func (c *Cache) answerDown(q *registry.Query, failed found, outcomes []registry.Outcome) (registry.Answer, error) {
	err := &registry.LookupError{Name: strings.Clone(q.Name), Err: failed.sentinel(), RetryAfter: failed.retryIn, Registries: outcomes}
	return registry.Answer{Hit: failed.hit, Fwd: failed.fwd, FwdStatus: failed.fwdStatus, Details: failed.details}, err
}

// answerAbsent returns the error of a lookup for a name that no registry has.
func (c *Cache) answerAbsent(order []*upstream, q *registry.Query, f found, outcomes []registry.Outcome) (registry.Answer, error) {
	err := &registry.LookupError{Name: strings.Clone(q.Name), Err: registry.ErrNotFound, Registries: outcomes}
	a := registry.Answer{Hit: f.hit || f.class != classAbsent, Index: f.index, Age: f.age, TTL: f.ttl, Stale: f.stale,
		Fwd: f.fwd, FwdStatus: f.fwdStatus, Stored: f.stored, Collapsed: f.collapsed, Details: f.details | registry.DetailNegative}
	if len(order) > 1 {
		a.Index = c.derived.absence(scope(q.Kind), q.Name, f.index)
	}
	if q.Kind == registry.KindValue { // a deletion in any of the registries raises it
		a.Index = max(a.Index, f.index, f.earlier)
	}
	return a, err
}

// answerFound returns the answer of registry u. Its index belongs to the name,
// so it also rises when another registry becomes the one that answers.
func (c *Cache) answerFound(order []*upstream, u *upstream, q *registry.Query, f *found) registry.Answer {
	if len(order) > 1 {
		f.rec = c.derived.indexed(scope(q.Kind), q.Name, f.rec)
		f.index = f.rec.Index
	}
	return f.answer(u)
}

// scope returns the name under which the derived answers of a kind are kept,
// instead of the name of a registry. No registry's name has a slash.
func scope(k registry.Kind) string {
	switch k {
	case registry.KindService:
		return "/service"
	case registry.KindAgent:
		return "/agent"
	case registry.KindMCP:
		return "/mcp"
	case registry.KindTools:
		return "/tools"
	case registry.KindValue:
		return "/value"
	}
	return "/"
}

// Peek returns the record that memory has of a key, of any age, or nil. Unlike a
// lookup, it keeps no entry from eviction, and has none refreshed.
func (c *Cache) Peek(key registry.Key) *registry.Record { return c.mem.peek(key).record() }

// Absence returns what a lookup would give if no registry had the name. It stands in
// for a name that the caller must not learn of.
func (c *Cache) Absence(q *registry.Query) (registry.Answer, error) {
	order, _ := c.ups.Load().named(q.Registry, q.Reads) // a registry that is gone has no names either
	f := found{class: classAbsent, hit: true}
	var outcomes []registry.Outcome
	for _, u := range order {
		if !u.answers(q) || q.Registry == "" && !u.joins(q.Kind) {
			continue
		}
		outcomes = append(outcomes, f.outcome(u))
		f.ttl = u.policy.NegativeTTL
		if index, v := u.provenAbsence(c.now()); index != 0 {
			f.index, f.age, f.ttl = max(f.index, index), v.Age, v.TTL
		}
	}
	return c.answerAbsent(nil, q, f, outcomes)
}

// A class tells whether a registry has a name.
type class uint8

const (
	classDown class = iota
	classAbsent
	classFound
)

// found is what one registry contributes to a lookup.
type found struct {
	atRest bool // the lookup does not count as a use of the entry

	class     class
	entry     *entry           // for classFound and classAbsent; nil if a list of names proves the absence
	rec       *registry.Record // for classFound
	index     uint64
	earlier   uint64 // for classAbsent: the highest index of the absences in the registries before
	age, ttl  time.Duration
	left      time.Duration // see registry.Answer
	bound     time.Duration // see registry.Answer
	limited   bool
	stale     bool
	hit       bool
	stored    bool
	collapsed bool
	fwd       registry.Forward
	fwdStatus int
	details   registry.Details
	err       error // for classDown: an *UpstreamError or a sentinel of package registry
	retryIn   time.Duration
	withheld  bool // for classDown: only the query keeps the registry's record out, so no answer without it will do
}

// serve fills f from an entry whose state allows it to be served.
func (f *found) serve(e *entry, v freshness.Verdict) {
	f.class, f.entry, f.rec, f.index = classFound, e, e.rec, e.index
	f.age, f.ttl, f.stale = v.Age, v.TTL, v.State != freshness.Fresh
	f.left, f.limited = e.windows.Left(v)
	f.bound = e.windows.Serve
	if e.flags.Load()&passing != 0 {
		f.ttl, f.left, f.limited = min(f.ttl, 0), 0, true
	}
	if e.rec == nil {
		f.class = classAbsent
		f.details |= registry.DetailNegative
	}
	if e.mode() > registry.ModeNone {
		f.details |= registry.DetailInvalidated
	}
	if e.empties > 0 {
		f.details |= registry.DetailEmptyUnconfirmed
	}
	if e.partial {
		f.details |= registry.DetailPartial
	}
	if e.unsynced {
		f.details |= registry.DetailUnsynced
	}
	if e.disk {
		f.details |= registry.DetailDisk
	}
}

// share combines two absences. The name is absent only as long as both are
// fresh, so f gets the greater age and the lesser TTL.
func (f *found) share(other *found) {
	if other.class == classAbsent {
		f.earlier = max(other.earlier, other.index)
		f.age, f.ttl, f.stale = max(f.age, other.age), min(f.ttl, other.ttl), f.stale || other.stale
	}
}

// unasked reports whether no answer of the registry went into f.
func (f *found) unasked() bool { return f.hit || f.class == classDown && f.fwdStatus == 0 }

func (f *found) fail(err error, retryIn time.Duration) {
	f.class, f.err, f.retryIn = classDown, err, max(retryIn, 0)
}

// tooOld notes, if usable is set, that e may be served, but is older than the
// query allows.
func (f *found) tooOld(e *entry, usable bool) {
	if usable {
		f.err, f.withheld = onlyTooOld{cmp.Or(f.err, registry.ErrTooOld)}, e.rec != nil
	}
}

// onlyTooOld is a failure that matches [registry.ErrTooOld]. It has only the text of its
// cause, because the lookup's error says the rest.
type onlyTooOld struct{ error }

func (e onlyTooOld) Unwrap() []error { return []error{registry.ErrTooOld, e.error} }

// notCached notes that the query forbids the fetch which an answer needs. A
// caller who will ask again gets a whole answer then, unless the registry is down.
func (f *found) notCached(u *upstream, q *registry.Query) {
	f.fail(registry.ErrNotCached, 0)
	f.withheld = q.Tentative && !u.health.Open()
}

// answer returns f as the answer to a lookup in registry u.
func (f *found) answer(u *upstream) registry.Answer {
	return registry.Answer{Record: f.rec, Kind: u.Kind, Index: f.index, Age: f.age, TTL: f.ttl, Stale: f.stale,
		Hit: f.hit, Stored: f.stored, Collapsed: f.collapsed, Fwd: f.fwd, FwdStatus: f.fwdStatus, Details: f.details,
		Limited: f.limited, Left: f.left, Bound: f.bound}
}

// outcome returns what the registry said, for the details of a LookupError.
func (f *found) outcome(u *upstream) registry.Outcome {
	switch f.class {
	case classFound:
		return registry.Outcome{Registry: u.Name, Outcome: "found"}
	case classAbsent:
		return registry.Outcome{Registry: u.Name, Outcome: "absent"}
	}
	return registry.Outcome{Registry: u.Name, Outcome: "down", Err: u.forClients(f.err)}
}

// failure returns the error of a lookup that did not find the name.
func (f *found) failure(name string, u *upstream) error {
	both := &struct { // a server's first look at each miss ends here
		err  registry.LookupError
		said [1]registry.Outcome
	}{said: [...]registry.Outcome{f.outcome(u)}}
	both.err = registry.LookupError{Name: strings.Clone(name), Err: f.sentinel(), RetryAfter: f.retryIn, Registries: both.said[:]}
	return &both.err
}

// sentinel returns the error of package registry that tells why the name was
// not found.
func (f *found) sentinel() error {
	if f.class == classAbsent {
		return registry.ErrNotFound
	}
	for _, s := range []error{registry.ErrTooOld, registry.ErrNotCached, registry.ErrRateLimited} {
		if errors.Is(f.err, s) {
			return s
		}
	}
	if up, ok := errors.AsType[*registry.UpstreamError](f.err); ok && up.Timeout {
		return registry.ErrRegistryTimeout
	}
	return registry.ErrRegistryFailed
}

// serveStale answers from an entry without the registry's confirmation.
func (f *found) serveStale(e *entry, v freshness.Verdict, now time.Duration, d registry.Details) {
	e.countHit(now)
	f.serve(e, v)
	f.hit, f.stale = true, true
	f.details |= d
}

// add includes the age, the staleness and the details of a part in f.
func (f *found) add(p *found) {
	f.stale = f.stale || p.stale
	f.age, f.ttl = max(f.age, p.age), min(f.ttl, p.ttl)
	if p.limited && (!f.limited || p.left < f.left) {
		f.limited, f.left = true, p.left
	}
	if p.bound > 0 && (f.bound == 0 || p.bound < f.bound) {
		f.bound = p.bound
	}
	f.details |= p.details
	f.stored, f.collapsed = f.stored || p.stored, f.collapsed || p.collapsed
	f.fwd, f.fwdStatus = max(f.fwd, p.fwd), max(f.fwdStatus, p.fwdStatus)
	f.entry = p.entry
}

// noteDown keeps in f the first failure of a lookup, with the shortest pause that
// any of them asks for.
func (f *found) noteDown(other *found, first bool) {
	if first {
		*f = *other
	} else if other.retryIn > 0 && other.retryIn < f.retryIn {
		f.retryIn = other.retryIn
	}
}
