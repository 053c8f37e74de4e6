package cache

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/ratelimit"
	"github.com/edgecache/edgecache/internal/base/lowprio"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// Operators read the state of registries and entries, and the counters.

// Registries describes the registries in config order.
func (c *Cache) Registries() []registry.RegistryStatus {
	now := c.now()
	all := c.ups.Load().all
	out := make([]registry.RegistryStatus, 0, len(all))
	for _, u := range all {
		r := u.health.Report(now)
		s := registry.RegistryStatus{Name: u.Name, Type: u.Type, Kind: u.Kind, Breaker: r.Breaker,
			Services: int(max(c.mem.count(u.Name).Load(), 0)), Calls: r.Calls, Failures: r.Failures}
		u.describeWarm(&s, now)
		leftOut, shown := u.leftOut()
		s.LeftOut, s.Flaws = leftOut, registry.JoinLines(shown)
		h := c.judge(u, r.Source)
		s.State, s.LastError = h.State, h.LastError
		if r.NextTurn >= 0 {
			s.NextTry = new(c.times.wall(r.NextTurn).UTC())
		}
		if h.BehindAdapter { // calls have only heard the adapter
			r.Heard = r.Confirmed
		}
		if heard := max(r.Heard, r.PassedAt); heard >= 0 {
			s.LastOK, s.Unproven = new(c.times.wall(heard).UTC()), heard < r.ReshapedAt
		}
		u.mu.Lock()
		for _, w := range u.watches {
			if w.live(now) {
				s.Watch.Live++
			}
		}
		u.mu.Unlock()
		if s.Watch.Live > 0 {
			s.Watch.Owner = c.opts.Node
		}
		out = append(out, s)
	}
	return out
}

// walks serve lists of all entries page by page. Sorting the keys for each page
// would take time that grows with the square of their number. So they are
// sorted for the first page of a walk, and kept for the next pages.
type walks struct {
	looked atomic.Uint64 // how many keys were looked at for all pages together
	loops  lowprio.Loops // searches

	mu     sync.Mutex // protects the fields below
	keys   []registry.Key
	forget *time.Timer // drops keys, once nobody has asked for a page in a while
}

// walkKept is how long the sorted keys are kept after the last page.
const walkKept = time.Minute

// Entries returns a page of the cached entries, sorted by name and then
// registry. An entry that exists during a whole walk is on one of its pages.
// One that appears meanwhile may be missing. If the disk is slow, a page leaves
// out the entries that are only there.
func (c *Cache) Entries(q registry.EntriesQuery) (rows []registry.EntryRow, more bool) {
	now := c.now()
	us := c.ups.Load()
	rows = []registry.EntryRow{}
	keys := c.walks.order(&c.core, q.After == registry.Key{})
	begin := q.After
	if q.Prefix > begin.Name {
		begin = registry.Key{Name: q.Prefix}
	}
	from, _ := slices.BinarySearchFunc(keys, begin, compareKeys)
	for _, key := range keys[from:] {
		c.walks.looked.Add(1)
		if !strings.HasPrefix(key.Name, q.Prefix) || q.Limit > 0 && len(rows) > q.Limit {
			break
		}
		u := us.byName[key.Registry]
		if u == nil || q.Registry != "" && q.Registry != u.Name || !after(key, q.After) {
			continue
		}
		e := c.entryOrFrozen(u, key)
		if e == nil {
			continue
		}
		if row, ok := c.row(u, e, now); ok && (q.State == "" || q.State == row.State) {
			rows = append(rows, row)
		}
	}
	if c.disk != nil {
		var end string
		if rows, end = c.disk.rows(q, rows, keys); end != "" {
			return rows, true
		}
	}
	if q.Limit > 0 && len(rows) > q.Limit {
		return rows[:q.Limit], true
	}
	return rows, false
}

