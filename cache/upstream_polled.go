package cache

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/registry"
)

// A polled source has no call for one name, like an adapter without a lookup. Its lookups read its last poll,
// which costs nothing, or wait for a new one, which downloads the whole registry. So:
//
//   - The source times and paces its polls. A lookup has neither a timeout nor a turn at the rate.
//   - A fetch takes the last poll, and demands a newer one only if fills.assess refuses the answer.
//   - While a watch works, its last poll is fresh on all members, even if it has taken longer than a TTL.
//   - The other members leave the polling to the owner, unless a client would get nothing otherwise.

// pollsHere reports whether the source is polled, and this node's watch works or starts.
func (u *upstream) pollsHere(now time.Duration) bool {
	if !u.polled {
		return false
	}
	p, _ := u.watchOf(allNames).progress(now)
	return p != watchFails
}

// pollsAtOwner reports whether the source is polled, and another member watches it or is about to.
func (ps *peers) pollsAtOwner(u *upstream) bool {
	if !u.polled || !u.watched() || ps.owns(u, allNames) {
		return false
	}
	return u.ownersWatch.promise.Load() != nil || !u.unfollowed(allNames)
}

// tellOfHang tells the source if the registry hangs for a member in g, which may be nil. A member that has
// never polled cannot know how slow the registry is, and would wait a minute on a dead connection.
func (u *upstream) tellOfHang(g *duty.Group) {
	if s, ok := u.Source.(interface{ HangsForPeer() }); ok && hangsForPeer(g) {
		s.HangsForPeer()
	}
}

// isJoining reports whether the source is polled, and this member has just started. It takes itself
// for the owner until it is synced, and would download the registry in vain.
func (ps *peers) isJoining(u *upstream) bool {
	return u.polled && !ps.alone && ps.now() < firstSyncWithin
}

// awaitOwner waits until such a member knows the owner, and reports whether that is another one.
func (ps *peers) awaitOwner(ctx context.Context, u *upstream, name string) bool {
	if ps.isJoining(u) && !ps.asksOwner(u, name) && ps.awaitFirstSync(ctx) {
		_ = retry.Sleep(ctx, leastLookPause) // announcements follow the sync; the caller notices the end too
	}
	return ps.asksOwner(u, name)
}

// provedWindows returns the windows of an answer of this age whose changes a watch would report, or nil.
func (u *upstream) provedWindows(absent bool, age time.Duration) *freshness.Relay {
	if absent {
		return u.ownersAbsence(age)
	}
	if !u.watched() {
		return nil
	}
	return &freshness.Relay{Windows: freshness.Windows{Fresh: 2 * u.can.Interval}, Watched: true}
}

// pollMustFollow returns the cache time after which a poll must have begun to count against held,
// which may be nil. r is what the last poll has said.
func (u *upstream) pollMustFollow(held *entry, r *reply) time.Duration {
	switch {
	case !u.polled || !held.known():
		return 0
	case held.empties > 0 && u.graceOver(held, r.received): // one poll must not confirm itself
		return held.emptySince
	case held.provisional > 0:
		return held.confirmed + provisionalPauses[0]/2
	case r.unchanged, r.absent && held.rec == nil:
		return 0
	case r.rec != nil && held.rec != nil && r.hash == held.rec.Hash():
		return 0
	}
	return held.confirmedAt() - time.Millisecond // a peer or another poll has brought a newer state, and that very poll will do
}

var errLeftToOwner = errors.New("the member that polls the registry has no fresh answer")

// askPollingOwner is fills.askOwnerOrSource for a polled source. The owner may have to wait for
// a poll, but one of this node would end no sooner.
func (fs *fills) askPollingOwner(ctx context.Context, f *flight, h holding) (r reply, asOf registry.Position, copied bool) {
	needsAnswer := !h.servable || h.invalidated >= registry.ModeVerify
	for pause := leastPause; fs.peers.awaitOwner(ctx, f.up, f.key.Name); pause *= 2 {
		var polled bool
		if needsAnswer && h.forClient {
			r, asOf, copied, polled = fs.hedgeOwner(ctx, f, h)
		} else {
			r, asOf, copied = fs.peers.askOwner(duty.Patiently(ctx), f, h)
		}
		if copied || polled {
			return r, asOf, copied
		}
		// A copy has come, so the invalidation that covers it is still on its way to the owner.
		if !r.copied || pause > mostLeisure || retry.Sleep(ctx, pause) != nil {
			break
		}
	}
	fs.order.Lock()
	clientWaits := needsAnswer && f.used
	fs.order.Unlock()
	if fs.peers.pollsAtOwner(f.up) && !clientWaits {
		return reply{asked: fs.now(), err: &registry.UpstreamError{Registry: f.up.Name, Err: errLeftToOwner, Harmless: true}}, f.asOf, false
	}
	r, asOf = fs.askSource(ctx, f, h.have)
	return r, asOf, false
}

// hedgeOwner asks the owner for a client. The owner itself may hang, so this node polls too if the owner falls
// silent. A poll may take longer than the client waits, so the question stays open, and the first answer counts.
func (fs *fills) hedgeOwner(ctx context.Context, f *flight, h holding) (r reply, asOf registry.Position, copied, polled bool) {
	ctx, end := context.WithCancel(ctx)
	var hedge sync.WaitGroup
	var own reply
	var ownAsOf registry.Position
	poll := func() {
		if fs.awaitSilence(ctx, f.up, time.Duration(f.until.Load())) {
			own, ownAsOf = fs.askSource(ctx, f, h.have)
			polled = ctx.Err() == nil
			end()
		}
	}
	r, asOf, copied = fs.peers.askOwner(duty.Hedged(duty.AtLeisure(ctx, mostLeisure), sync.OnceFunc(func() { hedge.Go(poll) })), f, h)
	end()
	if hedge.Wait(); polled && !copied {
		return own, ownAsOf, false, true
	}
	return r, asOf, copied, false
}

// awaitSilence waits while copies come from the member that polls, which is only busy then, but no longer
// than until a cache time. It returns false if ctx ends first.
func (c *core) awaitSilence(ctx context.Context, u *upstream, until time.Duration) bool {
	for {
		left := min(time.Duration(u.ownersWatch.copiedAt.Load())+mostLeisure, until) - c.now()
		if left <= 0 || retry.Sleep(ctx, left) != nil {
			return ctx.Err() == nil
		}
	}
}
