package cache

import (
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
)

// A node makes sure that somebody watches each name that it holds. The owner
// does, once it has granted a watch lease. Until then a watch that runs here goes on, so a
// hand-over has no gap. If no lease comes, the node watches the name itself,
// and if that fails too, it shortens the name's freshness.

const (
	// leaseWithin is how long a node waits for the owner before it watches a
	// name itself.
	leaseWithin = 2 * time.Second
	// followWithin is how long nobody may follow a name before its freshness is
	// shortened. A new connection or a hand-over takes less.
	followWithin = 3 * time.Second
	// The pause between two requests for one name grows between these bounds.
	askSoonest, askLatest = 400 * time.Millisecond, 10 * time.Second
)

// needs are the names of one registry that must be watched, for this node or for
// its peers. upstream.mu protects them.
type needs struct {
	byName map[string]*need    // "": all names
	open   map[string]struct{} // those that have to be looked at again
	short  int                 // how many of them have short set
	able   []grantor           // the possible owners when the needs were last looked at
	cutOff bool                // this node did not reach the registry when the needs were last looked at
	term   uint64              // see ownership.Capability; 0: this node has revoked a watch lease, and must announce a new term
}

// A grantor of watch leases is a member during one of its terms.
type grantor struct{ id, term uint64 }

// A need is one name that must be watched. Times are cache time.
type need struct {
	leasedAt  time.Duration // when this node last granted a peer a watch lease for the name; 0: no lease holds
	relied    bool          // a peer was told that the watch works or starts; one that was told otherwise asks again anyway
	revokedAt time.Duration // when the last lease ended; 0: there was none

	by       grantor       // who has last replied to this node's request
	reply    progress      // what it replied
	refusal  string        // why its watch fails
	began    time.Duration // when its watch began
	waiting  time.Duration // since when this node waits for a lease; 0: it does not
	nextAsk  time.Duration
	lapsed   time.Duration // since when nobody follows the name; 0: somebody does
	trouble  string        // why nobody does
	followed bool          // a watch has worked at some time
	short    bool          // the name's freshness is shortened
	unableAt time.Duration // since when this node's own watch fails; 0: it does not
}

// A progress says how far a watch is.
type progress uint8

const (
	watchFails progress = iota // or there is none
	watchStarts
	watchWorks
)

func (ns *needs) reopen(name string) {
	if ns.open == nil {
		ns.open = map[string]struct{}{}
	}
	ns.open[name] = struct{}{}
}

func (ns *needs) reopenAll() {
	for name := range ns.byName {
		ns.reopen(name)
	}
}

func (ns *needs) drop(name string) {
	ns.setShort(ns.byName[name], false)
	delete(ns.byName, name)
	delete(ns.open, name)
}

// setShort reports whether that changes the need.
func (ns *needs) setShort(n *need, short bool) (changed bool) {
	switch changed = n.short != short; {
	case changed && short:
		ns.short++
	case changed:
		ns.short--
	}
	n.short = short
	return changed
}

// revoke ends the watch lease that this node has granted for a name. The new term makes the peers
// ask again for all that they need.
func (ns *needs) revoke(n *need, now time.Duration) {
	if n.leasedAt == 0 {
		return
	}
	if n.leasedAt, n.revokedAt = 0, now; n.relied {
		n.relied, ns.term = false, 0
	}
}

// noteAble opens all needs if the possible owners, or their terms, have changed.
// It reports whether the owners have.
func (ns *needs) noteAble(g *ownership.Group) (others bool) {
	var able []ownership.Worker
	if g != nil {
		able = g.Able
	}
	others = len(able) != len(ns.able)
	changed := others
	for i := 0; i < len(able) && !others; i++ {
		others = able[i].ID != ns.able[i].id
		newTerm := able[i].Term != ns.able[i].term && !able[i].Self
		changed = changed || others || newTerm
	}
	if !changed {
		return false
	}
	ns.able = ns.able[:0]
	for _, w := range able {
		ns.able = append(ns.able, grantor{w.ID, w.Term})
	}
	for name, n := range ns.byName {
		n.nextAsk = 0
		ns.reopen(name)
	}
	return others
}

