package cache

import (
	"time"

	"github.com/edgecache/edgecache/internal/retry"
	"github.com/edgecache/edgecache/registry"
)

// endIdleWatches ends the watches of names that nobody has asked for in
// Policy.Idle, and forgets the flaws of such names.
func (ws *watches) endIdleWatches() {
	for retry.Sleep(ws.ctx, ws.idleCheckEvery()) == nil {
		now := ws.now()
		for _, u := range ws.ups.Load().all {
			u.mu.Lock()
			var idle []*watch
			for name, w := range u.watches {
				if name != allNames && ws.isIdle(u, name, now) {
					idle = append(idle, w)
				}
			}
			u.mu.Unlock()
			for _, w := range idle {
				u.endWatch(w)
			}
			ws.forgetIdleFlaws(u, now)
		}
	}
}

// forgetIdleFlaws forgets the flaws of names that nobody asks for and no watch
// follows. This node would not notice when they are mended.
func (ws *watches) forgetIdleFlaws(u *upstream, now time.Duration) {
	if u.merges() {
		return // a merge has the flaws of what its parts hold
	}
	for _, name := range u.flaws.notedBefore(now - u.policy.Idle) {
		if name != ofNames && u.watchOf(name) == nil && ws.isIdle(u, name, now) {
			u.flaws.forget(name)
		}
	}
}

func (ws *watches) isIdle(u *upstream, name string, now time.Duration) bool {
	key := registry.Key{Registry: u.Name, Name: name}
	e := ws.mem.peek(key)
	if e != nil && now-time.Duration(e.used.Load()) < u.policy.Idle {
		return false
	}
	return !ws.subs.follows(key)
}

// idleCheckEvery returns the pause between two checks. It is so short that no
// watch outlives Policy.Idle by more than half.
func (ws *watches) idleCheckEvery() time.Duration {
	every := time.Minute
	for _, u := range ws.ups.Load().all {
		every = min(every, max(u.policy.Idle/2, 10*time.Millisecond))
	}
	return every
}

// ownersEvery is the pause between two checks of which node owns what.
const ownersEvery = 500 * time.Millisecond

// followOwnership begins watches of names that this node has come to own, and
// ends those of names that it no longer owns.
func (ws *watches) followOwnership() {
	for retry.Sleep(ws.ctx, ownersEvery) == nil {
		for _, u := range ws.ups.Load().all {
			if u.merges() || !u.Watch || !u.can.Watch {
				continue
			}
			if u.can.WatchAll && ws.peers.owns(u, allNames) {
				ws.watchAll(u)
			}
			u.mu.Lock()
			var lost []*watch
			for name, w := range u.watches {
				if !ws.peers.owns(u, name) {
					lost = append(lost, w)
				}
			}
			u.mu.Unlock()
			for _, w := range lost {
				u.endWatch(w)
			}
		}
	}
}
