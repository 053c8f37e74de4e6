package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/maypok86/otter/v2"

	"github.com/edgecache/edgecache/internal/base/bounded"
)

// verifyFor is how long a caller waits for a new value if there is an old one.
const verifyFor = 50 * time.Millisecond

// errNearClosed is the error of a Get that needs a node after Close.
var errNearClosed = errors.New("near cache is closed")

// A near is a Near cache without the type of its values.
//
// Three things make sure that no old value is taken for a new one. The epoch
// changes whenever changes may have been missed: values of an earlier epoch are
// stale. A reported change marks what is held of the name. And it marks the
// fetches that were sent before, because their answers may be older.
//
// A write of this process does the same at once. In addition, no answer that the
// registry gave before the write is taken from any node, see writeTimes.
type near struct {
	nearClock
	client *Client
	o      NearOptions
	kind   valueKind
	values bounded.Table[string, *held]
	live   atomic.Uint64 // the epoch, while a node reports all changes; 0: none does
	quiet  atomic.Int64  // no node could be reached; until this near time, values are not renewed
	counts struct{ hits, misses, stale, errors counter }

	outageLoads chan struct{} // a semaphore, see NearOptions.OutageLoads

	ctx  context.Context // ends with close
	stop context.CancelFunc
	wg   sync.WaitGroup

	mu      sync.Mutex // protects the fields below, and changes of values
	closed  bool
	epoch   uint64 // at least 1
	node    int    // the index of the node that reports changes
	turn    uint64 // counts the requests and the changes, to tell which came first
	fetches map[string]*fetch
	misses  lane // callers wait for these, and have no value
	renewal lane
	later   []string // names to renew soon, gathered into one request
	wide    []notice // changes of more than one name that the sweep has yet to apply
	writes  map[string]*writing
	loads   map[string]*loading
	written writeTimes

	notify func(name string) // see Near.Notify; may be nil
}

// newNear returns a near that follows no node yet.
func newNear(addresses string, o NearOptions, kind valueKind) (*near, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	n := &near{o: o, kind: kind, epoch: 1, fetches: map[string]*fetch{},
		writes: map[string]*writing{}, loads: map[string]*loading{}, outageLoads: make(chan struct{}, max(o.OutageLoads, 0)),
		misses: lane{most: 32}, renewal: lane{most: 4}}
	n.begin()
	n.ctx, n.stop = context.WithCancel(context.Background())
	o.Client.Address = addresses
	if n.client, err = New(o.Client); err != nil {
		return nil, err
	}
	// No entry weighs less than its share, so the number of entries is bounded
	// together with the bytes.
	least := max(o.MaxBytes/int64(o.MaxEntries), 1)
	n.values, err = otter.New(&otter.Options[string, *held]{
		MaximumWeight: uint64(o.MaxBytes),
		Weigher:       func(name string, h *held) uint32 { return uint32(min(max(n.weight(name, h), least), 1<<32-1)) },
	})
	return n, err
}

func openNear(addresses string, o NearOptions, kind valueKind) (*near, error) {
	n, err := newNear(addresses, o, kind)
	if err != nil {
		return nil, err
	}
	first := make(chan error, 1)
	n.wg.Go(func() { n.follow(first) })
	select {
	case err = <-first:
	case <-time.After(time.Second):
	}
	if err != nil {
		n.close()
		return nil, err
	}
	return n, nil
}

// entryOverhead is about what an entry needs besides its name and its document.
const entryOverhead = 256

func (n *near) weight(name string, h *held) int64 {
	return int64(len(name) + h.size + entryOverhead)
}

func (n *near) close() {
	n.mu.Lock()
	n.closed = true
	n.mu.Unlock()
	n.stop()
	n.wg.Wait()
	n.live.Store(0)
	n.client.Close()
}

