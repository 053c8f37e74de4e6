package cache

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cache/internal/generation"
	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// A fence applies invalidations. It makes sure that no answer that was fetched
// before an invalidation is served as if it had been fetched after it. It gives
// each invalidation its position, raises the generations, and has the
// invalidation logged. Before the tables of generations forget one, the fence
// marks the entries that it covers.
type fence struct {
	*core
	recent  generation.Recent
	journal Journal
	disk    *disk // nil: no store
	peers   *peers
	entries *entries
	fills   *fills
	// onChangeLocked hears of each key for which a watch has seen a change. It may be nil.
	onChangeLocked func(key registry.Key)

	sweeping bool // a sweep of the generations is under way; the order lock protects this field
}

// An origin says where an invalidation comes from, and so whether it is logged.
type origin uint8

const (
	originNone origin = iota // it is neither logged nor sent to other nodes
	originSelf               // this node: it gets its id when it is logged
	originPeer               // a peer: it has its id, and is logged
	originHint               // a peer that sends it again to be logged
)

// apply applies inv. If inv is going to be logged, its marks count as missing
// on disk until noteMarked is called. directory is the store's directory at
// that time.
func (f *fence) apply(inv *registry.Invalidation, from origin) (a registry.Applied, directory uint32) {
	f.order.Lock()
	us := f.ups.Load()
	position := f.gens.Next()
	a.Position = uint64(position)
	f.recent.Add(position, inv, f.now())
	if f.cluster != nil && from == originSelf {
		f.peers.history.Reserve(position)
	} else if from >= originPeer {
		f.peers.history.Add(position, inv)
	}
	a.Deleted = from != originHint && f.peers.tellsOfDeletions(us, inv)
	for i, s := range inv.Selectors {
		if from >= originPeer && f.peers.foreignChange(us.byName[s.Key.Registry], inv) {
			continue
		}
		for _, u := range us.all {
			if u.provesByWatch() && us.selects(s, u) {
				u.ownersWatch.noteInvalidation(s, len(inv.Versions) > 0, position)
			}
		}
		if i < len(inv.Versions) && inv.Mode == registry.ModeSoft && f.confirmVersionLocked(us, s, inv.Versions[i], position) {
			continue
		}
		if inv.Mode == registry.ModeHard {
			f.endings.noteHardLocked(us, s, inv.Automatic)
		}
		if a.Deleted && s.ByKey() {
			f.deleteLocked(us, s, inv.At, &a)
		} else {
			f.raiseLocked(us, s, inv.Mode, &a)
		}
		if f.onChangeLocked != nil && len(inv.Versions) > 0 {
			f.onChangeLocked(s.Key)
		}
		if len(inv.Versions) == 0 { // each spelling has a watch of its own
			f.raiseSpellingsLocked(us, s, inv.Mode, &a)
		}
		for _, u := range us.all {
			if us.selects(s, u) {
				u.list.noteInvalidation(position, inv.Mode)
				u.invalidations.note(position, f.now())
				f.disk.noteInvalidation(u, inv.Mode)
			}
		}
	}
	logged := from == originSelf || from == originPeer
	if f.disk != nil && logged && len(a.Keys) > 0 {
		directory = f.disk.store.Directory()
		f.disk.marks.appendingLocked(position)
	}
	f.sweepIfFullLocked()
	overfull := f.sweeping && f.gens.Overfull()
	f.mem.changes.Add(1)
	f.order.Unlock()
	f.stats.invalidations.Add(1)
	if overfull {
		f.forgetEarly()
	}
	told := inv.Selectors
	if from >= originPeer {
		told = f.peers.tellable(us, inv)
	}
	if MarkOf(inv) == "" {
		f.notifyFollowers(us, inv, told, f.peers.authorOf(inv, from))
	}
	if f.opts.Invalidated != nil {
		f.opts.Invalidated(inv)
	}
	return a, directory
}

