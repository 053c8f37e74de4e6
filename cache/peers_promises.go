package cache

import (
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/registry"
)

// WatchFor watches names for a peer, whether or not this node holds them, and
// says how far their watches are. It does not wait for the registry. It promises
// only names that this node owns, so that two nodes never rely on each other.
func (c *Cache) WatchFor(r duty.Request) duty.Reply {
	reply := duty.Reply{Registry: r.Registry, Fingerprint: r.Fingerprint}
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
		n.promisedAt = now
		promise := duty.Promise{Name: name}
		if w := u.watches[name]; w == nil {
			start = append(start, name)
		} else if p, trouble := w.progress(now); p == watchWorks {
			promise.For = max(now-time.Duration(w.began.Load()), 1)
		} else {
			promise.Trouble = trouble
		}
		n.relied = n.relied || promise.Trouble == ""
		reply.Promises = append(reply.Promises, promise)
	}
	u.mu.Unlock()
	c.peers.tellUntold(u) // after the promises, which a later change that is withheld ends
	for _, name := range start {
		c.watches.startWatch(u, name)
	}
	return reply
}

// Promised notes a member's reply to this node's request to watch names.
func (c *Cache) Promised(member uint64, r duty.Reply) {
	u := c.peers.watchedAlike(r.Registry, r.Fingerprint)
	if u == nil {
		return
	}
	now, missed := c.now(), time.Duration(0)
	u.mu.Lock()
	for _, p := range r.Promises {
		n := u.needs.byName[p.Name]
		if n == nil {
			continue
		}
		n.by, n.refusal = promiser{member, r.Term}, health.Clip(p.Trouble)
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

// mayWatch reports whether a watch of the registry can have this name.
func (u *upstream) mayWatch(name string) bool {
	if u.can.WatchAll {
		return name == allNames
	}
	return registry.CheckName(name) == nil && u.covers("", name)
}

// termLocked returns the term of this node's promises for a registry. Terms
// grow, also across restarts. The lock is u.mu.
func (ps *peers) termLocked(u *upstream) uint64 {
	if u.needs.term == 0 && u.watched() {
		u.needs.term = ps.clock.Next(0)
	}
	return u.needs.term
}
