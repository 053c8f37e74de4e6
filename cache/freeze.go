package cache

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// Frozen records lie over the answers that clients get. Below them, entries, watches, peers and leaves go on
// as if nothing were frozen, so the end of a freeze costs no call. The cache does not know why a record is
// frozen, or for how long: whoever calls [Cache.Freeze] decides that.

// A frozen has the layers of a cache.
type frozen struct {
	layers atomic.Pointer[map[string]*layer] // by registry; nil: nothing has ever been frozen
	behind atomic.Pointer[catchingUp]        // nil: the layers are those of the cluster

	changing sync.Mutex // allows one change at a time
}

// A layer has the names of one registry that are frozen or have been.
type layer struct {
	names  sync.Map      // of *frozenName, by their normal spellings
	frozen atomic.Int64  // how many of these are frozen
	others *floor        // of the names that the map lacks
	index  atomic.Uint64 // of the list of names
}

type frozenName struct {
	rec       atomic.Pointer[registry.Record] // nil: it is no longer frozen
	confirmed int64                           // Unix ms
	since     time.Duration                   // the same in cache time, so that a hit reads no second clock
	floor     atomic.Pointer[floor]           // set before rec is cleared
}

// A floor is the least index of an answer after a freeze, which is above that of the frozen one.
type floor struct {
	index  uint64
	copies registry.Owner // keeps with a record its copy under the index
}

func (fr *frozen) layerOf(registryName string) *layer {
	if all := fr.layers.Load(); all != nil {
		return (*all)[registryName]
	}
	return nil
}

func (l *layer) find(u *upstream, name string) *frozenName {
	if l == nil {
		return nil
	}
	held, _ := l.names.Load(u.normal(name))
	n, _ := held.(*frozenName)
	return n
}

// all yields the names that are frozen, with their records. l may be nil.
func (l *layer) all(yield func(*frozenName, *registry.Record) bool) {
	if l == nil || l.frozen.Load() == 0 {
		return
	}
	for _, held := range l.names.Range {
		n := held.(*frozenName)
		if rec := n.record(); rec != nil && !yield(n, rec) {
			return
		}
	}
}

func (n *frozenName) record() *registry.Record {
	if n == nil {
		return nil
	}
	return n.rec.Load()
}

// recordOf returns the frozen record of a name and its age, or nil.
func (fr *frozen) recordOf(u *upstream, name string, now time.Duration) (rec *registry.Record, age time.Duration) {
	n := fr.layerOf(u.Name).find(u, name)
	if rec = n.record(); rec != nil {
		age = n.age(now)
	}
	return rec, age
}

// entryOrFrozen returns the entry that memory has of a key, a stand-in if the name is only frozen, or nil.
func (c *core) entryOrFrozen(u *upstream, key registry.Key) *entry {
	if e := c.mem.peek(key); e != nil {
		return e
	}
	if rec, _ := c.frozen.recordOf(u, key.Name, 0); rec != nil {
		return &entry{key: key}
	}
	return nil
}

// entriesAndFrozen returns the entries in memory, and stand-ins for the frozen names that have none.
func (c *core) entriesAndFrozen(yield func(*entry) bool) {
	for e := range c.mem.all() {
		if !yield(e) {
			return
		}
	}
	for _, u := range c.ups.Load().all {
		for _, rec := range c.frozen.layerOf(u.Name).all {
			key := registry.Key{Registry: u.Name, Name: rec.Key.Name}
			if c.mem.peek(key) == nil && !yield(&entry{key: key}) {
				return
			}
		}
	}
}

// ownAgeKey marks the context of a lookup whose MaxAge is the node's, and not the client's.
type ownAgeKey struct{}

// ownAge returns the context in which the node may give q a MaxAge, without getting past a freeze.
func ownAge(ctx context.Context, q *registry.Query) context.Context {
	if q.MaxAge >= 0 {
		return ctx
	}
	return context.WithValue(ctx, ownAgeKey{}, true)
}

