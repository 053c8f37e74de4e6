package cache

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/cache/internal/ratelimit"
	"github.com/edgecache/edgecache/internal/model/ondown"
	"github.com/edgecache/edgecache/internal/model/ownership"
	shared "github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// An upstream is one configured registry at run time.
type upstream struct {
	Registry
	digests
	policy      Policy
	freshness   freshness.Policy
	jitterSeed  uint64
	can         registry.Capabilities
	polled      bool         // see upstream.pollsHere
	parts       []*upstream  // of a merge; the earlier ones win
	self        [1]*upstream // this upstream alone, as the order for a lookup that names it
	dataErrors  dataErrors
	list        nameList
	whole       atomic.Pointer[watch] // the last watch that has reported all names, if it provesByWatch
	ownersWatch ownersWatch
	tags        listedTags
	warm        *warmSet
	writer      registry.Writer // Source again; nil: it takes no writes
	writes      writeGroups
	downloads   downloads

	// chooseMode sets these.
	mode      sourceMode
	mirror    *mirrorMode // mode again, for other nodes and operators; nil: the source is no mirror
	scope     nameScope
	refreshed bool   // entries are fetched in the background
	hasTTLs   bool   // each record has a TTL unless it is a spare copy, whereas an origin may give a response none
	slowHint  string // ends the error of a lookup that runs out of time

	limiter *ratelimit.Limiter // nil: the rate is not limited

	health     *health.Monitor
	follow     func(health.Plan) // see watches.follow
	recoveries broadcast         // back-offs have ended
	movedAt    atomic.Int64      // the cache time at which the owners of its names last changed

	lapsedFeed atomic.Pointer[ownership.Lease] // a feed of the registry that nobody follows; nil: there is none
	feedDown   atomic.Bool                     // one of its feeds is not alive, if only for a moment
	fellBack   atomic.Bool                     // freshness is shortened, at least for some names

	// newestWide is the position of the newest wide invalidation that may cover
	// an entry of this registry. It is written under the order lock.
	newestWide atomicPosition
	// newestWhole is the same for the invalidations that cover all of its names.
	newestWhole atomicPosition

	// identitySince is the position at which the registry got its present
	// identity. Revisions of older records cannot be compared with those of the
	// registry.
	identitySince registry.Position
	// loginSince is the cache time at which the registry got its present login. The order lock protects it.
	loginSince time.Duration

	// The order lock protects these two.
	invalidations timeline          // those that concern the registry
	ghostsFrom    registry.Position // ghost entries of fetches below this position make nothing fresh

	calls *sync.WaitGroup // the flights and writes that use the source; only added to under the order lock, while the upstream is current

	mu      sync.Mutex // protects the fields below
	watches map[string]*watch
	needs   needs
	closed  bool // a reload has replaced the upstream, and no more watches may begin

	ctx  context.Context // ends when the cache closes or a reload replaces the upstream
	stop context.CancelFunc
}

func (c *Cache) newUpstream(r Registry, p Policy) *upstream {
	u := &upstream{Registry: r, policy: r.Overrides.over(p), calls: new(sync.WaitGroup), watches: map[string]*watch{}}
	u.self[0] = u
	u.loginSince = -longAgo
	u.dataErrors.registry, u.dataErrors.logger, u.dataErrors.now = r.Name, c.opts.Logger, c.now
	if r.Source != nil {
		u.can, u.polled = r.Source.Can(), shared.OnlyPolls(r.Source)
		u.writer, _ = r.Source.(registry.Writer)
		u.tags.source, _ = r.Source.(tagLister)
	}
	u.freshness, u.jitterSeed = u.freshnessPolicy(), mixText(mixText(0, c.opts.Node), r.Name)
	u.digests = digestsOf(&u.Registry)
	if u.Timeout <= 0 {
		u.Timeout, u.HardTimeout = defaultTimeout, cmp.Or(u.HardTimeout, defaultHardTimeout)
	}
	c.chooseMode(u)
	u.ctx, u.stop = context.WithCancel(c.ctx)
	perSecond := r.Rate
	if u.can.Local { // calls cost nobody else anything, so they need no limit
		perSecond, u.policy.Recheck.Max = 0, u.policy.Recheck.Min
		u.HardTimeout = 0
	}
	if u.polled {
		u.HardTimeout = 0
	}
	u.list.interval = max(listInterval, 2*u.can.Interval)
	u.limiter = ratelimit.New(perSecond)
	c.monitor(u)
	u.warm = newWarmSet(&r)
	return u
}

