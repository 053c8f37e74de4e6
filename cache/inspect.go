package cache

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/ratelimit"
	"github.com/edgecache/edgecache/internal/base/lowprio"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// row describes an entry as a lookup would get it. It returns false if the entry may no longer be
// served.
func (c *core) row(u *upstream, e *entry, now time.Duration) (registry.EntryRow, bool) {
	v := c.evaluate(u, e, now)
	if !v.Servable() || u.lacksBody(e.rec) {
		return registry.EntryRow{}, false
	}
	if !c.synced() && !e.negative() {
		v = v.Unsynced()
	}
	row := registry.EntryRow{Name: e.key.Name, Registry: e.key.Registry, State: "fresh", Tier: "memory",
		AgeMS: v.Age.Milliseconds(), TTLMS: v.TTL.Milliseconds(), Index: e.index, Bytes: int(e.size), Hits: e.clientHits()}
	switch {
	case e.negative():
		row.State = "negative"
	case v.State != freshness.Fresh:
		row.State = "stale"
	}
	return row, true
}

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
			s.LastOK = new(c.times.wall(heard).UTC())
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
	keys := c.walks.order(c.mem, q.After == registry.Key{})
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
		u, e := us.byName[key.Registry], c.mem.peek(key)
		if u == nil || e == nil || q.Registry != "" && q.Registry != u.Name || !after(key, q.After) {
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
func (w *walks) order(m *memory, begins bool) []registry.Key {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.forget != nil {
		w.forget.Stop()
	}
	if begins || w.keys == nil {
		w.keys = make([]registry.Key, 0, m.entries())
		for e := range m.all() {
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
	for i, word := range q.Words {
		q.Words[i] = strings.ToLower(word)
	}
	s := &search{core: &c.core, q: q, us: c.ups.Load(), began: c.now()}
	s.found = registry.FoundEntries{Entries: []registry.FoundEntry{}, Complete: true, Bare: q.Bare}
	defer lowprio.Begin()()
	lowprio.ForEach(&c.walks.loops, func(yield func(*entry) bool) {
		for e := range c.mem.all() {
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
		if s.summarizes(one.e) {
			out.Summary = summaryOf(one.e.rec)
		}
		s.found.Entries = append(s.found.Entries, out)
	}
	return s.found
}

func (s *search) visit(e *entry) {
	u, q := s.us.byName[e.key.Registry], &s.q
	if u == nil || !q.Reads.AllowIn(u.Kind, u.Name, e.key.Name) {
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
		if s.summarizes(e) {
			return int64(len(e.rec.Instances))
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

// summarizes reports whether the caller gets a summary of an entry. Only for a
// service is it worth telling that there are no instances.
func (s *search) summarizes(e *entry) bool {
	return e.rec != nil && !s.q.Bare && (len(e.rec.Instances) > 0 || e.rec.Kind == registry.KindService)
}

// healthOf returns "" for an entry without a summary.
func (s *search) healthOf(e *entry) string {
	if !s.summarizes(e) {
		return ""
	}
	health, _ := healthOf(e.rec)
	return health
}

func (s *search) hasWords(e *entry) bool {
	for _, word := range s.q.Words {
		has := func(text string) bool { return strings.Contains(strings.ToLower(text), word) }
		if has(s.us.byName[e.key.Registry].shown(e.key.Name)) {
			continue
		}
		if e.rec == nil || s.q.Bare || e.rec.Kind == registry.KindResponse || !anyTag(e.rec, has) { // its tags are a header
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

const (
	// maxScanned bounds how many entries of one registry are read for a page.
	maxScanned = 20_000
	// inspectPatience bounds how long a page waits for the disk.
	inspectPatience = 2 * time.Second
)

// A diskPage gathers the rows of a page whose entries are only on disk.
type diskPage struct {
	d    *disk
	q    registry.EntriesQuery
	held []registry.Key // the keys in memory when the walk began, in order
	last string         // the last name that can be on the page; "": no bound
	rows []registry.EntryRow
	upTo string // the last name that was looked at in every registry; "": all were
}

// rows adds the entries that are only on disk to held, the sorted rows of the
// entries in memory. If the disk has too many entries to look at for one page,
// rows ends the page early and returns its last name in more.
func (d *disk) rows(q registry.EntriesQuery, held []registry.EntryRow, keys []registry.Key) (rows []registry.EntryRow, more string) {
	p := &diskPage{d: d, q: q, held: keys}
	if q.Limit > 0 && len(held) > q.Limit {
		p.last = held[q.Limit].Name
	}
	read := make(chan struct{})
	d.order.Lock()
	started := d.open && d.store.Directory() != 0 && d.spawnLocked(func() {
		defer close(read)
		p.read()
	})
	d.order.Unlock()
	if !started {
		return held, ""
	}
	timer := time.NewTimer(inspectPatience)
	defer timer.Stop()
	select {
	case <-read:
	case <-timer.C:
		return held, ""
	}
	rows = append(held, p.rows...)
	sortRows(rows)
	if p.upTo == "" || q.Limit > 0 && len(rows) > q.Limit && rows[q.Limit].Name <= p.upTo {
		return rows, ""
	}
	n := 0
	for n < len(rows) && rows[n].Name <= p.upTo {
		n++
	}
	if n == 0 {
		return rows, ""
	}
	return rows[:n], p.upTo
}

func (p *diskPage) read() {
	for _, u := range p.d.ups.Load().all {
		if u.merges() || p.q.Registry != "" && p.q.Registry != u.Name {
			continue
		}
		if err := p.readRegistry(u); err != nil {
			p.d.warn("entries not read from disk", err)
		}
		p.narrow()
	}
}

// narrow drops the rows that can no longer be on the page, and lowers last
// accordingly. So less is read of the next registries.
func (p *diskPage) narrow() {
	if p.q.Limit <= 0 || len(p.rows) <= 2*p.q.Limit {
		return
	}
	sortRows(p.rows)
	p.rows = p.rows[:p.q.Limit+1]
	if end := p.rows[p.q.Limit].Name; p.last == "" || end < p.last {
		p.last = end
	}
}

// readRegistry reads the entries of one registry, from the first name that can
// be on the page.
func (p *diskPage) readRegistry(u *upstream) error {
	from := max(p.q.Prefix, p.q.After.Name)
	if from != "" {
		s, err := p.d.store.Get(registry.Key{Registry: u.Name, Name: from})
		if err != nil {
			return err
		}
		if s != nil {
			p.add(u, s)
		}
	}
	scanned, found := 0, 0
	return p.d.store.Scan(u.Name, from, func(s *registry.Stored) bool {
		if !strings.HasPrefix(s.Name, p.q.Prefix) || p.last != "" && s.Name > p.last {
			return false
		}
		if p.add(u, s) {
			found++
		}
		scanned++
		if p.q.Limit > 0 && found > p.q.Limit {
			return false
		}
		if scanned == maxScanned && (p.upTo == "" || s.Name < p.upTo) {
			p.upTo = s.Name
		}
		return scanned < maxScanned && p.d.ctx.Err() == nil
	})
}

// add adds the row of an entry if it may be served, and reports whether it did.
// It leaves out the keys that memory held when the walk began, since the caller
// has their rows. If the entry has come into memory since then, the row
// describes the one in memory.
func (p *diskPage) add(u *upstream, s *registry.Stored) bool {
	d := p.d
	key := registry.Key{Registry: u.Name, Name: s.Name}
	if !after(key, p.q.After) || d.ups.Load().outOfRules(key) {
		return false
	}
	e, inMemory := d.wouldFind(u, key, s)
	if _, listed := slices.BinarySearchFunc(p.held, key, compareKeys); e == nil || inMemory && listed {
		return false
	}
	row, ok := d.row(u, e, d.now())
	if !ok || p.q.State != "" && p.q.State != row.State {
		return false
	}
	if !inMemory {
		row.Tier = "disk"
	}
	p.rows = append(p.rows, row)
	return true
}

// wouldFind returns the entry that a lookup would get of a stored key, or nil. It puts
// nothing into memory.
func (d *disk) wouldFind(u *upstream, key registry.Key, s *registry.Stored) (e *entry, inMemory bool) {
	d.order.Lock()
	defer d.order.Unlock()
	if held := d.mem.peek(key); held.known() {
		return held, true
	}
	mode, _ := d.judgeStoredLocked(u, s, d.gens.Position())
	if mode == registry.ModeHard {
		return nil, false
	}
	e = d.entryOfStored(u, s, mode)
	receipt, _ := d.receipts.ofCopyLocked(u, e, s)
	d.redeemLocked(u, e, receipt)
	return e, false
}

// Sample returns up to n of the records in memory whose keys are wanted, sorted by
// name. They do not count as used. The cache holds no records of a merge, so those of
// its parts stand for them. It returns no response of a mirror.
func (c *Cache) Sample(n int, wanted func(registry.Key) bool) (records []*registry.Record) {
	us := c.ups.Load()
	merges := slices.DeleteFunc(slices.Clone(us.all), func(u *upstream) bool { return !u.merges() })
	for e := range c.mem.all() {
		if len(records) == n {
			break
		}
		merged := func(m *upstream) bool {
			return m.has(us.byName[e.key.Registry]) && wanted(registry.Key{Registry: m.Name, Name: e.key.Name})
		}
		if e.rec != nil && e.rec.Kind != registry.KindResponse && (wanted(e.key) || slices.ContainsFunc(merges, merged)) {
			records = append(records, e.rec)
		}
	}
	slices.SortFunc(records, func(a, b *registry.Record) int { return compareKeys(a.Key, b.Key) })
	return records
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
