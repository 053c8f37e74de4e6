package cache

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/generation"
	"github.com/edgecache/edgecache/cache/internal/pins"
	"github.com/edgecache/edgecache/cache/internal/subscription"
	"github.com/edgecache/edgecache/internal/base/boottime"
	"github.com/edgecache/edgecache/internal/base/workers"
	shared "github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

// A Cache is one node's cache. It implements [registry.Engine] and
// [registry.Sink]. It owns the sources of its registries and closes those that
// have a Close method.
type Cache struct {
	core
	// What confirmations say before another member has confirmed an
	// invalidation: this node has logged it, or not yet.
	logged, unlogged *registry.Confirmation

	reloading sync.Mutex // held by Reload and Replace, and by Close at its end

	refresher *refresher
	disk      *disk // nil: no store
	peers     *peers
	entries   *entries
	fills     *fills
	watches   *watches
	lists     *lists
	fence     *fence
	loads     *loads
	sweeper   *sweeper

	records  *recordMode
	mirrors  *mirrors
	leaf     *leaf // it has no parent on a member
	asParent *parent
	// lookup is lookupAmong, or leaf.lookup.
	lookup lookupFunc

	confirmations confirmations
	cutOff        cutOff
	derived       *derivedTable
	walks         walks
	views         nameViews
}

// New returns a cache over the given registries. It starts nothing.
func New(o Options) (*Cache, error) {
	o = o.withDefaults()
	if err := o.Check(); err != nil {
		return nil, err
	}
	mem, err := newMemory()
	if err != nil {
		return nil, fmt.Errorf("memory tier: %w", err)
	}
	c := &Cache{core: core{opts: o, cluster: cmp.Or[Cluster](o.Members, o.Parent), clock: o.Clock, mem: mem, notices: newNotices(),
		flights: map[registry.Key]*flight{}},
		views: nameViews{clock: o.Clock, seen: map[nameView]nameState{}}}
	c.times.init()
	c.subs, c.notices.hidden = subscription.NewHub(c.isMirror), c.isMirror
	c.ctx, c.stop = context.WithCancel(context.Background())
	self, nobody := []string{o.Node}, []string{}
	c.logged = &registry.Confirmation{Members: 1, Confirmed: self, Fenced: nobody, Pending: nobody}
	c.unlogged = &registry.Confirmation{Members: 1, Confirmed: nobody, Fenced: nobody, Pending: self}
	c.makeParts()
	c.makeModes()
	c.gens = generation.NewTable(c.fence.journal.Position(), func(dst []byte, k registry.Key) []byte { return c.ups.Load().appendNormal(dst, k) })
	if c.derived, err = newDerivedTable(&c.core); err != nil {
		return nil, fmt.Errorf("memory tier: %w", err)
	}
	var all []*upstream
	for _, r := range withWarmParts(o.Registries) {
		all = append(all, c.newUpstream(r, o.Policy))
	}
	c.setRegistries(assemble(all), &o)
	return c, nil
}

// makeParts makes the parts and gives each one those that it calls. Some calls
// go from an earlier part to a later one, so they are set as functions at the
// end.
func (c *Cache) makeParts() {
	core, o := &c.core, &c.opts
	journal := o.Journal
	if journal == nil {
		journal = newMemoryJournal()
	}
	c.endings.core = core
	c.refresher = newRefresher(core)
	if o.Store != nil && o.Journal != nil {
		c.disk = newDisk(core, c.refresher, o.Store)
		c.ghosts = newGhosts(c.disk, journal.Position())
	}
	c.peers = newPeers(core, c.disk)
	c.entries = &entries{core: core, disk: c.disk}
	c.fills = &fills{core: core, disk: c.disk, peers: c.peers, entries: c.entries, refresher: c.refresher, workers: workers.New(&c.wg, c.ctx.Done()),
		forClient: shared.WithUse(c.ctx, func() bool { return true }), rechecking: shared.Recheck(c.ctx)}
	c.lists = &lists{core: core, fills: c.fills}
	c.watches = &watches{core: core, peers: c.peers, entries: c.entries, fills: c.fills, lists: c.lists, refresher: c.refresher, unsettled: make(chan struct{}, 1)}
	c.fence = &fence{core: core, journal: journal, disk: c.disk, peers: c.peers, entries: c.entries, fills: c.fills}
	c.loads = &loads{core: core, disk: c.disk, fills: c.fills, lists: c.lists}
	c.sweeper = &sweeper{core: core, disk: c.disk, fills: c.fills, lists: c.lists, watches: c.watches}

	c.refresher.fetch, c.refresher.asksOwner = c.fills.startFetch, c.peers.asksOwner
	c.fills.announce = c.watches.announce
	c.entries.tell = c.watches.withdrawLocked
	c.peers.log, c.peers.push = c.fence.log, c.pushChanged
}