// A nameScope says which lookups reach a registry.
type nameScope struct {
	patterns [][]string // see matchEach
	anyName  bool       // otherwise the adapter may put a name into a path, where .. would lead elsewhere
	aside    bool       // only those that name the registry
}

// covers reports whether the registry may know of the name.
func (u *upstream) covers(kind registry.Kind, name string) bool {
	if kind != "" && kind != u.Kind {
		return false
	}
	checked := u.scope.anyName || u.merges()
	if !checked && registry.NeedsAnyKey(name) {
		return false
	}
	return matchEach(u.scope.patterns, name)
}

// matchEach reports whether a name matches a pattern of each list. An empty list matches all names.
func matchEach(lists [][]string, name string) bool {
	for _, patterns := range lists {
		if !registry.MatchAny(patterns, name) {
			return false
		}
	}
	return true
}

// mayHold reports whether u can have an entry of a name that another node gives. u may be nil.
func (u *upstream) mayHold(name string) bool {
	if u == nil || u.merges() {
		return false
	}
	return u.checkName(name) == nil && u.covers("", name)
}

// checkName returns an error if no registry of this type can have the name.
func (u *upstream) checkName(name string) error {
	if u.can.AnyKey {
		return registry.CheckKeyName(name)
	}
	return registry.CheckName(name)
}

// TakesAnyKey reports whether some registry has Capabilities.AnyKey.
func (c *Cache) TakesAnyKey() bool {
	return slices.ContainsFunc(c.ups.Load().all, func(u *upstream) bool { return u.can.AnyKey })
}

// answers reports whether the registry takes part in a lookup that may name it.
func (u *upstream) answers(q *registry.Query) bool {
	return u.covers(q.Kind, q.Name) && !u.closedTo(q.Kind) && q.Reads.Allow(u.Name, q.Name)
}

// closedTo reports whether the registry has keys or responses, and the caller asks
// for something else. Naming the registry is not enough then.
func (u *upstream) closedTo(kind registry.Kind) bool {
	return u.Kind.Closed() && kind != u.Kind
}

// joins reports whether the registry takes part in a lookup or list through all
// registries. One of kind tools must be asked for: its records have the names of
// MCP servers, and would hide those.
func (u *upstream) joins(kind registry.Kind) bool {
	mustBeAskedFor := u.Kind == registry.KindTools || u.closedTo(kind)
	return kind == u.Kind || kind == "" && !mustBeAskedFor
}

// merges reports whether the upstream unites others.
func (u *upstream) merges() bool { return len(u.parts) > 0 }

// has reports whether u is a merge of part. u may be nil.
func (u *upstream) has(part *upstream) bool { return u != nil && slices.Contains(u.parts, part) }

const nameVariable = "{name}"

// upstreamName returns the name to ask the registry for.
func (u *upstream) upstreamName(name string) string {
	if u.Ask == "" || u.Ask == nameVariable {
		return name
	}
	return strings.ReplaceAll(u.Ask, nameVariable, name)
}

// excludes reports whether the source says that it cannot have a name.
func (u *upstream) excludes(name string) bool {
	s, ok := u.Source.(registry.Excluder)
	return ok && s.Excludes(u.upstreamName(name))
}

// localName is the inverse of upstreamName. ok is false if no lookup can lead
// to this name.
func (u *upstream) localName(asked string) (name string, ok bool) {
	if u.Ask != "" {
		before, after, _ := strings.Cut(u.Ask, nameVariable)
		if len(asked) < len(before)+len(after) || !strings.HasPrefix(asked, before) || !strings.HasSuffix(asked, after) {
			return "", false
		}
		asked = asked[len(before) : len(asked)-len(after)]
	}
	return asked, u.checkName(asked) == nil && u.covers("", asked)
}

// reportedName is localName for a name that the source has reported. A plugin's author must hear if that is left out.
func (u *upstream) reportedName(asked string) (name string, ok bool) {
	if name, ok = u.localName(asked); ok {
		return name, true
	}
	if plugin, is := u.Source.(interface{ NoteUncovered(name string) }); is {
		plugin.NoteUncovered(asked)
	}
	return name, false
}

