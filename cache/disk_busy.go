package cache

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A response costs the origin a download, so its lookup waits longer for the disk than that of a record.
const (
	// A lookup waits for up to busyTimeout, as long as some read ends within each busyGap.
	busyTimeout, busyGap = 5 * time.Second, 500 * time.Millisecond
	// After busyGap, maxDetours of the waiting lookups at a time ask the origin instead. So a quick
	// origin empties the queue, and a node that is itself overloaded takes on few downloads.
	maxDetours = 6
)

// lookupResponse is lookup for a response that the origin can give too. If detour is set, the
// caller must call endDetour once the origin has answered.
func (d *disk) lookupResponse(ctx context.Context, u *upstream, q *registry.Query, until time.Duration) (e *entry, answer diskAnswer, detour bool) {
	if d == nil {
		return nil, diskUnasked, false
	}
	began := d.now()
	until = min(until, began+max(diskPatience, min(busyTimeout, u.Timeout/4)))
	r, e, answer := d.startLookup(u, q.Name, until, takesAnyFresh(q))
	if r == nil {
		return e, answer, false
	}
	ended := false
	for !ended && !detour {
		now, next := d.now(), min(until, d.hangsAt(r))
		switch {
		case now >= next:
			ended = true
		case now < began+busyGap:
			ended, detour = d.awaitRead(ctx, r, nil, min(next, began+busyGap))
		default:
			ended, detour = d.awaitRead(ctx, r, d.detours, next)
		}
	}
	e, answer = d.resultOf(r)
	return e, answer, detour
}

// awaitRead waits until the given cache time, or for a place in a semaphore, which may be nil.
func (d *disk) awaitRead(ctx context.Context, r *diskRead, places chan<- struct{}, until time.Duration) (ended, placed bool) {
	timer := time.NewTimer(until - d.now())
	defer timer.Stop()
	select {
	case <-timer.C:
		return false, false
	case places <- struct{}{}:
		return false, true
	case <-r.done:
	case <-ctx.Done():
	case <-d.ctx.Done():
	}
	return true, false
}

func (d *disk) endDetour() { <-d.detours }

// hangsAt returns the cache time from which the disk is not only busy, unless another read ends first.
func (d *disk) hangsAt(r *diskRead) time.Duration {
	d.order.Lock()
	defer d.order.Unlock()
	return max(r.started+diskPatience, d.lastTimely+busyGap)
}
