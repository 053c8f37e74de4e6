package cache

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/internal/model/confine"
	"github.com/edgecache/edgecache/internal/model/consulkv"
	"github.com/edgecache/edgecache/internal/model/ondown"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A leaf inherits its registries from its parent, as far as its token may read them. Its upstreams then ask
// the parent in place of a source.

// Inherited is what a leaf knows of a registry of its parent: no address, no credential, and
// no name that its token may not read. Its JSON is on the wire and on disk.
type Inherited struct {
	Name, Type string
	Kind       registry.Kind
	Shape      string   // changes when the records do, because the parent reads another registry
	Of         []string `json:",omitempty"`
	// Within has lists of patterns. The registry covers the names that match one of each.
	Within     [][]string    `json:",omitempty"`
	Aside      bool          `json:",omitempty"` // it is a part of a merge that the leaf may not read, so lookups must name it
	Lists      bool          `json:",omitempty"`
	FoldCase   bool          `json:",omitempty"`
	AnyKey     bool          `json:",omitempty"`
	OnDown     ondown.Policy `json:",omitempty"`
	FailOnDown bool          `json:",omitempty"` // all that release 0.9 has of OnDown
	WarmAll    bool          `json:",omitempty"`
	WarmUpTo   int           `json:",omitempty"`
	Warm       []string      `json:",omitempty"`
	Timeout    time.Duration
	Retries    int
	Overrides  Overrides
}

// A parentSource takes the place of the source on a leaf.
type parentSource struct {
	Inherited
	tags     atomic.Pointer[map[string][]string] // of the newest list
	revision atomic.Uint32                       // of the same list
	news     atomic.Uint64                       // how often the parent has said that its list has changed
	listed   atomic.Int64                        // the cache time at which a client last wanted the list; 0: never
	missed   atomic.Int64                        // the same for a lookup of a name that the list lacks
}

// Registry returns the registry for the cache of a leaf.
func (in Inherited) Registry() Registry {
	source := &parentSource{Inherited: in}
	r := Registry{Name: in.Name, Type: in.Type, Kind: in.Kind, Of: in.Of, Shape: in.Shape, parentSource: source, Watch: true, WarmWatched: in.Kind != registry.KindResponse,
		WarmAll: in.WarmAll, WarmUpTo: in.WarmUpTo, Warm: in.Warm,
		Timeout: in.Timeout, Retries: in.Retries, OnDown: in.OnDown, Overrides: in.Overrides}
	if in.FailOnDown {
		r.OnDown = ondown.Fail
	}
	if len(in.Of) == 0 {
		r.Source = source
	}
	return r
}

// inherit copies what belongs to the list of a replaced registry. Either may be nil.
func (p *parentSource) inherit(old *parentSource, now time.Duration) {
	if p == nil || old == nil {
		return
	}
	p.news.Store(old.news.Load())
	p.listed.Store(old.listed.Load())
	if !slices.EqualFunc(p.Within, old.Within, slices.Equal) { // the list is loaded again, so that the disk has no other names
		p.news.Add(1)
		p.listed.Store(int64(now))
	}
}

// Lookup serves a cache that was given an inherited registry, but no parent.
func (p *parentSource) Lookup(context.Context, string, *registry.Record) (*registry.Record, error) {
	return nil, errors.New("only a parent has its records, and this node has none")
}

func (p *parentSource) Can() registry.Capabilities {
	return registry.Capabilities{List: p.Lists, FoldCase: p.FoldCase, AnyKey: p.AnyKey, PushEmpty: true,
		Exact: p.Kind == registry.KindResponse, Parallel: leafParallel}
}

func (p *parentSource) ListedTags() map[string][]string {
	if tags := p.tags.Load(); tags != nil {
		return *tags
	}
	return nil
}

func (p *parentSource) ListedRevision() uint32 { return p.revision.Load() }

// vouchesFor reports whether the parent's word that a list proves absences still holds. cp may be nil.
func (p *parentSource) vouchesFor(cp *listCopy, now time.Duration) bool {
	return cp.hasProved() && now < cp.provesUntil && cp.news == p.news.Load()
}

// Covers reports whether the leaf may know of a name in the registry.
func (in *Inherited) Covers(name string) bool { return matchEach(in.Within, name) }

// errUnlearned is the error of a leaf that has never heard from a parent. It does not know
// that a name does not exist.
var errUnlearned = fmt.Errorf("%w: this leaf has not learned any registry from a parent", registry.ErrNotReady)

