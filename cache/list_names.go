package cache

import (
	"context"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/registry"
)

// A client that lists names gets those of all registries that it may read, from their lists or from memory.

// Names implements [registry.Engine].
func (c *Cache) Names(ctx context.Context, q *registry.NamesQuery) (registry.NamesPage, error) {
	if c.ups.Load().unlearned() {
		return registry.NamesPage{}, errUnlearned
	}
	if c.refuses() {
		return registry.NamesPage{}, registry.ErrUnsynced
	}
	order, err := c.ups.Load().listedBy(q)
	if err != nil {
		return registry.NamesPage{}, err
	}
	until := c.now() + maxLookup
	if d, ok := ctx.Deadline(); ok {
		until = c.now() + time.Until(d)
	}
	page := registry.NamesPage{Complete: true, Stale: !c.synced()}
	lists := 0 // that have rows
	loaded := false
	var listed []listedNames // of a caller who may read only some names
	canList := func(u *upstream) bool { return u.can.List }
	onlyLists := q.Listed && slices.ContainsFunc(order, func(u *upstream) bool { return slices.ContainsFunc(u.listers(), canList) })
	readsThrough := registry.IsReadThrough(ctx) && q.After == "" && !c.IsLeaf()
	for _, u := range order {
		for _, s := range u.listers() {
			if onlyLists && !canList(s) {
				continue
			}
			if readsThrough && canList(s) {
				if err := c.lists.loadLatest(s); err != nil {
					return registry.NamesPage{}, err
				}
			}
			names, ok := c.lists.namesOf(ctx, s, &page, q, until)
			if !readsThrough {
				names = c.withFrozen(s, names, &page)
			}
			loaded = loaded || ok || len(names) > 0
			if q.Reads != nil {
				listed = append(listed, listedNames{u, names})
			}
			before := len(page.Rows)
			page.Rows = appendRows(page.Rows, names, u, q)
			if len(page.Rows) > before {
				lists++
			}
		}
	}
	if len(order) > 0 && !loaded { // no registry of that kind: the list is empty and complete
		return registry.NamesPage{}, registry.ErrNotReady
	}
	page.Stale, page.Frozen = page.Stale || page.Frozen, page.Frozen && !page.Stale
	if q.Reads != nil {
		page.Index = c.views.index(q, page.Index, listed)
	}
	if lists > 1 { // the first registry that has a name counts
		slices.SortStableFunc(page.Rows, func(a, b registry.NameRow) int { return strings.Compare(a.Name, b.Name) })
		page.Rows = slices.CompactFunc(page.Rows, func(a, b registry.NameRow) bool { return a.Name == b.Name })
	}
	if len(page.Rows) > q.Limit {
		page.Rows, page.More = page.Rows[:q.Limit], true
	}
	return page, nil
}

// appendRows appends the names that q asks for. It appends at most one more than
// fits on the page, which shows that there is another page.
func appendRows(rows []registry.NameRow, names []string, u *upstream, q *registry.NamesQuery) []registry.NameRow {
	i, _ := slices.BinarySearch(names, max(q.After, q.Prefix))
	for taken := 0; i < len(names) && taken <= q.Limit; i++ {
		n := names[i]
		if !strings.HasPrefix(n, q.Prefix) {
			break
		}
		if n == q.After || !u.covers("", n) || !q.Reads.Allow(u.Name, n) {
			continue
		}
		taken++
		rows = append(rows, registry.NameRow{Name: n, Registry: u.Name, Kind: u.Kind})
	}
	return rows
}