// setRegistries makes us the current registries, and divides the memory between
// entries and derived answers. Once the cache is in use, it needs the order lock.
func (c *Cache) setRegistries(us *upstreams, o *Options) {
	derives := len(us.order) > 1 || len(us.order) != len(us.all)
	c.disk.dropAllKeptLocked() // the entries of a removed registry leave the disk without being queued
	c.mem.resize(o.Memory, o.NegativeShare, c.derived.enable(derives, o.Memory))
	c.ghosts.fitLocked()
	us.inherited = c.IsLeaf()
	c.ups.Store(us)
	c.disk.doubtBodies()
	c.mem.changes.Add(1)
}

// Open restores what the journal and the store kept, and starts the first load,
// the watches and the background refresh.
func (c *Cache) Open() error {
	if err := c.fence.journal.Generations(c.fence.restore); err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	c.wg.Go(func() { c.times.follow(c.ctx, boottime.Slept) })
	c.wg.Go(c.refresher.run)
	c.wg.Go(c.watches.endIdleWatches)
	c.wg.Go(c.watches.settle)
	if c.IsLeaf() {
		c.wg.Go(func() { c.leaf.renewLists(c.ctx) })
	} else if c.opts.Members != nil {
		c.wg.Go(c.peers.publishChanges)
		c.wg.Go(c.peers.takeSamples)
	}
	if c.disk != nil {
		c.disk.start()
		c.order.Lock()
		c.fence.sweepIfFullLocked() // the journal may have kept more than the tables hold
		if c.mirrors.bodies.Dir != "" {
			c.disk.spawnLocked(c.disk.sweepBodies)
		}
		if !c.IsLeaf() {
			c.disk.spawnLocked(c.mirrors.keepTraces)
		}
		if c.opts.Members != nil {
			c.disk.spawnLocked(c.mirrors.keepUnanswered)
		}
		c.order.Unlock()
		c.wg.Go(c.disk.backfill)
	}
	c.startFollowing(c.ups.Load().all)
	if c.mirrors.replicator != nil {
		c.wg.Go(c.mirrors.replicator.run)
	}
	c.startKeeping(c.ups.Load().all, true)
	c.loads.first()
	return nil
}

// startFollowing starts the watches that need no lookup to begin: those of
// whole registries, and those of name lists.
func (c *Cache) startFollowing(all []*upstream) {
	c.peers.announceRegistries()
	for _, u := range all {
		if u.merges() || !u.Watch {
			continue
		}
		if u.can.WatchAll {
			c.watches.need(u, allNames)
		}
		if u.can.WatchList {
			c.spawn(func() { c.lists.followList(u) })
		}
		if u.can.WatchList && c.opts.Members != nil {
			c.spawn(func() { c.lists.followPeer(u) })
		}
		if u.provesByWatch() && c.opts.Members != nil {
			c.spawn(func() { c.lists.followOwner(u) })
		}
	}
}

// startKeeping begins to keep the names that are to be warm, which at the start
// the first load fetches.
func (c *Cache) startKeeping(all []*upstream, start bool) {
	for _, u := range all {
		if u.warms() || u.sparesAll() {
			c.sweeper.start(u, start)
		}
	}
}

// Close ends all flights, watches and subscriptions, and waits for them. Then
// it writes to the store what is still queued, and closes the sources. From
// then on only hits are answered, and other lookups fail. The caller closes the
// store.
func (c *Cache) Close() error {
	c.order.Lock()
	again := c.closed
	c.closed = true
	if c.disk != nil {
		c.disk.open = false
	}
	c.order.Unlock()
	c.stop()
	c.wg.Wait()
	c.mirrors.bodies.Close()
	if c.disk != nil && !again {
		c.disk.close()
	}
	c.reloading.Lock()
	defer c.reloading.Unlock()
	c.subs.NotifyAll()
	var errs []error
	for _, u := range c.ups.Load().all {
		errs = append(errs, closeSource(u.Source))
	}
	return errors.Join(errs...)
}

// NextIndex returns an index above those of all answers so far, and below those of
// all that this node fetches later. It is for changes that the cache does not see,
// such as those of filters.
func (c *Cache) NextIndex() uint64 { return c.clock.Next(0) }

func closeSource(s registry.Source) error {
	if closer, ok := s.(interface{ Close() error }); ok {
		return closer.Close()
	}
	return nil
}

