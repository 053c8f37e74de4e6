package cache

import (
	"context"
	"errors"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/internal/base/workers"
	"github.com/edgecache/edgecache/registry"
)

// fills run the flights and make the calls to registries, within the bounds of
// each registry's breaker.
type fills struct {
	*core
	disk      *disk // nil: no store
	peers     *peers
	entries   *entries
	refresher *refresher
	workers   *workers.Pool
	// announce tells subscribers that a flight ended, and begins a watch if
	// needed.
	announce func(u *upstream, key registry.Key, held *entry, out outcome)
}

var errClosed = errors.New("the cache or this registry is closed")

// fetchNow joins a flight that did not begin before w.notBefore, or starts one,
// and waits for it until the given cache time. If the flight takes longer,
// ended is false. Then out.err is set if the call still waits for its turn at
// the registry's rate.
func (fs *fills) fetchNow(ctx context.Context, u *upstream, name string, w wanted, until time.Duration) (out outcome, collapsed, ended bool) {
	if w.until == 0 {
		w.until = until
	}
	if end, ok := ctx.Deadline(); ok {
		w.until = min(w.until, fs.now()+time.Until(end))
	}
	for {
		f, collapsed, ok := fs.join(ctx, u, name, w)
		ended := fs.await(ctx, f, until)
		fs.leave(f)
		switch {
		case !ended:
			if in := f.up.limiter.Delay(&f.ticket); in > 0 {
				out.err = f.up.calledLate(in)
			}
			return out, collapsed, false
		case ok && (f.out.entry != nil || f.out.err != nil):
			return f.out, collapsed, true
		}
		// The flight began too early, or a hard invalidation voided it, and its
		// result may not be served. Start another one.
		w.seen = mustFetch
	}
}

// fetchSoon starts a flight and does not wait for it. It starts none if one is
// under way, or if memory holds a fresh entry that is not the one that the
// caller has seen.
func (fs *fills) fetchSoon(u *upstream, name string, seen *entry) {
	f, _, _ := fs.join(fs.ctx, u, name, wanted{seen: seen})
	fs.leave(f)
}

// runFlight fetches a key, stores the result and ends the flight. If memory
// knows nothing of the key, it asks the disk first, since the registry may only
// have to confirm the record from there.
func (fs *fills) runFlight(ctx context.Context, f *flight, h holding) {
	ctx, end := fs.opts.Trace.Start(ctx, "fill", f.key)
	if !h.known && f.disk == diskUnasked {
		got, disk := fs.disk.lookup(ctx, f.up, f.key.Name, false, fs.now()+diskPatience)
		fs.order.Lock()
		if h = fs.holdingLocked(f); got == nil {
			f.disk = disk
		}
		fs.order.Unlock()
	}
	ask := fs.askRegistry
	if fs.parent != nil && f.up.heir != nil {
		ask = fs.askParent
	}
	r, asOf := ask(ctx, f, h)
	r.searched = f.disk == diskNothing
	fs.storeReply(f, r, h.have, asOf)
	if err := f.out.err; err != nil {
		end(err)
	} else {
		end(nil)
	}
	close(f.done)
}

// askRegistry returns the reply of the registry or of a peer, and its position.
func (fs *fills) askRegistry(ctx context.Context, f *flight, h holding) (reply, registry.Position) {
	if h.invalidated > registry.ModeNone {
		ctx = fs.readThrough(ctx, f.up, time.Duration(f.since.Load()))
	}
	if f.up.can.Exact && !h.known && fs.opts.Cluster != nil {
		defer fs.borrowIfSlow(f)()
	}
	r, asOf, copied := fs.askOwnerOrSource(ctx, f, h)
	if r.err != nil {
		if other, known, ok := fs.askDeputy(ctx, f, h, r.err); ok {
			r, asOf, copied = other, known, true
		}
	}
	if copied {
		f.up.flaws.forget(f.key.Name) // the owner reports the flaws of this name
	}
	askedPeers := !f.direct
	if r.err != nil && !h.known && !isLate(r.err) {
		askedPeers = fs.opts.Cluster != nil
		if copy, known, ok := fs.peers.askAny(ctx, f); ok {
			r, asOf = copy, known
		}
	}
	if askedPeers && r.err != nil && r.err.Harmless && !isLate(r.err) && ctx.Err() == nil {
		inVain := *r.err // so that the back-off applies, and not each lookup asks the peers again
		inVain.Harmless = false
		r.err, r.received = &inVain, fs.now()
	}
	return r, asOf
}

// A holding is what memory held of a key before it was fetched.
type holding struct {
	known       bool             // memory held an answer, and not only a failure
	have        *registry.Record // the record that the registry may confirm; nil: none
	invalidated registry.Mode
	age         time.Duration
	servable    bool // lookups get it meanwhile, if they wait no longer
	fresh       bool
	left        time.Duration // of its TTL
}

// holdingLocked returns what is held of the flight's key.
func (fs *fills) holdingLocked(f *flight) (h holding) {
	held := fs.mem.peek(f.key)
	if held == nil {
		return h
	}
	v := fs.evaluateLocked(f.up, held, fs.now())
	h.known, h.invalidated, h.age, h.left = held.known(), fs.modeOfLocked(held), v.Age, v.TTL
	h.servable = held.rec != nil && v.Servable()
	h.fresh = h.servable && v.State == freshness.Fresh
	if h.invalidated < registry.ModeHard && !f.up.reshaped(held) {
		h.have = held.confirmable()
	}
	return h
}

// storeReply stores the result of a flight and takes the flight off the table,
// both under one hold of the order lock. So the next caller either joins this
// flight or finds its result.
func (fs *fills) storeReply(f *flight, r reply, have *registry.Record, asOf registry.Position) {
	u := f.up
	r.setKey(u, f.key)
	fs.order.Lock()
	if fs.flights[f.key] == f {
		delete(fs.flights, f.key)
	}
	r.awaited = r.awaited && !f.voided // the next flight must not have to back off
	if f.voided && u.can.Exact && r.err != nil {
		before := *r.err
		before.Harmless, r.err = true, &before
	}
	held := fs.mem.peek(f.key)
	f.out = fs.entries.storeLocked(u, f.key, held, r, have, asOf)
	if fs.disk != nil && (held == nil || held.rec == nil) && f.disk != diskNothing {
		fs.disk.outdateUnheldLocked(u, held, &r, have, f.out)
	}
	f.out.retries, f.out.copied = r.retries, r.copied
	fs.refresher.scheduleLocked(u, f.out)
	fs.order.Unlock()
	fs.announce(u, f.key, held, f.out)
}

// await waits for a flight until the given cache time, and reports whether the
// flight ended.
func (fs *fills) await(ctx context.Context, f *flight, until time.Duration) bool {
	select {
	case <-f.done:
		return true
	default:
	}
	left := until - fs.now()
	if left <= 0 {
		return false
	}
	timer := time.NewTimer(left)
	defer timer.Stop()
	select {
	case <-f.done:
		return true
	case <-timer.C:
	case <-ctx.Done():
	}
	return false
}

// fillBudget bounds the time of one flight's calls to the registry and the
// pauses between them. It does not include the wait for a turn at the
// registry's rate.
func (u *upstream) fillBudget() time.Duration {
	return time.Duration(u.Retries+1) * (u.Timeout + retryPause<<u.Retries)
}

func tagsOf(rec *registry.Record) []string {
	if rec == nil {
		return nil
	}
	return rec.Tags
}