// order returns the sorted keys of memory. If begins is set, it sorts them
// anew, and otherwise it returns those from the beginning of the last walk.
func (w *walks) order(c *core, begins bool) []registry.Key {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.forget != nil {
		w.forget.Stop()
	}
	if begins || w.keys == nil {
		w.keys = make([]registry.Key, 0, c.mem.entries())
		for e := range c.entriesAndFrozen {
			w.keys = append(w.keys, e.key)
		}
		w.looked.Add(uint64(len(w.keys)))
		slices.SortFunc(w.keys, compareKeys)
		w.keys = slices.Compact(w.keys) // a key is there twice if its record turned into an absence meanwhile
	}
	w.forget = time.AfterFunc(walkKept, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.keys = nil
	})
	return w.keys
}

func compareKeys(a, b registry.Key) int {
	if order := strings.Compare(a.Name, b.Name); order != 0 {
		return order
	}
	return strings.Compare(a.Registry, b.Registry)
}

func sortRows(rows []registry.EntryRow) {
	slices.SortFunc(rows, func(a, b registry.EntryRow) int {
		return compareKeys(registry.Key{Registry: a.Registry, Name: a.Name}, registry.Key{Registry: b.Registry, Name: b.Name})
	})
}

func after(k, than registry.Key) bool { return compareKeys(k, than) > 0 }

// A search passes over memory once, and keeps only the entries that can still be
// on its page or before it. So its memory does not grow with the cache.
type search struct {
	*core
	q     registry.EntrySearch
	inURL []string // the words of q, as they are compared with URLs
	us    *upstreams
	began time.Duration
	found registry.FoundEntries
	best  []candidate
	last  *candidate // the last of a full page; what comes after it is only counted
}

type candidate struct {
	rank int64 // by which the search sorts before the name
	e    *entry
}

// SearchEntries returns a page of the entries in memory that fit q, and counts
// them all. If ctx ends first, it returns what it has found until then.
func (c *Cache) SearchEntries(ctx context.Context, q registry.EntrySearch) registry.FoundEntries {
	q.Words = slices.Clone(q.Words)
	s := &search{core: &c.core, q: q, us: c.ups.Load(), began: c.now()}
	for i, word := range q.Words {
		s.q.Words[i], s.inURL = strings.ToLower(word), append(s.inURL, mirror.Searchable(word))
	}
	s.found = registry.FoundEntries{Entries: []registry.FoundEntry{}, Complete: true, Bare: q.Bare}
	defer lowprio.Begin()()
	lowprio.ForEach(&c.walks.loops, func(yield func(*entry) bool) {
		for e := range c.entriesAndFrozen {
			if s.found.Complete = ctx.Err() == nil; !s.found.Complete || !yield(e) {
				return
			}
		}
	}, s.visit)
	s.trim()
	for _, one := range s.best[min(q.Offset, len(s.best)):] {
		u := s.us.byName[one.e.key.Registry]
		row, ok := c.row(u, one.e, s.began)
		if !ok {
			continue
		}
		out := registry.FoundEntry{EntryRow: row}
		if q.Reads == nil {
			out.Owner = c.peers.ownerName(u, row.Name)
		}
		out.Name = u.shown(row.Name)
		if rec := s.summarized(one.e); rec != nil {
			out.Summary = summaryOf(rec)
		}
		s.found.Entries = append(s.found.Entries, out)
	}
	return s.found
}

func (s *search) visit(e *entry) {
	u, q := s.us.byName[e.key.Registry], &s.q
	if u == nil || !q.Reads.AllowEntry(u.Kind, u.Name, e.key.Name) {
		return
	}
	row, ok := s.row(u, e, s.began)
	if !ok {
		return
	}
	s.found.Total++
	if q.Registry != "" && q.Registry != u.Name || q.State != "" && q.State != row.State || !s.hasWords(e) ||
		q.Health != "" && q.Health != s.healthOf(e) {
		return
	}
	s.found.Matching++
	one := candidate{s.rankOf(e, &row), e}
	if s.last != nil && s.compare(one, *s.last) > 0 {
		return
	}
	if s.best = append(s.best, one); len(s.best) >= 2*(q.Offset+q.Limit) {
		s.trim()
	}
}

// trim sorts the candidates, and drops those behind the page.
func (s *search) trim() {
	slices.SortFunc(s.best, s.compare)
	if keep := s.q.Offset + s.q.Limit; len(s.best) >= keep && keep > 0 {
		s.best, s.last = s.best[:keep], new(s.best[keep-1])
	}
}