// localNames converts the names in a registry's list to those of lookups. It
// leaves out those that cannot be names, and notes the first of them as a data error.
func (u *upstream) localNames(asked []string) []string {
	names, odd, first := make([]string, 0, len(asked)), 0, ""
	for _, a := range asked {
		if n, ok := u.reportedName(a); ok {
			names = append(names, strings.Clone(n))
		} else if err := u.checkName(a); err != nil {
			if odd++; odd == 1 {
				first = fmt.Sprintf("%.100q cannot be a name: %v; the option ask may take off what it begins with", a, err)
			}
		}
	}
	u.dataErrors.noteOddNames(odd, first)
	return names
}

func (u *upstream) normal(name string) string {
	if u.can.FoldCase {
		return strings.ToLower(name)
	}
	return name
}

// listers returns the registries whose names u has: its parts, or itself.
func (u *upstream) listers() []*upstream {
	if u.merges() {
		return u.parts
	}
	return u.self[:]
}

// holds reports whether the caller's lookup of the value could find it here.
func (u *upstream) holds(q *registry.WriteQuery) bool {
	if !u.covers(registry.KindValue, q.Name) || !q.Reads.Allow(u.Name, q.Name) {
		return false
	}
	if u.merges() {
		return slices.ContainsFunc(u.parts, func(part *upstream) bool { return part.holds(&registry.WriteQuery{Key: q.Key}) })
	}
	return u.writer == nil || u.writer.Holds(u.upstreamName(q.Name))
}

func (u *upstream) writable() bool { return u.writer != nil && u.writer.Writable() }

// hasDenied reports whether the registry lacked a name when the node last heard of it, and no
// invalidation has come since. e is the name's entry, or nil if the list lacks the name.
func (u *upstream) hasDenied(e *entry) bool {
	if e.denied() {
		return e.mode() == registry.ModeNone
	}
	s := u.list.newest.Load()
	return s != nil && !s.partial && !s.reshaped && u.list.current()
}

// clientOf returns the client of a query, as the rate limiter tells clients apart.
func clientOf(q *registry.Query) netip.Addr {
	if q.Attrs == nil {
		return netip.Addr{}
	}
	return ratelimit.ClientOf(q.Attrs.ClientIP())
}

// pacing returns a context in which a source can count further requests of the call
// that had this ticket, see [registry.Pace].
func (u *upstream) pacing(ctx context.Context, t *ratelimit.Ticket) context.Context {
	return outbound.Prepaid(u.pacingAll(ctx, t))
}

// callLimiter returns the limiter at which lookups and lists take their turns, or nil.
func (u *upstream) callLimiter() *ratelimit.Limiter {
	if u.polled {
		return nil
	}
	return u.limiter
}

// pacingAll is pacing for a watch, of which the cache counts no request itself.
func (u *upstream) pacingAll(ctx context.Context, t *ratelimit.Ticket) context.Context {
	return registry.Pacing(ctx, func(ctx context.Context, timeout time.Duration) { u.paceOne(ctx, t, timeout) })
}

func (u *upstream) paceOne(ctx context.Context, t *ratelimit.Ticket, timeout time.Duration) {
	u.limiter.Charge(ctx, t, timeout)
	if !errors.Is(ctx.Err(), context.Canceled) {
		u.health.Count()
	}
}

// Pacing returns a context in which [registry.Pace] counts requests that reach a registry
// past the cache, such as those of a proxy. client is the zero Addr for background work.
func (c *Cache) Pacing(ctx context.Context, registryName string, client netip.Addr) context.Context {
	t := ratelimit.TicketFor(ratelimit.ClientOf(client))
	return registry.Pacing(ctx, func(ctx context.Context, timeout time.Duration) {
		if u := c.ups.Load().byName[registryName]; u != nil { // ctx may outlast a reload
			u.paceOne(ctx, &t, timeout)
		}
	})
}

// calledLate returns the error for a call whose turn at the registry's rate
// would come too late.
func (u *upstream) calledLate(in time.Duration) *registry.UpstreamError {
	err := fmt.Errorf("%w: at a rate of %g a second, this call would have to wait %s, which is too long. "+
		"Raise rate if the registry can take more, or ask for fewer new names at a time", registry.ErrRateLimited, u.Rate, in.Round(time.Millisecond))
	return &registry.UpstreamError{Registry: u.Name, Err: err, RetryAfter: in, Harmless: true}
}

