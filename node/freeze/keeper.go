package freeze

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/node/history"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/store"
)

// Cache is the cache over whose answers a freeze lies.
type Cache = *cache.Cache

// Options configure a Keeper.
type Options struct {
	Node      string
	Store     *store.Store     // nil: the node has no disk
	FormerDir string           // where release 0.8 has kept its freezes
	History   *history.History // nil on a leaf
	Members   Members          // nil on a leaf, and on a node that is alone
	Lease     Lease            // nil unless the node is a leaf
	Logger    *slog.Logger
	Audit     *audit.Log // may be nil
}

// A Keeper has the freezes of one node, and keeps its cache in step with them.
type Keeper struct {
	Options
	cache Cache
	wake  chan struct{} // of run
	ctx   context.Context
	stop  context.CancelFunc
	wg    sync.WaitGroup

	members members
	parent  parent
	leaf    leaf

	adopting chan struct{} // allows one new state from elsewhere at a time, so that a snapshot is fetched once
	fitting  chan struct{} // allows one command at a time to take memory, so that no two count on the same room

	mu       sync.Mutex // protects the fields below
	book     *book
	refused  error           // why the store lacks a part of the book; nil: it does not
	layered  map[string]bool // the registries for which the cache has got a layer
	caughtUp func()          // nil: the node is not behind
	setbacks int             // counts how often it has fallen behind
}

// New returns a keeper that must be opened before its cache is.
func New(o Options) *Keeper {
	k := &Keeper{Options: o, wake: make(chan struct{}, 1), adopting: make(chan struct{}, 1), fitting: make(chan struct{}, 1),
		book: newBook(), layered: map[string]bool{}}
	k.ctx, k.stop = context.WithCancel(context.Background())
	k.members.init(k)
	k.parent.init(k)
	k.leaf.init(k)
	return k
}

// Open lays the freezes on the disk over the cache. The caller must close the keeper.
func (k *Keeper) Open(c Cache) {
	k.cache = c
	k.book.cache = c
	if k.Store != nil {
		k.restore()
	}
	k.wg.Go(k.run)
	if k.Members != nil {
		k.fallBehind()
	}
}

// Follow begins to talk to the other members, if there are any.
func (k *Keeper) Follow() {
	if k.Members != nil {
		k.spawn(k.members.run)
	}
}

// Close ends the keeper's work. The connections of leaves must have ended.
func (k *Keeper) Close() {
	k.mu.Lock()
	k.stop()
	k.mu.Unlock()
	k.wg.Wait()
}

// spawn runs f beside the caller, unless the keeper is closed.
func (k *Keeper) spawn(f func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.ctx.Err() == nil {
		k.wg.Go(f)
	}
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default: // a wake-up is pending already
	}
}

// run ends freezes on time, and passes on each change. It passes on those of hard invalidations only once a
// second, since each node applies these itself.
func (k *Keeper) run() {
	for {
		var due <-chan time.Time
		if pause := k.expire(); pause > 0 {
			due = time.After(min(pause, time.Second)) // the machine may sleep, or its clock jump
		}
		k.parent.tell()
		signal(k.members.wake)
		select {
		case <-k.ctx.Done():
			return
		case <-k.wake:
		case <-due:
		}
	}
}

// expire returns how long no freeze will end, or 0 if there is none.
func (k *Keeper) expire() (pause time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.book.expire(time.Now())
	k.publishLocked()
	if len(k.book.freezes) == 0 {
		return 0
	}
	return max(time.Until(time.UnixMilli(k.book.firstUntil)), time.Millisecond)
}

func (k *Keeper) current() version {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.book.version
}

