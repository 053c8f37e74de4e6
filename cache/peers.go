package cache

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cache/internal/generation"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// A member tells the others of the changes that it sees, applies theirs, and knows who owns each name.

// peers tell the other nodes what this one knows, and ask them. Without a
// cluster, this node owns every name and tells nobody.
type peers struct {
	*core
	disk  *disk // nil: no store
	alone bool  // no other node shares the work: there is no cluster, or this node is a leaf
	// log gives an invalidation that was applied on this node its id, and
	// returns once it is durable.
	log func(ctx context.Context, inv *registry.Invalidation, a registry.Applied, directory uint32) error
	// push sends the other nodes the records of keys that have changed.
	push func(keys []registry.Key)

	queued  chan struct{} // holds one value: changes is not empty
	sampler sampler

	// The order lock protects the fields below.
	history *generation.History
	changes []change          // the changes of which the other nodes have yet to be told
	untold  map[string]untold // by the names of registries
}

func newPeers(c *core, d *disk) *peers {
	return &peers{core: c, disk: d, queued: make(chan struct{}, 1), history: generation.NewHistory(), untold: map[string]untold{},
		alone: c.opts.Members == nil}
}

// owns reports whether this node owns a name, and so asks the registry for it
// and watches it. If a registry is watched as a whole, one node owns all its
// names. Every node owns what it has a whole copy of, and its own files.
func (ps *peers) owns(u *upstream, name string) bool {
	ownsAll := ps.alone || u.can.Replica || u.private()
	return ownsAll || ps.opts.Members.Owns(ps.ownedKey(u, name))
}

// asksOwner reports whether a fetch of a name goes to another node first. The
// breaker does not hold up such a fetch, since the owner may reach a registry
// that this node does not.
func (ps *peers) asksOwner(u *upstream, name string) bool {
	return !ps.owns(u, name) && ps.cluster.Synced()
}

func (ps *peers) ownedKey(u *upstream, name string) registry.Key {
	if u.can.WatchAll && u.Watch {
		name = allNames
	}
	return registry.Key{Registry: u.Name, Name: name}
}

// Receive applies the invalidations that peers sent, in that order. It returns
// a function that logs them, which returns once they are durable. Receive sets
// Applied in each element of list. An invalidation without selectors only takes
// a position.
func (c *Cache) Receive(list []registry.Received) (log func(ctx context.Context) error) {
	directories := make([]uint32, len(list))
	for i := range list {
		r := &list[i]
		if len(r.Inv.Selectors) == 0 {
			r.Applied = registry.Applied{Position: uint64(c.takePosition())}
			continue
		}
		r.Applied, directories[i] = c.fence.apply(r.Inv, originPeer)
	}
	return func(ctx context.Context) error {
		if slices.ContainsFunc(list, func(r registry.Received) bool { return r.Applied.KeyMode(r.Inv.Mode) == registry.ModeHard }) {
			c.endings.await(ctx, markTimeout)
		}
		err := c.fence.journal.Records(ctx, list)
		for i := range list {
			if r := &list[i]; len(r.Inv.Selectors) > 0 {
				c.fence.noteMarked(r.Inv, r.Applied, directories[i], err)
			}
		}
		return err
	}
}

// Hint applies an invalidation that the peer will send again. Only then is it
// logged.
func (c *Cache) Hint(inv *registry.Invalidation) { c.fence.apply(inv, originHint) }

// RaiseAll invalidates everything that was fetched so far, in place of
// invalidations that are lost. It returns what the journal must keep of that.
func (c *Cache) RaiseAll(m registry.Mode) registry.Applied {
	return c.Apply(&registry.Invalidation{Mode: m, Selectors: []registry.Selector{{All: true}}, By: "lost invalidations"})
}

// Before notes which invalidations were logged before the restart.
func (c *Cache) Before(list []registry.EpochState) {
	c.order.Lock()
	defer c.order.Unlock()
	for _, e := range list {
		c.peers.history.Restore(e)
	}
}

// DropEpochs stops asking whether the senders of copies have these epochs, unless this
// node has applied a record from Start on. The caller has passed a record that stands
// for them to [Cache.Before].
func (c *Cache) DropEpochs(list []registry.EpochState) {
	c.order.Lock()
	defer c.order.Unlock()
	c.peers.history.Drop(list)
}

