package freeze

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// A refusal matches [registry.ErrBadFreeze], and has only its own text.
type refusal string

func (r refusal) Error() string      { return string(r) }
func (refusal) Is(target error) bool { return target == registry.ErrBadFreeze }

func refuse(format string, args ...any) error { return refusal(fmt.Sprintf(format, args...)) }

// MinuteLayout is how texts name a minute, and how the command line takes one.
const MinuteLayout = "2006-01-02T15:04Z07:00"

// check completes a scope without a registry if there is only one, and returns that registry's stale_if_error.
func (k *Keeper) check(scope *registry.FreezeScope) (time.Duration, error) {
	if k.History == nil {
		return 0, refuse("this node is a leaf, which has no history and follows the freezes of the members: ask a member")
	}
	if scope.Prefix != "" && scope.Service != "" {
		return 0, refuse("a prefix or a service expected, and not both")
	}
	if all := k.cache.ServiceRegistries(); scope.Registry == "" && len(all) == 1 {
		scope.Registry = all[0]
	} else if scope.Registry == "" && len(all) > 1 {
		return 0, refuse("the registry is missing; one of [%s] expected", strings.Join(all, ", "))
	}
	bound, err := k.cache.ServiceBound(scope.Registry)
	if err != nil {
		return 0, refusal(err.Error())
	}
	return bound, nil
}

// ServiceHistory returns what this member has seen of a registry or a service.
func (k *Keeper) ServiceHistory(scope registry.FreezeScope) (h registry.ServiceHistory, err error) {
	if _, err := k.check(&scope); err != nil {
		return h, err
	}
	scope.Registry, scope.Service = strings.Clone(scope.Registry), strings.Clone(scope.Service)
	since, isOn := k.History.Since()
	if !isOn {
		return h, refuse("the history is off; history.keep turns it on")
	}
	h = registry.ServiceHistory{Registry: scope.Registry, Service: scope.Service, Since: since, Freezes: []registry.Freeze{}}
	for _, f := range k.Freezes() {
		if f.Registry == scope.Registry && (scope.Service == "" || contains(f.Selector(), scope)) {
			h.Freezes = append(h.Freezes, f)
		}
	}
	err = k.History.Describe(&h)
	isSeen := func(m registry.HistoryMinute) bool { return m.Changed > 0 || m.Healthy > 0 }
	if err == nil && scope.Service != "" && !slices.ContainsFunc(h.Minutes, isSeen) {
		if frozen, _, _ := k.frozenIn(scope); len(frozen) == 0 && len(k.cache.Listed(scope)) == 0 {
			err = refuse("this member has no history of %s; edgecache list shows the names", scope)
		}
	}
	return h, err
}

// Freeze builds a snapshot, and has all nodes serve it. If ctx ends after the snapshot is built, the
// freeze holds, and the report says who has yet to follow.
func (k *Keeper) Freeze(ctx context.Context, r registry.FreezeRequest) (report registry.FreezeReport, err error) {
	bound, err := k.check(&r.FreezeScope)
	mayShorten := r.For == 0 && !r.Force && !r.Extend
	r.At, r.For = r.At.Truncate(time.Minute), cmp.Or(r.For, registry.DefaultFreeze)
	switch {
	case err != nil:
		return report, err
	case r.For < time.Second || r.For > registry.LongestFreeze:
		return report, refuse("a freeze of %s: 1s to %s expected", r.For, registry.LongestFreeze)
	case r.Extend && !r.At.IsZero():
		return report, refuse("a freeze that is extended keeps its time; no time expected")
	case r.At.After(time.Now()):
		return report, refuse("%s is still to come; an earlier time expected, or none for now", r.At.UTC().Format(MinuteLayout))
	}
	entries, err := k.choose(ctx, &r, &report)
	if ctx.Err() != nil { // the snapshot may lack the parts of other members
		err = refuse("nothing is frozen, because the time ran out while the snapshot was built; a longer timeout expected")
	}
	if err != nil {
		return report, err
	}
	report.Missing = k.missing(r.FreezeScope, entries)
	k.fitting <- struct{}{}
	fitted := sync.OnceFunc(func() { <-k.fitting })
	defer fitted()
	if entries = k.fitMemory(&report, &r, entries); len(entries) == 0 && report.Unfitting > 0 {
		return report, refuse("no service of %s fits into the cache.memory of %s, which all freezes share; more memory expected, or narrower freezes", r.FreezeScope, registry.Size(k.cache.MemoryLimit()))
	}
	if mayShorten {
		entries, report.Note = fit(&r, entries, bound)
	}
	f, err := k.describe(&r, entries, bound)
	if err != nil {
		return report, err
	}
	report.Freeze = &f
	k.compare(&report, r.FreezeScope, entries, false)
	if r.DryRun {
		report.Done = true
		return report, nil
	}
	id := k.commit(&r, &f, &snapshot{entries, pack(entries)})
	fitted()
	err = k.confirm(ctx, id, r.Wait, &report)
	return report, err
}