// progressOf returns how far the owner's watch of the name is, as far as this
// node knows. A reply may be faster than the announcement of its term. A node
// that has given up watching announces no term, and all its leases are void.
func (n *need) progressOf(owner ownership.Worker) (p progress, trouble string) {
	replyHolds := owner.Watches && n.by.id == owner.ID && n.by.term >= owner.Term
	switch {
	case replyHolds && (owner.Reaches || n.reply == watchWorks):
		return n.reply, n.refusal
	case !owner.Reaches:
		return watchFails, owner.Trouble
	}
	return watchFails, ""
}

// follow notes how far the best watch of the name is. The first one is given its
// time to start. A later one is not, or each node of a cluster would take its turn
// at a registry that hangs.
func (n *need) follow(best progress, trouble string, now time.Duration) {
	switch {
	case best == watchWorks:
		n.lapsed, n.trouble, n.followed = 0, "", true
	case best == watchFails || n.followed:
		if n.trouble = trouble; n.lapsed == 0 {
			n.lapsed = now
		}
	case !n.short && n.trouble == "":
		n.lapsed = 0
	}
}

// overdue reports whether nobody has followed the name for too long.
func (n *need) overdue(now time.Duration) bool { return n.lapsed != 0 && now-n.lapsed >= followWithin }

// A plan is what has to be done for the needs of one registry once its lock is
// released.
type plan struct {
	start   []string
	end     []*watch
	ask     map[uint64][]string // by the ids of members
	shorten []string
}

const (
	// settleEvery is the pause between two rounds in a cluster. A single node
	// makes rounds only while something is unsettled, or a probe may be due.
	settleEvery = health.Round
	// settlePause is how long a round waits after a change, so that many share it.
	settlePause = 20 * time.Millisecond
	// maxRequested bounds the names in one request to an owner.
	maxRequested = 1024
)

// wakeSettler has the next round made soon.
func (ws *watches) wakeSettler() {
	select {
	case ws.unsettled <- struct{}{}:
	default: // a wake-up is pending already
	}
}

// settle keeps watches, leases and shortened freshness in step with what this
// node and the others can do, until the cache closes.
func (ws *watches) settle() {
	timer := time.NewTimer(settleEvery)
	defer timer.Stop()
	for {
		select {
		case <-ws.ctx.Done():
			return
		case <-timer.C:
		case <-ws.unsettled:
			if retry.Sleep(ws.ctx, settlePause) != nil {
				return
			}
		}
		if again := ws.round(); ws.cluster != nil {
			timer.Reset(settleEvery)
		} else if again < forever {
			timer.Reset(again)
		} else {
			timer.Stop()
		}
	}
}

// round looks at all registries once, and returns how soon time alone may change
// something.
func (ws *watches) round() (again time.Duration) {
	now, table, us := max(ws.now(), 1), ws.peers.table(), ws.ups.Load()
	whole, soon := ws.judgeFeeds(us, now)
	again = forever
	for _, u := range us.all {
		if u.merges() {
			continue
		}
		g := table.Registry(u.Name)
		u.tellOfHang(g)
		due := u.health.Next(now, u.watching(g))
		ws.follow(u, due)
		again = min(again, due.Again, ws.lists.tryForFollowers(u, now))
		p, open := ws.planFor(u, g, now)
		soon = soon || open
		ws.carryOut(u, &p)
		for _, name := range p.shorten {
			if name == allNames {
				whole[u.Name] = true
			} else {
				ws.shortenName(u, name)
			}
		}
		ws.noteFallback(u)
	}
	if len(whole) > 0 {
		ws.spawn(func() { ws.shortenAll(whole, forever) })
	}
	ws.peers.announceRegistries()
	if soon {
		return settleEvery
	}
	return again
}