// tooSlow returns the error of a lookup whose time ended before its fetch did.
func (u *upstream) tooSlow() *registry.UpstreamError {
	return &registry.UpstreamError{Registry: u.Name, Timeout: true, Err: errors.New("no answer within the lookup's time" + u.slowHint)}
}

// isLate reports whether err is one of calledLate. Then the registry itself has
// not failed. err may be nil.
func isLate(err *registry.UpstreamError) bool {
	return err != nil && errors.Is(err, registry.ErrRateLimited)
}

// fillBudget bounds the time of one flight's calls to the registry and the
// pauses between them. It does not include the wait for a turn at the
// registry's rate.
func (u *upstream) fillBudget() time.Duration {
	return max(time.Duration(u.Retries+1)*(u.Timeout+retryPause<<u.Retries), u.health.OverdueAfter())
}

// pauses reports whether failures may keep the registry from being asked for e, which may be nil.
func (u *upstream) pauses(e *entry) bool { return u.health.Open() || e != nil && e.fails > 0 }

// check removes from a record what nobody could use. It returns an error if
// nothing is left.
func (u *upstream) check(rec *registry.Record) error {
	if err := rec.Check(); err != nil {
		return &registry.UpstreamError{Registry: u.Name, NameOnly: true, Err: err}
	}
	return nil
}

var errNoAnswer = errors.New("the adapter returned neither a record nor an error")

// failure turns an error of an adapter into an UpstreamError, which tells the
// monitor and the caller what kind of failure it was.
func (u *upstream) failure(call context.Context, err error) *registry.UpstreamError {
	if err == nil {
		err = errNoAnswer
	}
	out := registry.UpstreamError{Err: err}
	if up, ok := errors.AsType[*registry.UpstreamError](err); ok {
		out = *up
	}
	out.Registry = u.Name
	unasked := out.Timeout && out.Harmless // the time ran out while the call waited in the adapter
	if !unasked && (errors.Is(call.Err(), context.DeadlineExceeded) || errors.Is(err, context.DeadlineExceeded)) {
		out.Timeout, out.Harmless = true, false
	}
	if errors.Is(call.Err(), context.Canceled) {
		out.Harmless = true // we gave up, not the registry
	}
	return &out
}

// At first a slow registry looks like a dead one, so the node prepares for both. After
// Registry.Timeout a call is overdue: the breaker counts a failure, and the flight turns to
// the peers. But the call goes on until Registry.HardTimeout, and its answer counts.

// waitLimit is how long a client waits for a write or a list. It is shorter while the registry fails.
func (u *upstream) waitLimit(now time.Duration) time.Duration {
	if u.fails(now) {
		return u.health.OverdueAfter()
	}
	return max(u.health.OverdueAfter(), min(u.HardTimeout, health.ClientTimeout))
}

var errOverdue = errors.New(health.Hangs.Text)

func (u *upstream) unanswered() *registry.UpstreamError {
	return &registry.UpstreamError{Registry: u.Name, Timeout: true, Err: errOverdue}
}

// digests identify a registry's configuration. The configuration may hold
// credentials, so it is never stored or sent itself.
type digests struct {
	// shape covers everything that decides which record a name gets. The
	// registry cannot confirm an entry that was fetched under another shape.
	shape string
	// formerShape is what release 0.3 has stored in place of shape. Mostly they are equal.
	formerShape string
	// fingerprint also covers what may differ between nodes of the same shape.
	// Only nodes with the same fingerprint work for each other.
	fingerprint string
	// released is what 0.2 has in place of both, and each stored list begins with it. It lacks `ask`
	// and other options, so it does not prove that two records have the same shape.
	released string
}

func digestsOf(r *Registry) digests {
	ask := r.Ask
	if ask == "" {
		ask = nameVariable
	}
	names := strings.Join(r.Services, "\n")
	if names == "" {
		names = "*"
	}
	shapeWith := func(options string) string { return digest(r.Type, r.Identity, string(r.Kind), ask, options) }
	d := digests{shape: shapeWith(r.Shape), formerShape: shapeWith(cmp.Or(r.FormerShape, r.Shape)), released: digest(r.Type, r.Identity)}
	d.fingerprint = digest(d.shape, names, r.Scope)
	return d
}

// hasShape reports whether what the disk has under a shape is of this configuration.
func (d *digests) hasShape(stored string) bool { return stored == d.shape || stored == d.formerShape }

func digest(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return hex.EncodeToString(sum[:16])
}