// raiseLocked raises the generation of one selector to a.Position, and adds to
// a what the journal must keep of that.
func (f *fence) raiseLocked(us *upstreams, s registry.Selector, m registry.Mode, a *registry.Applied) {
	if s.ByKey() {
		f.raiseKeyLocked(us, s, m, a)
	} else {
		f.raiseWideLocked(us, s, m, a)
	}
}

// raiseKeyLocked invalidates one name: in one registry, in the parts of a
// merge, or in all registries.
func (f *fence) raiseKeyLocked(us *upstreams, s registry.Selector, m registry.Mode, a *registry.Applied) {
	for _, u := range us.all {
		if u.merges() || !us.selects(s, u) {
			continue
		}
		key := registry.Key{Registry: u.Name, Name: strings.Clone(s.Key.Name)}
		f.gens.RaiseKey(key, m, a.PositionTaken())
		f.fills.voidLocked(key)
		u.warm.noteChanged(key.Name)
		u.notePurgeLocked(s, m)
		e := f.mem.peek(key)
		if e != nil {
			e.raise(m)
			e.endBackoff(m)
		}
		if e.record() == nil && u.awaitsNewName(key.Name) {
			u.warm.urgent.add(key.Name)
		} else if m == registry.ModeHard {
			f.refetchLocked(u, e)
		}
		if f.disk != nil {
			f.disk.raiseLocked(key, m)
		}
		a.Keys = append(a.Keys, key)
	}
}

// raiseWideLocked raises the generation of a tag, a prefix, a registry or
// everything. Each entry is compared with it when the entry is next looked up.
// The tags of a record that is being fetched are not known yet, so a tag voids
// all flights in its registry.
func (f *fence) raiseWideLocked(us *upstreams, s registry.Selector, m registry.Mode, a *registry.Applied) {
	merge := us.byName[s.Key.Registry]
	if merge != nil && merge.merges() {
		for _, part := range merge.parts {
			narrowed := s
			narrowed.Key.Registry = part.Name
			f.raiseWideLocked(us, narrowed, m, a)
		}
		return
	}
	a.Wide = append(a.Wide, s)
	f.gens.RaiseWide(s, m, a.PositionTaken())
	f.fills.voidWhereLocked(func(key registry.Key) bool {
		if arriving := f.flights[key].receiving; arriving != nil {
			return us.covers(s, key, arriving.entry.rec.Tags)
		}
		inRegistry := s.Key.Registry == "" || s.Key.Registry == key.Registry
		return mayGetTag(key.Name, s.Tag) && inRegistry || us.covers(s, key, nil)
	})
	for _, u := range us.all {
		if s.Key.Registry == "" || s.Key.Registry == u.Name {
			f.raiseRespelledLocked(u, s, m, a)
			u.newestWide.Store(max(u.newestWide.Load(), a.PositionTaken()))
			if s.Tag == "" && s.Prefix == "" {
				u.newestWhole.Store(max(u.newestWhole.Load(), a.PositionTaken()))
			}
			u.notePurgeLocked(s, m)
			if m == registry.ModeHard {
				u.invalidations.needed = true
				f.refetchWarmLocked(us, u, s)
			}
		}
	}
}

// confirmVersionLocked handles an invalidation that another node sent because
// its watch saw a name at the revision seen. If this node holds that revision,
// the entry stays fresh, and confirmVersionLocked returns true.
func (f *fence) confirmVersionLocked(us *upstreams, s registry.Selector, seen registry.Revision, position registry.Position) bool {
	u := us.byName[s.Key.Registry]
	oneEntry := s.ByKey() && u != nil && !u.merges()
	if !oneEntry || seen == (registry.Revision{}) {
		return false
	}
	held := f.mem.peek(s.Key)
	if holdsSeen := held != nil && held.rec != nil && held.rec.Revision == seen; !holdsSeen {
		return false
	}
	if u.reshaped(held) || f.flights[s.Key] != nil || f.modeOfLocked(held) > registry.ModeNone {
		return false
	}
	f.gens.RaiseKey(held.key, registry.ModeSoft, position)
	n := held.clone()
	n.asOf = position
	f.entries.replaceLocked(held, n)
	return true
}