func (s *search) compare(a, b candidate) int {
	order := cmp.Compare(a.rank, b.rank)
	switch s.q.Sort {
	case "", "name":
		order = compareKeys(a.e.key, b.e.key)
	case "registry":
		order = strings.Compare(a.e.key.Registry, b.e.key.Registry)
	}
	if s.q.Descending {
		order = -order
	}
	if order != 0 {
		return order
	}
	return compareKeys(a.e.key, b.e.key)
}

var statesWorstFirst = []string{"stale", "negative", "fresh"}

func (s *search) rankOf(e *entry, row *registry.EntryRow) int64 {
	switch s.q.Sort {
	case "state":
		return int64(slices.Index(statesWorstFirst, row.State))
	case "health":
		if i := slices.Index(registry.EntryHealths, s.healthOf(e)); i >= 0 {
			return int64(i)
		}
		return int64(len(registry.EntryHealths))
	case "instances":
		if rec := s.summarized(e); rec != nil {
			return int64(len(rec.Instances))
		}
	case "age":
		return row.AgeMS
	case "hits":
		return int64(row.Hits)
	case "bytes":
		return int64(row.Bytes)
	}
	return 0
}

// served returns the record that clients get of an entry. It is nil for an absence, and in a bare search.
func (s *search) served(e *entry) *registry.Record {
	if s.q.Bare {
		return nil
	}
	rec, _ := s.frozen.recordOf(s.us.byName[e.key.Registry], e.key.Name, s.began)
	return cmp.Or(rec, e.rec)
}

// summarized returns the record of which the caller gets a summary, or nil. Only for a
// service is it worth telling that there are no instances.
func (s *search) summarized(e *entry) *registry.Record {
	if rec := s.served(e); rec != nil && (len(rec.Instances) > 0 || rec.Kind == registry.KindService) {
		return rec
	}
	return nil
}

// healthOf returns "" for an entry without a summary.
func (s *search) healthOf(e *entry) (health string) {
	if rec := s.summarized(e); rec != nil {
		health, _ = healthOf(rec)
	}
	return health
}

func (s *search) hasWords(e *entry) bool {
	u := s.us.byName[e.key.Registry]
	for i, word := range s.q.Words {
		has := func(text string) bool { return strings.Contains(strings.ToLower(text), word) }
		if has(u.shown(e.key.Name)) {
			continue
		}
		if u.Kind == registry.KindResponse { // its tags are a header, which no search may reveal
			if url, _ := mirror.URLOf(e.key.Name); !strings.Contains(mirror.Searchable(url), s.inURL[i]) {
				return false
			}
		} else if rec := s.served(e); rec == nil || !anyTag(rec, has) {
			return false
		}
	}
	return true
}

// anyTag reports whether is holds for a tag of the record or of an instance.
func anyTag(rec *registry.Record, is func(tag string) bool) bool {
	for i := range rec.Instances {
		if slices.ContainsFunc(rec.Instances[i].Tags, is) {
			return true
		}
	}
	return slices.ContainsFunc(rec.Tags, func(tag string) bool { return !mirror.IsCredentialTag(tag) && is(tag) })
}

// healthOf returns the fields Health and Healthy of a [registry.RecordSummary].
func healthOf(rec *registry.Record) (health string, healthy int) {
	known := false
	for i := range rec.Instances {
		h := rec.Instances[i].Health
		if h.Within(registry.DefaultSelect.Health) {
			healthy++
		}
		known = known || h != registry.HealthUnknown
	}
	switch {
	case len(rec.Instances) == 0:
		return "empty", 0
	case healthy == 0:
		return "critical", healthy
	case healthy < len(rec.Instances):
		return "warning", healthy
	case !known:
		return "unknown", healthy
	}
	return "passing", healthy
}

// summaryTags is how many tags a summary has at most.
const summaryTags = 6

func summaryOf(rec *registry.Record) *registry.RecordSummary {
	s := &registry.RecordSummary{Instances: len(rec.Instances)}
	s.Health, s.Healthy = healthOf(rec)
	s.MoreTags = anyTag(rec, func(tag string) bool {
		if slices.Contains(s.Tags, tag) {
			return false
		}
		if len(s.Tags) == summaryTags {
			return true
		}
		s.Tags = append(s.Tags, tag)
		return false
	})
	return s
}