// namesOf returns the sorted names of one registry, and includes their age and
// completeness in the page. ok is false if nothing is known.
func (ls *lists) namesOf(ctx context.Context, u *upstream, page *registry.NamesPage, q *registry.NamesQuery, until time.Duration) (names []string, ok bool) {
	if !u.lists() {
		page.Complete = false
		u.list.mu.Lock()
		page.Index = max(page.Index, u.list.changedIndex)
		u.list.mu.Unlock()
		names, _ = ls.namesInMemory(u, q.Bounded)
		return names, len(names) > 0
	}
	if u.parentSource != nil {
		u.parentSource.listed.Store(int64(max(ls.now(), 1)))
	}
	asked, written := ls.now(), u.list.lastHard.Load()
	s, age, fresh := u.servableList(asked)
	if s != nil && s.reshaped && !u.seemsDown(ls.now()) {
		ls.loadList(ctx, u, health.Client, until)
		u.noteWait(health.Waited{Since: asked}, ls.now())
		s, age, fresh = u.servableList(ls.now())
	} else if s != nil && q.NoCache {
		ls.loadList(ctx, u, health.Client, min(until, ls.now()+u.waitLimit(asked)+ls.travel()))
		s, age, fresh = u.servableList(ls.now())
	} else if s != nil && !fresh && !u.list.awaitsWrite(written) {
		ls.loadList(ctx, u, health.Client, min(until, revalidationOf(ctx).until, ls.now()+ls.verifyWait(u)))
		s, age, fresh = u.servableList(ls.now())
	}
	if s == nil {
		ls.loadList(ctx, u, health.Client, until)
		s, age, fresh = u.servableList(ls.now())
	}
	if s != nil && !fresh && u.list.awaitsWrite(written) {
		ls.awaitWrite(ctx, u, written, min(until, revalidationOf(ctx).until, asked+u.waitLimit(ls.now())+ls.travel()))
		s, age, fresh = u.servableList(ls.now())
	}
	unusable := s == nil || s.partial && len(s.names) == 0
	if unusable || ls.awaitsDisk(s) {
		names, oldest := ls.namesInMemory(u, q.Bounded)
		expired := s == nil && u.list.newest.Load() != nil
		page.Complete, page.Stale = false, page.Stale || expired || len(names) > 0 // nobody knows which names are missing
		page.Age = max(page.Age, oldest)
		return names, len(names) > 0
	}
	page.Complete = page.Complete && !s.partial
	page.Index = max(page.Index, s.index)
	page.Age = max(page.Age, age)
	page.Stale = page.Stale || !fresh
	if s.restored { // a crash may have come before the newest names were written, but after their entries
		names, _ = ls.namesInMemory(u, q.Bounded)
		names = append(names, s.names...)
		slices.Sort(names)
		return slices.Compact(names), true
	}
	return ls.withoutDeleted(u, s), true
}

// awaitsDisk reports whether a list comes from a disk whose entries are still being read.
func (ls *lists) awaitsDisk(s *nameSnapshot) bool {
	return s.restored && !s.reshaped && !ls.fills.disk.isLoaded()
}

// awaitWrite loads the list until it has a write, so that the writer finds its change. One load may
// have begun before the write, and the next may yield to a list of the watch that was under way then.
func (ls *lists) awaitWrite(ctx context.Context, u *upstream, written registry.Position, until time.Duration) {
	const loads = 3
	for range loads {
		ls.loadList(ctx, u, health.Client, until)
		if !u.list.awaitsWrite(written) {
			return
		}
	}
}

// withoutDeleted returns the names of s without those that a write has deleted since. Only a
// fetch of the name shows that, because the write may have left other instances.
func (ls *lists) withoutDeleted(u *upstream, s *nameSnapshot) []string {
	listed := u.list.listedAsOf.Load()
	if listed >= u.list.lastHard.Load() {
		return s.names
	}
	return slices.DeleteFunc(slices.Clone(s.names), func(name string) bool {
		e := ls.mem.peek(registry.Key{Registry: u.Name, Name: name})
		wasAbsent := e != nil && e.rec == nil && e.passed == nil // a fetch may have failed since
		return wasAbsent && e.asOf > listed
	})
}

// namesInMemory returns the names of a registry that are in memory, and the age of the
// oldest of their entries. bounded is that of [registry.NamesQuery].
func (ls *lists) namesInMemory(u *upstream, bounded bool) (names []string, oldest time.Duration) {
	now := ls.now()
	for _, e := range ls.mem.records.All() {
		if e.key.Registry != u.Name {
			continue
		}
		facts := u.factsOf(e, now)
		facts.Invalidated = registry.ModeNone // that does not say that the name is gone
		if v := u.freshness.Evaluate(&facts); v.Servable() || !bounded {
			names, oldest = append(names, e.key.Name), max(oldest, v.Age)
		}
	}
	return u.oneSpellingEach(names), oldest
}

