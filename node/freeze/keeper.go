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

	mu        sync.Mutex // protects the fields below
	state     state
	version   version // of state; without a text, that has changed since
	snapshots map[uint64]*snapshot
	sizes     map[uint64]int  // what each snapshot costs the cache
	stored    state           // what the store has got
	refused   error           // why the store has not got the rest; nil: it has
	layered   map[string]bool // the registries for which the cache has got a layer
	recent    []selectedEnd   // the last hard invalidations, which a freeze on its way may not consider
	caughtUp  func()          // nil: the node is not behind
	setbacks  int             // counts how often it has fallen behind
}

// New returns a keeper that must be opened before its cache is.
func New(o Options) *Keeper {
	k := &Keeper{Options: o, wake: make(chan struct{}, 1), adopting: make(chan struct{}, 1), fitting: make(chan struct{}, 1), state: newState(), stored: newState(),
		snapshots: map[uint64]*snapshot{}, sizes: map[uint64]int{}, layered: map[string]bool{}}
	k.ctx, k.stop = context.WithCancel(context.Background())
	k.members.init(k)
	k.parent.init(k)
	k.leaf.init(k)
	return k
}

// Open lays the freezes on the disk over the cache. The caller must close the keeper.
func (k *Keeper) Open(c Cache) {
	k.cache = c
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

// expire returns the time until the next freeze ends, or 0 if there is none.
func (k *Keeper) expire() (pause time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if slices.ContainsFunc(k.state.inOrder(), func(f registry.Freeze) bool { return !time.Now().Before(f.Until) }) {
		k.installLocked(k.state.clone())
	} else if k.refused != nil {
		k.storeLocked()
	}
	for _, f := range k.state.freezes {
		if left := max(time.Until(f.Until), time.Millisecond); pause == 0 || left < pause {
			pause = left
		}
	}
	return pause
}

func (k *Keeper) current() version {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.currentLocked()
}

func (k *Keeper) currentLocked() version {
	if k.version.text == nil {
		k.version = k.state.version()
	}
	return k.version
}

// adopt merges an encoded state into the node's, once it has all its snapshots. With replaces, the node
// keeps of its own state only what hard invalidations have taken out.
func (k *Keeper) adopt(text []byte, replaces bool, read func(id uint64) ([]byte, error)) error {
	theirs, err := parseState(text)
	if err != nil {
		return err
	}
	k.adopting <- struct{}{}
	defer func() { <-k.adopting }()
	mergedLocked := func() state {
		next := k.state.clone()
		if replaces {
			clear(next.freezes)
			maps.DeleteFunc(next.ends, func(_ registry.Selector, e end) bool { return e.Purged == 0 })
		}
		next.merge(theirs)
		next.prune(time.Now())
		return next
	}
	k.mu.Lock()
	lacking := slices.DeleteFunc(mergedLocked().inOrder(), func(f registry.Freeze) bool { return k.snapshots[f.ID] != nil })
	k.mu.Unlock()
	fetched := map[uint64]*snapshot{}
	for _, f := range lacking {
		if fetched[f.ID], err = k.fetch(&f, read); err != nil {
			return err
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	maps.Copy(k.snapshots, fetched)
	if next := mergedLocked(); !maps.Equal(next.ends, k.state.ends) || len(fetched) > 0 || len(next.freezes) != len(k.state.freezes) {
		k.installLocked(next)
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

// bytesOfName is about what the cache needs for a frozen name, apart from its record.
const bytesOfName = 500

// installLocked makes next the state, at the cost of the names that this may change.
func (k *Keeper) installLocked(next state) {
	next.prune(time.Now())
	k.layLocked(next, k.state.changesTo(next))
}

// layLocked makes next the state, and gives the cache the frozen records whose names begin with a prefix in lower case.
func (k *Keeper) layLocked(next state, prefix string) {
	before := k.state
	k.state = next
	k.state.prune(time.Now())
	for _, f := range before.inOrder() {
		if _, goesOn := next.freezes[f.ID]; !goesOn {
			k.noteFreeze(&f, false)
		}
	}
	maps.DeleteFunc(k.snapshots, func(id uint64, _ *snapshot) bool { return next.freezes[id].ID == 0 })
	maps.DeleteFunc(k.sizes, func(id uint64, _ int) bool { return next.freezes[id].ID == 0 || prefix == "" })
	ends, layers, thawed, size := next.index(), map[string][]*registry.Entry{}, map[registry.Selector]bool{}, 0
	for _, e := range k.recent {
		ends.add(e)
	}
	for of, e := range next.ends { // these may have been frozen before a restart
		if e.Command != 0 {
			k.layered[of.Key.Registry] = true
		}
	}
	for _, f := range next.inOrder() {
		_, isKnown := before.freezes[f.ID]
		if !isKnown {
			k.noteFreeze(&f, true)
		}
		k.layered[f.Registry], size = true, size+k.sizeLocked(f.ID)
		for _, e := range k.snapshots[f.ID].entries {
			if !strings.HasPrefix(strings.ToLower(e.Name), prefix) {
				continue
			}
			switch out := ends.find(k.cache, &f, e); {
			case out == nil:
				layers[f.Registry] = append(layers[f.Registry], e)
			case out.Keep == 0: // a recent one, of which other nodes must learn too
				next.addEnd(out.Of, end{Purged: out.Purged, Keep: f.Until.UnixMilli()})
			case isKnown && !before.ends[out.Of].takesOut(&f, e.Verified):
				thawed[out.Of] = true
			}
		}
	}
	k.storeLocked()
	for name := range k.layered {
		k.cache.Freeze(name, prefix, layers[name])
	}
	k.noteThawed(slices.Collect(maps.Keys(thawed)))
	k.cache.ChargeFrozen(size)
	k.version = version{}
	signal(k.wake)
}

// sizeLocked returns the memory that a snapshot needs.
func (k *Keeper) sizeLocked(id uint64) int {
	size, isKnown := k.sizes[id]
	if !isKnown {
		size = len(k.snapshots[id].packed)
		for _, e := range k.snapshots[id].entries {
			if size += bytesOfName; k.cache.Peek(e.Key) != e.Record {
				size += e.Record.Size()
			}
		}
		k.sizes[id] = size
	}
	return size
}

// excess says how much memory the freezes need if this node has too little, and is empty otherwise. The node holds them
// whole all the same. If it left names out, it would serve the damage that a confirmed command has undone everywhere else.
func (k *Keeper) excess() string {
	k.mu.Lock()
	defer k.mu.Unlock()
	size := 0
	for id := range k.state.freezes {
		size += k.sizeLocked(id)
	}
	if size <= k.cache.FrozenLimit() {
		return ""
	}
	return fmt.Sprintf(", and all freezes take %s here, which is too much for the cache.memory of %s", registry.Size(size>>10<<10), registry.Size(k.cache.MemoryLimit()))
}

// Refresh lays the freezes over the cache again, after its registries have changed.
func (k *Keeper) Refresh() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.cache != nil && len(k.state.freezes) > 0 {
		k.layLocked(k.state.clone(), "")
	}
}

// Freezes returns those that are in force, the uppermost first. Their counts lack the names that were taken out.
func (k *Keeper) Freezes() []registry.Freeze {
	k.mu.Lock()
	list, snapshots, ends := k.state.inOrder(), maps.Clone(k.snapshots), k.state.index()
	k.mu.Unlock()
	for i := range list {
		f := &list[i]
		f.Services, f.Healthy = 0, 0
		for _, e := range snapshots[f.ID].entries {
			if ends.find(k.cache, f, e) == nil {
				f.Services, f.Healthy = f.Services+1, f.Healthy+e.Record.Healthy()
			}
		}
	}
	return list
}

// inForce is Freezes with the counts of their beginnings, which costs nothing for each name.
func (k *Keeper) inForce() []registry.Freeze {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.state.inOrder()
}

const (
	recentFor  = 2 * time.Minute // longer than a freeze needs from its snapshot to the last member
	mostRecent = 4096
)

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
	e := end{Purged: at}
	for _, f := range k.state.freezes {
		if e.Keep = max(e.Keep, f.Until.UnixMilli()); isOwn { // It comes after the freeze, whatever the clocks say.
			e.Purged = max(e.Purged, f.At.UnixMilli())
		}
	}
	var thawed []registry.Selector
	for _, s := range selectors {
		for len(k.recent) >= mostRecent || len(k.recent) > 0 && time.Since(time.UnixMilli(k.recent[0].Purged)) > recentFor {
			k.recent = k.recent[1:]
		}
		k.recent = append(k.recent, selectedEnd{s, end{Purged: e.Purged}})
		if len(k.state.freezes) == 0 || !k.cache.Thaw(s, e.Purged) {
			continue
		}
		k.state.addEnd(s, e)
		k.storeEndLocked(s)
		k.version, thawed = version{}, append(thawed, s)
	}
	k.noteThawed(thawed)
	isEmptied := func(f registry.Freeze) bool {
		return slices.ContainsFunc(thawed, func(s registry.Selector) bool { return contains(s, f.FreezeScope) })
	}
	if slices.ContainsFunc(k.state.inOrder(), isEmptied) {
		k.installLocked(k.state.clone())
	}
}

func (k *Keeper) heardOf(mark string) {
	command, _ := strconv.ParseUint(mark, 10, 64) // nobody has the command 0
	k.mu.Lock()
	has := k.state.has(command)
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
