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

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// Learner is the part of the cache that a follower uses. Learn applies an
// invalidation, and returns once it is on disk. The records have what the feed
// takes for the new content of some of the names.
type Learner interface {
	Learn(ctx context.Context, inv *registry.Invalidation, records []*registry.Record) error
}

// Options configure a Follower.
type Options struct {
	Name     string        // of the feed
	Registry string        // the changes are about this registry; "": about all
	Mode     registry.Mode // of the invalidations, unless a change is hard
	Feed     registry.Feed
	Cache    Learner

	// Ownership returns what the members of the cluster have announced, from which
	// the reader is chosen. nil: Leads decides.
	Ownership   func() *ownership.Table
	Node        string // the name of this node
	Fingerprint string // nodes with the same one read the feed for each other
	// Report is called when what this node has to announce changes, or who follows
	// the feed. nil: nobody is told, and no lease runs out.
	Report func(own ownership.Capability, l ownership.Lease)

	// Leads reports whether this node follows the feed for the cluster. nil: it
	// does.
	Leads func() bool
	// Synced reports whether what this node applies reaches the other nodes. A
	// node that is cut off follows the feed for itself, and the others read the
	// same messages again.
	Synced func() bool
	// Writes says that the feed publishes results. A node that has just started does
	// not know yet that another one reads, so it waits until it is synced.
	Writes bool
	// Spread waits until a majority of the nodes has an invalidation on disk, and
	// reports whether it has. Otherwise a change could be lost with the disk of
	// this node. nil: there are no other nodes.
	Spread func(ctx context.Context, id string) bool
	// Recovered returns a channel that is closed when a registry is next found to be back. That ends
	// the pause after a lost feed, which mostly comes from the same server. nil: each pause runs out.
	Recovered func(registryName string) <-chan struct{}

	Logger *slog.Logger // nil: discard
}

// A Follower follows one feed, and starts again when it is lost.
type Follower struct {
	o      Options
	cancel context.CancelFunc
	done   chan struct{}

	changes, batches, skipped, lost atomic.Uint64

	unconfirmed unconfirmed // only the goroutine that follows uses it

	mu      sync.Mutex // protects the fields below
	leading bool
	own     ownership.Capability // as it was last reported
	lease   ownership.Lease      // likewise
	renewed time.Time            // when reading began or last got on; zero: this node does not read
	heard   time.Time            // the last sign of life; zero: none since the feed was last followed
	delay   time.Duration        // how old the last change was when it was applied
	err     error                // why the feed cannot be followed; nil: it can
	last    string               // the name in the last change
	trouble error                // what does not work while the feed is followed; nil: everything works
}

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

// apply applies a batch. It reports whether the feed may remember its place.
func (f *Follower) apply(ctx context.Context, b registry.Batch) (remember bool, err error) {
	list := newest(b.Changes, f.o.Registry)
	if b.Lost {
		f.noteLoss(b)
		all := f.everything()
		all.Hard = b.Hard
		list = slices.Insert(list, 0, all)
	}
	if err := f.learnAll(ctx, list); err != nil {
		return false, err
	}
	if b.Skipped > 0 && f.skipped.Add(uint64(b.Skipped)) == uint64(b.Skipped) {
		f.o.Logger.Warn("message skipped; the metrics count further ones", "feed", f.o.Name, "err", b.DataError)
	}
	f.changes.Add(uint64(len(b.Changes)))
	f.batches.Add(1)
	f.noteBatch(b)
	return f.spread(ctx)
}

func (f *Follower) noteLoss(b registry.Batch) {
	log := f.o.Logger.With("feed", f.o.Name)
	if b.First && f.batches.Load() == 0 {
		log.Info("the feed begins, so everything from before is invalidated")
		return
	}
	f.lost.Add(1)
	if b.DataError != nil {
		log = log.With("err", b.DataError)
	}
	log.Warn("changes may have been missed, so everything is invalidated")
}

func (f *Follower) learnAll(ctx context.Context, list []registry.Change) error {
	for _, part := range split(list) {
		if err := f.learn(ctx, part); err != nil {
			return err
		}
	}
	return nil
}