// notifyFollowers wakes the clients that follow a name which inv covers. The caches
// of clients hear of the selectors in told.
func (f *fence) notifyFollowers(us *upstreams, inv *registry.Invalidation, told []registry.Selector, by *registry.Author) {
	for _, s := range told {
		f.notices.add(registry.Notice{Selector: s, Mode: inv.Mode, By: by})
		if len(inv.Versions) == 0 {
			f.noticeSpellings(us, s, inv.Mode)
		}
	}
	f.subs.NotifyCovered(func(parts map[string]bool, name string) bool {
		for _, s := range inv.Selectors {
			// The tags of a name are not known here, so a tag wakes everybody.
			direct := s.Tag != "" || s.Covers(registry.Key{Registry: s.Key.Registry, Name: name}, nil)
			matches := direct || len(inv.Versions) == 0 && us.coversSpelling(s, name)
			if matches && (parts == nil || us.within(s.Key.Registry, parts)) {
				return true
			}
		}
		return false
	})
	f.subs.NotifyPrefixes(func(yield func(registry.Key) bool) {
		for _, s := range inv.Selectors {
			if f.isMirror(s.Key.Registry) { // each write would walk through all entries
				continue
			}
			for e := range f.mem.covered(us, s) {
				if !yield(e.key) {
					return
				}
			}
		}
	})
}

// appendTimeout bounds how long an invalidation waits for the journal.
const appendTimeout = time.Minute

// log has the journal make an applied invalidation durable.
func (f *fence) log(ctx context.Context, inv *registry.Invalidation, a registry.Applied, directory uint32) error {
	ctx, cancel := context.WithTimeout(ctx, appendTimeout)
	defer cancel()
	if a.KeyMode(inv.Mode) == registry.ModeHard {
		f.endings.await(ctx, markTimeout)
	}
	err := f.journal.Append(ctx, inv, a)
	f.noteMarked(inv, a, directory, err)
	return err
}

// noteMarked notes that an append to the journal has ended with err, and so
// whether the disk has the marks.
func (f *fence) noteMarked(inv *registry.Invalidation, a registry.Applied, directory uint32, err error) {
	if f.disk == nil || len(a.Keys) == 0 {
		return
	}
	f.order.Lock()
	f.disk.marks.appendedLocked(a, a.KeyMode(inv.Mode), directory, err)
	f.order.Unlock()
	if err != nil {
		f.disk.wakeWriter()
	}
}

// restore raises a generation that was logged before the restart.
func (f *fence) restore(s registry.Selector, m registry.Mode, position registry.Position) {
	f.order.Lock()
	defer f.order.Unlock()
	f.gens.AdvanceTo(position)
	f.raiseLocked(f.ups.Load(), s, m, &registry.Applied{Position: uint64(position)})
}

// covering returns the newest of the strictest invalidations that cover an
// entry, or nil.
func (f *fence) covering(e *entry) *registry.Covering {
	mode, us := e.mode(), f.ups.Load()
	if mode == registry.ModeNone {
		return nil
	}
	f.order.Lock()
	newest, known := f.recent.Newest(mode, e.asOf, func(s registry.Selector) bool { return us.covers(s, e.key, tagsOf(e.rec)) })
	f.order.Unlock()
	out := &registry.Covering{Mode: mode.String()}
	if known {
		out.ID, out.Selector, out.Change = newest.ID(), selectorText(newest.Selector), newest.Change
		out.At = new(f.times.wall(newest.At).UTC())
	}
	return out
}

func selectorText(s registry.Selector) string {
	switch {
	case s.ByKey():
		return "name " + s.Key.Name
	case s.Tag != "":
		return "tag " + shownTag(s.Tag)
	case s.Prefix != "":
		return prefixText(s.Prefix)
	case s.Key.Registry != "":
		return "registry " + s.Key.Registry
	}
	return "everything"
}

