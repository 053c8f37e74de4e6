package cache

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/generation"
	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/cache/internal/subscription"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// A core is what all parts of a cache share. Each part embeds a pointer to it.
//
// A function whose name ends in Locked must be called with the order lock held.
// The exceptions are methods of lists of names and of the refresher's list,
// which need the mutex of their type.
type core struct {
	opts    Options
	cluster Cluster // the Members or the Parent of opts; nil: it has neither
	clock   *registry.Clock
	mem     *memory
	subs    *subscription.Hub
	notices *notices
	times   timekeeper
	timers  timers
	stats   counters
	frozen  frozen

	ups atomic.Pointer[upstreams]

	// order is the order lock. It protects the fields below, flights, the
	// entries that mem holds, changes of ups, and the fields for which a part
	// says so. Whoever holds it may also take the locks of an upstream, its
	// breaker and rate limiter, the subscriptions and the refresher, but never
	// the other way round.
	order   sync.Mutex
	gens    *generation.Table
	flights map[registry.Key]*flight
	closed  bool

	spellings spellings
	endings   endings
	ghosts    *ghosts // nil: there is no disk

	ctx  context.Context // ends with Close
	stop context.CancelFunc
	wg   sync.WaitGroup
}

// now returns the cache time.
func (c *core) now() time.Duration { return c.times.now() }

// retiredLocked reports whether a reload replaced u.
func (c *core) retiredLocked(u *upstream) bool { return c.ups.Load().byName[u.Name] != u }

// position returns the position of the newest invalidation applied.
func (c *core) position() registry.Position {
	c.order.Lock()
	defer c.order.Unlock()
	return c.gens.Position()
}

// takePosition takes the next position, for an event that invalidates nothing.
func (c *core) takePosition() registry.Position {
	c.order.Lock()
	defer c.order.Unlock()
	return c.gens.Next()
}

// spawn starts a goroutine that Close waits for. It returns false, and starts
// nothing, if Close has begun.
func (c *core) spawn(f func()) bool {
	c.order.Lock()
	defer c.order.Unlock()
	if c.closed {
		return false
	}
	c.wg.Go(f)
	return true
}

// awaitDone waits until done is closed, and reports whether it is. It gives up
// at the given cache time, or when ctx ends or the cache closes.
func (c *core) awaitDone(ctx context.Context, done <-chan struct{}, until time.Duration) bool {
	if left := until - c.now(); left > 0 {
		timer := c.timers.start(left)
		defer c.timers.stop(timer)
		select {
		case <-done:
		case <-timer.C:
		case <-ctx.Done():
		case <-c.ctx.Done():
		}
	}
	select {
	case <-done:
		return true
	default:
		return false
	}
}

// timers bound the waits of lookups. Nearly all end early, so they are used again.
type timers struct{ idle sync.Pool }

func (ts *timers) start(d time.Duration) *time.Timer {
	t, ok := ts.idle.Get().(*time.Timer)
	if !ok {
		return time.NewTimer(d)
	}
	t.Reset(d)
	return t
}

// stop takes a timer back. The caller must not use it afterwards.
func (ts *timers) stop(t *time.Timer) {
	t.Stop()
	ts.idle.Put(t)
}

// timeOf returns the time of this process at a cache time.
func (c *core) timeOf(at time.Duration) time.Time { return time.Now().Add(max(at, -longAgo) - c.now()) }

// synced reports whether this node has all invalidations that it should have.
func (c *core) synced() bool { return c.cluster == nil || c.cluster.Synced() }

// firstSyncWithin is how long after its start a member may need to catch up with peers that answer.
const firstSyncWithin = 3 * time.Second

func (c *core) awaitFirstSync(ctx context.Context) bool {
	for !c.synced() {
		if c.now() >= firstSyncWithin || retry.Sleep(ctx, settlePause) != nil {
			return false
		}
	}
	return true
}

// refuses reports whether this node answers nothing, because it is not synced.
func (c *core) refuses() bool { return c.opts.Unsynced == registry.UnsyncedRefuse && !c.synced() }

// awaitWatchTurn waits until a watch with this back-off may connect. It returns false if ctx ends first.
func (c *core) awaitWatchTurn(ctx context.Context, u *upstream, b health.Backoff) bool {
	for ctx.Err() == nil {
		recovered, now := u.recoveries.next(), c.now()
		if pause := u.health.Pause(now, b); pause > 0 {
			c.awaitDone(ctx, recovered, now+pause)
			continue
		}
		if u.health.Pausing(now) { // the watch comes late, so that a lookup can have the turn
			c.awaitDone(ctx, recovered, now+u.health.TurnIn(now)+jittered(u.policy.Recheck.Min))
		}
		if ctx.Err() == nil && u.health.TakeTurn(c.now()) {
			return true
		}
	}
	return false
}

// An atomicPosition is written only under the order lock, and read without it.
type atomicPosition struct{ n atomic.Uint64 }

func (p *atomicPosition) Load() registry.Position { return registry.Position(p.n.Load()) }

func (p *atomicPosition) Store(to registry.Position) { p.n.Store(uint64(to)) }

// A timekeeper tells cache time: the time since the cache was made. All ages
// are differences of cache times, so a jump of the wall clock changes none.
// Cache time includes the time that the machine slept, which Go's monotonic
// clock leaves out.
type timekeeper struct {
	start time.Time
	slept atomic.Int64 // nanoseconds
}

func (t *timekeeper) init() { t.start = time.Now() }

func (t *timekeeper) now() time.Duration { return time.Since(t.start) + time.Duration(t.slept.Load()) }

// wall returns the time of the wall clock at a cache time.
func (t *timekeeper) wall(at time.Duration) time.Time { return time.Now().Add(at - t.now()) }

// at returns the cache time at a time that this process has read. Unlike [timekeeper.wall], it
// reads no clock, so it keeps the order of two events however close they are.
func (t *timekeeper) at(read time.Time) time.Duration {
	return read.Sub(t.start) + time.Duration(t.slept.Load())
}

// sleepCheck is how often follow looks for time that the machine slept. Ages
// can be too small for so long after the machine wakes.
const sleepCheck = time.Second

// follow adds the time that the machine sleeps to slept, until ctx ends. asleep is [boottime.Slept].
func (t *timekeeper) follow(ctx context.Context, asleep func() (time.Duration, bool)) {
	counted, ok := asleep()
	if !ok {
		return
	}
	tick := time.NewTicker(sleepCheck)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if total, _ := asleep(); total-counted > sleepCheck {
			t.slept.Add(int64(total - counted))
			counted = total
		}
	}
}
