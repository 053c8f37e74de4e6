package freshness

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
)

const (
	s   = time.Second
	m   = time.Minute
	day = 24 * time.Hour
)

// An example is an entry under the default settings, which its clauses change.
type example struct {
	Policy
	Basis
	Facts
}

type clause func(*example)

func given(clauses ...clause) *example {
	e := &example{Basis: Basis{Directives: new(registry.NoWishes)}, Policy: Policy{
		TTL: Setting{Value: 30 * s}, StaleWhileRevalidate: Setting{Value: 5 * m}, StaleIfError: Setting{Value: day},
		NegativeTTL: 5 * s, FallbackTTL: 5 * s,
	}}
	for _, c := range clauses {
		c(e)
	}
	e.Facts.Windows = e.Policy.Windows(e.Basis)
	return e
}

func (e *example) at(age time.Duration) Verdict {
	e.Age = age
	return e.Evaluate(&e.Facts)
}

func ttl(d time.Duration) clause           { return func(e *example) { e.TTL.Value = d } }
func ownTTL(d time.Duration) clause        { return func(e *example) { e.TTL = Setting{d, true} } }
func bound(d time.Duration) clause         { return func(e *example) { e.StaleIfError.Value = d } }
func ownBound(d time.Duration) clause      { return func(e *example) { e.StaleIfError = Setting{d, true} } }
func maxAge(d time.Duration) clause        { return func(e *example) { e.Directives.TTL = d } }
func staleIfError(d time.Duration) clause  { return func(e *example) { e.Directives.StaleIfError = d } }
func expires(d time.Duration) clause       { return func(e *example) { e.Directives.Expires = d } }
func jitter(share float64) clause          { return func(e *example) { e.Jitter = share } }
func cutoff(d time.Duration) clause        { return func(e *example) { e.Cutoff = d } }
func invalidated(how registry.Mode) clause { return func(e *example) { e.Invalidated = how } }

func staleWhileRevalidate(d time.Duration) clause {
	return func(e *example) { e.Directives.StaleWhileRevalidate = d }
}

// cdn gives an answer of some age, and calls it fresh up to another.
func cdn(age, fresh time.Duration) clause {
	return func(e *example) { e.Relay = &Relay{Age: age, Windows: Windows{Fresh: fresh}} }
}

func parent(fresh, revalidate, serve time.Duration) clause {
	return func(e *example) {
		e.Relay = &Relay{Parent: true, Windows: Windows{Fresh: fresh, Revalidate: revalidate, Serve: serve}}
	}
}

func absent(e *example)         { e.Directives, e.Absent = nil, true }
func watched(e *example)        { e.Watched, e.WatchLeft = true, m }
func failing(e *example)        { e.Failing = true }
func fromDisk(e *example)       { e.FromDisk = true }
func unfollowed(e *example)     { e.Unfollowed = true }
func repeated(e *example)       { e.Provisional = true }
func emptied(e *example)        { e.Empty = true }
func behind(e *example)         { e.Behind = true }
func staleUpstream(e *example)  { e.StaleUpstream = true }
func partial(e *example)        { e.Partial, e.StaleUpstream = true, true }
func mirror(e *example)         { e.HTTP = true }
func reconfigured(e *example)   { e.Reconfigured = true }
func mustRevalidate(e *example) { e.Directives.StaleIfError, e.MustRevalidate = 0, true }