// lookupServed is lookupOne for a client.
func (c *Cache) lookupServed(ctx context.Context, u *upstream, q *registry.Query, now, until time.Duration, f *found) {
	if u.Kind != registry.KindService {
		c.lookupOne(ctx, u, q, now, until, f)
		return
	}
	isBehind := c.awaitLayers(ctx, until)
	l := c.frozen.layerOf(u.Name)
	n := l.find(u, q.Name)
	if rec := n.record(); rec != nil && allowsFrozen(ctx, q, n.age(now)) {
		c.lookupOne(ctx, u, q, now, now, f) // it does not wait, but the name stays in use
		age := n.age(now)
		*f = found{class: classFound, rec: rec, index: rec.Index, age: age, ttl: -max(age, time.Second), stale: true, hit: true, details: registry.DetailFrozen}
	} else if c.lookupOne(ctx, u, q, now, until, f); l != nil {
		l.lift(n, f)
	}
	if isBehind {
		f.stale, f.ttl, f.details = true, min(f.ttl, 0), f.details|registry.DetailUnsynced
	}
}

func (n *frozenName) age(now time.Duration) time.Duration { return max(now-n.since, 0) }

// allowsFrozen is false for a read that only the registry may answer.
func allowsFrozen(ctx context.Context, q *registry.Query, age time.Duration) bool {
	return !q.Unfrozen && (q.MaxAge < 0 || age < q.MaxAge || ctx.Value(ownAgeKey{}) != nil)
}

// lift raises the index of an answer to its floor. n may be nil.
func (l *layer) lift(n *frozenName, f *found) {
	least := l.others
	if n != nil {
		least = n.floor.Load()
	}
	if least == nil || f.class == classDown || f.index >= least.index {
		return
	}
	if f.index = least.index; f.rec == nil {
		return
	}
	lifted, ok := f.rec.Derived(&least.copies).(*registry.Record)
	if !ok {
		lifted = f.rec.Derive(&least.copies, f.rec.WithIndex(least.index)).(*registry.Record)
	}
	f.rec = lifted
}

// Freeze lays records over the answers of a registry. Of several for one name, the first counts. Entry.Verified gives
// their ages. The thawed names are no longer frozen, unless they have such a record. All other names stay as they are.
//
// Clients hear of each name that this changes. The first call for a registry also raises the indexes of all its other
// names, which may have been frozen before a restart.
func (c *Cache) Freeze(registryName string, records []*registry.Entry, thawed []string) {
	c.lay(registryName, records, func(u *upstream, l *layer) (former []*frozenName) {
		for _, name := range thawed {
			former = append(former, l.find(u, name))
		}
		return former
	})
}

// FreezeOnly is [Cache.Freeze] that thaws all other names.
func (c *Cache) FreezeOnly(registryName string, records []*registry.Entry) {
	c.lay(registryName, records, func(_ *upstream, l *layer) (former []*frozenName) {
		for n := range l.all {
			former = append(former, n)
		}
		return former
	})
}

// lay freezes records, and thaws those of the former names that get none.
func (c *Cache) lay(registryName string, records []*registry.Entry, former func(*upstream, *layer) []*frozenName) {
	u := c.ups.Load().byName[registryName]
	if u == nil {
		return
	}
	c.frozen.changing.Lock()
	defer c.frozen.changing.Unlock()
	after := &floor{index: c.clock.Next(0)}
	l := c.frozen.layerOf(u.Name)
	isFirst := l == nil
	if isFirst {
		l = &layer{others: after}
	}
	var changed []string
	wanted := make(map[*frozenName]bool, len(records))
	for _, e := range records {
		n := l.find(u, e.Name)
		if wanted[n] {
			continue
		}
		if rec := n.record(); rec == nil || rec.Hash() != e.Record.Hash() || n.confirmed != e.Verified {
			n = c.freezeName(u, l, e, after)
			changed = append(changed, e.Name)
		}
		wanted[n] = true
	}
	for _, n := range former(u, l) {
		if rec := n.record(); rec != nil && !wanted[n] {
			c.thaw(l, n, after)
			changed = append(changed, rec.Key.Name)
		}
	}
	if !isFirst && len(changed) == 0 {
		return
	}
	l.index.Store(after.index)
	if isFirst {
		c.frozen.add(u.Name, l)
	}
	c.tellFrozen(u, changed)
}

