package cache

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/fleet/ask"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A leaf asks its parent where another node asks a registry. The parent has judged
// empty answers, revisions and TTLs, so the leaf takes its word, and compares it only
// with its own invalidations.

// A parentCluster is the [Cluster] of a leaf.
type parentCluster interface {
	// Ask fails if no parent answers. It waits for as long as the parent sends something.
	Ask(ctx context.Context, q ask.Question) (ask.Answer, error)
}

const (
	// mostPatience bounds how long a parent works on one question.
	mostPatience = time.Minute
	// travelPatience is the time that a mirror's client gives a question and its answer besides.
	travelPatience = 5 * time.Second
	// lateAfter is how long a question may take, besides its round trip, before it counts as late.
	lateAfter = time.Second
	// A parent may lack an invalidation of its leaf for a moment. The leaf asks again after
	// pauses that double between these bounds.
	firstAskAgain, lastAskAgain = 10 * time.Millisecond, 640 * time.Millisecond
)

// question returns the question of a leaf that holds nothing of a key. ctx may have a ticket.
func (u *upstream) question(ctx context.Context, key registry.Key) ask.Question {
	return ask.Question{Key: key, Shape: u.heir.Shape, Patience: u.fillBudget(), AnyKey: u.can.AnyKey,
		Headers: mirror.Relayed(ctx, key.Name), Own: mirror.Recipient(ctx, key.Name)}
}

// askParent returns the parent's reply for a flight, and its position.
func (fs *fills) askParent(ctx context.Context, f *flight, h holding) (r reply, asOf registry.Position) {
	u, link := f.up, ctx
	if !u.can.Exact {
		defer fs.endTurn(f)
		if h = fs.awaitTurn(ctx, f, h); ctx.Err() != nil {
			return reply{err: u.failure(ctx, ctx.Err()), asked: f.started, received: fs.now()}, f.asOf
		}
		link = fs.ctx // the answer will cross the link even if an invalidation voids the flight
	}
	q := u.question(ctx, f.key)
	q.Warms, q.Spare = isWarming(ctx), f.spare
	q.Holds, q.Renews = h.servable, h.fresh || q.Warms
	var outranked time.Duration // when the parent's answer was found to be older than this node's
	for pause := firstAskAgain; ; pause *= 2 {
		if q.Since = time.Duration(f.since.Load()); outranked != 0 {
			q.Since = max(q.Since, outranked)
		}
		q.Have, q.Renews, q.Warms = recordDigest(h.have), q.Renews && q.Since == 0, q.Warms && q.Since == 0
		q.Patience = min(max(time.Duration(f.until.Load())-fs.now(), u.fillBudget()), mostPatience)
		a, err := fs.ask(link, u, q)
		if err != nil {
			r, asOf = reply{err: err, asked: f.started, received: fs.now()}, f.asOf
		} else {
			r, asOf = fs.replyOfParent(u, &a, h.have), a.AsOf
		}
		if r.err == nil && r.rec != nil && !u.can.Exact { // no further question has it sent again
			h.have = r.rec
		}
		since := time.Duration(f.since.Load())
		tooOld := r.err == nil && since != 0 && r.confirmedAt() < since
		if tooOld && (q.Since == 0 || since > q.Since) { // a caller with max_age has joined meanwhile
			continue
		}
		if outranked == 0 && r.err == nil && fs.holdsNewer(u, f.key, &r) { // or the parent would repeat its answer until that expires
			outranked = max(fs.now(), 1)
			continue
		}
		behind := r.err == nil && fs.lacksInvalidation(f.key, &r, asOf) || a.Failure != nil && a.Failure.Cause == ask.Overrun
		overtaken := q.Holds && a.Mode > registry.ModeNone && a.RetryIn == 0 && pause == firstAskAgain // by an invalidation at the parent
		current := r.err == nil && !a.Stale && asOf >= f.asOf
		r.firsthand = u.can.Exact && current
		outdated := (behind || overtaken) && !r.firsthand
		wanted := pause <= lastAskAgain && !fs.isVoided(f)
		if outdated && wanted && retry.Sleep(ctx, pause) == nil {
			continue
		}
		r.awaited, r.tooOld, r.spare = q.Holds || behind, tooOld, q.Spare
		if !unswept(q, &a) {
			fs.stats.countFill(&r)
		}
		return r, asOf
	}
}

