// Package history keeps the former records of services, so that a freeze can go back in time.
//
// The cache tells of each record that ends. Only the first change of a name in a minute is kept, because its
// former record is the one that was current at that full minute. So the state at a minute is the first change
// of each name since then, and for all other names what the cache has now. A change without a former record says
// that the member did not know the name at that minute.
//
// If only the disk has a record that ends, the cache reads it before it writes the next one (cache/endings.go). Samples of
// the spare copies show a collapse that no client has seen (cache/warm_sweep.go).
//
// A deletion is kept with its time, because another member may have missed it, and still have the record. An
// operator's hard invalidation is kept if it covers earlier records, and voids them. Until the files have it, it
// is a note in the store (purges.go). One that covers none leaves no trace, so everyday purges cost a freeze nothing.
//
// Each minute with changes has one file, to which one goroutine appends (files.go). Memory has only the healthy
// instances of each service, a sum for each minute and registry (minutes.go), and the names and tags of the former
// records (labels.go).
package history

import (
	"bytes"
	"cmp"
	"context"
	"log/slog"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/registry"
)

// A Cache has the current records.
type Cache interface {
	ServiceRegistries() []string
	Records(scope registry.FreezeScope, visit func(*registry.Entry)) error
	Listed(scope registry.FreezeScope) map[string]bool
	Unconfirmed(registryName string) (services, lost int)
	Covers(s registry.Selector, rec *registry.Record) bool
	Normal(registry.Key) registry.Key
	NextIndex() uint64
}

// Options configure a History.
type Options struct {
	FS     vfs.FS
	Dir    string
	Keep   time.Duration // 0: there is no history
	Room   int64         // how many bytes the files may have
	Spare  func() int64  // how many more bytes the disk can take now; nil: enough
	Notes  Notes         // nil: the files do not outlast the process
	Logger *slog.Logger
}

// A History is that of one member. It is safe for concurrent use.
type History struct {
	cache Cache
	doubt atomic.Uint64 // the change to a record with a lower index may be lost, by a crash or a long shortage
	stop  context.CancelFunc
	ended sync.WaitGroup

	counting sync.Mutex // allows one count at a time, and is taken before mu

	purging sync.Mutex // allows one purge at a time, and is taken before mu

	writing sync.Mutex // protects files, and is taken before mu
	files   files

	mu     sync.Mutex // protects the fields below
	keep   time.Duration
	since  minute // the earliest at which all changes are known
	minute minute // of seen
	seen   map[registry.Key]struct{}
	queue  []event
	noted  []string // the notes of the purges in queue
	sums   sums
	labels labels
}

// An event is a frame for the file of its minute. Without a kind, only the sums of that minute have changed.
type event struct {
	minute minute
	kind   byte
	entry  registry.Entry
	purge  []byte // the content of a framePurge
}

// New returns a history that takes changes at once, and writes them once it is open.
func New(o Options) *History {
	now := minuteOf(time.Now())
	return &History{files: files{Options: o}, keep: o.Keep, since: now + 1, labels: newLabels(),
		sums: sums{byMinute: map[minute]map[string]sum{}, byRegistry: map[string]*tally{}}}
}

// Open reads the sums of the files, and must be called before the cache is opened. The caller must close the history.
func (h *History) Open(c Cache) {
	h.cache = c
	h.doubt.Store(c.NextIndex())
	h.since = h.files.open(h.since, h.sums.restore)
	h.restorePurges()
	var ctx context.Context
	ctx, h.stop = context.WithCancel(context.Background())
	h.ended.Go(func() { h.run(ctx) })
	h.ended.Go(func() { h.keepCounts(ctx) })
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
		h.since, h.sums.countedIn = minuteOf(time.Now())+1, 0
	}
	h.keep = keep
}

// IsOn implements cache.Options.SpotChecks.
func (h *History) IsOn() bool {
	_, isOn := h.Since()
	return isOn
}

// mostQueued bounds the memory while the disk hangs. It is enough for a change of all names.
const mostQueued = 1 << 20

// Replaced implements cache.Options.Replaced.
func (h *History) Replaced(former, next registry.Entry) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.keep == 0 {
		return
	}
	m := h.nowLocked()
	if isWrite := next.Record != nil && next.Record == former.Record; !isWrite {
		h.sums.add(m, h.cache.Normal(former.Key), former, next.Record)
	}
	if _, again := h.seen[former.Key]; !again && (former.Record != nil || next.Record != nil) {
		h.seen[former.Key] = struct{}{}
		h.labels.add(former.Record, m)
		h.enqueueLocked(event{minute: m, kind: frameChange, entry: former})
	}
	if next.Record == nil {
		h.enqueueLocked(event{minute: m, kind: frameDeletion, entry: next})
	}
	if n := len(h.queue); n == 0 || h.queue[n-1].minute != m {
		h.enqueueLocked(event{minute: m})
	}
}

// nowLocked returns the present minute. A clock that goes back prolongs a minute.
func (h *History) nowLocked() minute {
	if now := minuteOf(time.Now()); now > h.minute {
		h.minute, h.seen = now, map[registry.Key]struct{}{}
	}
	return h.minute
}

func (h *History) enqueueLocked(e event) {
	if len(h.queue) == mostQueued {
		h.queue, h.since = nil, h.minute+1
	}
	h.queue = append(h.queue, e)
}

func (h *History) run(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	h.restoreLabels(ctx)
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		h.flush()
	}
}