// private reports whether the source is data on this node's machine, such as a
// file, or depends on such data. Other nodes have their own under the same
// configuration, so each node reads and watches it itself, and nodes exchange no
// copies of it.
func (u *upstream) private() bool { return u.Private || u.can.Local && !u.can.Replica }

// reshaped reports whether an entry was fetched before the registry got its
// present shape, and the change concerns it. The entry may be served as stale, but nothing can confirm it.
func (u *upstream) reshaped(e *entry) bool {
	return e.asOf < u.identitySince && (u.Origin == nil || e.rec == nil || !u.Origin.Keeps(e.rec))
}

// unchangedIn reports whether next has the source and all settings of u.
func (u *upstream) unchangedIn(next *upstream) bool {
	if u == next {
		return true
	}
	if next.Source != nil && !next.KeepSource {
		return false
	}
	was, is := u.Registry, next.Registry
	was.Source, is.Source, was.KeepSource = nil, nil, is.KeepSource
	was.Origin, is.Origin = nil, nil
	return u.policy == next.policy && u.can == next.can && reflect.DeepEqual(was, is)
}

// sameAs reports whether two upstreams ask the same registry, so that their
// revisions can be compared.
func (u *upstream) sameAs(o *upstream) bool {
	return u.shape == o.shape && slices.Equal(u.Of, o.Of)
}

// upstreams are the registries of one configuration.
type upstreams struct {
	order  []*upstream // the registries that a lookup asks, in this order; the parts of a merge and closed kinds are not among them
	all    []*upstream // all registries, in the order of the configuration
	byName map[string]*upstream

	inherited bool // they are what a leaf has learned from its parent
}

// assemble links merges to their parts, and finds out which registries a lookup
// asks.
func assemble(all []*upstream) *upstreams {
	us := &upstreams{all: all, byName: map[string]*upstream{}}
	merged := map[string]bool{}
	for _, u := range all {
		us.byName[u.Name] = u
		for _, part := range u.Of {
			merged[part] = true
		}
	}
	for _, u := range all {
		for _, part := range u.Of {
			u.parts = append(u.parts, us.byName[part])
		}
		if !merged[u.Name] && !u.scope.aside {
			us.order = append(us.order, u)
		}
	}
	return us
}

// covers reports whether a selector covers a record with this key and these
// tags. The selector may name a merge of the record's registry.
func (us *upstreams) covers(s registry.Selector, key registry.Key, tags []string) bool {
	s.Prefix, key.Name = us.spellAlike(s.Prefix, key)
	if m := us.byName[s.Key.Registry]; m.has(us.byName[key.Registry]) {
		key.Registry = m.Name
	}
	return s.Covers(key, tags)
}

// aside returns the registries of which nobody hears who does not ask for their
// kind, or nil.
func (us *upstreams) aside(kind registry.Kind) (names map[string]bool) {
	for _, u := range us.all {
		if kind == "" && !u.joins(kind) {
			if names == nil {
				names = map[string]bool{}
			}
			names[u.Name] = true
		}
	}
	return names
}

// merges returns by registry the names of the merges that it is a part of.
func (us *upstreams) merges() map[string][]string {
	in := map[string][]string{}
	for _, u := range us.all {
		for _, part := range u.parts {
			in[part.Name] = append(in[part.Name], u.Name)
		}
	}
	return in
}

// selects reports whether a selector concerns registry u: it names u, a merge
// of u, or no registry.
func (us *upstreams) selects(s registry.Selector, u *upstream) bool {
	return s.Key.Registry == "" || s.Key.Registry == u.Name || us.byName[s.Key.Registry].has(u)
}

// within reports whether a change in a registry concerns a client for which
// only parts count. That is so if the registry is one of parts, or a merge of
// one, or "", which means all registries.
func (us *upstreams) within(registryName string, parts map[string]bool) bool {
	if registryName == "" || parts[registryName] {
		return true
	}
	if u := us.byName[registryName]; u != nil {
		for _, p := range u.parts {
			if parts[p.Name] {
				return true
			}
		}
	}
	return false
}

// unknown returns the error of a request for a registry that is not configured.
func (us *upstreams) unknown(name string, may *registry.Reads) error {
	names := make([]string, 0, len(us.all))
	for _, u := range us.all {
		if may.ReachIn(u.Kind, u.Name) {
			names = append(names, u.Name)
		}
	}
	return fmt.Errorf("%w: %q; there are %s", registry.ErrNoRegistry, name, strings.Join(names, ", "))
}