// awaitTurn waits for a voided flight of the key whose answer is late, and returns what is held
// then. Otherwise a record that changes faster than it crosses the link would fill the link.
func (fs *fills) awaitTurn(ctx context.Context, f *flight, h holding) holding {
	late := lateAfter + fs.travel()
	fs.order.Lock()
	defer fs.order.Unlock()
	for earlier := fs.asking[f.key]; earlier != nil; earlier = fs.asking[f.key] {
		if fs.now()-earlier.started < late || ctx.Err() != nil {
			return h
		}
		fs.order.Unlock()
		fs.await(ctx, earlier, forever)
		fs.order.Lock()
		h = fs.holdingLocked(f)
	}
	fs.asking[f.key] = f
	return h
}

func (fs *fills) endTurn(f *flight) {
	fs.order.Lock()
	defer fs.order.Unlock()
	if fs.asking[f.key] == f {
		delete(fs.asking, f.key)
	}
}

// lookupYoung is a leaf's lookup with max_age. The parent's answer grows older on its way, so
// one that was young enough there may be too old here.
func (c *Cache) lookupYoung(ctx context.Context, q *registry.Query) (registry.Answer, error) {
	began := c.now()
	a, err := c.lookupOnce(ctx, q)
	tooOld := func() bool { return a.Age > q.MaxAge && (err == nil || errors.Is(err, registry.ErrNotFound)) }
	if waited := c.now() - began; tooOld() && a.Age > waited && (q.Timeout <= 0 || waited < q.Timeout) {
		newest := *q
		newest.MaxAge, newest.Timeout = 0, max(q.Timeout-waited, 0)
		a, err = c.lookupOnce(ctx, &newest)
	}
	if !tooOld() {
		return a, err
	}
	why := fmt.Errorf("%w: it was %s old when it reached this leaf; raise max_age, or use max_age=0s", registry.ErrTooOld, a.Age.Round(time.Millisecond))
	return registry.Answer{Kind: a.Kind, Fwd: a.Fwd}, &registry.LookupError{Name: strings.Clone(q.Name), Err: why}
}

// ask asks the parent once. The answer is also returned if it is a failure.
func (c *core) ask(ctx context.Context, u *upstream, q ask.Question) (ask.Answer, *registry.UpstreamError) {
	call, cancel := context.WithTimeout(ctx, keyPatience)
	defer cancel()
	u.breaker.CountCall()
	a, err := c.parent.Ask(call, q)
	if err == nil && u.can.Exact {
		u.noteParentsRequest(&a, c.now())
	}
	var failed *registry.UpstreamError
	switch {
	case err != nil:
		failed = u.failure(call, err)
	case unswept(q, &a):
		return a, u.failureOfParent(&a)
	case a.Failure != nil:
		failed = u.failureOfParent(&a)
	}
	if u.noteSilence(q.Name, failed, c.now()); failed != nil {
		u.breaker.CountFailure(failed) // this breaker stays closed, because the parent has its own
		return a, failed
	}
	a.Confirmed = min(a.Confirmed, c.now())
	u.breaker.Alive(c.now())
	return a, nil
}

// unswept reports whether the parent has no spare copy yet, which is no failure.
func unswept(q ask.Question, a *ask.Answer) bool {
	return q.Spare && a.Failure != nil && a.Failure.Cause == ask.Busy
}

var errParentOverrun = errors.New("it was invalidated or reloaded while the parent fetched it")