// flush writes the queue, and drops the minutes for which there is no time or no room.
func (h *History) flush() {
	h.writing.Lock()
	defer h.writing.Unlock()
	h.mu.Lock()
	queue, noted, now := h.queue, h.noted, minuteOf(time.Now())
	changed := map[minute]map[string]sum{}
	for _, e := range queue {
		if changed[e.minute] == nil {
			changed[e.minute] = maps.Clone(h.sums.byMinute[e.minute])
		}
	}
	since, isOff := max(h.since, now-minute(h.keep/time.Minute)), h.keep == 0
	h.queue, h.noted = nil, nil
	h.mu.Unlock()

	hasLost := false
	h.files.noted = append(h.files.noted, noted...)
	if isOff {
		h.files.erase()
		since = now + 1
	} else if since, hasLost = h.files.update(queue, changed, since); hasLost {
		h.doubt.Store(h.cache.NextIndex())
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	h.since = max(h.since, since)
	h.labels.dropBefore(h.files.since)
	maps.DeleteFunc(h.sums.byMinute, func(m minute, _ map[string]sum) bool { return m < h.since })
}

// Since returns the earliest minute of the history, which may still be to come. ok is false if the history is off.
func (h *History) Since() (_ time.Time, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.since.time(), h.keep > 0
}

// At returns what this member knows of each name in a scope at a full minute, or now if that is zero: the record, or
// without one, that the name was deleted. None counts as confirmed after that time. ok is false if the history does not reach back so far.
func (h *History) At(scope registry.FreezeScope, at time.Time) (list []*registry.Entry, ok bool, err error) {
	state, err := h.current(scope) // first, so that the files have each change that these have
	if err != nil {
		return nil, false, err
	}
	from, upTo := minute(math.MaxInt64), int64(math.MaxInt64)
	if !at.IsZero() {
		from, upTo = minuteOf(at), at.UnixMilli()
	}
	changed := map[string]bool{}
	since, err := h.read(from, scope, func(_ minute, kind byte, e *registry.Entry) {
		if kind == frameDeletion && e.Verified <= upTo {
			list = append(list, e)
		} else if kind == frameChange && !changed[e.Name] {
			state[e.Name], changed[e.Name] = e, true
		}
	})
	if ok = at.IsZero() || h.IsOn() && from >= since; !ok || err != nil {
		return nil, ok, err
	}
	maps.DeleteFunc(state, func(_ string, e *registry.Entry) bool { // it is newer, and the change to it is lost
		return e.Record != nil && e.Record.Index < h.doubt.Load() && registry.TimeOfIndex(e.Record.Index).UnixMilli() > upTo
	})
	return Newest(h.cache.Normal, recordsUpTo(state, upTo), list), true, nil
}

// current returns the cache's records by their spellings.
func (h *History) current(scope registry.FreezeScope) (map[string]*registry.Entry, error) {
	state := map[string]*registry.Entry{}
	return state, h.cache.Records(scope, func(e *registry.Entry) { state[e.Name] = e })
}

// recordsUpTo returns the entries that have a record, and lets none be confirmed after a time in Unix ms.
func recordsUpTo(state map[string]*registry.Entry, upTo int64) (list []*registry.Entry) {
	for _, name := range slices.Sorted(maps.Keys(state)) {
		if e := state[name]; e.Record != nil {
			e.Verified, list = min(e.Verified, upTo), append(list, e)
		}
	}
	return list
}

// Newest returns for each name the record or the deletion that was confirmed last, in whichever spelling, sorted by name.
// Of two that are equally new, the higher revision wins, and else the earlier one.
func Newest(normal func(registry.Key) registry.Key, lists ...[]*registry.Entry) []*registry.Entry {
	best := map[registry.Key]*registry.Entry{}
	for _, e := range slices.Concat(lists...) {
		key := normal(e.Key)
		rival, order := best[key], 1
		if rival != nil {
			order = cmp.Compare(e.Verified, rival.Verified)
		}
		if order == 0 && e.Record != nil && rival.Record != nil {
			order, _ = e.Record.Revision.Compare(rival.Record.Revision)
		}
		if order > 0 {
			best[key] = e
		}
	}
	return slices.SortedFunc(maps.Values(best), func(a, b *registry.Entry) int { return strings.Compare(a.Name, b.Name) })
}

// read calls visit in their order for all deletions in a scope, and for its changes from a minute on. Those that were
// purged have no record. It returns the beginning of the history.
func (h *History) read(from minute, scope registry.FreezeScope, visit func(m minute, kind byte, e *registry.Entry)) (since minute, err error) {
	h.flush()
	h.writing.Lock()
	defer h.writing.Unlock()
	began, _ := h.Since()
	purges, err := h.files.purges()
	if err != nil {
		return minuteOf(began), err
	}
	s := scope.Selector()
	return minuteOf(began), h.files.read(func(m minute, place int, kind byte, content []byte) error {
		isWanted := kind == frameDeletion || kind == frameChange && m >= from
		if !isWanted || !bytes.Contains(content, []byte(scope.Registry)) {
			return nil
		}
		e, err := registry.ParseEntry(content)
		if err != nil || e.Registry != scope.Registry || !h.cache.Covers(s, &registry.Record{Key: e.Key}) {
			return err
		}
		if e.Record != nil && purges.cover(h.cache, place, e.Record) {
			e.Record = nil
		}
		visit(m, kind, e)
		return nil
	})
}