// choose returns the records of a snapshot. Without a time, names that are frozen keep their records, because the
// registry's may be the damage.
func (k *Keeper) choose(ctx context.Context, r *registry.FreezeRequest, report *registry.FreezeReport) ([]*registry.Entry, error) {
	if !r.At.IsZero() {
		return k.gather(ctx, r.FreezeScope, r.At, report)
	}
	frozen, at, until := k.frozenIn(r.FreezeScope)
	switch {
	case r.Extend && len(frozen) == 0:
		return nil, refuse("nothing is frozen in %s, so there is nothing to extend; --at begins a new freeze", r.FreezeScope)
	case r.Extend:
		r.At, r.For = at, max(r.For, time.Until(until))
		return frozen, nil
	}
	current, err := k.gather(ctx, r.FreezeScope, r.At, report)
	return k.firstOfEach(append(frozen, current...)), err
}

// frozenIn returns copies of the records that are frozen in a scope, and the latest times of their freezes.
func (k *Keeper) frozenIn(scope registry.FreezeScope) (entries []*registry.Entry, at, until time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, r := range k.book.covered(scope.Selector()) {
		if r.Registry == scope.Registry && !r.isOut {
			entries = append(entries, new(*r.Entry))
			at = later(at, r.of.At)
			until = later(until, r.of.Until)
		}
	}
	return k.firstOfEach(entries), at, until
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// describe returns the freeze of a snapshot without its id, or why there must be none.
func (k *Keeper) describe(r *registry.FreezeRequest, entries []*registry.Entry, bound time.Duration) (registry.Freeze, error) {
	now := time.Now().UTC()
	f := registry.Freeze{FreezeScope: r.FreezeScope, At: cmp.Or(r.At, now).UTC(), Until: now.Add(r.For).Truncate(time.Millisecond), Services: len(entries), By: r.By}
	oldest := f.At.UnixMilli()
	for _, e := range entries {
		e.Verified = min(e.Verified, f.At.UnixMilli()) // another member's clock may be ahead
		oldest, f.Healthy = min(oldest, e.Verified), f.Healthy+e.Record.Healthy()
	}
	f.Oldest = time.UnixMilli(oldest).UTC()
	switch age := now.Sub(f.Oldest).Round(time.Second); {
	case len(entries) == 0:
		return f, refuse("no member had a service in %s at %s; edgecache history shows what there is", r.FreezeScope, f.At.Format(MinuteLayout))
	case age+r.For > bound && !r.Force:
		return f, refuse("the oldest record has the age %s, so a freeze of %s outlasts the stale_if_error of %s; a shorter time expected, or --force", age, r.For, bound)
	}
	return f, nil
}

// own returns this member's records and deletions at a time. If its history does not reach back so far, it returns its beginning.
func (k *Keeper) own(scope registry.FreezeScope, at time.Time) (entries []*registry.Entry, since time.Time, err error) {
	entries, ok, err := k.History.At(scope, at)
	if ok || err != nil {
		return entries, since, err
	}
	since, isOn := k.History.Since()
	if !isOn {
		return nil, since, refuse("the history is off, so a freeze can only be of now; history.keep turns it on")
	}
	return nil, since, nil
}

// gatherWithin is how long a snapshot waits for a member beyond the time that this member has needed itself.
const gatherWithin = 5 * time.Second

// gather returns for each name the newest record that any member had at a time. It reports the members that have not answered.
func (k *Keeper) gather(ctx context.Context, scope registry.FreezeScope, at time.Time, report *registry.FreezeReport) ([]*registry.Entry, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	asked, replies := request{Step: stepHistory, Scope: scope, At: at, Deletions: true, Fingerprint: k.cache.Fingerprint(scope.Registry)}, make(chan []reply, 1)
	go func() {
		replies <- each(k.peers(), func(p ownership.Peer) (answer, error) { return k.members.call(ctx, workWithin, p, asked) })
	}()
	began := time.Now()
	own, since, err := k.own(scope, at)
	timeout := time.AfterFunc(gatherWithin+10*time.Since(began), cancel)
	defer timeout.Stop()
	lists, reaches := [][]*registry.Entry{own}, err == nil && since.IsZero()
	for _, got := range <-replies {
		var theirs []*registry.Entry
		if got.err == nil {
			theirs, got.err = unpackPart(got.data, scope.Registry, k.share)
		}
		switch {
		case got.err != nil:
			report.Unheard = append(report.Unheard, got.peer.Name)
			k.Logger.Info("freeze: the snapshot lacks the history of a member", "member", got.peer.Name, "err", got.err)
		case got.Since.IsZero():
			lists, reaches = append(lists, theirs), true
		case err != nil || got.Since.Before(since):
			since, err = got.Since, nil
		}
	}
	switch {
	case reaches:
		return k.newest(lists...), nil
	case err != nil:
		return nil, err
	}
	return nil, refuse("the history begins at %s; that minute or a later one expected, or no time for now", since.UTC().Format(MinuteLayout))
}

func (k *Keeper) peers() []ownership.Peer {
	if k.Members == nil {
		return nil
	}
	return k.Members.Peers()
}

// Unfreeze ends all freezes within a scope, and takes its names out of wider ones. It does so
// also if this member knows of none, since another may.
func (k *Keeper) Unfreeze(ctx context.Context, r registry.FreezeRequest) (report registry.FreezeReport, err error) {
	if _, err := k.check(&r.FreezeScope); err != nil {
		return report, err
	}
	frozen, at, _ := k.frozenIn(r.FreezeScope)
	var id uint64
	if !r.DryRun { // first, so that a slow disk does not delay the end
		id = k.commit(&r, nil, nil)
	}
	k.compare(&report, r.FreezeScope, frozen, true)
	if c, isCollapsed := k.History.Collapse(r.Registry); len(frozen) == 0 {
		report.Note = fmt.Sprintf("this member had nothing frozen in %s", r.FreezeScope)
	} else if isCollapsed {
		about := ""
		if c.IsEstimate {
			about = "an estimated "
		}
		if report.Note = fmt.Sprintf("the registry still has only %s%d of %d healthy instances", about, c.Now, c.Before); !r.DryRun {
			report.Note += fmt.Sprintf("; to go back: `edgecache freeze%s --at %s%s`",
				flagsOf(r.FreezeScope), at.UTC().Format(MinuteLayout), k.force(r.Registry, at, registry.DefaultFreeze/2))
		}
	}
	if report.Done = r.DryRun; !r.DryRun {
		err = k.confirm(ctx, id, r.Wait, &report)
	}
	return report, err
}

// The id of a command is its time in Unix ms, and random bits that tell the commands of two members apart.
const randomBits = 16

func timeOf(command uint64) time.Time { return time.UnixMilli(int64(command >> randomBits)) }

// commit ends the earlier freezes in the scope of r, adds f unless that is nil, and returns the id of this command.
func (k *Keeper) commit(r *registry.FreezeRequest, f *registry.Freeze, s *snapshot) (id uint64) {
	if k.Members != nil && k.Members.Synced() {
		k.members.askAll() // so that the id is above that of each confirmed command, whatever the clocks say
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	now := time.Now()
	id = max(uint64(now.UnixMilli()), k.book.version.Newest>>randomBits+1)<<randomBits | rand.Uint64N(1<<randomBits)
	if f != nil {
		f.ID = id
	}
	k.book.merge(commandOf(id, r, f), map[uint64]*snapshot{id: s}, now)
	k.publishLocked()
	signal(k.wake)
	return id
}

// confirmEvery is how often a command looks which members follow it.
const confirmEvery = 10 * time.Millisecond

// confirm waits until a command is on this disk, and for the other nodes as far as a level demands, or until ctx ends.
func (k *Keeper) confirm(ctx context.Context, id uint64, level registry.Level, report *registry.FreezeReport) error {
	level, peers, marked := cmp.Or(level, registry.LevelAll), k.peers(), make(chan string, 1)
	report.Members, report.Confirmed, report.Done = 1+len(peers), []string{k.Node}, true
	if k.Members != nil {
		k.spawn(func() { marked <- k.mark(id) }) // it goes on if the caller leaves
	}
	if err := k.sync(k.ctx); err != nil {
		return fmt.Errorf("the command is in force: %w; a restart may forget it: repeat it once the disk is well", err)
	}
	if k.Members == nil {
		return nil
	}
	isSettled, fenced := level == registry.LevelLocal, []string(nil)
	if !isSettled {
		select {
		case <-ctx.Done():
		case mark := <-marked:
			c, err := k.cache.Await(ctx, mark, level)
			isSettled, fenced = err == nil, c.Fenced
		}
	}
	for {
		k.tally(id, peers, fenced, report)
		hasQuorum := level == registry.LevelQuorum && 2*len(report.Confirmed) > report.Members
		report.Done = isSettled && (level == registry.LevelLocal || hasQuorum || len(report.Pending) == 0)
		if report.Done || !isSettled || retry.Sleep(ctx, confirmEvery) != nil {
			break
		}
	}
	k.awaitLeaves(ctx, peers, level, report)
	return nil
}

// tally notes in a report how far each member is with a command.
func (k *Keeper) tally(id uint64, peers []ownership.Peer, fenced []string, report *registry.FreezeReport) {
	report.Confirmed, report.Fenced, report.Pending = []string{k.Node}, nil, nil
	for _, p := range peers {
		switch {
		case k.members.follows(p, id):
			report.Confirmed = append(report.Confirmed, p.Name)
		case slices.Contains(fenced, p.Name):
			report.Fenced = append(report.Fenced, p.Name)
		default:
			report.Pending = append(report.Pending, p.Name)
		}
	}
}

// markAfter is how long a mark waits for the members to fetch a snapshot. Those that get the mark first are behind meanwhile.
const markAfter = 3 * time.Second

// mark logs and replicates a command as an invalidation, and returns the id of that.
func (k *Keeper) mark(id uint64) string {
	ctx, cancel := context.WithTimeout(k.ctx, markAfter)
	defer cancel()
	isFetching := func(p ownership.Peer) bool { return p.Connected && !k.members.follows(p, id) }
	for slices.ContainsFunc(k.peers(), isFetching) && retry.Sleep(ctx, confirmEvery) == nil {
	}
	invalidation, _ := k.cache.Mark(k.ctx, strconv.FormatUint(id, 10)) // one that is not on this disk still reaches the others
	return invalidation
}

// leavesWithin is how long a command waits for the connected leaves, unless its level is fleet.
const leavesWithin = 2 * time.Second

// awaitLeaves counts the leaves of all members, until these follow the command.
func (k *Keeper) awaitLeaves(ctx context.Context, peers []ownership.Peer, level registry.Level, report *registry.FreezeReport) {
	peers = slices.DeleteFunc(slices.Clone(peers), func(p ownership.Peer) bool { return !slices.Contains(report.Confirmed, p.Name) })
	for began := time.Now(); ; {
		all := k.parent.count()
		for _, got := range each(peers, func(p ownership.Peer) (answer, error) {
			return k.members.call(k.ctx, askWithin, p, request{Step: stepLeaves})
		}) {
			all.add(got.Leaves)
		}
		isDone := all.Done >= all.Leaves
		waits := level == registry.LevelFleet || level == registry.LevelAll && time.Since(began) < leavesWithin
		if !isDone && waits && retry.Sleep(ctx, 50*time.Millisecond) == nil {
			continue
		}
		report.Leaves, report.LeavesDone = all.Leaves, all.Done
		if level == registry.LevelFleet && (!isDone || !report.Done && len(report.Pending) == 0) {
			report.Done, report.Pending = false, append(report.Pending, registry.PendingLeaves)
		}
		return
	}
}
