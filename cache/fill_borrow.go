package cache

import (
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A flight asks all peers for a copy once it has failed. A mirror's origin may hang for as long
// as its clients wait, so there the flight borrows a copy meanwhile.

// borrowIfSlow has a peer's copy stored by the end of copyPatience, unless the flight ends first.
func (fs *fills) borrowIfSlow(f *flight) (stop func() bool) {
	return time.AfterFunc(f.started+copyPatience-anyCopyWithin-fs.now(), func() { fs.spawn(func() { fs.borrow(f) }) }).Stop
}

func (fs *fills) borrow(f *flight) {
	r, asOf, ok := fs.peers.askAny(fs.ctx, f)
	if !ok || r.rec == nil || isMarker(r.rec) {
		return
	}
	asOf = min(asOf, f.asOf) // so that the origin's answer replaces the copy
	r.evidence.Stale = false // its age tells that, and the mark would count as a failure of the origin
	fs.order.Lock()
	defer fs.order.Unlock()
	held := fs.mem.peek(f.key)
	// A copy that a write has outdated is not for an origin that is only slow.
	outdated := max(r.mode, fs.gens.WorstModeSince(f.key, r.rec.Tags, asOf)) > registry.ModeNone
	if fs.flights[f.key] == f && !fs.retiredLocked(f.up) && !outdated && (held == nil || !held.known()) {
		fs.entries.storeLocked(f.up, f.key, held, r, nil, asOf)
	}
}