// A change is one that a watch or a list of names saw in a registry. The other
// nodes are told of it by an invalidation.
type change struct {
	key      registry.Key
	position registry.Position // the position that the change took
	revision registry.Revision // the revision that was seen; zero: the name is gone, or its revision is not known
	mode     registry.Mode     // of the invalidation that tells of it
}

const (
	// maxBatch bounds the changes in one invalidation.
	maxBatch = 256
	// maxChanges bounds the changes that wait, for example because the disk
	// hangs. If there are more, they become one change for each registry.
	maxChanges = 65536
)

// queueChangeLocked queues a change of which the other nodes are to be told.
func (ps *peers) queueChangeLocked(key registry.Key, position registry.Position, seen registry.Revision) {
	if !ps.alone && !ps.withholdLocked(key, seen) {
		ps.tellLocked(key, position, seen)
	}
}

func (ps *peers) tellLocked(key registry.Key, position registry.Position, seen registry.Revision) {
	ps.history.Reserve(position)
	if len(ps.changes) >= maxChanges {
		ps.gatherChangesLocked()
	}
	ps.changes = append(ps.changes, change{key: key, position: position, revision: seen, mode: registry.ModeSoft})
	select {
	case ps.queued <- struct{}{}:
	default: // a wake-up is pending already
	}
}

// noteModeLocked sets the mode of the change that has just taken its position,
// if that was queued.
func (ps *peers) noteModeLocked(m registry.Mode) {
	if n := len(ps.changes); n > 0 && ps.changes[n-1].position == ps.gens.Position() {
		ps.changes[n-1].mode = m
	}
}

// maxAnnounced bounds the names of which the other nodes are told when a watch
// begins. The nodes shorten the freshness of the rest, see [Cache.NoteWatchLeases].
const maxAnnounced = 16384

// isNewsLocked reports whether the other nodes must be told what a watch says
// of a name, although that changes nothing in held, the entry that this node
// has. There are three cases: this node has no entry, a fetch found the change
// before the watch did, or the watch has just begun and cannot know what
// changed before. Without a cluster, the same question is about the entry that
// this node may have on disk.
func (ps *peers) isNewsLocked(w *watch, held *entry) bool {
	if w == nil || ps.cluster == nil && (ps.disk == nil || held != nil) {
		return false
	}
	if w.synced.Load() > 0 && held == nil {
		return true
	}
	// After an outage, several members poll at once. If each told of all names, it would outdate the others' polls.
	tellsOfAll := w.synced.Load() == 0 && !w.up.polled
	if tellsOfAll && ps.cluster != nil && w.announced < maxAnnounced {
		w.announced++
		return true
	}
	return held != nil && held.flags.And(^uint32(unannounced))&unannounced != 0
}

// foreignChange reports whether an invalidation is a change that a peer saw in a
// registry which only has the name of u: its own file, or one with another
// fingerprint. If u is not watched, such a change still serves as a hint, unless
// it would delete the entry. u may be nil.
func (ps *peers) foreignChange(u *upstream, inv *registry.Invalidation) bool {
	if inv.Versions == nil || u == nil || !u.watched() && inv.Mode < registry.ModeHard {
		return false
	}
	return ps.differsAtOrigin(u, inv)
}

func (ps *peers) differsAtOrigin(u *upstream, inv *registry.Invalidation) bool {
	return u.private() || ps.table().Differs(uint64(inv.EpochID().Origin), u.Name, u.fingerprint)
}

// tellable returns the selectors of a peer's invalidation of which clients may hear.
// A peer with other credentials sees changes of names that this node must not know.
func (ps *peers) tellable(us *upstreams, inv *registry.Invalidation) []registry.Selector {
	if inv.Versions == nil {
		return inv.Selectors
	}
	return slices.DeleteFunc(slices.Clone(inv.Selectors), func(s registry.Selector) bool {
		u := us.byName[s.Key.Registry]
		if u == nil || !s.ByKey() || !ps.differsAtOrigin(u, inv) {
			return u == nil
		}
		held := ps.mem.peek(s.Key)
		return held == nil || held.rec == nil
	})
}

// gatherChangesLocked replaces the changes that wait by one change for each of
// their registries, at the position of the first.
func (ps *peers) gatherChangesLocked() {
	first := ps.changes[0].position
	gathered := map[registry.Position]bool{}
	registries := map[string]bool{}
	for _, change := range ps.changes {
		gathered[change.position] = change.position != first
		registries[change.key.Registry] = true
	}
	ps.history.Release(func(p registry.Position) bool { return gathered[p] })
	ps.changes = nil
	for _, name := range slices.Sorted(maps.Keys(registries)) {
		ps.changes = append(ps.changes, change{key: registry.Key{Registry: name}, position: first, mode: registry.ModeSoft})
	}
}