func (fr *frozen) add(registryName string, l *layer) {
	all := map[string]*layer{registryName: l}
	if others := fr.layers.Load(); others != nil {
		maps.Copy(all, *others)
	}
	fr.layers.Store(&all)
}

// freezeName leaves the name's former record where it is, so that a lookup which has just found it is still frozen.
func (c *Cache) freezeName(u *upstream, l *layer, e *registry.Entry, after *floor) *frozenName {
	n := &frozenName{confirmed: e.Verified, since: c.now() - time.Since(time.UnixMilli(e.Verified))}
	n.rec.Store(e.Record.WithIndex(after.index))
	c.mem.extras.values.Hold(n.record())
	if former := l.find(u, e.Name).record(); former != nil {
		c.mem.extras.values.Release(former)
	} else {
		l.frozen.Add(1)
	}
	l.names.Store(u.normal(e.Name), n)
	return n
}

func (c *Cache) thaw(l *layer, n *frozenName, after *floor) {
	n.floor.Store(after)
	c.mem.extras.values.Release(n.rec.Swap(nil))
	l.frozen.Add(-1)
}

// covered yields the frozen names that a selector covers, with their records. l may be nil.
func (l *layer) covered(us *upstreams, u *upstream, s registry.Selector) iter.Seq2[*frozenName, *registry.Record] {
	return func(yield func(*frozenName, *registry.Record) bool) {
		switch {
		case !us.selects(s, u):
		case s.ByKey():
			n := l.find(u, s.Key.Name)
			if rec := n.record(); rec != nil {
				yield(n, rec)
			}
		default:
			for n, rec := range l.all {
				if us.covers(s, rec.Key, rec.Tags) && !yield(n, rec) {
					return
				}
			}
		}
	}
}

// mostFrozenNotices is how many names the caches of clients hear of one by one.
const mostFrozenNotices = 1000

// tellFrozen wakes the clients that follow these names. Leaves hear of a freeze in another way.
func (c *Cache) tellFrozen(u *upstream, names []string) {
	c.mem.changes.Add(1)
	isMany := len(names) > mostFrozenNotices || u.can.FoldCase // a client may have any spelling
	if isMany {
		c.notices.add(registry.Notice{Selector: registry.Selector{Key: registry.Key{Registry: u.Name}}, Mode: registry.ModeVerify})
	}
	told := make(map[string]bool, len(names))
	for _, name := range names {
		key := registry.Key{Registry: u.Name, Name: name}
		told[u.normal(name)] = true
		if c.subs.Notify(key); !isMany {
			c.notices.add(registry.Notice{Selector: registry.Selector{Key: key}, Mode: registry.ModeVerify})
		}
	}
	if u.can.FoldCase {
		c.subs.NotifyCovered(func(only map[string]bool, name string) bool {
			return (only == nil || only[u.Name]) && told[u.normal(name)]
		})
	}
	c.subs.NotifyList(u.Name)
}

// withFrozen adds the frozen names of a registry to the sorted ones that it lists, and includes them in the page.
func (c *Cache) withFrozen(u *upstream, names []string, page *registry.NamesPage) []string {
	l := c.frozen.layerOf(u.Name)
	if l == nil || u.Kind != registry.KindService {
		return names
	}
	page.Index = max(page.Index, l.index.Load())
	var added []string
	for _, rec := range l.all {
		if _, isListed := slices.BinarySearch(names, rec.Key.Name); !isListed {
			added = append(added, rec.Key.Name)
		}
	}
	if len(added) == 0 {
		return names
	}
	page.Frozen, added = true, append(added, names...)
	slices.Sort(added)
	return u.oneSpellingEach(added)
}

