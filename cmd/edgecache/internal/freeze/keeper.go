package freeze

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/history"
	"github.com/edgecache/edgecache/registry"
)

// Cache is the cache over whose answers a freeze lies.
type Cache = *cache.Cache

// Options configure a Keeper.
type Options struct {
	Node    string
	FS      vfs.FS // nil: the node has no disk
	Dir     string
	History *history.History // nil on a leaf
	Members Members          // nil on a leaf, and on a node that is alone
	Logger  *slog.Logger
}

// A Keeper has the freezes of one node, and keeps its cache in step with them.
type Keeper struct {
	Options
	cache Cache
	disk  disk
	wake  chan struct{} // of run
	ctx   context.Context
	stop  context.CancelFunc
	wg    sync.WaitGroup

	members members
	parent  parent
	leaf    leaf

	adopting chan struct{} // allows one new state from elsewhere at a time, so that a snapshot is fetched once
	saving   sync.Mutex    // protects the files, and is taken before mu

	mu        sync.Mutex // protects the fields below
	state     state
	version   version // of state; without a text, that has changed since
	snapshots map[uint64]*snapshot
	onDisk    map[uint64]bool // the snapshots that were written
	savedAs   uint64          // the digest of the state on disk
	saved     chan struct{}   // closed after the next save
	charged   int
	layered   map[string]bool // the registries for which the cache has got a layer
	recent    []selectedEnd   // the last hard invalidations, which a freeze on its way may not consider
	caughtUp  func()          // nil: the node is not behind
	setbacks  int             // counts how often it has fallen behind
}

// New returns a keeper that must be opened before its cache is.
func New(o Options) *Keeper {
	k := &Keeper{Options: o, disk: disk{o.FS, o.Dir}, wake: make(chan struct{}, 1), adopting: make(chan struct{}, 1), state: newState(), snapshots: map[uint64]*snapshot{},
		onDisk: map[uint64]bool{}, saved: make(chan struct{}), layered: map[string]bool{}}
	k.ctx, k.stop = context.WithCancel(context.Background())
	k.members.init(k)
	k.parent.init(k)
	k.leaf.init(k)
	k.savedAs = k.state.version().Digest
	return k
}

