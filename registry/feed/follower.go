package feed

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/retry"
	"github.com/edgecache/edgecache/registry"
)

// Learner is the part of the cache that a follower uses. Learn applies an
// invalidation, and returns once it is on disk. The records have what the feed
// takes for the new content of some of the names.
type Learner interface {
	Learn(ctx context.Context, inv *registry.Invalidation, records []*registry.Record) error
}

// Options configure a Follower. Only Logger may be left out.
type Options struct {
	Name     string        // of the feed
	Registry string        // the changes are about this registry; "": about all
	Mode     registry.Mode // of the invalidations
	Feed     registry.Feed
	Cache    Learner

	// Leads reports whether this node follows the feed for the cluster.
	Leads func() bool
	// Synced reports whether what this node applies reaches the other nodes. A
	// node that is cut off follows the feed for itself, and the others read the
	// same messages again.
	Synced func() bool
	// Spread waits until a majority of the nodes has an invalidation on disk, and
	// reports whether it has. Otherwise a change could be lost with the disk of
	// this node. nil: there are no other nodes.
	Spread func(ctx context.Context, id string) bool

	Logger *slog.Logger
}

// A Follower follows one feed, and starts again when it is lost.
type Follower struct {
	o      Options
	cancel context.CancelFunc
	done   chan struct{}

	changes, batches, skipped, lost atomic.Uint64

	mu      sync.Mutex // protects the fields below
	leading bool
	heard   time.Time     // the last sign of life; zero: none since the feed was last followed
	delay   time.Duration // how old the last change was when it was applied
	err     error         // why the feed cannot be followed; nil: it can
	trouble error         // what does not work while the feed is followed; nil: everything works
}

const (
	judgeEvery = 100 * time.Millisecond // how often to see whether this node leads
	firstPause = 100 * time.Millisecond
	lastPause  = 5 * time.Second
)

// Start begins to follow a feed.
func Start(o Options) *Follower {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(context.Background())
	f := &Follower{o: o, cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(f.done)
		f.run(ctx)
	}()
	return f
}

// Close ends the follower, and waits for it.
func (f *Follower) Close() {
	f.cancel()
	<-f.done
}

func (f *Follower) run(ctx context.Context) {
	backoff := retry.Backoff{Min: firstPause, Max: lastPause, Jitter: 0.5}
	for failures := 0; ctx.Err() == nil; {
		if !f.o.Leads() {
			f.note(func() { f.leading, f.heard, f.err, f.trouble = false, time.Time{}, nil, nil })
			_ = retry.Sleep(ctx, judgeEvery)
			continue
		}
		f.note(func() { f.leading = true })
		before := f.batches.Load()
		err := f.follow(ctx)
		if ctx.Err() != nil || errors.Is(err, errDeposed) {
			continue
		}
		if f.batches.Load() > before {
			failures = 0
		}
		f.note(func() {
			if f.err == nil {
				f.o.Logger.Warn("feed lost", "feed", f.o.Name, "err", err)
			}
			f.heard, f.err = time.Time{}, err
		})
		failures++
		_ = retry.Sleep(ctx, backoff.After(failures))
	}
}

var errDeposed = errors.New("another node follows the feed")

// follow follows the feed until it is lost, or until another node leads.
func (f *Follower) follow(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var judge sync.WaitGroup
	judge.Go(func() {
		for retry.Sleep(ctx, judgeEvery) == nil {
			if !f.o.Leads() {
				cancel(errDeposed)
			}
		}
	})
	defer judge.Wait()
	defer cancel(nil)
	err := f.o.Feed.Follow(ctx, func(b registry.Batch) (bool, error) { return f.apply(ctx, b) })
	if errors.Is(context.Cause(ctx), errDeposed) {
		return errDeposed
	}
	return cmp.Or(err, errors.New("the feed ended"))
}

// apply applies a batch. It reports whether the feed may remember its place.
func (f *Follower) apply(ctx context.Context, b registry.Batch) (remember bool, err error) {
	list := newest(b.Changes, f.o.Registry)
	if b.Lost {
		f.lost.Add(1)
		f.o.Logger.Warn("changes may have been missed, so everything is invalidated", "feed", f.o.Name, "err", b.Flaw)
		all := registry.Selector{Key: registry.Key{Registry: f.o.Registry}, All: f.o.Registry == ""}
		list = slices.Insert(list, 0, registry.Change{Selector: all})
	}
	var applied []string // the ids of the invalidations
	for part := range slices.Chunk(list, maxSelectors) {
		id, err := f.learn(ctx, part)
		if err != nil {
			return false, err
		}
		applied = append(applied, id)
	}
	if b.Skipped > 0 && f.skipped.Add(uint64(b.Skipped)) == uint64(b.Skipped) {
		f.o.Logger.Warn("message skipped; the metrics count further ones", "feed", f.o.Name, "err", b.Flaw)
	}
	f.changes.Add(uint64(len(b.Changes)))
	f.batches.Add(1)
	f.noteBatch(b)
	remember = f.o.Synced()
	for _, id := range applied {
		remember = remember && (f.o.Spread == nil || f.o.Spread(ctx, id))
	}
	return remember, nil
}

func (f *Follower) noteBatch(b registry.Batch) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.err != nil {
		f.o.Logger.Info("feed is back", "feed", f.o.Name)
	}
	if b.Trouble != nil && (f.trouble == nil || b.Trouble.Error() != f.trouble.Error()) {
		f.o.Logger.Warn("a part of the feed does not work", "feed", f.o.Name, "err", b.Trouble)
	}
	f.heard, f.err, f.trouble = time.Now(), nil, b.Trouble
	if !b.Made.IsZero() {
		f.delay = f.heard.Sub(b.Made)
	}
}

// maxSelectors bounds an invalidation, as it does for those of administrators.
const maxSelectors = 1000

// learn makes an invalidation of some changes, and returns its id.
func (f *Follower) learn(ctx context.Context, list []registry.Change) (id string, err error) {
	inv := &registry.Invalidation{Mode: f.o.Mode, Selectors: make([]registry.Selector, len(list))}
	var records []*registry.Record
	for i, c := range list {
		inv.Selectors[i] = c.Selector
		if c.Record != nil {
			c.Record.Key = c.Selector.Key
			records = append(records, c.Record)
		}
	}
	err = f.o.Cache.Learn(ctx, inv, records)
	return inv.ID(), err
}

// newest returns the last change of each selector, in the registry of the feed.
func newest(changes []registry.Change, of string) []registry.Change {
	at := make(map[registry.Selector]int, len(changes))
	list := make([]registry.Change, 0, len(changes))
	for _, c := range changes {
		c.Selector.Key.Registry = of
		if i, ok := at[c.Selector]; ok {
			list[i] = c
			continue
		}
		at[c.Selector] = len(list)
		list = append(list, c)
	}
	return list
}

func (f *Follower) note(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

// Status returns the state of the feed.
func (f *Follower) Status() registry.FeedStatus {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := registry.FeedStatus{Name: f.o.Name, State: "standby", DelayMS: f.delay.Milliseconds(),
		Changes: f.changes.Load(), Skipped: f.skipped.Load(), Lost: f.lost.Load()}
	if !f.heard.IsZero() {
		at := f.heard
		s.LastOK = &at
	}
	switch {
	case !f.leading:
	case f.err != nil:
		s.State, s.LastError = "down", f.err.Error()
	case f.heard.IsZero():
		s.State = "starting"
	default:
		s.State = "following"
		if f.trouble != nil {
			s.LastError = f.trouble.Error()
		}
	}
	return s
}