// unlearned reports whether this is such a leaf.
func (us *upstreams) unlearned() bool { return len(us.all) == 0 && us.inherited }

// shapeForLeaves is short, so that it is of little use for guessing what it was made of.
func (u *upstream) shapeForLeaves() string {
	if u.parentSource != nil {
		return u.parentSource.Shape
	}
	return u.shape[:8]
}

// Bequeath returns the registries as a leaf with these rules may know them, in their order.
func (c *Cache) Bequeath(reads *registry.Reads) []Inherited {
	us := c.ups.Load()
	var list []Inherited
	for _, u := range us.all {
		patterns, some := us.readablePatterns(u, reads)
		if !some {
			continue
		}
		in := Inherited{Name: u.Name, Type: u.Type, Kind: u.Kind, Shape: u.shapeForLeaves(), Of: u.Of, Lists: u.can.List,
			FoldCase: u.can.FoldCase, AnyKey: u.can.AnyKey, OnDown: u.OnDown, FailOnDown: u.OnDown == ondown.Fail,
			Timeout: u.Timeout, Retries: u.Retries, Overrides: u.Overrides}
		within := [][]string{u.Services}
		if u.parentSource != nil {
			within, in.Aside = append(slices.Clone(u.parentSource.Within), u.Services), u.parentSource.Aside
		}
		for _, list := range append(within, patterns) {
			if len(list) > 0 && !slices.Contains(list, "*") {
				in.Within = append(in.Within, readableOf(list, patterns))
			}
		}
		hidesPart := func(m *upstream) bool { return m.has(u) && !reads.Reach(m.Name) }
		if reads != nil && slices.ContainsFunc(us.all, hidesPart) {
			in.Aside = true
		}
		u.bequeathWarm(&in, patterns)
		list = append(list, in)
	}
	return list
}

// readableOf returns the patterns of a list without those that cover nothing that a leaf may read.
// The result is never empty, which would match all names.
func readableOf(list, readable []string) []string {
	list = slices.DeleteFunc(slices.Clone(list), func(s string) bool {
		if fixedStart(s) == s {
			return !registry.MatchAny(readable, s)
		}
		return readable != nil && !slices.ContainsFunc(readable, func(p string) bool { return mayBegin(p, fixedStart(s)) })
	})
	if len(list) == 0 {
		return []string{""}
	}
	return list
}

// PatternsForLeaf returns those patterns of a registry's names that a leaf with these rules may learn.
// The others match nothing that it gets.
func (c *Cache) PatternsForLeaf(reads *registry.Reads, in string, list []string) []string {
	us := c.ups.Load()
	u := us.byName[in]
	if u == nil || u.Kind == registry.KindKeys { // one record has many keys, which a pattern may name
		return list
	}
	patterns, _ := us.readablePatterns(u, reads)
	return slices.DeleteFunc(readableOf(list, patterns), func(pattern string) bool { return !slices.Contains(list, pattern) })
}

// fixedStart returns a pattern up to its first wildcard.
func fixedStart(pattern string) string {
	if i := strings.IndexAny(pattern, "*?"); i >= 0 {
		return pattern[:i]
	}
	return pattern
}

// mayBegin reports whether a name that matches a pattern may begin with prefix.
func mayBegin(pattern, prefix string) bool {
	fixed := fixedStart(pattern)
	return strings.HasPrefix(fixed, prefix) || fixed != pattern && strings.HasPrefix(prefix, fixed)
}

// readablePatterns returns the patterns of the names that rules allow in a registry, or nil for
// all. A leaf unites a merge itself, so it gets the parts. A record of keys is a whole prefix, so
// a rule must allow all keys below that. A mirror comes only as a whole: rules are about paths, and
// a query or a header could make any name match them.
func (us *upstreams) readablePatterns(u *upstream, reads *registry.Reads) (patterns []string, some bool) {
	if reads == nil {
		return nil, true
	}
	if u.Kind == registry.KindKeys {
		names := u.Services
		if u.parentSource != nil && len(u.parentSource.Within) > 0 {
			names = u.parentSource.Within[0]
		}
		for _, name := range names {
			if u.covers("", name) && reads.AllowKeysBelow(u.Name, consulkv.Prefix(name)) {
				patterns = append(patterns, name)
			}
		}
		return patterns, patterns != nil
	}
	if u.Kind == registry.KindResponse {
		if !reads.AllowKeysBelow(u.Name, "") {
			return nil, false
		}
		return []string{"*"}, true
	}
	for _, o := range us.all {
		if o == u || o.has(u) {
			patterns = append(patterns, reads.Patterns(o.Name)...)
		}
	}
	return patterns, patterns != nil
}