// sweepPause is how long a sweep waits after it failed to mark the entries on
// disk.
const sweepPause = 10 * time.Second

// sweepIfFullLocked starts a sweep if there are too many tag and prefix
// generations, unless a sweep is under way.
func (f *fence) sweepIfFullLocked() {
	if f.sweeping || f.closed || !f.gens.Full() {
		return
	}
	f.sweeping = true
	if f.disk == nil {
		f.wg.Go(f.sweepGenerations)
	} else {
		f.disk.spawnLocked(f.sweepGenerations)
	}
}

// sweepGenerations forgets the older half of the tag and prefix generations.
// Before that, it marks the entries in memory and on disk that these cover.
func (f *fence) sweepGenerations() {
	f.order.Lock()
	upTo := f.gens.Median()
	old := f.gens.CopyWide(upTo)
	f.order.Unlock()
	f.markMemory()
	err := f.markDisk(old)
	if err == nil {
		f.order.Lock()
		f.gens.ForgetWide(upTo)
		f.order.Unlock()
		if err := f.journal.Forget(old.WideSelectors(), upTo); err != nil {
			f.opts.Logger.Warn("old invalidations not deleted from disk", "err", err)
		}
	} else {
		f.opts.Logger.Warn("entries on disk not marked as invalidated", "err", err)
		_ = retry.Sleep(f.ctx, sweepPause)
	}
	f.order.Lock()
	f.sweeping = false
	f.sweepIfFullLocked()
	f.order.Unlock()
}

// forgetEarly makes room in the tables while a sweep waits for the disk. It
// cannot mark the entries on disk, so all of them from before count as covered.
// The journal keeps the forgotten generations for the next restart.
func (f *fence) forgetEarly() {
	f.order.Lock()
	upTo := f.gens.Median()
	f.order.Unlock()
	f.markMemory()
	f.order.Lock()
	f.gens.ForgetWideUnmarked(upTo)
	f.order.Unlock()
}

// markMemory marks all entries in memory, and those that wait to be written,
// with the generations so far.
func (f *fence) markMemory() {
	for e := range f.mem.all() {
		f.order.Lock()
		if held := f.mem.peek(e.key); held != nil { // it may have been replaced
			held.raise(f.modeOfLocked(held))
		}
		f.order.Unlock()
	}
	if f.disk != nil {
		f.order.Lock()
		f.disk.markWaitingLocked()
		f.order.Unlock()
	}
}

// markDisk marks the entries on disk that old generations of tags and prefixes
// cover. The tables may have forgotten these meanwhile. The entries in memory
// must have been marked before, so that later writes include the marks.
func (f *fence) markDisk(old *generation.Table) error {
	if f.disk == nil {
		return nil
	}
	f.disk.awaitBatch(f.ctx)
	directory := f.disk.store.Directory()
	for _, u := range f.ups.Load().all {
		if u.merges() || directory == 0 {
			continue
		}
		if err := f.markRegistry(u.Name, old); err != nil {
			if f.disk.store.Directory() != directory {
				return nil // a fresh directory has no entries from before
			}
			return err
		}
	}
	return f.ctx.Err()
}

type markGroup struct {
	mode     registry.Mode
	position registry.Position
}

func (f *fence) markRegistry(name string, old *generation.Table) error {
	return f.disk.scanPages(name, nil, func(page []*registry.Stored) error {
		groups := map[markGroup][]registry.Key{}
		for _, s := range page {
			marks := old.WideGeneration(s.Key, tagsOf(s.Record))
			for m := registry.ModeSoft; m <= registry.ModeHard; m++ {
				if marks[m] > s.AsOf() {
					groups[markGroup{m, marks[m]}] = append(groups[markGroup{m, marks[m]}], s.Key)
				}
			}
		}
		for g, keys := range groups {
			if err := f.disk.store.Mark(keys, g.mode, g.position); err != nil {
				return err
			}
		}
		return nil
	})
}