// planFor settles the open needs of a registry, and reports whether any are left.
func (ws *watches) planFor(u *upstream, g *ownership.Group, now time.Duration) (p plan, open bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.needs.noteAble(g) {
		u.movedAt.Store(int64(now))
	}
	// A watch that is not synced fails while the registry is not reached, and no event
	// tells when that begins or ends.
	reaches := u.reaches()
	if reachChanged := reaches == u.needs.cutOff; reachChanged {
		u.needs.reopenAll()
	}
	for name := range u.needs.open {
		if ws.settleLocked(u, g, name, now, &p) {
			delete(u.needs.open, name)
		}
	}
	u.needs.cutOff = !reaches
	if u.reaches() != reaches {
		u.needs.reopenAll()
	}
	if len(u.needs.open) == 0 {
		u.needs.open = nil // a map keeps its size, and so the cost of a look at it
	}
	return p, u.needs.open != nil
}

// settleLocked decides who watches a name, and reports whether that is final
// until something changes. The lock is u.mu.
func (ws *watches) settleLocked(u *upstream, g *ownership.Group, name string, now time.Duration, p *plan) (final bool) {
	n, w := u.needs.byName[name], u.watches[name]
	own, trouble := w.progress(now)
	if w == nil || own != watchFails {
		n.unableAt = 0
	} else if n.unableAt == 0 {
		n.unableAt = now
	}
	if n.unableAt != 0 && n.relied {
		u.needs.revoke(n, now)
	}
	best, watchHere := own, true
	var lease *grantor
	if final = ws.peers.owns(u, name); final {
		n.waiting = 0
	} else {
		u.needs.revoke(n, now)
		theirs, why := ws.awaitOwner(u, n, g, name, now, p)
		if best = max(own, theirs); trouble == "" {
			trouble = why
		}
		if theirs != watchFails && n.by.id != 0 {
			lease = new(n.by)
		}
		final = theirs == watchWorks
		watchHere = !final && now-n.waiting >= leaseWithin && u.health.MayStandIn(now)
		// Two first polls would each announce all names, and so outdate each other.
		bothStart := u.polled && own == watchStarts && theirs == watchStarts
		// A failing watch of all names goes on, to show when this node can own
		// them again.
		if (final || bothStart) && w != nil {
			if keep := name == allNames && own == watchFails && u.reaches(); !keep {
				p.end = append(p.end, w)
			}
		}
	}
	if name == allNames {
		u.ownersWatch.lease.Store(lease)
	}
	if watchHere && w == nil {
		p.start = append(p.start, name)
		final = false
	}
	n.follow(best, trouble, now)
	overdue := n.overdue(now) && (n.short || !u.health.Holds())
	if u.needs.setShort(n, overdue && !u.can.Local) && n.short {
		p.shorten = append(p.shorten, name)
	}
	givenUp := best == watchFails && overdue
	return final && (best == watchWorks || givenUp)
}

// awaitOwner returns how far the owner's watch of a name is, and plans to ask
// for it unless it works.
func (ws *watches) awaitOwner(u *upstream, n *need, g *ownership.Group, name string, now time.Duration, p *plan) (progress, string) {
	owner, ok := g.Owner(name)
	theirs, why := watchFails, ""
	if ok {
		theirs, why = n.progressOf(owner)
	}
	if theirs == watchWorks {
		n.waiting = 0
		return theirs, ""
	}
	if n.waiting == 0 || theirs == watchStarts {
		n.waiting = now
	}
	if canWatch := ok && owner.Reaches && owner.Watches; canWatch && now >= n.nextAsk {
		n.nextAsk = now + askSoonest
		if !u.health.Holds() { // after a stall, the owner may say that it is back a round before it trusts its watches
			n.nextAsk = max(n.nextAsk, now+min((now-n.waiting)/2, askLatest))
		}
		if p.ask == nil {
			p.ask = map[uint64][]string{}
		}
		p.ask[owner.ID] = append(p.ask[owner.ID], name)
	}
	return theirs, why
}