// get returns what is held of a name, its age, and whether it is stale. A hit
// takes no lock and allocates nothing.
func (n *near) get(ctx context.Context, name string) (h *held, age time.Duration, stale bool, err error) {
	now := n.recently()
	h, _ = bounded.Direct(n.values).GetIfPresent(name)
	if h == nil || h.epoch != n.live.Load() || now >= h.until || h.changed.Load() {
		h, stale, err = n.getLate(ctx, name, h, now)
		if h == nil {
			return nil, 0, false, err
		}
		return h, n.now() - h.confirmed, stale, err
	}
	h.use()
	if now >= h.ahead && !h.renewing.Swap(true) {
		n.renewSoon(name)
	}
	n.counts.hits.add()
	return h, now - h.confirmed, false, h.err
}

// use notes that the value is in use. It writes only once, because a write would
// slow down those who read the same value on other cores.
func (h *held) use() {
	if !h.used.Load() {
		h.used.Store(true)
	}
}

// getLate answers a Get for which memory has no fresh value. old may be nil.
func (n *near) getLate(ctx context.Context, name string, old *held, now time.Duration) (_ *held, stale bool, err error) {
	if err := checkName(name); err != nil {
		n.counts.errors.add()
		return nil, false, err
	}
	var enough <-chan time.Time
	usable := old != nil && old.err == nil && now-old.confirmed <= n.o.MaxAge && (!old.limited || now+verifyFor < old.ends)
	if usable {
		old.use()
		if !n.worthWaiting(name, old, now) {
			return n.answerStale(old)
		}
		timer := time.NewTimer(verifyFor)
		defer timer.Stop()
		enough = timer.C
	}
	for again := false; ; again = true {
		f := n.join(name)
		select {
		case <-f.done:
		case <-enough:
			return n.answerStale(old)
		case <-ctx.Done():
			if usable {
				return n.answerStale(old)
			}
			n.counts.errors.add()
			return nil, false, fmt.Errorf("%s: %w", name, ctx.Err())
		}
		switch {
		case f.err == errOutdated: //nolint:errorlint // it is never wrapped
			// A value may change faster than it can be fetched. This call began before the
			// change, so the registry itself could have given it the same answer.
			if again && f.held != nil && !n.kind.services {
				n.counts.stale.add()
				return f.held, true, f.held.err
			}
			usable, enough = false, nil // what is held must not be served either
		case f.err == nil:
			n.counts.misses.add()
			return f.held, f.held.stale || f.held.changed.Load(), f.held.err
		case usable && !isDenied(f.err):
			return n.answerStale(old)
		default:
			n.counts.errors.add()
			return nil, false, f.err
		}
	}
}

// worthWaiting reports whether a node may soon have something newer than old.
// If no node reports changes, it begins a fetch of what is due, and returns
// false.
func (n *near) worthWaiting(name string, old *held, now time.Duration) bool {
	switch {
	case now < time.Duration(max(old.again.Load(), n.quiet.Load())):
		return false
	case n.live.Load() != 0:
		return true
	}
	if now >= old.until {
		n.join(name)
	}
	return false
}

func (n *near) answerStale(old *held) (*held, bool, error) {
	n.counts.stale.add()
	return old, true, nil
}

func (n *near) stats() NearStats {
	return NearStats{
		Hits: n.counts.hits.sum(), Misses: n.counts.misses.sum(), Stale: n.counts.stale.sum(), Errors: n.counts.errors.sum(),
		Entries: n.values.EstimatedSize(), Bytes: n.values.WeightedSize(), Connected: n.live.Load() != 0,
	}
}

// A counter counts in several places, so that cores do not wait for each other.
type counter [16]struct {
	n atomic.Uint64
	_ [56]byte // the rest of a cache line
}

func (c *counter) add() { c[rand.Uint32()%uint32(len(c))].n.Add(1) }

func (c *counter) sum() (n uint64) {
	for i := range c {
		n += c[i].n.Load()
	}
	return n
}
