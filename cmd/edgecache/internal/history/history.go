// Package history keeps the former records of services, so that a freeze can go back in time.
//
// The cache tells of each record that ends. Only the first change of a name in a minute is kept, because its
// former record is the one that was current at that full minute. So the state at a minute is the first change
// of each name since then, and for all other names what the cache has now. A change without a former record says
// that the member did not know the name at that minute.
//
// An operator's hard invalidation is kept too, and voids the earlier records that it covers.
//
// Each minute with changes has one file, to which one goroutine appends (files.go). Memory has only a sum for each
// minute and registry (minutes.go).
package history

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/registry"
)

// A Cache has the current records.
type Cache interface {
	Records(scope registry.FreezeScope) ([]*registry.Entry, error)
	Healthy() map[string]int
	Covers(s registry.Selector, rec *registry.Record) bool
	NextIndex() uint64
}

// Options configure a History.
type Options struct {
	FS     vfs.FS
	Dir    string
	Keep   time.Duration          // 0: there is no history
	Room   func(used int64) int64 // how many bytes the files may have
	Logger *slog.Logger
}

// A History is that of one member. It is safe for concurrent use.
type History struct {
	cache Cache
	began uint64 // records with a lower index are from an earlier run
	wake  chan struct{}
	stop  context.CancelFunc
	ended sync.WaitGroup

	writing sync.Mutex // protects files, and is taken before mu
	files   files

	mu      sync.Mutex // protects the fields below
	keep    time.Duration
	since   minute // the earliest at which all changes are known
	minute  minute // of seen
	seen    map[registry.Key]struct{}
	queue   []event
	written chan struct{} // closed when the present queue is in the files
	sums    sums
	hasAny  bool // a record has been kept that a hard invalidation may have to void
}

// An event is a change, or a hard invalidation. Without either, only the sums of its minute have changed.
type event struct {
	minute minute
	former registry.Entry
	purged *registry.Selector
}

// New returns a history that takes changes at once, and writes them once it is open.
func New(o Options) *History {
	now := minuteOf(time.Now())
	return &History{wake: make(chan struct{}, 1), files: files{Options: o}, keep: o.Keep, since: now + 1, written: make(chan struct{}), hasAny: true,
		sums: sums{byMinute: map[minute]map[string]sum{}, healthy: map[string]int{}}}
}

// Open reads the sums of the files, and must be called before the cache is opened. The caller must close the history.
func (h *History) Open(c Cache) {
	h.cache, h.began = c, c.NextIndex()
	h.since, h.hasAny = h.files.open(h.since, h.sums.restore)
	var ctx context.Context
	ctx, h.stop = context.WithCancel(context.Background())
	h.ended.Go(func() { h.run(ctx) })
}

// Close writes what is queued.
func (h *History) Close() {
	h.stop()
	h.ended.Wait()
	h.flush()
}

// SetKeep changes how long records are kept.
func (h *History) SetKeep(keep time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.keep == 0 {
		h.since = minuteOf(time.Now()) + 1
	}
	h.keep = keep
}

// mostQueued bounds the memory while the disk hangs. It is enough for a change of all names.
const mostQueued = 1 << 20

// Replaced implements cache.Options.Replaced.
func (h *History) Replaced(former registry.Entry, next *registry.Record) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.keep == 0 {
		return
	}
	if now := minuteOf(time.Now()); now > h.minute { // so a clock that goes back prolongs a minute
		h.minute, h.seen = now, nil
	}
	_, again := h.seen[former.Key]
	h.sums.add(h.minute, former, next, !again)
	if again {
		return
	}
	if h.seen == nil {
		h.seen = map[registry.Key]struct{}{}
	}
	h.seen[former.Key], h.hasAny = struct{}{}, h.hasAny || former.Record != nil
	h.enqueueLocked(event{minute: h.minute, former: former})
}

func (h *History) enqueueLocked(e event) {
	if len(h.queue) == mostQueued {
		h.queue, h.since = nil, h.minute+1
	}
	h.queue = append(h.queue, e)
}

// purgeWait is how long a hard invalidation waits for a slow disk.
const purgeWait = 200 * time.Millisecond