// recheckSpellings does for other spellings what listChanged does for the names as
// the registry lists them. It covers those that clients follow, too, because a name
// that the list lacked has no entry.
func (ls *lists) recheckSpellings(u *upstream, old, n *nameSnapshot) {
	var others []string
	for _, name := range slices.Concat(old.names, n.names) {
		if old.has(name) != n.has(name) {
			ls.order.Lock()
			others = append(others, ls.otherSpellingsLocked(u, name)...)
			ls.order.Unlock()
		}
	}
	for _, name := range ls.subs.Names() {
		_, was := slices.BinarySearch(old.names, name)
		_, is := slices.BinarySearch(n.names, name)
		if !was && !is && old.has(name) != n.has(name) {
			others = append(others, name)
		}
	}
	slices.Sort(others)
	for _, name := range slices.Compact(others) {
		ls.recheckName(u, name, !n.has(name))
	}
}

// nameViews give lists an index of their own for callers who may read only some
// names. With that of the whole list, such a caller would learn when any other name
// comes or goes.
type nameViews struct {
	clock *registry.Clock

	mu   sync.Mutex // protects seen
	seen map[nameView]nameState
}

// mostViews bounds how many views are remembered. One that was forgotten gets a new
// index, so that its callers look at the list once more.
const mostViews = 1024

// A nameView is a list as some callers see it.
type nameView struct {
	reads, registry string
	kind            registry.Kind
}

// A nameState is the index of a view, with the hash of its names and the index that
// the whole lists had then.
type nameState struct{ whole, hash, index uint64 }

// listedNames are the names that one registry lists for a query.
type listedNames struct {
	u     *upstream
	names []string
}

// index returns the index of the view that q asks for. whole is that of the lists
// which it is a part of. Only if that has changed, the names are looked through.
func (v *nameViews) index(q *registry.NamesQuery, whole uint64, lists []listedNames) uint64 {
	key := nameView{q.Reads.String(), q.Registry, q.Kind}
	v.mu.Lock()
	defer v.mu.Unlock()
	state, known := v.seen[key]
	if known && whole <= state.whole {
		return state.index
	}
	h := xxhash.New()
	for _, list := range lists {
		for _, name := range list.names {
			if list.u.covers("", name) && q.Reads.Allow(list.u.Name, name) {
				_, _ = h.WriteString(list.u.Name + "\x00" + name + "\x00") // a hash takes everything
			}
		}
	}
	if hash := h.Sum64(); !known || hash != state.hash {
		state.hash, state.index = hash, v.clock.Next(hash)
	}
	state.whole = whole
	if len(v.seen) >= mostViews {
		clear(v.seen)
	}
	v.seen[key] = state
	return state.index
}

// KnownNames yields the keys that a registry has listed or whose record is in memory, some of them
// twice, and for each whether its registry ignores case. It asks no registry.
func (c *Cache) KnownNames() iter.Seq2[registry.Key, bool] {
	return func(yield func(registry.Key, bool) bool) {
		ups := c.ups.Load()
		merges := slices.DeleteFunc(slices.Clone(ups.all), func(u *upstream) bool { return !u.merges() })
		yieldAll := func(u *upstream, name string) bool {
			for _, m := range merges {
				if slices.Contains(m.parts, u) && !yield(registry.Key{Registry: m.Name, Name: name}, u.can.FoldCase) {
					return false
				}
			}
			return yield(registry.Key{Registry: u.Name, Name: name}, u.can.FoldCase)
		}
		for _, u := range ups.all {
			list := u.list.newest.Load()
			if list == nil {
				continue
			}
			for _, name := range list.names {
				if !yieldAll(u, name) {
					return
				}
			}
		}
		for e := range c.mem.all() {
			u := ups.byName[e.key.Registry]
			if u != nil && e.rec != nil && !yieldAll(u, e.key.Name) {
				return
			}
		}
	}
}

// Respelled reports whether a key is only another spelling of a name that its
// registry lists. Such a key is no service of its own.
func (c *Cache) Respelled(key registry.Key) bool {
	u := c.ups.Load().byName[key.Registry]
	if u == nil {
		return false
	}
	parts, listed := u.parts, false
	if !u.merges() {
		parts = []*upstream{u}
	}
	for _, part := range parts {
		list := part.list.newest.Load()
		if list == nil {
			return false
		}
		if _, exactly := slices.BinarySearch(list.names, key.Name); exactly {
			return false
		}
		listed = listed || list.has(key.Name)
	}
	return listed
}