// An absence lives only in memory, because clients can invent names. But the deletion of a record
// must outlast restarts and evictions, and reach the nodes that are away. So the member that ends a
// record logs an invalidation, and each node treats the name as after a hard one: no earlier record
// comes back from memory, disk, a peer or a parent.
//
// The invalidation itself is a change with the mode verify. A node that has missed hard invalidations
// which no journal keeps any more must drop all its entries, and a registry that deletes many names
// would bring that about for each node that is away for long.

// deleteLocked applies a member's word that it has seen a name deleted at a time in Unix ms. After a
// partition that word comes late, and an outage must not take a name that was created again. The
// clocks only spare such a record, which counts as invalidated all the same.
func (f *fence) deleteLocked(us *upstreams, s registry.Selector, at int64, a *registry.Applied) {
	held := f.mem.peek(s.Key)
	before := f.heldAnswerLocked(us.byName[s.Key.Registry], held)
	f.endings.noteDeletedLocked(s.Key, at)
	f.raiseKeyLocked(us, s, registry.ModeHard, a)
	deletion := precedence.Answer{State: precedence.Absent, Via: precedence.Notice, AsOf: a.PositionTaken(), Confirmed: f.now() - time.Since(time.UnixMilli(at))}
	if verdict, _ := precedence.Decide(before, deletion); verdict == precedence.Keep && at != 0 {
		n := held.clone()
		n.asOf = a.PositionTaken()
		n.mark.Store(uint32(max(before.Mode, registry.ModeVerify)))
		f.entries.replaceLocked(held, n)
	}
}

// noteDeletionLocked makes a deletion of the change that has just taken its position.
func (ps *peers) noteDeletionLocked(key registry.Key) {
	if ps.alone {
		return
	}
	ps.endings.noteDeletedLocked(key, 0)
	ps.noteModeLocked(registry.ModeVerify)
	ps.gens.RaiseKey(key, registry.ModeHard, ps.gens.Position())
	if held := ps.mem.peek(key); held.record() != nil {
		held.raise(registry.ModeHard)
	}
}

// tellsOfDeletions reports whether an invalidation is a member's word of names that this node's
// registries have deleted. Word of another registry with the same name is at most a hint.
func (ps *peers) tellsOfDeletions(us *upstreams, inv *registry.Invalidation) bool {
	if len(inv.Versions) == 0 || inv.Mode != registry.ModeVerify {
		return false
	}
	return !slices.ContainsFunc(inv.Selectors, func(s registry.Selector) bool {
		u := us.byName[s.Key.Registry]
		return u != nil && ps.differsAtOrigin(u, inv) && !ps.foreignChange(u, inv)
	})
}

// A hard invalidation ends the copy that an outage would be served from, and each write causes
// one. So the cache gets a new copy at once, without waiting for a lookup.

// justRead is how long after a lookup of a value the report of an earlier change may still arrive.
const justRead = time.Second

// refetchLocked has an entry fetched again that a hard invalidation covers. e may be nil.
func (f *fence) refetchLocked(u *upstream, e *entry) {
	if now := f.now(); e != nil && u.wantsCopy(e, now) {
		f.fills.refresher.advanceLocked(e, now+leastPause, now)
	}
}

// refetchWarmLocked does so for the names of the option warm that a wide selector covers. The sweeper
// finds those that come from the list. Finding the other entries would take a walk through all of them.
func (f *fence) refetchWarmLocked(us *upstreams, u *upstream, s registry.Selector) {
	if u.parentSource != nil || u.warmsList() { // a registry's rate is not to be spent on spare copies at each invalidation
		u.warm.lookSoon()
	}
	for name := range u.warm.names {
		if e := f.mem.peek(registry.Key{Registry: u.Name, Name: name}); e != nil && us.covers(s, e.key, tagsOf(e.rec)) {
			f.refetchLocked(u, e)
		}
	}
}

// Some answers are old when they come, and may be older than an invalidation.
// The fetch of such an answer began when the registry confirmed it, not when the
// source was asked. So the cache must know which invalidations came after a given
// time.