// A catchingUp is a time in which the cluster may have other frozen records than this node.
type catchingUp struct {
	done  chan struct{}
	until atomic.Int64 // the cache time up to which lookups wait; 0: none has come yet
}

// catchUpWait covers a few round trips, which are enough unless a snapshot has to come.
const catchUpWait = 500 * time.Millisecond

// FallBehind says that the cluster may have frozen or thawed names which this node has not. Until the result is called,
// answers about services are those of a node that is not synced. There must be one such call at a time.
func (c *Cache) FallBehind() (caughtUp func()) {
	behind := &catchingUp{done: make(chan struct{})}
	c.frozen.behind.Store(behind)
	return func() {
		c.frozen.behind.Store(nil)
		close(behind.done)
		c.mem.changes.Add(1)
	}
}

// awaitLayers reports whether the node is still behind after a short wait.
func (c *Cache) awaitLayers(ctx context.Context, until time.Duration) bool {
	behind := c.frozen.behind.Load()
	if behind == nil || !c.synced() {
		return false
	}
	behind.until.CompareAndSwap(0, int64(c.now()+catchUpWait))
	return !c.awaitDone(ctx, behind.done, min(until, time.Duration(behind.until.Load())))
}

// markRegistry is the registry of a mark. No registry's name has a slash.
const markRegistry = "/freeze"

// Mark logs and replicates a text as an invalidation that covers nothing, and returns its id for [Cache.Await]. So each
// node that is synced has heard of it, through [Options.Invalidated] and [MarkOf]. Earlier releases ignore it.
func (c *Cache) Mark(ctx context.Context, text string) (id string, err error) {
	inv := &registry.Invalidation{Mode: registry.ModeSoft, Selectors: []registry.Selector{{Key: registry.Key{Registry: markRegistry, Name: text}}}}
	_, err = c.invalidate(ctx, inv)
	return inv.ID(), err
}

// MarkOf returns the text of an invalidation from [Cache.Mark], or "".
func MarkOf(inv *registry.Invalidation) string {
	if len(inv.Selectors) == 1 && inv.Selectors[0].Key.Registry == markRegistry {
		return inv.Selectors[0].Key.Name
	}
	return ""
}

// ServiceBound returns the stale_if_error of a registry of services. For any other name, its error says what would be right.
func (c *Cache) ServiceBound(registryName string) (time.Duration, error) {
	us, names := c.ups.Load(), c.ServiceRegistries()
	switch u := us.byName[registryName]; {
	case slices.Contains(names, registryName):
		return u.policy.StaleIfError, nil
	case u != nil && u.merges() && u.Kind == registry.KindService:
		return 0, fmt.Errorf("%s is a merge; one of its parts [%s] expected", registryName, strings.Join(u.Of, ", "))
	case len(names) == 0:
		return 0, errors.New("only services have a history, and this node has no registry of that kind")
	case u != nil:
		return 0, fmt.Errorf("%s is of kind %s, and only services have a history; one of [%s] expected", registryName, u.Kind, strings.Join(names, ", "))
	}
	return 0, fmt.Errorf("there is no registry %q; one of [%s] expected", registryName, strings.Join(names, ", "))
}

// ServiceRegistries returns the names of the registries that have services of their own.
func (c *Cache) ServiceRegistries() (names []string) {
	for _, u := range c.ups.Load().all {
		if u.Kind == registry.KindService && !u.merges() {
			names = append(names, u.Name)
		}
	}
	return names
}

// Covers reports whether a selector covers a record, also through a merge or another spelling.
func (c *Cache) Covers(s registry.Selector, rec *registry.Record) bool {
	us := c.ups.Load()
	if u := us.byName[rec.Key.Registry]; u != nil && s.ByKey() && u.normal(s.Key.Name) == u.normal(rec.Key.Name) {
		s.Key.Name = rec.Key.Name
	}
	return us.covers(s, rec.Key, rec.Tags)
}

// Normal returns the spelling of a key that all its spellings have in common.
func (c *Cache) Normal(key registry.Key) registry.Key {
	if u := c.ups.Load().byName[key.Registry]; u != nil {
		key.Name = u.normal(key.Name)
	}
	return key
}