// publishChanges logs changes and sends them to the other nodes, many at once,
// until the cache closes. After each batch it sends the records that changed.
func (ps *peers) publishChanges() {
	for {
		select {
		case <-ps.queued:
		case <-ps.ctx.Done():
			return
		}
		for {
			ps.order.Lock()
			n := 0
			for n < min(len(ps.changes), maxBatch) && ps.changes[n].mode == ps.changes[0].mode { // an invalidation has one mode
				n++
			}
			list := ps.changes[:n:n]
			if ps.changes = ps.changes[n:]; len(ps.changes) == 0 {
				ps.changes = nil
			}
			ps.order.Unlock()
			if n == 0 {
				break
			}
			ps.publishBatch(list)
		}
	}
}

func (ps *peers) publishBatch(list []change) {
	inv := &registry.Invalidation{Mode: list[0].mode, At: time.Now().UnixMilli()}
	var keys []registry.Key
	for _, change := range list {
		if change.key.Name != "" {
			keys = append(keys, change.key)
		}
		inv.Selectors = append(inv.Selectors, registry.Selector{Key: change.key})
		inv.Versions = append(inv.Versions, change.revision)
	}
	// The changes were applied when they were queued, and their entries are
	// written with the new position. So the journal has nothing to keep but the
	// invalidation, unless a crash could bring a deleted record back.
	applied := registry.Applied{Position: uint64(list[0].position)}
	if inv.Mode == registry.ModeVerify {
		applied.Keys, applied.Deleted = keys, true
	}
	err := ps.log(ps.ctx, inv, applied, 0)
	if ps.ctx.Err() != nil {
		return
	}
	ps.order.Lock()
	for _, change := range list {
		ps.history.SetID(change.position, inv)
	}
	ps.order.Unlock()
	ps.cluster.Publish(inv, err == nil)
	ps.push(keys)
}

// A node keeps the changes that it sees to itself while no other member would use
// them. But a member may come back, or get the same fingerprint by a reload, and end its
// own watch before that has seen them. So they are told when a member next asks for a
// watch lease. Only that request shows that the member would not take them for foreign.

// untold has the newest revision of each name of one registry whose change was not
// told. If there are too many, it has only allNames.
type untold map[string]registry.Revision

// watchesAlone reports whether no other member gains from this node's watches of
// a registry: each has another fingerprint and watches for itself, or lacks the
// registry. A change that they were told of would only make their entries stale.
func (ps *peers) watchesAlone(registryName string) bool {
	g := ps.table().Registry(registryName)
	return g.Apart() && g.Own.Watches
}

// withholdLocked keeps a change for later, and reports whether it did. It ends the
// name's watch lease, so that whoever relies on that asks again.
func (ps *peers) withholdLocked(key registry.Key, seen registry.Revision) bool {
	if !ps.watchesAlone(key.Registry) {
		return false
	}
	u := ps.ups.Load().byName[key.Registry]
	if u == nil {
		return true
	}
	names := ps.untold[u.Name]
	switch _, all := names[allNames]; {
	case all:
	case names == nil:
		ps.untold[u.Name] = untold{key.Name: seen}
	case len(names) == maxAnnounced:
		ps.untold[u.Name] = untold{allNames: {}}
	default:
		names[key.Name] = seen
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if n := u.needs.byName[u.watchedName(key.Name)]; n != nil {
		u.needs.revoke(n, max(ps.now(), 1))
	}
	return true
}

// tellUntold queues the changes of a registry that were kept for later.
func (ps *peers) tellUntold(u *upstream) {
	ps.order.Lock()
	defer ps.order.Unlock()
	names := ps.untold[u.Name]
	delete(ps.untold, u.Name)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		ps.tellLocked(registry.Key{Registry: u.Name, Name: name}, ps.gens.Next(), names[name])
	}
}

// table returns who does what in the cluster. It is nil without one.
func (ps *peers) table() *ownership.Table {
	if ps.alone {
		return nil
	}
	return ps.opts.Members.Ownership()
}

// announceRegistries tells the other nodes which registries this one has, and
// what it can do for them.
func (ps *peers) announceRegistries() {
	if ps.alone {
		return
	}
	ps.opts.Members.Announce(func(a *ownership.Announcement) {
		a.Registries = nil
		if ps.disk != nil && ps.disk.replicator != nil {
			a.Size = ps.disk.replicator.size
		}
		for _, u := range ps.ups.Load().all {
			if !u.merges() {
				a.Registries = append(a.Registries, ps.capabilityOf(u))
			}
		}
	})
}

