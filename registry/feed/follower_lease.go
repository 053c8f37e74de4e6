package feed

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/internal/stall"
)

// One node reads a feed for all. It holds a lease, which each batch renews. A
// node that loses the feed says so, and the next one is chosen. It goes on trying
// to connect, and takes the feed back when it can. A reader stops only when its
// successor follows, so no message waits for a hand-over.
//
// A reader whose server is silent keeps the feed, because a new reader may have to
// invalidate everything. Its successor stands in only if the server answers there.
//
// For the same reason, a starved reader does not make the feed move with each of its
// standstills. A successor that had to invalidate everything reads on beside it, until
// it has recovered. And a starved node does not take the feed at once: it may be chosen
// only because it has missed what the others said.

const (
	judgeEvery = 100 * time.Millisecond // how often to see who should read
	firstPause = 100 * time.Millisecond
	lastPause  = 5 * time.Second

	// leaseFor is how long a batch renews the lease. Feeds give a sign of life at
	// least every five seconds.
	leaseFor = 8 * time.Second

	// joinFor is how long a feed that writes waits for its node to be synced. After that,
	// the node may be the only one that is left.
	joinFor = 10 * time.Second

	// settleRounds is how many times in a row a starved node must find itself chosen before
	// it reads. Unlike time, rounds do not pass while the node stands still.
	settleRounds = 10

	longestTrouble = 512 // bytes that the other nodes are told
)

var (
	errDeposed = errors.New("another node follows the feed")
	errStuck   = errors.New("no sign of life for " + leaseFor.String())
)

// A role is what this node is to do with the feed.
type role struct {
	chosen  bool // it is the one that should read
	spare   bool // it need not read even if it does so already
	deputy  bool // it is next in line after a reader whose server is silent
	starved bool // see [ownership.Member]
	reader  ownership.Worker
	other   ownership.Worker // another node that follows the feed; the zero value: none does
}

func isOverdue(d *ownership.Capability) bool {
	return d.Follows && d.Trouble == stall.ErrOverdue.Error()
}

func (f *Follower) role() (r role) {
	if f.o.Ownership == nil {
		leads := f.o.Leads == nil || f.o.Leads()
		return role{chosen: leads, spare: !leads}
	}
	t := f.o.Ownership()
	g := t.Feed(f.o.Name)
	if t == nil {
		return role{chosen: true}
	}
	if g == nil || g.Own.Fingerprint != f.o.Fingerprint { // the table is older than this follower
		return r
	}
	reader, ok := g.Reader()
	r.reader, r.chosen = reader, !ok || reader.Self
	r.starved = slices.ContainsFunc(t.Members(), func(m ownership.Member) bool { return m.Self && m.Starved })
	for _, w := range g.All {
		noneInTime := r.other.Member == nil || isOverdue(r.other.Capability)
		readsInTime := w.ID == reader.ID && !isOverdue(w.Capability)
		preferred := noneInTime || readsInTime
		if !w.Self && w.Follows && preferred {
			r.other = w
		}
	}
	if !r.chosen && isOverdue(reader.Capability) {
		next, ok := g.NextReader(reader)
		r.deputy = ok && next.Self
	}
	r.spare = !r.chosen && reader.Follows && !r.deputy
	return r
}

func (f *Follower) run(ctx context.Context) {
	backoff := retry.Backoff{Min: firstPause, Max: lastPause, Jitter: 0.5}
	var next time.Time            // no try begins before this
	var recovered <-chan struct{} // unless this is closed
	for began := time.Now(); f.o.Writes && !f.o.Synced() && time.Since(began) < joinFor && ctx.Err() == nil; {
		f.judge()
		_ = retry.Sleep(ctx, judgeEvery)
	}
	for failures, chosenFor := 0, 0; ctx.Err() == nil; {
		r := f.judge()
		if chosenFor++; !r.chosen {
			chosenFor = 0
		}
		due := r.chosen && (!r.starved || chosenFor > settleRounds)
		switch wait := time.Until(next); {
		case !due && !f.onTrial():
			if f.standBy(); !r.deputy || !f.reachesAlone(ctx) {
				_ = retry.Sleep(ctx, judgeEvery)
				continue
			}
		case wait > 0:
			select {
			case <-recovered:
				next = time.Time{}
			case <-time.After(min(wait, judgeEvery)):
			case <-ctx.Done():
			}
			continue
		}
		if f.o.Recovered != nil {
			recovered = f.o.Recovered(f.o.Registry)
		}
		f.note(func() { f.leading, f.renewed = true, time.Now() })
		before := f.batches.Load()
		err := f.follow(ctx)
		if ctx.Err() != nil || errors.Is(err, errDeposed) {
			f.standBy()
			next = time.Now().Add(judgeEvery)
			continue
		}
		if f.batches.Load() > before {
			failures = 0
		}
		f.note(func() { f.loseLocked(err) })
		failures++
		next = time.Now().Add(backoff.After(failures))
	}
}