// Hands reports whether a leaf with these rules may hold a key, and so must hear of its
// invalidations. A key without a registry stands for the name in any.
func (c *Cache) Hands(key registry.Key, reads *registry.Reads) bool {
	us := c.ups.Load()
	return reads == nil || slices.ContainsFunc(us.all, func(u *upstream) bool {
		if !us.selects(registry.Selector{Key: key}, u) {
			return false
		}
		patterns, some := us.readablePatterns(u, reads)
		return some && slices.ContainsFunc(patterns, func(p string) bool {
			return registry.Match(p, key.Name) || u.can.FoldCase && registry.Match(strings.ToLower(p), strings.ToLower(key.Name))
		})
	})
}

// outOfRules reports whether this is a leaf that may not know of a key. It may have known it
// under earlier rules.
func (us *upstreams) outOfRules(key registry.Key) bool {
	u := us.byName[key.Registry]
	return us.inherited && (u == nil || !u.covers("", key.Name))
}

// bequeathWarm tells a leaf what u keeps warm, as far as the leaf may read it. The parts of a
// merge have what that keeps.
func (u *upstream) bequeathWarm(in *Inherited, readable []string) {
	if u.merges() {
		return
	}
	in.WarmAll, in.WarmUpTo = u.WarmAll, u.WarmUpTo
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

// Visible returns what a leaf with these rules hears of a selector. That covers all that the
// selector covers of what the leaf may hold, and has no name, tag or prefix that the leaf may
// not know. ok is false if the selector covers nothing of that.
func (c *Cache) Visible(s registry.Selector, reads *registry.Reads) (shown registry.Selector, ok bool) {
	us := c.ups.Load()
	switch {
	case reads == nil:
		return s, true
	case len(us.all) == 0: // a new leaf cannot tell what its own leaves have from another parent
		return registry.Selector{All: true}, true
	case c.isMirror(s.Key.Registry): // see readablePatterns
		return s, reads.AllowKeysBelow(s.Key.Registry, "")
	case s.ByKey(): // the leaf may have the registry from another parent
		ok = c.Hands(s.Key, reads) || reads.AllowIn(c.KindOf(s.Key.Registry), s.Key.Registry, s.Key.Name)
		s.Key.Registry = us.knownAs(s.Key.Registry, reads)
		return s, ok
	}
	if shown = readable(us, s, reads); shown == (registry.Selector{}) && us.mayCover(s, reads) {
		shown.All, shown.Key.Registry = true, us.knownAs(s.Key.Registry, reads)
	}
	return shown, shown != registry.Selector{}
}

// knownAs returns the name of a registry, or "" for all if it is a merge that a leaf with these
// rules does not know. The leaf may hold its parts.
func (us *upstreams) knownAs(name string, reads *registry.Reads) string {
	if u := us.byName[name]; u != nil && u.merges() && !reads.Reach(name) {
		return ""
	}
	return name
}

// mayCover reports whether a selector of many names may cover one that a leaf holds, be it as a
// part of another merge, or in another spelling than its rules have.
func (us *upstreams) mayCover(s registry.Selector, reads *registry.Reads) bool {
	return slices.ContainsFunc(us.all, func(u *upstream) bool {
		patterns, _ := us.readablePatterns(u, reads)
		return us.selects(s, u) && slices.ContainsFunc(patterns, func(p string) bool {
			return mayBegin(p, s.Prefix) || u.can.FoldCase && mayBegin(strings.ToLower(p), strings.ToLower(s.Prefix))
		})
	})
}

// Confine returns what a leaf with these rules may invalidate of some selectors, or why it may not.
func (c *Cache) Confine(selectors []registry.Selector, reads *registry.Reads) ([]registry.Selector, error) {
	in := confine.Registries{KindOf: c.KindOf}
	for _, u := range c.ups.Load().all {
		in.Names = append(in.Names, u.Name)
	}
	return in.Selectors(selectors, reads)
}

// Tellable returns the selectors of a peer's invalidation of which leaves may hear, as clients may.
func (c *Cache) Tellable(inv *registry.Invalidation) []registry.Selector {
	return c.peers.tellable(c.ups.Load(), inv)
}

// question returns the question of a leaf that holds nothing of a key. ctx may have a ticket.
func (u *upstream) question(ctx context.Context, key registry.Key) ask.Question {
	return ask.Question{Key: key, Shape: u.parentSource.Shape, Timeout: u.fillBudget(),
		Headers: mirror.RelayedToParent(ctx, key.Name), Own: mirror.Recipient(ctx, key.Name)}
}

func (u *upstream) failureOfParent(a *ask.Answer) *registry.UpstreamError {
	out := &registry.UpstreamError{Registry: u.Name, Status: a.Failure.Status, RetryAfter: a.Failure.RetryIn}
	switch a.Failure.Cause {
	case ask.TimedOut:
		out.Timeout, out.Err = true, fmt.Errorf("the parent %s has got no answer in time", a.From)
	case ask.Busy:
		out.Harmless, out.Err = true, fmt.Errorf("%w at the parent %s", registry.ErrRateLimited, a.From)
	case ask.Overrun:
		out.Harmless, out.Err = true, errParentOverrun
	case ask.Unsynced:
		out.Err = fmt.Errorf("the parent %s is not synced, and refuses to answer", a.From)
	default:
		out.Err = fmt.Errorf("the parent %s has no answer; its status, or that of a node above it, has the reason", a.From)
	}
	return out
}

// renewAt returns when a leaf asks for an entry again. That is later than its parent renews
// the entry, and on a grid, so that several questions share a frame.
func (u *upstream) renewAt(e *entry) time.Duration {
	end, ahead := e.confirmed+e.windows.Fresh, u.ahead(e.windows.Fresh)
	if e.rec == nil || ahead < time.Millisecond {
		return end
	}
	return onGrid(end-ahead/2, ahead*2/5)
}

// onGrid makes a time earlier by less than most, so that times which are close become equal.
func onGrid(t, most time.Duration) time.Duration {
	return t.Truncate(time.Duration(1) << (bits.Len64(uint64(max(most, 1))) - 1))
}

// noteRelayed notes whether a leaf's parent has sent a response that only an outage allows it to
// serve. That ends with a response which the origin has confirmed since.
func (u *upstream) noteRelayed(r *reply) {
	a := r.parent
	inOutage := a.RetryIn > 0 || r.received-r.confirmedAt() > a.Revalidate
	switch {
	case !a.Stale:
		u.health.Observe(r.received, health.FreshAnswer{Confirmed: r.confirmedAt()})
	case inOutage && !r.lapsed:
		u.health.Observe(r.received, health.OldAnswer{Relayed: true, Until: r.received + health.Lapse})
	}
}

// listersIfAny is listers for a registry that may be nil.
func (u *upstream) listersIfAny() []*upstream {
	if u == nil {
		return nil
	}
	return u.listers()
}

// A lookup passes the registries that lack its name before it reaches the one that has it. So that it
// need not ask the parent for each absence, a leaf's list proves them for as long as the parent would
// call one fresh, and is renewed ahead while lookups rely on it.

// provesToLeaf returns how much longer the list proves absences to a leaf that gets the names which
// match patterns.
func (u *upstream) provesToLeaf(patterns []string, now time.Duration) time.Duration {
	left := min(u.listedAbsence(now).TTL, u.policy.NegativeTTL)
	mayLackSpelling := u.can.FoldCase && patterns != nil && !slices.Contains(patterns, "*")
	if mayLackSpelling || u.provingList(now) == nil || u.restricted() != nil {
		return 0
	}
	return left
}

// noteMiss notes that a lookup has found no record of a name in memory.
func (u *upstream) noteMiss(name string, now time.Duration) {
	if s := u.list.newest.Load(); s != nil && !s.has(name) {
		u.needProof(now)
	}
}

// needProof has a leaf renew its list ahead. One that it does not keep anyway would cross the link
// with each change.
func (u *upstream) needProof(now time.Duration) {
	if u.parentSource != nil && u.keepsList() {
		u.parentSource.missed.Store(int64(max(now, 1)))
	}
}

func (u *upstream) needsProof(now time.Duration) bool {
	at := time.Duration(u.parentSource.missed.Load())
	return at != 0 && now-at <= u.policy.TTL
}

// listRests reports whether a leaf need not ask for a list yet, because its parent tells of changes.
func (u *upstream) listRests(s *nameSnapshot, now time.Duration) bool {
	if u.parentSource == nil || s.copy == nil {
		return false
	}
	sound := s.copy.fresh && s.copy.news == u.parentSource.news.Load() && u.list.current()
	return sound && now < s.copy.watchedUntil+u.rest()
}