// Sample returns up to n wanted keys of the records in memory, sorted. They do not count as used. A merge
// has the names that its parts have. Sample returns no key of a mirror.
func (c *Cache) Sample(n int, wanted func(registry.Key) bool) (keys []registry.Key) {
	us := c.ups.Load()
	merges := slices.DeleteFunc(slices.Clone(us.all), func(u *upstream) bool { return !u.merges() })
	for e := range c.mem.all() {
		if len(keys) >= n {
			break
		}
		if e.rec == nil || e.rec.Kind == registry.KindResponse {
			continue
		}
		if wanted(e.key) {
			keys = append(keys, e.key)
			continue
		}
		for _, m := range merges {
			if key := (registry.Key{Registry: m.Name, Name: e.key.Name}); m.has(us.byName[e.key.Registry]) && wanted(key) {
				keys = append(keys, key)
				break
			}
		}
	}
	slices.SortFunc(keys, compareKeys)
	return slices.Compact(keys)
}

// LocalName returns the name under which lookups find what a registry calls asked. ok is false if no lookup does.
func (c *Cache) LocalName(registryName, asked string) (name string, ok bool) {
	if u := c.ups.Load().byName[registryName]; u != nil {
		return u.localName(asked)
	}
	return "", false
}

// AwaitTurn waits until the rate of a registry allows a call that the cache does not
// make itself, and returns the context for that call. It returns false if the
// registry's breaker is open, or the turn would not come before ctx ends.
func (c *Cache) AwaitTurn(ctx context.Context, registryName string) (call context.Context, ok bool) {
	u := c.ups.Load().byName[registryName]
	if u == nil || u.health.Open() {
		return ctx, false
	}
	deadline, bounded := ctx.Deadline()
	if !bounded {
		deadline = time.Now().Add(u.Timeout)
	}
	t := &ratelimit.Ticket{}
	_, ok = u.limiter.Wait(ctx, t, func() time.Duration { return time.Until(deadline) })
	return u.pacing(ctx, t), ok && ctx.Err() == nil
}

// AllowsStale reports whether the operator has written a stale_if_error above 0 for this very registry.
func (c *Cache) AllowsStale(registry string) bool {
	u := c.ups.Load().byName[registry]
	return u != nil && u.Overrides.StaleIfError != nil && *u.Overrides.StaleIfError > 0 && !u.Overrides.StaleIfErrorImplied
}

type counters struct {
	hits, stale, misses, negative, errors atomic.Uint64

	fills, unchanged, fillErrors atomic.Uint64
	late                         atomic.Uint64
	invalidations                atomic.Uint64
	voided                       atomic.Uint64
	watchEvents                  atomic.Uint64
	refreshes                    atomic.Uint64
	copied                       atomic.Uint64
	verified, violated           atomic.Uint64

	written, confirmed, deleted, dropped, writeErrors atomic.Uint64
	found, unpacked, absent, refused, skipped, loaded atomic.Uint64

	writes writeCounters
}

// Stats are totals since New, apart from the fields that say "now" or "newest".
type Stats struct {
	Lookups       registry.LookupStatus
	Fills         uint64 // fetches that ended with an answer
	Unchanged     uint64 // those fills that confirmed the record that was held
	FillErrors    uint64 // fetches that failed
	Late          uint64 // calls that were not made, because their turn at the registry's rate would have come too late
	Invalidations uint64 // invalidations that were applied
	Voided        uint64 // flights that an invalidation voided
	WatchEvents   uint64
	Refreshes     uint64 // fetches that began in the background
	Copied        uint64 // copies that peers gave to this node
	Verified      uint64 // sampled answers of peers that were younger than an invalidation, as they must be
	Violated      uint64 // sampled answers of peers that were older than an invalidation, but called fresh
	Flights       int    // flights that are under way now
	Watches       int    // watches of registries that run now
	Subscriptions int    // subscriptions that exist now
	Looked        uint64 // entries that were looked at for lists of entries
	Position      uint64 // the position of the newest invalidation
	Persisted     Persisted
	Writes        WriteStats
}