// onTrial reports whether this node has lost the feed, and has to show that it
// can read it before the others choose it again.
func (f *Follower) onTrial() (lost bool) {
	f.note(func() { lost = f.err != nil && f.o.Ownership != nil })
	return lost
}

func (f *Follower) standBy() {
	f.note(func() {
		f.leading, f.heard, f.renewed, f.err, f.trouble = false, time.Time{}, time.Time{}, nil, nil
	})
}

func (f *Follower) loseLocked(err error) {
	if f.err == nil {
		f.o.Logger.Warn("feed down: its changes do not arrive until this node or another follows it again; edgecache status says more", "feed", f.o.Name, "err", outbound.Describe(err))
	}
	f.heard, f.renewed, f.err = time.Time{}, time.Time{}, err
}

// until returns a context that ends with errDeposed once this node's role passes a test. The
// caller must call end.
func (f *Follower) until(ctx context.Context, deposed func(role) bool) (_ context.Context, end func(error)) {
	ctx, cancel := context.WithCancelCause(ctx)
	var judge sync.WaitGroup
	judge.Go(func() {
		for retry.Sleep(ctx, judgeEvery) == nil {
			if deposed(f.judge()) {
				cancel(errDeposed)
			}
		}
	})
	return ctx, func(cause error) {
		cancel(cause)
		judge.Wait()
	}
}

// reachesAlone reports whether the server answers this node, and then still not the reader.
func (f *Follower) reachesAlone(ctx context.Context) (reaches bool) {
	ctx, end := f.until(ctx, func(r role) bool { return !r.deputy })
	defer end(nil)
	_ = f.o.Feed.Follow(ctx, func(b registry.Batch) (bool, error) { // any error leaves reaches false
		reaches = b.Trouble == nil
		return false, errDeposed
	})
	return retry.Sleep(ctx, stall.Grace) == nil && reaches
}

// follow follows the feed until it is lost, or until another node does instead.
func (f *Follower) follow(ctx context.Context) error {
	var costly atomic.Bool // this call has had to invalidate everything, as another one would
	ctx, end := f.until(ctx, func(r role) bool {
		readsBeside := costly.Load() && r.reader.Member != nil && r.reader.Starved
		return r.spare && !readsBeside && !f.onTrial()
	})
	defer end(nil)
	err := f.o.Feed.Follow(ctx, func(b registry.Batch) (bool, error) {
		if b.Ahead {
			if f.role().other.Member != nil {
				return false, nil
			}
			return true, f.learnAll(ctx, newest(b.Changes, f.o.Registry))
		}
		if f.onTrial() && f.role().spare { // it has passed, and will begin at the other node's place
			f.o.Logger.Info("feed is back", "feed", f.o.Name)
			end(errDeposed)
			return false, errDeposed
		}
		if b.Lost && b.First {
			costly.Store(true)
		}
		remember, err := f.apply(ctx, b)
		return remember && (f.o.Ownership == nil || f.o.Ownership().KeepsPlace(f.o.Name)), err
	})
	if errors.Is(context.Cause(ctx), errDeposed) {
		return errDeposed
	}
	return cmp.Or(err, errors.New("the feed ended"))
}

// judge ends a lease that has run out, reports what has changed, and returns this
// node's role.
func (f *Follower) judge() role {
	r := f.role()
	if f.o.Report == nil {
		return r
	}
	f.mu.Lock()
	if !f.renewed.IsZero() && f.err == nil && time.Since(f.renewed) > leaseFor {
		f.loseLocked(errStuck)
	}
	own := ownership.Capability{Name: f.o.Name, Fingerprint: f.o.Fingerprint, Reaches: f.err == nil, Follows: !f.heard.IsZero()}
	if err := cmp.Or(f.err, f.trouble); err != nil {
		text := outbound.Describe(err)
		own.Trouble = strings.ToValidUTF8(text[:min(len(text), longestTrouble)], "")
	}
	lease := f.leaseOf(own, r)
	changed := own != f.own || lease != f.lease
	if !f.leading && lease.Trouble != "" && f.lease.Trouble == "" {
		f.o.Logger.Warn("the node that reads the feed has trouble", "feed", f.o.Name, "node", lease.Node, "err", lease.Trouble)
	}
	f.own, f.lease = own, lease
	f.mu.Unlock()
	if changed {
		f.o.Report(own, lease)
	}
	return r
}

// leaseOf returns who follows the feed for this node.
func (f *Follower) leaseOf(own ownership.Capability, r role) ownership.Lease {
	node, d := f.o.Node, own
	switch {
	case own.Follows && (!isOverdue(&own) || r.other.Member == nil):
	case r.other.Member != nil:
		node, d = r.other.Node, *r.other.Capability
	case !r.chosen && r.reader.Member != nil && r.reader.Reaches:
		node, d = r.reader.Node, *r.reader.Capability
	}
	return ownership.Lease{Feed: f.o.Name, Registry: f.o.Registry, Node: node, Alive: d.Follows && d.Trouble == "", Trouble: d.Trouble}
}
