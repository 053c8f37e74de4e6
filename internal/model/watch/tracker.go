// Package watch writes the events of a [registry.Watcher] and the lists of a
// [registry.ListWatcher] in the order that their contracts demand. An adapter only
// says what it has seen.
package watch

import (
	"context"
	"errors"
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// A Tracker turns what one call of Watch sees into events. The adapter works in
// rounds: it reports names, and then calls [Tracker.End]. The first round must
// report the whole state.
//
// The events of a round are as old as the worst that was attested in it, see
// [registry.Attest].
//
// A tracker tells changes by the revisions of records, so a changed record must
// have another revision. It is not safe for concurrent use.
type Tracker struct {
	emit   func(registry.Event)
	wanted map[string]bool  // empty: all names
	known  map[string]entry // the names that the receiver has
	sweeps uint64

	synced bool // the receiver has the whole state
}

type entry struct {
	revision registry.Revision // zero: the next record is emitted in any case
	sweeps   uint64            // how many sweeps had been made when the name was last reported
}

// New returns a tracker for the arguments of Watch.
func New(names []string, emit func(registry.Event)) *Tracker {
	t := &Tracker{emit: emit, wanted: map[string]bool{}, known: map[string]entry{}}
	for _, name := range names {
		t.wanted[name] = true
	}
	return t
}

// Needs notes that a name exists with this revision, and reports whether
// [Tracker.Put] would emit its record. It saves making records that nobody needs.
func (t *Tracker) Needs(name string, revision registry.Revision) bool {
	if e := t.known[name]; e.revision == revision && revision != (registry.Revision{}) {
		t.known[name] = entry{revision, t.sweeps}
		return false
	}
	return t.wants(name)
}

func (t *Tracker) wants(name string) bool { return len(t.wanted) == 0 || t.wanted[name] }

// Put emits the record of a name, unless it is unwanted or unchanged. The record
// passes to the receiver.
func (t *Tracker) Put(name string, rec *registry.Record) {
	if t.Needs(name, rec.Revision) {
		t.known[name] = entry{rec.Revision, t.sweeps}
		t.emit(registry.Event{Kind: registry.EventUpsert, Name: name, Record: rec, Revision: rec.Revision})
	}
}

// Unreadable reports that a name exists and nothing of it can be read. The event
// is emitted each time, because the name stays in doubt for so long.
func (t *Tracker) Unreadable(name string, err error) {
	if t.wants(name) {
		t.known[name] = entry{sweeps: t.sweeps}
		t.emit(registry.Event{Kind: registry.EventUnreadable, Name: name, Err: err})
	}
}

// Report reports the result of a lookup of a name. Only the registry's word that
// there is no such name deletes it. If the registry failed, Report emits nothing
// and returns the error: the round is not complete then, and the caller must
// neither sweep nor end it.
func (t *Tracker) Report(name string, rec *registry.Record, err error, deliberate bool) error {
	up, _ := errors.AsType[*registry.UpstreamError](err)
	switch {
	case err == nil:
		t.Put(name, rec)
	case up == nil && errors.Is(err, registry.ErrNotFound):
		t.Delete(name, deliberate)
	case up != nil && up.NameOnly:
		t.Unreadable(name, err)
	default:
		return err
	}
	return nil
}

// Fail reports an error that concerns no single name. It holds until the next
// call of [Tracker.End], and confirms nothing.
func (t *Tracker) Fail(err error) {
	t.emit(registry.Event{Kind: registry.EventUnreadable, Err: err})
}

// Delete reports that a name is gone, if the receiver has it.
func (t *Tracker) Delete(name string, deliberate bool) {
	if _, known := t.known[name]; known {
		delete(t.known, name)
		t.emit(registry.Event{Kind: registry.EventDelete, Name: name, Deliberate: deliberate})
	}
}

// Sweep deletes the names that were not reported since the last sweep. It is for
// adapters that report the whole state in each round.
func (t *Tracker) Sweep(deliberate bool) {
	var gone []string
	for name, e := range t.known {
		if e.sweeps != t.sweeps {
			gone = append(gone, name)
		}
	}
	slices.Sort(gone)
	for _, name := range gone {
		t.Delete(name, deliberate)
	}
	t.sweeps++
}

// End ends a round. It emits EventSynced after the first one, and later EventAlive,
// which confirms the names that have not changed. It emits nothing once ctx has ended:
// the round may have been cut short, and EventSynced would say that the other
// names are gone.
func (t *Tracker) End(ctx context.Context) {
	switch {
	case ctx.Err() != nil:
		return
	case !t.synced:
		t.emit(registry.Event{Kind: registry.EventSynced})
	default:
		t.emit(registry.Event{Kind: registry.EventAlive})
	}
	registry.EndRound(ctx)
	t.synced = true
}

// Synced reports whether the first round has ended.
func (t *Tracker) Synced() bool { return t.synced }

// Reset makes the next round a first one again, which emits unchanged records too.
func (t *Tracker) Reset() {
	for name, e := range t.known {
		t.known[name] = entry{sweeps: e.sweeps}
	}
	t.synced = false
}
