package registrytest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A Fake is a registry in memory. It is a correct source, lister and watcher,
// and a test controls its content and its failures. It uses neither sockets nor
// goroutines, so it works in a synctest bubble. It is safe for concurrent use,
// but the exported fields must be set before the first use.
type Fake struct {
	Caps  registry.Capabilities // the result of Can; NewFake sets everything except for PushEmpty
	Alive time.Duration         // time between signs of life of a watch; NewFake sets 5 s
	Early bool                  // a lookup answers with the state at its start, not at its end

	name string

	mu       sync.Mutex // protects the fields below
	epoch    uint64
	order    uint64
	records  map[string]*registry.Record
	err      error
	delay    time.Duration
	gate     chan struct{} // nil: open; closed by release
	calls    map[string]int
	lists    int
	watchers map[*fakeWatch]struct{}
}

// A fakeWatch is a running Watch or WatchList.
type fakeWatch struct {
	wake   chan struct{} // has a value if the fields below changed
	dirty  map[string]registry.Event
	since  map[string]bool // names upserted since the last Synced; Watch's own
	relist bool
	err    error
}

// NewFake returns an empty registry with the given name.
func NewFake(name string) *Fake {
	return &Fake{
		Caps:  registry.Capabilities{List: true, Watch: true, WatchAll: true, WatchList: true, Ordered: true},
		Alive: 5 * time.Second, name: name, epoch: 1,
		records: map[string]*registry.Record{}, calls: map[string]int{}, watchers: map[*fakeWatch]struct{}{},
	}
}

// Can returns f.Caps.
func (f *Fake) Can() registry.Capabilities { return f.Caps }

// Put replaces the instances of the name.
func (f *Fake) Put(name string, instances ...registry.Instance) {
	f.PutRecord(&registry.Record{Key: registry.Key{Name: name}, Instances: instances, Wishes: registry.NoWishes})
}

// SetEmpty makes the name exist without instances.
func (f *Fake) SetEmpty(name string) { f.Put(name) }

// PutRecord stores a copy of rec under its Key.Name, with the next revision.
func (f *Fake) PutRecord(rec *registry.Record) {
	rec = clone(rec)
	rec.Key.Registry = ""
	f.mu.Lock()
	defer f.mu.Unlock()
	rec.Revision = f.nextLocked()
	f.records[rec.Key.Name] = rec
	f.tellLocked(registry.Event{Kind: registry.EventUpsert, Name: rec.Key.Name, Revision: rec.Revision})
}

// Remove deletes the name. Watches report a deliberate deletion.
func (f *Fake) Remove(name string) { f.remove(name, true) }

// Vanish deletes the name. Watches report a deletion that was not deliberate.
func (f *Fake) Vanish(name string) { f.remove(name, false) }

func (f *Fake) remove(name string, deliberate bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.records[name] == nil {
		return
	}
	delete(f.records, name)
	f.tellLocked(registry.Event{Kind: registry.EventDelete, Name: name, Revision: f.nextLocked(), Deliberate: deliberate})
}

// Reset begins a new epoch of revisions and removes the given names. Watches
// show that only by sending a new list.
func (f *Fake) Reset(remove ...string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.epoch++
	f.order = 0
	for _, name := range remove {
		delete(f.records, name)
	}
	for _, name := range slices.Sorted(maps.Keys(f.records)) {
		rec := clone(f.records[name])
		rec.Revision = f.nextLocked()
		f.records[name] = rec
	}
	for w := range f.watchers {
		w.relist = true
		w.signal()
	}
}

// SetError makes lookups, lists and watches fail with err until it is called
// with nil. It wraps err in an UpstreamError unless it is one.
func (f *Fake) SetError(err error) {
	f.mu.Lock()
	f.err = err
	f.mu.Unlock()
	if err != nil {
		f.DropWatches(err)
	}
}

// DropWatches ends all running watches with err, as a lost connection would.
func (f *Fake) DropWatches(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for w := range f.watchers {
		w.err = f.wrap(err)
		w.signal()
	}
}

// SetDelay makes each lookup and each list last for d.
func (f *Fake) SetDelay(d time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.delay = d
}

// Hold makes lookups, lists and the starts of watches block until release is
// called or their context ends. Meanwhile watches give no signs of life.
func (f *Fake) Hold() (release func()) {
	gate := make(chan struct{})
	f.mu.Lock()
	defer f.mu.Unlock()
	f.gate = gate
	return sync.OnceFunc(func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.gate == gate {
			f.gate = nil
		}
		close(gate)
	})
}

// Calls returns how many lookups of the name have begun. An empty name counts
// those of all names.
func (f *Fake) Calls(name string) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	if name != "" {
		return f.calls[name]
	}
	n := 0
	for _, calls := range f.calls {
		n += calls
	}
	return n
}

// Lists returns how many lists have begun.
func (f *Fake) Lists() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.lists
}

// Watches returns the number of running watches, including those of the list.
func (f *Fake) Watches() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.watchers)
}

// Lookup implements registry.Source.
func (f *Fake) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	f.mu.Lock()
	f.calls[name]++
	early := f.answerLocked(name, have)
	f.mu.Unlock()
	if err := f.pass(ctx); err != nil {
		return nil, err
	}
	if f.Early {
		return early()
	}
	f.mu.Lock()
	late := f.answerLocked(name, have)
	f.mu.Unlock()
	return late()
}

// answerLocked returns a function that returns the answer of this moment.
func (f *Fake) answerLocked(name string, have *registry.Record) func() (*registry.Record, error) {
	rec, err := f.records[name], f.err
	return func() (*registry.Record, error) {
		switch {
		case err != nil:
			return nil, f.wrap(err)
		case rec == nil:
			return nil, fmt.Errorf("%s: %w", name, registry.ErrNotFound)
		case have != nil && have.Revision == rec.Revision:
			return nil, registry.ErrNotModified
		}
		return clone(rec), nil // stored records are never changed
	}
}

// List implements registry.Lister.
func (f *Fake) List(ctx context.Context) ([]string, error) {
	f.mu.Lock()
	f.lists++
	f.mu.Unlock()
	if err := f.pass(ctx); err != nil {
		return nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.err != nil {
		return nil, f.wrap(f.err)
	}
	return f.namesLocked(), nil
}

// pass waits for the time of SetDelay, and for the release of Hold.
func (f *Fake) pass(ctx context.Context) error {
	f.mu.Lock()
	delay, gate := f.delay, f.gate
	f.mu.Unlock()
	if delay > 0 {
		timer := time.NewTimer(delay)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-ctx.Done():
		}
	}
	if gate != nil {
		select {
		case <-gate:
		case <-ctx.Done():
		}
	}
	if err := ctx.Err(); err != nil {
		return &registry.UpstreamError{Registry: f.name, Timeout: errors.Is(err, context.DeadlineExceeded), Err: err}
	}
	return nil
}

func (f *Fake) wrap(err error) error {
	var upstream *registry.UpstreamError
	if errors.As(err, &upstream) {
		return err
	}
	return &registry.UpstreamError{Registry: f.name, Err: err}
}

func (f *Fake) nextLocked() registry.Revision {
	f.order++
	return registry.Revision{Epoch: f.epoch, Order: f.order}
}

func (f *Fake) namesLocked() []string {
	names := slices.Sorted(maps.Keys(f.records))
	if names == nil {
		return []string{} // a list watch takes nil for a sign of life
	}
	return names
}

func (f *Fake) tellLocked(e registry.Event) {
	for w := range f.watchers {
		w.dirty[e.Name] = e
		w.signal()
	}
}

func (w *fakeWatch) signal() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}