// A timeline has the invalidations of a registry in their order. The order lock
// protects it.
type timeline struct {
	stretches []stretch
	copy      ownCopy
	needed    bool   // after a restart, an answer may have to be judged by it
	changes   uint64 // rises with each change
}

// A stretch stands for one invalidation, or for several in a row.
type stretch struct {
	first       registry.Position // of the first of them
	began, last time.Duration     // cache times of the first and of the last of them
}

// An ownCopy is the newest state that a source's copy of the whole registry is
// known to have reached. When the source has read that copy from its disk, it has
// only the wall clock to tell how old it is. That may have been set meanwhile, so
// it does not decide what came first.
type ownCopy struct {
	stamp     int64 // when the source says that it asked, in Unix ms; 0: nothing is known
	confirmed time.Duration
	asOf      registry.Position
}

// maxStretches bounds a timeline. What is older becomes less exact, and counts
// as later than it was.
const maxStretches = 64

func (t *timeline) note(position registry.Position, now time.Duration) {
	n := len(t.stretches)
	if n > 0 && t.stretches[n-1].first == position { // another selector of the same invalidation
		return
	}
	if n >= maxStretches {
		t.join(now)
	}
	t.stretches = append(t.stretches, stretch{position, now, now})
	t.changes++
}

// join makes one of the two neighbours that are shortest for their age.
func (t *timeline) join(now time.Duration) {
	s, at, smallest := t.stretches, 0, math.Inf(1)
	for i := range len(s) - 1 {
		if share := float64(s[i+1].last-s[i].began) / float64(now-s[i+1].last+time.Millisecond); share < smallest {
			at, smallest = i, share
		}
	}
	s[at].last = s[at+1].last
	t.stretches = slices.Delete(s, at+1, at+2)
}

// asOf returns the position of what a registry said at a cache time, or newest
// if no invalidation came after that.
func (t *timeline) asOf(at time.Duration, newest registry.Position) registry.Position {
	for _, s := range t.stretches {
		if s.last >= at {
			return min(s.first-1, newest)
		}
	}
	return newest
}

// firstAfter returns the cache time of the first stretch after a position, or 0.
func (t *timeline) firstAfter(position registry.Position) time.Duration {
	for _, s := range t.stretches {
		if s.first > position {
			return s.began
		}
	}
	return 0
}

// newest returns the cache time of the newest invalidation, or 0.
func (t *timeline) newest() time.Duration {
	if len(t.stretches) == 0 {
		return 0
	}
	return t.stretches[len(t.stretches)-1].last
}

func (t *timeline) clone() timeline {
	n := *t
	n.stretches = slices.Clone(t.stretches)
	return n
}

// text returns the form on disk of a timeline that has all invalidations up to a
// position. Times are Unix ms, and those of invalidations are rounded up.
func (t *timeline) text(upTo registry.Position, m moment) string {
	b := fmt.Appendf(nil, "%d %d %d %d", upTo, t.copy.stamp, m.ms(t.copy.confirmed), t.copy.asOf)
	for _, s := range t.stretches {
		b = fmt.Appendf(b, "\n%d %d %d", s.first, m.ms(s.began), m.ms(s.last)+2)
	}
	return string(b)
}

// parseTimeline reads what text wrote. Of anything else, it returns an empty
// timeline.
func parseTimeline(text string, m moment) (t timeline, upTo registry.Position) {
	lines := strings.Split(text, "\n")
	var began, last int64
	if _, err := fmt.Sscanf(lines[0], "%d %d %d %d", &upTo, &t.copy.stamp, &last, &t.copy.asOf); err != nil {
		return timeline{}, 0
	}
	t.needed, t.copy.confirmed = true, m.at(last)
	for _, line := range lines[1:] {
		var first registry.Position
		if _, err := fmt.Sscanf(line, "%d %d %d", &first, &began, &last); err != nil || first == 0 {
			return timeline{}, 0
		}
		t.stretches = append(t.stretches, stretch{first, m.at(began), m.at(last)})
	}
	return t, upTo
}
