package cache

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/retry"
	"github.com/edgecache/edgecache/registry"
)

// watches follow the changes in registries that can report them, and store what
// they report.
type watches struct {
	*core
	peers     *peers
	entries   *entries
	fills     *fills
	refresher *refresher
}

// A watch follows one name of a registry, or all of them.
type watch struct {
	up     *upstream
	name   string // "": all names
	cancel context.CancelFunc

	heardAt atomic.Int64 // cache time of the last sign of life
	synced  atomic.Int64 // the cache time since which the watch has missed no change; 0: it may miss some
	ailment ailment

	// Only the goroutine that runs the watch uses these.
	asOf      registry.Position   // what the watch reports next may be older than an invalidation above this position
	seen      map[string]struct{} // the names that were reported since the last complete list
	announced int                 // how many unchanged names the other nodes were told of, before the first complete list
}

// lastHeard returns the cache time of the last sign of life, which confirms all
// entries that the watch covers.
func (w *watch) lastHeard() time.Duration { return time.Duration(w.heardAt.Load()) }

// interval is the longest time between two signs of life of a watch that works.
func (w *watch) interval() time.Duration {
	if w.up.can.Interval > 0 {
		return w.up.can.Interval
	}
	return time.Minute
}

// live reports whether the watch is gap-free, and has given a sign of life
// within twice its interval.
func (w *watch) live(now time.Duration) bool {
	return w.synced.Load() > 0 && now-w.lastHeard() <= 2*w.interval()
}

// left returns how much longer the watch counts as live, if it gives no further
// sign of life.
func (w *watch) left(now time.Duration) time.Duration { return w.lastHeard() + 2*w.interval() - now }

// syncedBefore reports whether the watch has missed no change since a cache
// time.
func (w *watch) syncedBefore(at time.Duration) bool {
	s := time.Duration(w.synced.Load())
	return s > 0 && s <= at
}

const allNames = ""

// watchOf returns the watch that covers a name, or nil.
func (u *upstream) watchOf(name string) *watch {
	if !u.can.Watch || !u.Watch {
		return nil
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.can.WatchAll {
		name = allNames
	}
	return u.watches[name]
}

func (u *upstream) watchCount() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.watches)
}

// watchName begins to watch the name of an entry, if the registry can do that
// and this node owns the name. If a watch exists, it does nothing.
func (ws *watches) watchName(u *upstream, e *entry) {
	if !u.can.Watch || !u.Watch || u.can.WatchAll || !ws.peers.owns(u, e.key.Name) {
		return
	}
	ws.startWatch(u, e.key.Name)
}

func (ws *watches) watchAll(u *upstream) { ws.startWatch(u, allNames) }

func (ws *watches) startWatch(u *upstream, name string) {
	u.mu.Lock()
	if u.watches[name] != nil || u.closed {
		u.mu.Unlock()
		return
	}
	ctx, cancel := context.WithCancel(u.ctx)
	w := &watch{up: u, name: name, cancel: cancel}
	u.watches[name] = w
	u.mu.Unlock()
	started := ws.spawn(func() {
		defer cancel()
		ws.runWatch(ctx, w)
	})
	if !started {
		u.endWatch(w)
	}
}

// endWatch ends a watch for good. Its entries stay fresh until their TTL ends.
func (u *upstream) endWatch(w *watch) {
	u.mu.Lock()
	delete(u.watches, w.name)
	u.mu.Unlock()
	w.synced.Store(0)
	w.cancel()
}

// runWatch runs a watch until ctx ends. If the watch ends before, it starts it
// again after a pause.
func (ws *watches) runWatch(ctx context.Context, w *watch) {
	u := w.up
	watcher := u.Source.(registry.Watcher)
	var names []string
	if w.name != allNames {
		names = []string{u.upstreamName(w.name)}
	}
	for fails := 0; ctx.Err() == nil; {
		if in := u.guard.retryIn(ws.now()); in > 0 {
			// While the breaker is open, a single call probes the registry. A
			// lookup makes it, or the first watch that wakes up.
			if retry.Sleep(ctx, in+jittered(u.policy.Recheck.Min)) != nil {
				return
			}
		}
		if ok, _ := u.guard.allow(ws.now()); !ok {
			continue
		}
		w.seen = map[string]struct{}{}
		w.asOf, w.announced = ws.position(), 0
		started := ws.now()
		emit := func(ev registry.Event) {
			if !ofAll(ev) || w.synced.Load() > 0 {
				u.guard.heard(ws.now())
			}
			ws.applyEvent(w, ev)
		}
		_, err := callSource(ws.core, u, func() (struct{}, error) {
			return struct{}{}, watcher.Watch(ctx, registry.Revision{}, names, emit)
		})
		lasted := w.synced.Swap(0) > 0
		if ctx.Err() != nil {
			return
		}
		if lasted && ws.now()-started > u.policy.Recheck.Max {
			fails = 0
		}
		fails++
		w.ailment.note(u.watchFailed(ws.now(), err))
		if retry.Sleep(ctx, backoff(u.policy.Recheck, fails)) != nil {
			return
		}
	}
}

// watchFailed tells the guard that a watch has ended, and returns the reason.
func (u *upstream) watchFailed(now time.Duration, err error) *registry.UpstreamError {
	if err == nil {
		err = errors.New("the watch ended")
	}
	failed := u.failure(u.ctx, err)
	u.guard.done(now, "", failed)
	return failed
}