func (f *Follower) noteBatch(b registry.Batch) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.err != nil {
		f.o.Logger.Info("feed is back", "feed", f.o.Name)
	}
	if b.Trouble != nil && (f.trouble == nil || b.Trouble.Error() != f.trouble.Error()) {
		f.o.Logger.Warn("a part of the feed does not work", "feed", f.o.Name, "err", errors.Join(b.Trouble, b.DataError))
	}
	f.heard, f.renewed, f.err, f.trouble = time.Now(), time.Now(), nil, b.Trouble
	if n := len(b.Changes); n > 0 {
		f.last = b.Changes[n-1].Selector.Key.Name
	}
	if !b.Made.IsZero() {
		f.delay = f.heard.Sub(b.Made)
	}
}

// These bound an invalidation, as they do for those of administrators.
const (
	maxSelectors = 1000
	maxNameBytes = maxSelectors * registry.MaxName
)

// split divides changes into those of single invalidations, each of which has one mode. The hard
// ones come first, because an error ends the batch.
func split(list []registry.Change) (parts [][]registry.Change) {
	for _, hard := range []bool{true, false} {
		alike := slices.DeleteFunc(slices.Clone(list), func(c registry.Change) bool { return c.Hard != hard })
		for len(alike) > 0 {
			n := 0
			for bytes := 0; n < min(len(alike), maxSelectors) && bytes < maxNameBytes; n++ {
				bytes += len(alike[n].Selector.Key.Name)
			}
			parts, alike = append(parts, alike[:n]), alike[n:]
		}
	}
	return parts
}

// learn makes an invalidation of some changes, which are all hard or all not.
func (f *Follower) learn(ctx context.Context, list []registry.Change) error {
	inv := &registry.Invalidation{Mode: f.o.Mode, Selectors: make([]registry.Selector, len(list)), By: "feed " + f.o.Name, Automatic: true}
	if list[0].Hard {
		inv.Mode = registry.ModeHard
	}
	var records []*registry.Record
	for i, c := range list {
		inv.Selectors[i] = c.Selector
		if c.Record != nil {
			c.Record.Key = c.Selector.Key
			records = append(records, c.Record)
		}
	}
	if err := f.o.Cache.Learn(ctx, inv, records); err != nil {
		return err
	}
	f.unconfirmed.add(inv)
	f.note(func() { f.renewed = time.Now() })
	return nil
}

// newest returns the last change of each selector, in the registry of the feed.
func newest(changes []registry.Change, of string) []registry.Change {
	at := make(map[registry.Selector]int, len(changes))
	list := make([]registry.Change, 0, len(changes))
	for _, c := range changes {
		c.Selector.Key.Registry = of
		if i, ok := at[c.Selector]; ok {
			c.Hard = c.Hard || list[i].Hard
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
	return f.statusLocked()
}

// Faults returns what is wrong with the feed.
func (f *Follower) Faults() []registry.Fault {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.statusLocked()
	if s.LastError == "" {
		return nil
	}
	why := fault.Reason{Text: s.LastError}
	if f.leading { // otherwise the node that reads the feed has the error
		why.Cause = fault.CauseOf(cmp.Or(f.err, f.trouble))
	}
	return []registry.Fault{fault.OfFeed(s.Name, s.State == "down", why)}
}

func (f *Follower) statusLocked() registry.FeedStatus {
	s := registry.FeedStatus{Name: f.o.Name, State: "standby", DelayMS: f.delay.Milliseconds(),
		Changes: f.changes.Load(), Skipped: f.skipped.Load(), Lost: f.lost.Load(), LastName: f.last}
	if !f.heard.IsZero() {
		at := f.heard
		s.LastOK = &at
	}
	if !f.leading && f.lease.Node != f.o.Node {
		s.Reader = f.lease.Node
	}
	switch {
	case !f.leading && f.lease.Trouble != "":
		s.LastError = "on " + f.lease.Node + ": " + f.lease.Trouble
	case !f.leading:
	case f.err != nil:
		s.State, s.LastError = "down", outbound.Describe(f.err)
	case f.heard.IsZero():
		s.State = "starting"
	default:
		s.State = "following"
		if f.trouble != nil {
			s.LastError = outbound.Describe(f.trouble)
		}
	}
	return s
}
