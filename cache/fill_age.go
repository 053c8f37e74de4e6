package cache

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/registry"
)

// An answer may be old when it comes, because an adapter or a cache in between has kept it.

// renewIfOld is the part of askSource that follows the first reply.
func (fs *fills) renewIfOld(ctx context.Context, f *flight, have *registry.Record, r reply) (reply, registry.Position) {
	if r.err != nil {
		return r, f.asOf
	}
	if !r.aged() {
		return r, fs.place(f.up, &r, f.asOf)
	}
	v := fs.assess(f, &r, have)
	relayHasTried := r.evidence.Relayed && (r.evidence.Stale || registry.IsReadThrough(ctx))
	if v.again && !relayHasTried {
		latest := fs.askWithRetries(fs.readThrough(ctx, f.up, v.since), f, have)
		switch {
		case latest.err == nil && !latest.aged():
			return latest, fs.place(f.up, &latest, f.asOf)
		case latest.err == nil:
			r, v = latest, fs.assess(f, &latest, have)
		case v.useless != nil:
			return latest, f.asOf
		default:
			r.noNewer = latest.err
		}
	}
	if v.useless != nil {
		return reply{asked: r.asked, received: r.received, retries: r.retries,
			err: &registry.UpstreamError{Registry: f.up.Name, Err: v.useless}}, f.asOf
	}
	return r, v.asOf
}

// An assessment says what an answer is good for that was old when it came.
type assessment struct {
	asOf    registry.Position
	again   bool          // a newer answer is wanted
	since   time.Duration // that is one from after this cache time, and after the newest invalidation
	useless error         // why the answer may not be served at all
}

func (fs *fills) assess(f *flight, r *reply, have *registry.Record) (v assessment) {
	u, rec := f.up, r.record(have)
	var mode registry.Mode
	if u.polled {
		r.setKey(u, f.key)
	}
	fs.order.Lock()
	v.asOf, mode = fs.asOfLocked(u, f.key, tagsOf(rec), r, f.asOf)
	held := fs.mem.peek(f.key)
	confirmedSince := repeats(rec, held) && fs.modeOfLocked(held) == registry.ModeNone
	if mode > registry.ModeNone && r.evidence.Relayed && confirmedSince {
		v.asOf, mode = f.asOf, registry.ModeNone // the registry has said the same since the invalidation
	}
	_, why := fs.decideLocked(u, f.key, held, r, have, v.asOf)
	fs.order.Unlock()
	age := r.received - r.confirmedAt()
	v.since = max(time.Duration(f.since.Load()), u.pollMustFollow(held, r))
	v.again = v.since != 0 && v.since > r.confirmedAt()
	if mode > registry.ModeNone {
		v.again, v.since = true, max(v.since, fs.changedBy(f))
	}
	w := u.watchOf(f.key.Name)
	live := w != nil && w.confirmsReply(r) && w.live(r.received)
	windows := u.freshness.Windows(u.basisOfReply(f.key.Name, r, rec))
	facts := freshness.Facts{Windows: windows, Age: age, Watched: live, Failing: true}
	if live {
		facts.Age = min(age, r.received-w.lastHeard())
	}
	tooOld := !u.freshness.AllowsRelayed(facts.Age)
	if rec != nil {
		tooOld = !u.freshness.Evaluate(&facts).Servable()
	}
	unproven := rec == nil && !u.proves(r, age, windows.Fresh)
	outlived := !live && age > windows.Fresh && !u.keepsItselfYoung(age)
	if outlived || tooOld || unproven {
		v.again, v.since = true, max(v.since, r.received-windows.Fresh/2)
	}
	switch {
	case mode == registry.ModeHard:
		v.useless = errors.New("its answer is from before a hard invalidation")
	case unproven:
		v.useless = errUnproven
	case tooOld:
		v.useless = fmt.Errorf("its answer is %s old, which is more than stale_if_error allows", age.Round(time.Second))
	case why == precedence.ConfirmedLater, why == precedence.Deleted:
		v.again, v.useless = true, errors.New("a cache in between answers with an older state than the one that is held")
	}
	return v
}

// keepsItselfYoung reports whether the source renews a copy of this age by itself, as often as it can.
func (u *upstream) keepsItselfYoung(age time.Duration) bool {
	return u.can.Replica || u.polled && u.watched() && age <= listInterval
}

// errUnproven takes the place of an absence that rests on something stale. A
// parent node leaves out of its lists what it cannot get, and a copy lacks what
// was added during an outage.
var errUnproven = errors.New("the name is missing from an old replica, or from a stale or partial answer of a cache in between, so it may exist")

// proves reports whether an absence of this age and TTL counts. The copy of a
// replica proves one for as long as a list of names would, also after a restart.
func (u *upstream) proves(r *reply, age, ttl time.Duration) bool {
	if !u.can.Replica || r.evidence.Stale && r.evidence.Relayed {
		return !r.evidence.Stale
	}
	return age <= max(2*u.can.Interval, listInterval, ttl)
}

// readThrough returns a context for a call that needs what the registry has
// since its newest invalidation, and since the given cache time.
func (c *core) readThrough(ctx context.Context, u *upstream, since time.Duration) context.Context {
	c.order.Lock()
	since = max(since, u.invalidations.newest())
	c.order.Unlock()
	return registry.ReadThroughSince(ctx, time.Now().Add(since-c.now()))
}
