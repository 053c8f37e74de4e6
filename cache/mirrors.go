package cache

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// mirrors hold what the mirrors of a node share, and what outlasts their reloads.
type mirrors struct {
	*fills
	bodies     *bodies.Store
	homes      *homes // nil: this node is no member, or has no store
	shown      shownHeaders
	invalidate invalidateFunc
	hashesURLs func() bool // see [Cache.HashURLsWhile]

	borrowing  chan struct{} // see maxBorrowing
	borrowedAt atomic.Int64  // when a peer last sent a variant

	unanswered  unanswered
	untold      untoldRefusals
	paced       pacedPurges
	recalled    map[registry.Ask]recalled   // the order lock protects it
	credentials map[string]*heldCredentials // by registry; likewise
	traces      traces
}

// An invalidateFunc is Cache.invalidate.
type invalidateFunc func(ctx context.Context, inv *registry.Invalidation) (registry.Position, error)

func newMirrors(fs *fills, invalidate invalidateFunc) *mirrors {
	ms := &mirrors{fills: fs, invalidate: invalidate, borrowing: make(chan struct{}, maxBorrowing), recalled: map[registry.Ask]recalled{}}
	ms.unanswered.changed, ms.unanswered.byMember = newSignal(), map[uint64]*backlog{}
	ms.untold.tags, ms.credentials = map[refusalsFor]map[string]struct{}{}, map[string]*heldCredentials{}
	ms.traces.hashes = map[uint64]struct{}{}
	ms.paced.turns = rate.NewLimiter(pacedPerSecond, pacedBurst)
	ms.bodies = newBodies(&fs.opts, fs.disk, ms.loseBody)
	if fs.disk != nil {
		fs.disk.bodies = ms.bodies
	}
	ms.homes = newHomes(ms)
	return ms
}

// newMode makes u a mirror. The caller sets the route.
func (ms *mirrors) newMode(u *upstream) *mirrorMode {
	m := &mirrorMode{mirrors: ms}
	u.mode, u.mirror = m, m
	u.keeper, _ = u.Source.(keeper)
	u.ownRules, _ = u.Source.(Rules)
	if u.Overrides.RefreshAhead == nil { // an origin expects no request that no client has made
		u.policy.RefreshAhead = 0
	}
	u.refreshed = u.policy.RefreshAhead > 0
	u.Patience = 0         // a lookup with a copy stops waiting by itself, see httpLookup.await
	u.scope.anyName = true // a mirror checks its own paths
	return m
}

// silencePatience is [health.SilencePatience] for the timeout of u.
func (u *upstream) silencePatience() time.Duration { return health.SilencePatience(u.Timeout) }

// knownReusable reports whether this node or a peer has seen a TTL on a response.
// Any other response may not reach the peer, whose own fetch would then be the second
// request for a URL that may work only once.
func (ms *mirrors) knownReusable(a registry.Ask) bool {
	e := ms.mem.peek(a.Key)
	ms.order.Lock()
	defer ms.order.Unlock()
	f := ms.flights[a.Key]
	seenHere := e.record() != nil && e.reusable()
	offered := f != nil && f.offered.Load()
	return a.Younger >= 0 || seenHere || offered
}

// giveOwner sends the owner the first response that this node has fetched for a name, if that is fresh.
// The other members then find it there at once, while an offer would wait for others.
func (ms *mirrors) giveOwner(f *flight, h holding, out outcome) {
	fetched := out.stored && out.firsthand
	isFirst := !h.known && fetched
	if isFirst && f.up.shareable(f.key.Name, out.entry) && !ms.peers.owns(f.up, f.key.Name) {
		ms.opts.Cluster.Push([]registry.Ask{{Key: f.key, Source: f.up.fingerprint, Member: ms.homes.ownerOf(f.key)}})
	}
}

// storeCopyLocked stores the copy of a member outside any flight.
func (ms *mirrors) storeCopyLocked(u *upstream, key registry.Key, held *entry, r reply, asOf registry.Position) outcome {
	out := ms.entries.storeLocked(u, key, held, r, nil, asOf)
	if ms.disk != nil && held.record() == nil {
		ms.disk.outdateUnheldLocked(u, held, &r, nil, out)
	}
	ms.refresher.scheduleLocked(u, out)
	ms.entries.makeRoomLocked(u, held, out)
	ms.homes.noteStoredLocked(u, held, &r, out)
	return out
}