// capabilityOf returns what this node announces about a registry.
func (ps *peers) capabilityOf(u *upstream) ownership.Capability {
	d := ownership.Capability{Name: u.Name, Fingerprint: u.fingerprint, Trouble: u.unreached(), Watches: u.watched(), Whole: u.watched() && u.can.WatchAll}
	d.Reaches, d.Replicated = d.Trouble == "", u.isReplicated()
	u.mu.Lock()
	defer u.mu.Unlock()
	d.Term = ps.termLocked(u)
	if n := u.needs.byName[allNames]; n != nil && n.unableAt != 0 && ps.now()-n.unableAt >= followWithin/2 {
		d.Watches = false
		if d.Reaches {
			_, d.Trouble = u.watches[allNames].progress(ps.now())
		}
	}
	return d
}

// ownerReaches reports whether a fetch of a name goes to another node, which says
// that it reaches the registry. Then this node's breaker means nothing to a lookup.
func (ps *peers) ownerReaches(u *upstream, name string) bool {
	w, ok := ps.table().Registry(u.Name).Owner(ps.ownedKey(u, name).Name)
	return ok && w.Reaches && ps.asksOwner(u, name)
}

// Fingerprint returns what is the same on nodes that can stand in for each other
// for a registry, or "" if there is no such registry.
func (c *Cache) Fingerprint(registryName string) string {
	if u := c.ups.Load().byName[registryName]; u != nil {
		return u.fingerprint
	}
	return ""
}

// ownerName returns the name of the node that owns a name. It returns "" outside of
// a cluster, and if no member stands in for the others.
func (ps *peers) ownerName(u *upstream, name string) string {
	if u.can.Replica || u.private() {
		return ""
	}
	if w, ok := ps.table().Registry(u.Name).Owner(ps.ownedKey(u, name).Name); ok {
		return w.Node
	}
	return ""
}

// authorOf says who made an invalidation. Its binary form has only the id of the
// node, so of a peer's invalidation, only that peer knows the client or feed.
func (ps *peers) authorOf(inv *registry.Invalidation, from origin) *registry.Author {
	if from < originPeer {
		return &registry.Author{Node: ps.opts.Node, Cause: inv.By}
	}
	a := &registry.Author{ID: registry.NodeID(inv.Origin).String()}
	if len(inv.Versions) > 0 {
		a.Cause = "a change in the registry"
	}
	for _, m := range ps.table().Members() {
		if m.ID == inv.Origin {
			a.Node = m.Node
		}
	}
	return a
}

// pollsAtOwner reports whether the source is polled, and another member watches it or is about to.
func (ps *peers) pollsAtOwner(u *upstream) bool {
	if !u.polled || !u.watched() || ps.owns(u, allNames) {
		return false
	}
	return u.ownersWatch.lease.Load() != nil || !u.unfollowed(allNames)
}

// isJoining reports whether the source is polled, and this member has just started. It takes itself
// for the owner until it is synced, and would download the registry in vain.
func (ps *peers) isJoining(u *upstream) bool {
	return u.polled && !ps.alone && ps.now() < firstSyncWithin
}

// awaitOwner waits until such a member knows the owner, and reports whether that is another one.
func (ps *peers) awaitOwner(ctx context.Context, u *upstream, name string) bool {
	if ps.isJoining(u) && !ps.asksOwner(u, name) && ps.awaitFirstSync(ctx) {
		_ = retry.Sleep(ctx, leastLookPause) // announcements follow the sync; the caller notices the end too
	}
	return ps.asksOwner(u, name)
}

// sameWatchWithin is how far two replies may differ on when one watch began.
const sameWatchWithin = 500 * time.Millisecond

// watchedAlike returns the registry of a request or reply, or nil unless this node
// watches it and has the same fingerprint.
func (ps *peers) watchedAlike(name, fingerprint string) *upstream {
	u := ps.ups.Load().byName[name]
	if u == nil || !u.watched() || u.fingerprint != fingerprint || u.private() {
		return nil
	}
	return u
}

// termLocked returns the term of the watch leases that this node grants for a registry. Terms
// grow, also across restarts. The lock is u.mu.
func (ps *peers) termLocked(u *upstream) uint64 {
	if u.needs.term == 0 && u.watched() {
		u.needs.term = ps.clock.Next(0)
	}
	return u.needs.term
}