// Listed returns the normal spellings of the names in a scope that the registry's last list has, or nil without a list. It asks no registry.
func (c *Cache) Listed(scope registry.FreezeScope) map[string]bool {
	us, s := c.ups.Load(), scope.Selector()
	u := us.byName[scope.Registry]
	if u == nil || u.list.newest.Load() == nil {
		return nil
	}
	names := map[string]bool{}
	for _, name := range u.list.newest.Load().names {
		if us.covers(s, registry.Key{Registry: u.Name, Name: name}, nil) && u.covers(u.Kind, name) {
			names[u.normal(name)] = true
		}
	}
	return names
}

var errEndingsWait = errors.New("the disk is too slow to give the records that have just changed")

// Records calls visit for the records in a scope that would be served in an outage, each with the time at which the
// registry last confirmed it, and with the mode soft if the registry may have another one by now. It asks no
// registry. When it returns, [Options.Replaced] has heard of all records before these.
func (c *Cache) Records(scope registry.FreezeScope, visit func(*registry.Entry)) error {
	us, s := c.ups.Load(), scope.Selector()
	u, seen := us.byName[scope.Registry], map[string]bool{}
	if u == nil {
		return nil
	}
	add := func(key registry.Key, held *entry, stored *registry.Stored) {
		if key.Registry != u.Name || seen[key.Name] || !us.covers(s, key, nil) {
			return
		}
		e, mode := c.newest(u, key, held, stored)
		if e == nil {
			return
		}
		found := c.servable(u, e, mode)
		isFollowed := u.seesAll() || e.confirmedLive(c.now()) || c.now()-e.confirmedAt() <= u.policy.TTL
		if seen[key.Name] = true; !isFollowed || mode > registry.ModeNone {
			found.Mode = registry.ModeSoft
		}
		if found.Record != nil {
			visit(&found)
		}
	}
	c.order.Lock()
	d := c.endings.disk
	c.order.Unlock()
	var err error
	switch {
	case d == nil && c.disk != nil:
		return errClosed
	case s.ByKey() && !u.can.FoldCase:
		var stored *registry.Stored
		if add(s.Key, nil, nil); len(seen) == 0 && d != nil && d.store.Directory() != 0 {
			stored, err = d.store.Get(s.Key)
			add(s.Key, nil, stored)
		}
	default:
		// In this order, an entry that is evicted and written meanwhile is found at a later step.
		for key, e := range c.mem.records.All() {
			add(key, e, nil)
		}
		if d == nil || d.store.Directory() == 0 {
			break
		}
		c.order.Lock()
		queued := slices.AppendSeq(slices.Collect(maps.Values(d.pending)), maps.Values(d.writing))
		entries := make([]*entry, len(queued))
		for i, w := range queued {
			entries[i] = w.entry
		}
		c.order.Unlock()
		for i, w := range queued {
			add(w.key, entries[i], nil)
		}
		err = d.scanPages(u.Name, nil, func(page []*registry.Stored) error {
			for _, stored := range page {
				add(stored.Key, nil, stored)
			}
			return nil
		})
	}
	if err == nil && !c.endings.await(c.ctx, historyTimeout) {
		err = errEndingsWait
	}
	return err
}

// newest returns the entry of a key, and the mode of the invalidations that cover it. If only the
// disk knows of the key now, it takes what the caller has found before. Both may be nil.
func (c *Cache) newest(u *upstream, key registry.Key, held *entry, s *registry.Stored) (*entry, registry.Mode) {
	c.order.Lock()
	defer c.order.Unlock()
	e, isKnown := c.endings.heldLocked(key)
	if !isKnown {
		e = held
	}
	switch {
	case e.known():
		return e, c.modeOfLocked(e)
	case isKnown || s == nil || s.Record == nil:
		return nil, registry.ModeNone
	}
	mode, _ := c.disk.judgeStoredLocked(u, s, c.gens.Position())
	return c.disk.entryOfStored(u, s, mode), mode
}
