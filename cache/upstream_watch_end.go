package cache

import (
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// endIdleWatches ends the watches of names that nobody has asked for in
// Policy.Idle, and forgets the flaws of such names.
func (ws *watches) endIdleWatches() {
	for retry.Sleep(ws.ctx, ws.idleCheckEvery()) == nil {
		now := ws.now()
		for _, u := range ws.ups.Load().all {
			ws.dropIdleNeeds(u, now)
			ws.forgetIdleFlaws(u, now)
		}
	}
}

// dropIdleNeeds forgets the names that neither this node nor a peer needs. An
// old promise is revoked first: a peer that still needs it asks again at once.
func (ws *watches) dropIdleNeeds(u *upstream, now time.Duration) {
	var idle []string
	var ended []*watch
	u.mu.Lock()
	for name, n := range u.needs.byName {
		switch {
		case name == allNames || n.promisedAt != 0 && now-n.promisedAt < u.policy.Idle || !ws.isIdle(u, name, now):
		case n.promisedAt != 0:
			u.needs.revoke(n, now)
		case n.revokedAt == 0 || now-n.revokedAt >= promiseWithin:
			u.needs.drop(name)
			if idle = append(idle, name); u.watches[name] != nil {
				ended = append(ended, u.watches[name])
			}
		}
	}
	u.mu.Unlock()
	for _, w := range ended {
		ws.endWatch(w)
	}
	for _, name := range idle { // so that the next lookup fetches it, and has it watched again
		ws.shortenName(u, name)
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
	if e != nil && (u.renews(e) || now-time.Duration(e.used.Load()) < u.policy.Idle) {
		return false
	}
	return !ws.subs.Follows(key)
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