// Persisted are the totals of the cache's work with its Store. Without a Store,
// all are zero.
type Persisted struct {
	Pending      int    // changes that wait to be written now
	PendingBytes uint64 // the size of the entries that wait
	Written      uint64 // entries that were written whole
	Confirmed    uint64 // entries whose confirmation alone was written
	Deleted      uint64
	Dropped      uint64 // changes that were dropped because too many waited; entries that are still in memory are written later
	WriteErrors  uint64 // batches that failed
	Found        uint64 // reads that brought an entry into memory
	Unpacked     uint64 // entries that came back from the scratch file, without a search in the store
	Absent       uint64 // reads that found nothing
	Refused      uint64 // reads that found an entry which may not be served any more
	Skipped      uint64 // reads that were not made, failed, or took too long for a lookup
	Loaded       uint64 // entries that were loaded after the restart
}

// count counts a lookup by what its caller gets.
func (s *counters) count(a *registry.Answer, err error) {
	switch {
	case err == nil && a.Stale:
		s.stale.Add(1)
	case err == nil && a.Hit:
		s.hits.Add(1)
	case err == nil:
		s.misses.Add(1)
	case errors.Is(err, registry.ErrNotFound):
		s.negative.Add(1)
	case !errors.Is(err, registry.ErrNoRegistry):
		s.errors.Add(1)
	}
}

// Stats returns the totals.
func (c *Cache) Stats() Stats {
	s := Stats{
		Lookups: c.Lookups(),
		Fills:   c.stats.fills.Load(), Unchanged: c.stats.unchanged.Load(), FillErrors: c.stats.fillErrors.Load(), Late: c.stats.late.Load(),
		Invalidations: c.stats.invalidations.Load(), Voided: c.stats.voided.Load(),
		WatchEvents: c.stats.watchEvents.Load(), Refreshes: c.stats.refreshes.Load(), Copied: c.stats.copied.Load(),
		Verified: c.stats.verified.Load(), Violated: c.stats.violated.Load(),
		Subscriptions: c.subs.Count(), Looked: c.walks.looked.Load(), Writes: c.stats.writes.stats(),
	}
	c.order.Lock()
	s.Flights, s.Position = len(c.flights), uint64(c.gens.Position())
	if c.disk != nil {
		s.Persisted.Pending, s.Persisted.PendingBytes = len(c.disk.pending), c.disk.bytes
	}
	c.order.Unlock()
	c.stats.persisted(&s.Persisted)
	for _, u := range c.ups.Load().all {
		s.Watches += u.watchCount()
	}
	return s
}

func (s *counters) persisted(p *Persisted) {
	p.Written, p.Confirmed, p.Deleted = s.written.Load(), s.confirmed.Load(), s.deleted.Load()
	p.Dropped, p.WriteErrors = s.dropped.Load(), s.writeErrors.Load()
	p.Unpacked = s.unpacked.Load()
	p.Found, p.Absent, p.Refused, p.Skipped = s.found.Load(), s.absent.Load(), s.refused.Load(), s.skipped.Load()
	p.Loaded = s.loaded.Load()
}

// Lookups returns the lookups since New by outcome.
func (c *Cache) Lookups() registry.LookupStatus {
	return registry.LookupStatus{Hits: c.stats.hits.Load(), Stale: c.stats.stale.Load(), Misses: c.stats.misses.Load(),
		Negative: c.stats.negative.Load(), Errors: c.stats.errors.Load()}
}

// Calls returns how many calls the present registries have got from this node.
func (c *Cache) Calls() (calls uint64) {
	for _, u := range c.ups.Load().all {
		calls += u.health.Report(c.now()).Calls
	}
	return calls
}

// Memory returns the use of the memory budget.
func (c *Cache) Memory() registry.MemoryStatus {
	s := c.mem.status()
	s.Bytes += c.derived.table.WeightedSize()
	return s
}

func (s *counters) countFill(r *reply) {
	switch {
	case r.err != nil:
		s.fillErrors.Add(1)
	case r.unchanged:
		s.unchanged.Add(1)
		s.fills.Add(1)
	default:
		s.fills.Add(1)
	}
}