// The sections are those of docs/reference/freshness.md.
func TestTheManual(t *testing.T) {
	type row struct {
		rule   string
		entry  *example
		age    time.Duration
		state  State
		reason Reason
	}
	for section, rows := range map[string][]row{
		"From fresh to expired": {
			{"fresh for ttl", given(), 30 * s, Fresh, 0},
			{"stale after it", given(), 31 * s, Stale, PastTTL},
			{"stale for stale_while_revalidate after the TTL", given(), 5*m + 30*s, Stale, PastTTL},
			{"then a fallback", given(), 5*m + 31*s, Fallback, PastTTL},
			{"up to the age stale_if_error", given(), day, Fallback, PastTTL},
			{"then expired", given(), day + s, Expired, TooOld},
			{"fresh as long as a watch confirms it", given(watched), 100 * s, Fresh, 0},
			{"jitter shortens the TTL", given(jitter(0.1)), 28 * s, Stale, PastTTL},
			{"no such service is fresh for negative_ttl", given(absent), 5 * s, Fresh, 0},
			{"and has no stale state", given(absent), 6 * s, Expired, PastTTL},
			{"also if a watch is live", given(absent, watched), 6 * s, Expired, PastTTL},
			{"an answer from disk is stale", given(fromDisk), s, Stale, FromDisk},
		},
		"The bound": {
			{"it ends stale_while_revalidate", given(bound(m)), 61 * s, Expired, TooOld},
			{"it ends ttl", given(bound(3 * s)), 4 * s, Expired, TooOld},
			{"it ends a TTL that is set on the registry", given(bound(3*s), ownTTL(m)), 4 * s, Expired, TooOld},
			{"it ends what the registry asks for", given(bound(3*s), maxAge(m), staleIfError(m)), 4 * s, Expired, TooOld},
			{"it ends the word of a watch", given(bound(3*s), watched), 4 * s, Expired, TooOld},
			{"it ends negative_ttl", given(bound(3*s), absent), 4 * s, Expired, PastTTL},
			{"it ends the windows of a parent", given(bound(3*s), parent(m, m, m)), 4 * s, Expired, TooOld},
			{"0 allows fresh answers", given(bound(0)), 30 * s, Fresh, 0},
			{"and no others", given(bound(0)), 31 * s, Expired, TooOld},
		},
		"Who sets the windows": {
			{"the registry wins over the section cache", given(ttl(m), maxAge(10*s)), 11 * s, Stale, PastTTL},
			{"a value on the registry wins over both", given(ownTTL(m), maxAge(10*s)), m, Fresh, 0},
			{"a registry gets at least 1 s", given(maxAge(0)), s, Fresh, 0},
			{"and at most 24 h", given(bound(9*day), maxAge(3*day)), day + s, Stale, PastTTL},
			{"no setting makes a value last longer", given(ownTTL(m), expires(10*s)), 11 * s, Expired, ValueExpired},
			{"only the answer allows that for an outage", given(expires(10*s), staleIfError(m)), 11 * s, Fallback, ValueExpired},
			{"stale-if-error counts from the TTL", given(staleIfError(m), failing), 90 * s, Stale, PastTTL},
			{"and ends the answer in an outage", given(staleIfError(m), failing), 91 * s, Expired, TooOld},
			{"unless stale_if_error is set on the registry", given(ownBound(day), staleIfError(m), failing), 91 * s, Stale, PastTTL},
			{"must-revalidate leaves no stale state", given(staleWhileRevalidate(0)), 31 * s, Fallback, PastTTL},
		},
		"When nobody follows changes": {
			{"fallback_ttl replaces the TTL", given(unfollowed), 6 * s, Stale, PastTTL},
			{"but makes none longer", given(ttl(2*s), unfollowed), 3 * s, Stale, PastTTL},
		},
		"When instances vanish": {
			{"the old instances are stale", given(emptied), s, Stale, EmptyUnconfirmed},
			{"and so is an answer that is newer than the registry's", given(behind), s, Stale, RegistryBehind},
		},
		"After an invalidation": {
			{"soft: the old answer at once", given(invalidated(registry.ModeSoft), watched), s, Stale, Invalidated},
			{"a reload to another address: only if that cannot be reached", given(invalidated(registry.ModeSoft), reconfigured), s, Fallback, Invalidated},
			{"verify: only if the registry cannot be reached", given(invalidated(registry.ModeVerify)), s, Fallback, Invalidated},
			{"hard: never", given(invalidated(registry.ModeHard)), s, Expired, Invalidated},
			{"each mode ends an absence", given(absent, invalidated(registry.ModeSoft)), s, Expired, Invalidated},
			{"the same answer again is fresh for one second", given(repeated), s, Fresh, 0},
			{"and no longer", given(repeated), 2 * s, Stale, PastTTL},
		},
		"Behind another cache": {
			{"fresh for as long as it says", given(cdn(2*m, 2*m+10*s)), 2*m + 10*s, Fresh, 0},
			{"but for at most one TTL after it came", given(cdn(2*m, day)), 2*m + 31*s, Stale, PastTTL},
			{"and not beyond a ttl on the registry", given(ownTTL(m), cdn(2*m, 3*m)), 2 * m, Stale, PastTTL},
			{"with only Age, fresh below the TTL", given(cdn(m, 0)), m, Stale, PastTTL},
			{"stale if it says so, however young", given(staleUpstream), 0, Stale, StaleUpstream},
			{"or partial", given(partial), 0, Stale, Partial},
			{"a CDN may keep a document for days", given(cdn(3*day, 4*day)), 3 * day, Fresh, 0},
			{"unless the bound is lowered", given(bound(m), cdn(3*day, 4*day)), 3 * day, Expired, TooOld},
			{"or set on the registry", given(ownBound(day), cdn(3*day, 4*day)), 3 * day, Expired, TooOld},
			{"a leaf starts no TTL", given(parent(2*s, m, day)), 3 * s, Stale, PastTTL},
			{"and trusts it less once pushes may be lost", given(parent(m, m, day), cutoff(5*s)), 6 * s, Stale, PastTTL},
		},
		"Mirrors": {
			{"fresh below max-age", given(mirror, maxAge(m), jitter(0.1)), 59 * s, Fresh, 0},
			{"also from disk", given(mirror, maxAge(m), fromDisk), 59 * s, Fresh, 0},
			{"not stale unless the origin allows it", given(mirror, maxAge(m)), m, Fallback, PastTTL},
			{"stale if it does", given(mirror, maxAge(m), staleWhileRevalidate(s)), m, Stale, PastTTL},
			{"a shorter TTL allows no more", given(mirror, maxAge(m), staleWhileRevalidate(s), unfollowed), 6 * s, Fallback, PastTTL},
			{"without max-age, never fresh", given(mirror), 0, Fallback, PastTTL},
			{"stale_if_error counts from the TTL", given(mirror, maxAge(m), bound(3*s)), 62 * s, Fallback, PastTTL},
			{"must-revalidate allows no fallback", given(mirror, maxAge(m), mustRevalidate, invalidated(registry.ModeVerify)), s, Expired, Invalidated},
			{"another configuration ends freshness", given(mirror, maxAge(m), reconfigured), s, Fallback, Reconfigured},
		},
	} {
		for _, r := range rows {
			if v := r.entry.at(r.age); v.State != r.state || v.Reason != r.reason {
				t.Errorf("%s: %s: state %d (%v), want %d (%v)", section, r.rule, v.State, v.Reason, r.state, r.reason)
			}
		}
	}
}