// named returns the registry with a name or, for "", all in their order. One that the
// caller cannot reach is as unknown as one that does not exist.
func (us *upstreams) named(name string, reads *registry.Reads) ([]*upstream, error) {
	if name == "" {
		return us.order, nil
	}
	u := us.byName[name]
	if u == nil || !reads.ReachIn(u.Kind, u.Name) {
		return nil, us.unknown(name, reads)
	}
	return u.self[:], nil
}

// listedBy returns the registries whose names q asks for, in their order.
func (us *upstreams) listedBy(q *registry.NamesQuery) ([]*upstream, error) {
	order, err := us.named(q.Registry, q.Reads)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(order), func(u *upstream) bool {
		return q.Kind != "" && q.Kind != u.Kind || u.closedTo(q.Kind) || q.Registry == "" && !u.joins(q.Kind) || !q.Reads.Reach(u.Name)
	}), nil
}

// besides returns the registries that can answer a lookup while u is down: the other parts of
// its merge, and the registries after it.
func (us *upstreams) besides(u *upstream, q *registry.Query) (others []*upstream) {
	order, _ := us.named(q.Registry, q.Reads) // a reload may have removed it
	i := slices.IndexFunc(order, func(o *upstream) bool { return o == u || o.has(u) })
	if i < 0 {
		return nil
	}
	if order = order[i:]; order[0].OnDown == ondown.Fail {
		order = order[:1]
	}
	for _, o := range order {
		if !o.answers(q) || q.Registry == "" && !o.joins(q.Kind) {
			continue
		}
		for _, part := range o.listers() {
			if part != u && part.covers("", q.Name) {
				others = append(others, part)
			}
		}
	}
	return others
}

// target returns the registry that a write goes to: the first one that a lookup of
// the value would ask. In any later one, the value could be hidden.
func (us *upstreams) target(q *registry.WriteQuery) (*upstream, error) {
	order, err := us.named(q.Registry, q.Reads)
	if err != nil {
		return nil, err
	}
	first := slices.IndexFunc(order, func(u *upstream) bool { return u.holds(q) })
	switch {
	case first < 0 && q.Reads != nil:
		return nil, fmt.Errorf("%w: it is outside of the token's rules, or no registry of kind value covers it", registry.ErrMayNotWrite)
	case first < 0 && q.Registry != "":
		return nil, fmt.Errorf("%w: registry %s does not cover this name as a value; see its kind, prefix and services", registry.ErrReadOnly, q.Registry)
	case first < 0:
		return nil, fmt.Errorf("%w: no registry of kind value covers this name; see their prefix and services", registry.ErrReadOnly)
	}
	u := order[first]
	if !u.writable() {
		if i := slices.IndexFunc(us.all, func(o *upstream) bool { return o.holds(q) && o.writable() }); i >= 0 {
			return nil, fmt.Errorf("%w by registry %s, which answers for this name; to write to %s, name that registry", registry.ErrReadOnly, u.Name, us.all[i].Name)
		}
		return nil, fmt.Errorf("%w by registry %s; one of type redis with `write: true` expected", registry.ErrReadOnly, u.Name)
	}
	if len(q.Registries) > 0 && !slices.Contains(q.Registries, u.Name) {
		return nil, fmt.Errorf("%w: it is in %s, and the token is limited to the registries %v", registry.ErrMayNotWrite, u.Name, q.Registries)
	}
	return u, nil
}

// keysOf returns the keys under which lookups reach a value of u: its own, and those in
// other registries on the same server.
func (us *upstreams) keysOf(u *upstream, name string) []registry.Selector {
	keys := []registry.Selector{{Key: registry.Key{Registry: u.Name, Name: name}}}
	asked := u.upstreamName(name)
	for _, o := range us.all {
		if o.writer == nil || o.Name == u.Name || !o.writer.Holds(asked) || !o.writer.Shares(u.writer) {
			continue
		}
		if local, ok := o.localName(asked); ok {
			keys = append(keys, registry.Selector{Key: registry.Key{Registry: o.Name, Name: local}})
		}
	}
	return keys
}

// KindOf returns the kind of a registry, or "" if there is none with this name.
func (c *Cache) KindOf(name string) registry.Kind {
	if u := c.ups.Load().byName[name]; u != nil {
		return u.Kind
	}
	return ""
}
