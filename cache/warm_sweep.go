package cache

import (
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/cache/internal/upkeep"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// A sweeper keeps the names that nobody asks for, on members and leaves alike. Each registry has
// three goroutines: look goes through its names, work does what is to be done at once, and renew
// does the rest within the budget. If the source lists its changes, followChanges is a fourth, and
// services may need keepEstimate as a fifth. They end when the cache closes or a reload replaces the registry.
type sweeper struct {
	*core
	disk    *disk // nil: no store
	fills   *fills
	lists   *lists
	watches *watches
}

const (
	// leastLookPause, and lookPerName for a long list, keep many changes from causing as many looks.
	leastLookPause, lookPerName = 250 * time.Millisecond, 200 * time.Microsecond
	// joinPatience is how long a member waits for its peers before it loads names without them.
	joinPatience = 10 * time.Second
)

// start begins to keep the names of a registry. atStart says that the node has just started.
func (s *sweeper) start(u *upstream, atStart bool) {
	s.spawn(func() {
		if atStart && s.disk != nil {
			s.disk.waitLoaded()
		}
		if u.sparesAll() && u.heir == nil && !u.can.Local {
			s.awaitPeers(u)
			if source, ok := u.Source.(registry.ChangeLister); ok {
				s.spawn(func() { s.followChanges(u, source) })
			}
			if s.opts.SpotChecks != nil && u.Kind == registry.KindService && !u.seesAll() {
				s.spawn(func() { s.keepEstimate(u) })
			}
		}
		s.spawn(func() { s.work(u) })
		s.spawn(func() { s.renew(u) })
		if atStart && u.warmsAtStart() { // the first load goes first
			_ = retry.Sleep(u.ctx, u.lookEvery()) // look notices the end too
		}
		s.look(u)
	})
}

// awaitPeers waits until a member is synced, and a moment longer for the announcements of its peers.
func (s *sweeper) awaitPeers(u *upstream) {
	end := s.now() + joinPatience
	for waits := s.opts.Cluster != nil; waits; {
		waits = !s.synced() && s.now() < end
		if retry.Sleep(u.ctx, leastLookPause) != nil {
			return
		}
	}
}

func (s *sweeper) look(u *upstream) {
	var nextList time.Duration
	for inVain := 0; u.ctx.Err() == nil; {
		wantsList := u.warmsList() || u.sparesAll() && s.now() >= nextList
		if wantsList && !s.listFollowed(u) {
			s.lists.loadList(u.ctx, u, health.Node, s.now()+u.fillBudget())
			if list := u.list.newest.Load(); list != nil {
				inVain, nextList = 0, s.now()+upkeep.ListPause(len(list.names))
			} else {
				inVain++
				nextList = s.now() + retry.Backoff{Min: u.lookEvery(), Max: upkeep.LongestListPause}.After(inVain)
			}
		}
		names := u.warmNames()
		s.plan(u, names)
		u.awaitLook(max(leastLookPause, time.Duration(len(names))*lookPerName))
	}
}

// awaitLook waits for the next look at the names, and at least for some time.
func (u *upstream) awaitLook(least time.Duration) {
	if retry.Sleep(u.ctx, least) != nil {
		return
	}
	select {
	case <-time.After(u.lookEvery() - least):
	case <-u.warm.look:
	case <-u.ctx.Done():
	}
}

// listFollowed reports whether the node knows of new names without asking for
// the list.
func (s *sweeper) listFollowed(u *upstream) bool {
	list, now := u.list.listed(), s.now()
	if list == nil {
		return false
	}
	_, fresh := u.listAge(list, u.policy.TTL, now)
	return fresh || u.watchedWhole(now) || u.listRests(list, now)
}

// plan hands each name that needs something to work or to renew.
func (s *sweeper) plan(u *upstream, names []string) {
	var waiting []upkeep.Copy
	var urgent []string
	count := s.newCensus(u)
	copies := make([]upkeep.Copy, 0, len(names))
	for _, name := range names {
		c, e := s.copyOf(u, name)
		count.add(&c, e)
		s.attend(u, &c, e)
		if c.State != upkeep.Settled {
			copies = append(copies, c)
		}
	}
	for _, name := range u.warm.prune(u.listed, count.failed, s.now(), s.now()-u.policy.Empty.Grace-u.lookEvery()) {
		s.dropUnlisted(u, name)
	}
	sweep, now := s.sweepOf(u), s.now()
	for i := range copies {
		switch sweep.Next(&copies[i], now) {
		case upkeep.Borrow, upkeep.Fetch:
			urgent = append(urgent, copies[i].Name)
		case upkeep.Renew:
			waiting = append(waiting, copies[i])
		}
	}
	sweep.Sort(waiting)
	u.warm.urgent.add(urgent...)
	u.warm.waiting.set(waiting)
	count.report()
}

// attend sees to it that what is to be kept fresh is, and that a spare copy makes room. e may be nil.
func (s *sweeper) attend(u *upstream, c *upkeep.Copy, e *entry) {
	switch {
	case e == nil:
		if c.Pinned && u.watchesEach() && !s.watches.isIdle(u, c.Name, s.now()) {
			s.watches.need(u, c.Name)
		}
	case u.renews(e) || s.inUse(u, e, s.now()):
		if e.due.Load() == 0 {
			s.fills.refresher.schedule(u, e.key)
		}
	default:
		s.fills.entries.shed(u, e)
	}
}

// dropUnlisted ends the copy of a name that has left the list, or an outage would bring it back. Its
// fetch does that too, but only if it succeeds, and if memory keeps the entry throughout Policy.Empty.
func (s *sweeper) dropUnlisted(u *upstream, name string) {
	list := u.list.listed()
	kept, _ := u.warm.copyOf(name)
	if list == nil || list.partial || u.list.confirmedAt(list) < kept.confirmed {
		return
	}
	if u.seemsDown(s.now()) || !s.synced() || u.restricted() != nil {
		return
	}
	key := registry.Key{Registry: u.Name, Name: name}
	s.order.Lock()
	e := s.mem.peek(key)
	if e.record() == nil {
		s.noteReplacedLocked(key, nil)
		s.fills.entries.dropEvictedLocked(u, key)
	}
	s.order.Unlock()
	if e.record() != nil && e.due.Load() == 0 && !u.backingOff(e, s.now()) {
		s.fills.fetchSoon(u, name, mustFetch)
	}
}