func TestWhatSetsTheEndOfFreshness(t *testing.T) {
	for want, e := range map[string]*example{
		"ttl": given(), "wish": given(maxAge(m)), "watch": given(watched), "expiry": given(expires(9 * s)), "provisional": given(repeated),
		"unfollowed": given(unfollowed), "negative_ttl": given(absent), "stale_if_error": given(bound(3*s), watched),
	} {
		if got := e.FreshBy(e.Basis, e.at(0)); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestAnAnswerGetsNoBetterWithAgeAndNeverOutlastsTheBound(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	some := func() time.Duration { return time.Duration(random.IntN(100)) * s }
	for i := range 20_000 {
		limit := some() + s
		clauses := []clause{bound(limit)}
		for _, c := range []clause{ttl(some() + s), ownTTL(some() + s), ownBound(limit), maxAge(some()), staleIfError(some()),
			staleWhileRevalidate(some()), expires(some()), jitter(0.1), cutoff(some()), cdn(some(), some()), parent(some(), 100*s, day),
			watched, failing, fromDisk, unfollowed, repeated, emptied, absent} {
			if random.IntN(4) == 0 {
				clauses = append(clauses, c)
			}
		}
		e, before := given(clauses...), Fresh
		for age := time.Duration(0); age < 200*s; age += some() / 4 {
			v := e.at(age)
			if v.State < before || v.Servable() && age+v.TTL > limit || v.Servable() && age > limit {
				t.Fatalf("example %d, %+v: %+v after the state %d", i, e, v, before)
			}
			if w := e.ForLeaf(e.Facts.Windows, v); max(w.Fresh, w.Revalidate, w.Serve) > limit {
				t.Fatalf("example %d, %+v: a leaf gets %+v", i, e, w)
			}
			before = v.State
		}
	}
}