func (u *upstream) failureOfParent(a *ask.Answer) *registry.UpstreamError {
	out := &registry.UpstreamError{Registry: u.Name, Status: a.Failure.Status, RetryAfter: a.Failure.RetryIn}
	switch a.Failure.Cause {
	case ask.TimedOut:
		out.Timeout, out.Err = true, fmt.Errorf("the parent %s has got no answer in time", a.From)
	case ask.Busy:
		out.Harmless, out.Err = true, fmt.Errorf("%w at the parent %s", registry.ErrRateLimited, a.From)
	case ask.Overrun:
		out.Harmless, out.Err = true, errParentOverrun
	case ask.Unsynced:
		out.Err = fmt.Errorf("the parent %s is not synced, and refuses to answer", a.From)
	default:
		out.Err = fmt.Errorf("the parent %s has no answer; its status, or that of a node above it, has the reason", a.From)
	}
	return out
}

// replyOfParent turns an answer that is no failure into a reply. have is the record
// that the parent was asked about.
func (c *core) replyOfParent(u *upstream, a *ask.Answer, have *registry.Record) reply {
	r := reply{copied: true, parent: a, rec: a.Record, mode: a.Mode, from: a.From, asked: a.Confirmed, received: c.now(), lapsed: !c.synced()}
	if a.Settled > 0 {
		a.Fresh = max(a.Fresh, freshness.ProvisionalAfar(c.travel(), a.Settled))
	}
	if a.Same {
		r.rec = have
	} else {
		r.rec = withHeldDocument(r.rec, cmp.Or(have, c.mem.peek(a.Key).record()))
	}
	switch {
	case a.Same && have == nil, r.rec != nil && (r.rec.Key != a.Key || r.rec.Kind != u.Kind):
		r.err = &registry.UpstreamError{Registry: u.Name, Err: errForeign}
	case r.rec == nil:
		r.absent, r.deliberate = true, true
	default:
		r.hash = r.rec.Hash()
		c.clock.Observe(r.rec.Index)
	}
	return r
}

// lacksInvalidation reports whether an invalidation covers a reply that the parent did
// not know of.
func (c *core) lacksInvalidation(key registry.Key, r *reply, asOf registry.Position) bool {
	c.order.Lock()
	defer c.order.Unlock()
	return c.gens.WorstModeSince(key, tagsOf(r.rec), asOf) > r.mode
}

// holdsNewer reports whether this node would keep its own entry instead of a reply.
func (fs *fills) holdsNewer(u *upstream, key registry.Key, r *reply) bool {
	fs.order.Lock()
	defer fs.order.Unlock()
	held := fs.mem.peek(key)
	return held.known() && fs.entries.outranksParentLocked(u, held, r)
}

// recordDigest is equal for records that a leaf need not be sent again. It is 0 for nil.
func recordDigest(rec *registry.Record) uint64 {
	if rec == nil {
		return 0
	}
	w := rec.Wishes
	sum := rec.Hash()
	for _, n := range [...]uint64{rec.Revision.Epoch, rec.Revision.Order, uint64(w.TTL), uint64(w.StaleWhileRevalidate), uint64(w.StaleIfError)} {
		sum = mix(sum, n)
	}
	if w.NoStore {
		sum = mix(sum, 1)
	}
	return mixText(sum, rec.Revision.Token) | 1
}

func mix(sum, n uint64) uint64 {
	sum = (sum ^ n) * 0x9e3779b97f4a7c15
	return sum ^ sum>>29
}

func mixText(sum uint64, text string) uint64 {
	for i := range len(text) {
		sum = mix(sum, uint64(text[i]))
	}
	return mix(sum, uint64(len(text))<<8)
}

// IsLeaf reports whether the cache asks a parent instead of registries.
func (c *Cache) IsLeaf() bool { return c.parent != nil }

// RoundTrip returns how long a question takes to a member and back. It is 0 on a member, and on a leaf without a parent.
func (c *Cache) RoundTrip() time.Duration {
	if c.opts.RoundTrip == nil {
		return 0
	}
	return c.opts.RoundTrip()
}

// Time returns the cache time, by which the values of package ask count.
func (c *Cache) Time() time.Duration { return c.now() }