// pushChanged sends the other nodes the records that have changed. Only fresh
// entries are sent. An entry is not fresh if an invalidation came while the
// watch waited for the change, so such entries are fetched first.
func (c *Cache) pushChanged(keys []registry.Key) {
	var fresh, doubted []registry.Ask
	var flights []*flight
	for _, key := range keys {
		u, e := c.ups.Load().byName[key.Registry], c.mem.peek(key)
		if u == nil || u.merges() || e == nil {
			continue
		}
		a := registry.Ask{Key: key, Source: u.fingerprint}
		if c.updateMark(u, e); e.mode() == registry.ModeNone {
			fresh = append(fresh, a)
			continue
		}
		if c.peers.pollsAtOwner(u) {
			continue
		}
		f, _, _ := c.fills.join(c.ctx, u, key.Name, wanted{direct: true, seen: e})
		doubted, flights = append(doubted, a), append(flights, f)
	}
	c.opts.Members.Push(fresh)
	for i, f := range flights {
		c.wg.Go(func() {
			defer c.fills.leave(f)
			if c.awaitDone(c.ctx, f.done, c.now()+f.up.fillBudget()) {
				c.opts.Members.Push(doubted[i : i+1])
			}
		})
	}
}

const (
	// sampleAfter is the time after which every synced node must have an
	// invalidation.
	sampleAfter = 5 * time.Second
	sampleEvery = time.Second
	sampleFor   = 500 * time.Millisecond // how long a peer may take to answer
	// sampleSlack is how much too great the age in a peer's answer may be. The
	// time on the way is an upper bound, and the peer's clock may run faster.
	sampleSlack = 200 * time.Millisecond
)

// A sampler checks the guarantees of invalidations on the running cluster. Some
// time after an invalidation it asks all peers for the name, and reports those
// that call an older answer fresh. It compares ages alone, and so does not
// depend on the positions that it checks. The idea is that of Polaris (Meta,
// Cache made consistent, 2022).
type sampler struct {
	mu     sync.Mutex // protects the field below
	sample *sample    // the next one to take; nil: none
}

// A sample is a name, and the cache time at which it was invalidated.
type sample struct {
	key registry.Key
	at  time.Duration
}

// noteSample makes a name of an invalidation the next sample, unless one waits
// already.
func (ps *peers) noteSample(inv *registry.Invalidation, at time.Duration) {
	ps.sampler.mu.Lock()
	defer ps.sampler.mu.Unlock()
	if ps.sampler.sample != nil {
		return
	}
	for _, s := range inv.Selectors {
		if !s.ByKey() {
			continue
		}
		for _, u := range ps.ups.Load().all {
			if !u.merges() && u.Kind != registry.KindResponse && (s.Key.Registry == "" || s.Key.Registry == u.Name) {
				ps.sampler.sample = &sample{registry.Key{Registry: u.Name, Name: s.Key.Name}, at}
				return
			}
		}
	}
}

// takeSamples takes the samples when they are due, until the cache closes.
func (ps *peers) takeSamples() {
	for retry.Sleep(ps.ctx, sampleEvery) == nil {
		ps.sampler.mu.Lock()
		s := ps.sampler.sample
		if s != nil && ps.now()-s.at >= sampleAfter {
			ps.sampler.sample = nil
		} else {
			s = nil
		}
		ps.sampler.mu.Unlock()
		if s != nil {
			ps.takeSample(s)
		}
	}
}

func (ps *peers) takeSample(s *sample) {
	u := ps.ups.Load().byName[s.key.Registry]
	if u == nil || !ps.cluster.Synced() {
		return
	}
	ctx, cancel := context.WithTimeout(ps.ctx, sampleFor)
	defer cancel()
	copies := ps.opts.Members.Copies(ctx, registry.Ask{Key: s.key, Source: u.fingerprint, Younger: -1, Any: true})
	since := ps.now() - s.at // a fresh answer must be younger than this
	for _, peer := range copies {
		switch {
		case !peer.Fresh:
		case peer.Age > since+sampleSlack:
			ps.stats.violated.Add(1)
			ps.opts.Logger.Error("a peer calls an answer fresh that is older than an invalidation",
				"peer", peer.Name, "service", s.key.String(), "age", peer.Age, "invalidated", since)
		default:
			ps.stats.verified.Add(1)
		}
	}
}