// Purge voids the records so far that some selectors cover. It waits briefly until the files say so too,
// so that no record comes back after kill -9.
func (h *History) Purge(selectors []registry.Selector) {
	h.mu.Lock()
	if !h.hasAny || h.keep == 0 {
		h.mu.Unlock()
		return
	}
	for i := range selectors {
		h.enqueueLocked(event{minute: max(h.minute, minuteOf(time.Now())), purged: &selectors[i]})
	}
	written := h.written
	h.mu.Unlock()
	select {
	case h.wake <- struct{}{}:
	default: // a wake-up is pending already
	}
	select {
	case <-written:
	case <-time.After(purgeWait):
	}
}

// countEvery is after how many seconds the instances in the cache are counted, in the first minute and while they change.
const countEvery = 5

func (h *History) run(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for n := 0; ; {
		select {
		case <-ctx.Done():
			return
		case <-h.wake:
		case <-tick.C:
			h.mu.Lock()
			isDue := (h.sums.moved || n < 60) && n%countEvery == 0
			h.mu.Unlock()
			if n++; isDue {
				h.count()
			}
		}
		h.flush()
	}
}

func (h *History) count() {
	h.mu.Lock()
	h.sums.moved = false
	h.mu.Unlock()
	healthy := h.cache.Healthy()
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, m := range h.sums.correct(healthy, max(h.minute, minuteOf(time.Now()))) {
		h.enqueueLocked(event{minute: m})
	}
}

// flush writes the queue, and drops the minutes for which there is no time or no room.
func (h *History) flush() {
	h.writing.Lock()
	defer h.writing.Unlock()
	h.mu.Lock()
	queue, written, now := h.queue, h.written, minuteOf(time.Now())
	changed := map[minute]map[string]sum{}
	for _, e := range queue {
		if changed[e.minute] == nil {
			changed[e.minute] = maps.Clone(h.sums.byMinute[e.minute])
		}
	}
	since, isOff := max(h.since, now-minute(h.keep/time.Minute)), h.keep == 0
	h.queue, h.written = nil, make(chan struct{})
	h.mu.Unlock()

	if isOff {
		h.files.erase()
		since = now + 1
	} else {
		since = h.files.update(queue, changed, since)
	}
	close(written)

	h.mu.Lock()
	defer h.mu.Unlock()
	h.since = max(h.since, since)
	h.hasAny = h.hasAny && (len(h.files.sizes) > 0 || len(h.queue) > 0)
	maps.DeleteFunc(h.sums.byMinute, func(m minute, _ map[string]sum) bool { return m < h.since })
}

// Since returns the earliest minute of the history, which may still be to come. ok is false if the history is off.
func (h *History) Since() (_ time.Time, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.since.time(), h.keep > 0
}

// At returns the records in a scope as this member had them at a full minute, or has them now if that is zero. None counts
// as confirmed after that time. ok is false if the history does not reach back so far.
func (h *History) At(scope registry.FreezeScope, at time.Time) (list []*registry.Entry, ok bool, err error) {
	current, err := h.cache.Records(scope) // first, so that the files have each change that these have
	if err != nil || at.IsZero() {
		return current, true, err
	}
	first := map[string]*registry.Entry{}
	ok, err = h.changesSince(minuteOf(at), scope, func(_ minute, former *registry.Entry) {
		if first[former.Name] == nil {
			first[former.Name] = former
		}
	})
	if !ok || err != nil {
		return nil, ok, err
	}
	for _, e := range current {
		isChangeLost := e.Record.Index < h.began && registry.TimeOfIndex(e.Record.Index).After(at) // in a crash
		if first[e.Name] == nil && !isChangeLost {
			first[e.Name] = e
		}
	}
	for _, e := range first {
		if e.Record != nil {
			e.Verified, list = min(e.Verified, at.UnixMilli()), append(list, e)
		}
	}
	return list, true, nil
}

// changesSince calls visit for the kept changes in a scope, in their order. Those that were purged have no record.
func (h *History) changesSince(from minute, scope registry.FreezeScope, visit func(m minute, former *registry.Entry)) (ok bool, err error) {
	h.flush()
	h.writing.Lock()
	defer h.writing.Unlock()
	if since, isOn := h.Since(); !isOn || from < minuteOf(since) {
		return false, nil
	}
	purges, err := h.files.purgesSince(from)
	if err != nil {
		return false, err
	}
	s := scope.Selector()
	return true, h.files.changesSince(from, scope.Registry, func(m minute, place int, former *registry.Entry) {
		if !h.cache.Covers(s, &registry.Record{Key: former.Key}) {
			return
		}
		if former.Record != nil && purges.cover(h.cache, place, former.Record) {
			former.Record = nil
		}
		visit(m, former)
	})
}