// A sourceMode has the steps of a miss that differ between sources. chooseMode picks one when an
// upstream is made, and lookups and flights call it without asking which it is.
//
// A found is returned by value, because a pointer that passes an interface would make each hit allocate.
type sourceMode interface {
	// lookup answers a lookup that was no hit. e is what memory holds, or nil, and v the verdict on it.
	lookup(ctx context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, now, until time.Duration) found
	// scan answers from e without counting that as a use, for a lookup that is one of many, see
	// Query.Aside. If ok is false, the lookup goes on like any other.
	scan(ctx context.Context, u *upstream, q *registry.Query, e *entry, v freshness.Verdict, now, until time.Duration) (f found, ok bool)

	// admitLocked prepares a new flight, or returns why it must not begin.
	admitLocked(ctx context.Context, f *flight, w wanted, held *entry) error
	// fetch returns the reply for a flight, and its position.
	fetch(ctx context.Context, f *flight, h holding) (reply, registry.Position)
	// store returns what the callers of the flight get. It calls fills.storeReply, now or later.
	store(ctx context.Context, f *flight, h holding, r reply, asOf registry.Position) outcome

	// askBeyondOwner fetches for a member that owns the key, or has no answer from the owner.
	askBeyondOwner(ctx context.Context, f *flight, h holding) (reply, registry.Position)
	// callAdapter makes one call of a member to the source.
	callAdapter(ctx context.Context, f *flight, have *registry.Record) (*registry.Record, error)
	// noteResult keeps the result of such a call for operators, and returns reply.firsthand for it.
	noteResult(f *flight, r reply) (firsthand bool)
}

// chooseMode gives a new upstream its mode, and the settings that follow from that.
func (c *Cache) chooseMode(u *upstream) {
	u.mode, u.list.load, u.refreshed = c.records, c.lists.runListLoad, true
	u.hasTTLs = !u.can.Exact
	u.scope = nameScope{patterns: [][]string{u.Services}, anyName: u.can.AnyKey, aside: u.Kind.Closed()}
	if u.parentSource != nil {
		u.scope.patterns, u.scope.aside = u.parentSource.Within, u.scope.aside || u.parentSource.Aside
	}
	fromParent := u.parentSource != nil && c.IsLeaf()
	switch {
	case u.can.Exact && fromParent:
		m := c.mirrors.newMode(u)
		m.route, m.grace = parentRoute{c.leaf}, travelTimeout
	case u.can.Exact:
		m := c.mirrors.newMode(u)
		m.route = memberRoute{c.mirrors, c.mirrors.replicator}
	case fromParent:
		u.mode, u.list.load = newLeafMode(c.leaf), c.leaf.loadList
		u.slowHint = ": the parent's answer is still on its way, and this leaf will keep it, so ask again"
	}
}

// makeModes makes the parts that hold the state of the modes, and connects a leaf to the others.
func (c *Cache) makeModes() {
	c.records = &recordMode{fills: c.fills, seemsDown: (*upstream).seemsDown, invalidate: c.invalidate}
	c.mirrors = newMirrors(c.fills, c.invalidate)
	c.leaf = &leaf{fills: c.fills, lists: c.lists, lookupAmong: c.lookupAmong, asking: map[registry.Key]*flight{}}
	c.asParent = &parent{fills: c.fills, lists: c.lists, sweeper: c.sweeper, mirrors: c.mirrors, leaf: c.leaf, pins: pins.New(maxQuestionTimeout)}
	c.lookup = c.lookupAmong
	if c.IsLeaf() {
		c.lookup, c.fence.onChangeLocked = c.leaf.lookup, c.leaf.expectPushLocked
	}
}

// memoryJournal numbers invalidations and keeps nothing. A node without a disk
// loses its entries when it restarts, so it need not remember what covered
// them.
type memoryJournal struct {
	origin, epoch uint64
	seq           atomic.Uint64
}

func newMemoryJournal() *memoryJournal {
	return &memoryJournal{origin: rand.Uint64(), epoch: rand.Uint64()}
}

func (j *memoryJournal) Append(_ context.Context, inv *registry.Invalidation, _ registry.Applied) error {
	inv.Origin, inv.Epoch, inv.Seq = j.origin, j.epoch, j.seq.Add(1)
	return nil
}

func (j *memoryJournal) Records(context.Context, []registry.Received) error { return nil }

func (j *memoryJournal) Generations(func(registry.Selector, registry.Mode, registry.Position)) error {
	return nil
}

func (j *memoryJournal) Forget([]registry.Selector, registry.Position) error { return nil }

func (j *memoryJournal) Position() registry.Position { return 1 }