func (ws *watches) carryOut(u *upstream, p *plan) {
	for _, w := range p.end {
		ws.endWatch(w)
	}
	for _, name := range p.start {
		ws.startWatch(u, name)
	}
	for member, names := range p.ask {
		for part := range slices.Chunk(names, maxRequested) {
			ws.opts.Members.AskToWatch(member, ownership.Request{Registry: u.Name, Fingerprint: u.fingerprint, Names: part})
		}
	}
}

// watchChanged is called when a watch has begun or ceased to work.
func (ws *watches) watchChanged(w *watch, works bool) {
	u := w.up
	u.mu.Lock()
	if n := u.needs.byName[w.name]; n != nil {
		if u.needs.reopen(w.name); !works {
			u.needs.revoke(n, ws.now())
		}
	}
	u.mu.Unlock()
	ws.mem.changes.Add(1)
	ws.wakeSettler()
}

// WatchFor watches names for a peer, whether or not this node holds them, and
// says how far their watches are. It does not wait for the registry. It grants leases
// only for names that this node owns, so that two nodes never rely on each other.
func (c *Cache) WatchFor(r ownership.Request) ownership.Reply {
	reply := ownership.Reply{Registry: r.Registry, Fingerprint: r.Fingerprint}
	u := c.peers.watchedAlike(r.Registry, r.Fingerprint)
	if u == nil {
		return reply
	}
	now := max(c.now(), 1)
	var start []string
	u.mu.Lock()
	reply.Term = c.peers.termLocked(u)
	for _, name := range r.Names {
		if !u.mayWatch(name) || !c.peers.owns(u, name) {
			continue
		}
		n, _ := u.needLocked(name)
		n.leasedAt = now
		lease := ownership.WatchLease{Name: name}
		if w := u.watches[name]; w == nil {
			start = append(start, name)
		} else if p, trouble := w.progress(now); p == watchWorks {
			lease.For = max(now-time.Duration(w.began.Load()), 1)
		} else {
			lease.Trouble = trouble
		}
		n.relied = n.relied || lease.Trouble == ""
		reply.WatchLeases = append(reply.WatchLeases, lease)
	}
	u.mu.Unlock()
	c.peers.tellUntold(u) // after the leases, which a later change that is withheld ends
	for _, name := range start {
		c.watches.startWatch(u, name)
	}
	return reply
}

// NoteWatchLeases notes a member's reply to this node's request to watch names.
func (c *Cache) NoteWatchLeases(member uint64, r ownership.Reply) {
	u := c.peers.watchedAlike(r.Registry, r.Fingerprint)
	if u == nil {
		return
	}
	now, missed := c.now(), time.Duration(0)
	u.mu.Lock()
	for _, p := range r.WatchLeases {
		n := u.needs.byName[p.Name]
		if n == nil {
			continue
		}
		n.by, n.refusal = grantor{member, r.Term}, health.Clip(p.Trouble)
		switch {
		case p.Trouble != "":
			n.reply = watchFails
		case p.For == 0:
			n.reply = watchStarts
		default:
			if p.Name == allNames && (n.began == 0 || (now-p.For-n.began).Abs() > sameWatchWithin) {
				missed = now - p.For
			}
			n.reply, n.began = watchWorks, now-p.For
		}
		u.needs.reopen(p.Name)
	}
	u.mu.Unlock()
	c.watches.wakeSettler()
	// A new watch of all names does not know which names have vanished before it
	// began, and tells of a limited number of those that exist.
	if u.polled { // the records of its first poll are as old as the watch itself
		missed -= sameWatchWithin
	}
	if missed > 0 {
		c.spawn(func() { c.watches.shortenAll(map[string]bool{u.Name: true}, missed) })
	}
}