// adopt takes over the state of another node, once it has all the snapshots that it needs of it.
func (k *Keeper) adopt(theirs state, how adoption, read func(id uint64) ([]byte, error)) (err error) {
	k.adopting <- struct{}{}
	defer func() { <-k.adopting }()
	k.mu.Lock()
	lacking := slices.DeleteFunc(theirs.inOrder(), func(f registry.Freeze) bool { return !k.book.lacks(&f, how, time.Now()) })
	k.mu.Unlock()
	fetched := map[uint64]*snapshot{}
	for _, f := range lacking {
		if fetched[f.ID], err = k.fetch(&f, read); err != nil {
			return err
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	before := k.book.version
	if how == replacing {
		k.book.replace(theirs, fetched, time.Now())
	} else {
		k.book.merge(theirs, fetched, time.Now())
	}
	k.publishLocked()
	if k.book.version != before {
		signal(k.wake)
	}
	return nil
}

// fetch returns the snapshot of a freeze, whose binary form comes from read.
func (k *Keeper) fetch(f *registry.Freeze, read func(id uint64) ([]byte, error)) (s *snapshot, err error) {
	s = &snapshot{}
	if s.packed, err = read(f.ID); err == nil {
		s.entries, err = unpack(s.packed, f.Registry, k.share)
	}
	return s, err
}

// share returns the record in the cache's memory if that has the same content, since most names of a snapshot have not changed.
func (k *Keeper) share(rec *registry.Record) *registry.Record {
	if held := k.cache.Peek(rec.Key); held != nil && held.Hash() == rec.Hash() {
		return held
	}
	return rec
}

// publishLocked brings the store, the cache and the logs in step with the book.
func (k *Keeper) publishLocked() {
	p := &k.book.pending
	k.storeLocked()
	for registryName, names := range p.names {
		var records []*registry.Entry
		for name := range names {
			records = k.book.appendFrozen(records, registryName, registry.Selector{Key: registry.Key{Name: name}})
		}
		k.cache.Freeze(registryName, records, slices.Collect(maps.Keys(names)))
		k.layered[registryName] = true
	}
	k.cache.ChargeFrozen(k.book.size)
	for _, e := range p.events {
		k.noteFreeze(&e.Freeze, e.hasBegun)
	}
	k.noteThawed(p.thawed)
	clear(p.names)
	p.events = nil
	p.thawed = nil
}

// excess says how much memory the freezes need if this node has too little, and is empty otherwise. The node holds them
// whole all the same. If it left names out, it would serve the damage that a confirmed command has undone everywhere else.
func (k *Keeper) excess() string {
	k.mu.Lock()
	defer k.mu.Unlock()
	size := k.book.size
	if size <= k.cache.FrozenLimit() {
		return ""
	}
	return fmt.Sprintf(", and all freezes take %s here, which is too much for the cache.memory of %s", registry.Size(size>>10<<10), registry.Size(k.cache.MemoryLimit()))
}

// Refresh lays the freezes over the cache again, after its registries have changed.
func (k *Keeper) Refresh() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.cache == nil {
		return
	}
	k.book.reviewAll()
	k.publishLocked()
	for registryName := range k.layered {
		k.cache.FreezeOnly(registryName, k.book.appendFrozen(nil, registryName, registry.Selector{All: true}))
	}
}

// Freezes returns those that are in force, the uppermost first. Their counts lack the names that were taken out.
func (k *Keeper) Freezes() (list []registry.Freeze) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, h := range k.book.inOrder() {
		f := h.Freeze
		f.Services = h.services
		f.Healthy = h.healthy
		list = append(list, f)
	}
	return list
}

// inForce is Freezes with the counts of their beginnings.
func (k *Keeper) inForce() (list []registry.Freeze) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, h := range k.book.inOrder() {
		list = append(list, h.Freeze)
	}
	return list
}

// Invalidated implements cache.Options.Invalidated.
func (k *Keeper) Invalidated(inv *registry.Invalidation) {
	if mark := cache.MarkOf(inv); mark != "" && k.Members != nil {
		k.heardOf(mark)
	}
	if inv.Mode != registry.ModeHard || len(inv.Versions) > 0 || inv.Automatic { // These tell what the registry has, which may be the damage.
		return
	}
	var selectors []registry.Selector
	for _, s := range inv.Selectors {
		if s.Key.Registry == "" || k.cache.KindOf(s.Key.Registry) == registry.KindService {
			name := registry.Key{Registry: strings.Clone(s.Key.Registry), Name: strings.Clone(s.Key.Name)}
			selectors = append(selectors, registry.Selector{Key: name, Tag: strings.Clone(s.Tag), Prefix: strings.Clone(s.Prefix), All: s.All})
		}
	}
	if len(selectors) > 0 && k.History != nil {
		k.History.Purge(selectors)
	}
	switch {
	case len(selectors) == 0:
	case inv.At != 0:
		k.takeOut(selectors, inv.At, inv.Seq == 0)
	case k.Members != nil && len(k.inForce()) > 0:
		// One without a time stands for invalidations that the node has missed. Other nodes know what those have taken out.
		k.fallBehind()
		signal(k.members.wake)
	}
}

// takeOut applies a hard invalidation. What it takes out is on the disk as soon as the invalidation is.
func (k *Keeper) takeOut(selectors []registry.Selector, at int64, isOwn bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	before, hasTaken := len(k.book.freezes), false
	for _, s := range selectors {
		if k.book.purge(s, at, isOwn) {
			k.storeEndLocked(s)
			hasTaken = true
		}
	}
	if hasTaken {
		k.publishLocked()
	}
	if len(k.book.freezes) < before {
		signal(k.wake)
	}
}

func (k *Keeper) heardOf(mark string) {
	command, _ := strconv.ParseUint(mark, 10, 64) // nobody has the command 0
	k.mu.Lock()
	has := k.book.commands[command]
	k.mu.Unlock()
	if !has {
		k.fallBehind()
		signal(k.members.wake)
	}
	k.parent.tell() // before leaves get the mark
}

// fallBehind notes that the node may lack a command.
func (k *Keeper) fallBehind() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.setbacks++; k.caughtUp == nil {
		k.caughtUp = k.cache.FallBehind()
	}
}

// lag returns whether the node is behind, and a number for catchUp.
func (k *Keeper) lag() (setbacks int, isBehind bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.setbacks, k.caughtUp != nil
}

// catchUp notes that the node has all commands, unless it has fallen behind again since lag.
func (k *Keeper) catchUp(setbacks int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.caughtUp != nil && k.setbacks == setbacks {
		k.caughtUp()
		k.caughtUp = nil
		signal(k.wake)
	}
}

// IsBehind reports whether the cluster may have a freeze, or the end of one, that this node lacks.
func (k *Keeper) IsBehind() bool {
	_, isBehind := k.lag()
	return isBehind
}