// Open lays the freezes on the disk over the cache. The caller must close the keeper.
func (k *Keeper) Open(c Cache) {
	k.cache = c
	if err := k.restore(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		k.Logger.Error("freeze: the files cannot be read, so this node freezes only what other nodes tell it", "err", err)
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

func (k *Keeper) restore() error {
	text, err := k.disk.read(stateFile)
	if err != nil {
		return err
	}
	return k.adopt(text, false, func(id uint64) ([]byte, error) {
		k.mu.Lock()
		k.onDisk[id] = true
		k.mu.Unlock()
		packed, err := k.disk.read(snapshotFile(id))
		if err != nil {
			err = errors.New(err.Error()) // this one must exist
		}
		return packed, err
	})
}

// Close ends the keeper's work, and saves its state. The connections of leaves must have ended.
func (k *Keeper) Close() {
	k.mu.Lock()
	k.stop()
	k.mu.Unlock()
	k.wg.Wait()
	if k.cache != nil {
		_ = k.save() // run has logged a failing disk
	}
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

// run ends freezes on time, and saves and passes on each change.
func (k *Keeper) run() {
	failing := false
	for {
		var due <-chan time.Time
		pause, err := k.expire(), k.save()
		if err != nil && !failing {
			k.Logger.Error("freeze: the disk does not have the freezes, so a restart may forget them", "err", err)
		}
		if failing = err != nil; failing || pause > 0 {
			due = time.After(min(cmp.Or(pause, time.Second), time.Second)) // the machine may sleep, or its clock jump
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
		k.installLocked()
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

// save makes the disk have the state, and only its snapshots.
func (k *Keeper) save() (err error) {
	k.saving.Lock()
	defer k.saving.Unlock()
	k.mu.Lock()
	v, snapshots, onDisk, saved, isSame := k.currentLocked(), maps.Clone(k.snapshots), maps.Clone(k.onDisk), k.saved, k.savedAs == k.version.Digest
	k.saved = make(chan struct{})
	k.mu.Unlock()
	defer close(saved)
	if isSame {
		return nil
	}
	names, written := map[string]bool{stateFile: true}, map[uint64]bool{}
	for id, s := range snapshots {
		if names[snapshotFile(id)], written[id] = true, true; !onDisk[id] {
			err = errors.Join(err, k.disk.write(snapshotFile(id), s.packed))
		}
	}
	if err == nil {
		err = k.disk.write(stateFile, v.text)
	}
	if err != nil {
		return err
	}
	k.disk.keepOnly(names)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.savedAs, k.onDisk = v.Digest, written
	return nil
}

// adopt merges an encoded state into the node's, once it has all its snapshots. With replaces, the node
// keeps of its own state only what hard invalidations have taken out.
func (k *Keeper) adopt(text []byte, replaces bool, fetch func(id uint64) ([]byte, error)) error {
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
		s := &snapshot{}
		if s.packed, err = fetch(f.ID); err == nil {
			s.entries, err = unpack(s.packed, f.Registry, k.share)
		}
		if err != nil {
			return err
		}
		fetched[f.ID] = s
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	maps.Copy(k.snapshots, fetched)
	if next := mergedLocked(); !maps.Equal(next.ends, k.state.ends) || len(fetched) > 0 || len(next.freezes) != len(k.state.freezes) {
		k.state = next
		k.installLocked()
	}
	return nil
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

// installLocked gives the cache the records that the state leaves frozen.
func (k *Keeper) installLocked() {
	k.state.prune(time.Now())
	maps.DeleteFunc(k.snapshots, func(id uint64, _ *snapshot) bool { return k.state.freezes[id].ID == 0 })
	ends, layers, size := k.state.index(), map[string][]*registry.Entry{}, 0
	for _, e := range k.recent {
		ends.add(e)
	}
	for of, e := range k.state.ends { // these may have been frozen before a restart
		if e.Command != 0 {
			k.layered[of.Key.Registry] = true
		}
	}
	for _, f := range k.state.inOrder() {
		k.layered[f.Registry], size = true, size+len(k.snapshots[f.ID].packed)
		for _, e := range k.snapshots[f.ID].entries {
			if size += bytesOfName; k.cache.Peek(e.Key) != e.Record {
				size += e.Record.Size()
			}
			if out := ends.find(k.cache, &f, e); out == nil {
				layers[f.Registry] = append(layers[f.Registry], e)
			} else if out.Keep == 0 { // a recent one, of which other nodes must learn too
				k.state.addEnd(out.Of, end{Purged: out.Purged, Keep: f.Until.UnixMilli()})
			}
		}
	}
	for name := range k.layered {
		k.cache.Freeze(name, layers[name])
	}
	k.cache.Charge(size - k.charged)
	k.charged, k.version = size, version{}
	signal(k.wake)
}

// Refresh lays the freezes over the cache again, after its registries have changed.
func (k *Keeper) Refresh() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.cache != nil && len(k.state.freezes) > 0 {
		k.installLocked()
	}
}

// Freezes returns those that are in force, the newest first.
func (k *Keeper) Freezes() []registry.Freeze {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.state.inOrder()
}

const (
	recentFor  = 2 * time.Minute // longer than a freeze needs from its snapshot to the last member
	mostRecent = 4096
	saveWait   = 200 * time.Millisecond // of a hard invalidation, for a slow disk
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
	// One without a time stands for invalidations that the node has missed. Other nodes tell what those have taken out.
	if len(selectors) == 0 || inv.At == 0 {
		return
	}
	if saved := k.takeOut(selectors, inv.At, inv.Seq == 0); saved != nil {
		select {
		case <-saved:
		case <-time.After(saveWait):
		}
	}
}

// takeOut applies a hard invalidation. If that changes the state, the result is closed once the disk has it.
func (k *Keeper) takeOut(selectors []registry.Selector, at int64, isOwn bool) (saved <-chan struct{}) {
	k.mu.Lock()
	defer k.mu.Unlock()
	e := end{Purged: at}
	for _, f := range k.state.freezes {
		if e.Keep = max(e.Keep, f.Until.UnixMilli()); isOwn { // It comes after the freeze, whatever the clocks say.
			e.Purged = max(e.Purged, f.At.UnixMilli())
		}
	}
	for _, s := range selectors {
		for len(k.recent) >= mostRecent || len(k.recent) > 0 && time.Since(time.UnixMilli(k.recent[0].Purged)) > recentFor {
			k.recent = k.recent[1:]
		}
		k.recent = append(k.recent, selectedEnd{s, end{Purged: e.Purged}})
		if len(k.state.freezes) == 0 || !k.cache.Thaw(s, e.Purged) {
			continue
		}
		k.state.addEnd(s, e)
		k.version, saved = version{}, k.saved
		if slices.ContainsFunc(k.state.inOrder(), func(f registry.Freeze) bool { return contains(s, f.FreezeScope) }) {
			k.installLocked()
		}
		signal(k.wake)
	}
	return saved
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
