package feed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A Writer applies messages to a store, and publishes the results.
type Writer struct {
	mapper  *Mapper
	writing Writing
	ttls    []place
	store   Store

	mu     sync.Mutex // protects newest
	newest Stamp      // of the writes that may have been published
}

// NewWriter returns a writer for settings that [Writing.Check] has accepted. The mapper must not be in use yet.
func NewWriter(m *Mapper, w Writing, s Store) (*Writer, error) {
	ttls, err := w.places()
	if err != nil {
		return nil, err
	}
	if s == nil || m.value == nil {
		return nil, errors.New("a feed that writes needs a store and the place of the value")
	}
	for i, p := range ttls {
		m.patterns.addPlace("ttl", w.TTL[i], p)
	}
	return &Writer{mapper: m, writing: w, ttls: ttls, store: s}, nil
}

// Debts are the names of which a reader has published a result that may have arrived
// after a newer one from another node. The reader pays by reading on, until it has
// published the newer result again.
type Debts map[string]bool

// ErrStore is matched by the error of [Writer.Write] if the store has not taken the writes.
var ErrStore = errors.New("messages wait, since the registry does not take them")

var errTooOld = errors.New("it is older than the history that the registry keeps, so a later write may be overwritten")

// Write applies the newest message of each name, and publishes those that are still
// the last write of their name. It may be repeated with the same messages. The batch
// has the names that may have changed, also after an error. publish is not called
// without a topic for results.
func (w *Writer) Write(ctx context.Context, messages []Message, publish func(context.Context, []Result) error, debts Debts) (registry.Batch, error) {
	w.store.Announce(ctx)
	b, writes, from := w.plan(messages)
	if len(writes) == 0 {
		return b, nil
	}
	outcomes, err := w.store.Apply(ctx, writes)
	if err != nil {
		return b, fmt.Errorf("%w: %w", ErrStore, err)
	}
	w.mu.Lock()
	w.newest = max(w.newest, writes[len(writes)-1].Stamp)
	w.mu.Unlock()
	var current []Write
	var results []Result
	for i, outcome := range outcomes {
		switch {
		case outcome == TooOld:
			b.Skipped++
			b.DataError = cmp.Or(b.DataError, fmt.Errorf("the write of %q: %w", clipped(writes[i].Name), errTooOld))
		case outcome == Current && w.writing.Results.Topic != "":
			if len(current) == 0 || from[i] != from[i-1] || outcomes[i-1] != Current { // a message may delete several names
				results = append(results, w.resultOf(from[i], writes[i]))
			}
			current = append(current, writes[i])
		}
	}
	if len(results) == 0 {
		return b, nil
	}
	err = publish(ctx, results)
	if skipped, ok := errors.AsType[*SkippedResults](err); ok {
		b.Skipped += skipped.Count
		b.DataError = cmp.Or(b.DataError, err)
	} else if err != nil {
		return b, fmt.Errorf("messages wait, since their results cannot be published: %w", err)
	}
	return b, w.noteDebts(ctx, current, debts)
}

// Deletions returns what can be done of messages while the store is down: the changes of the
// deletions among them, and their results. Nobody can ask the store whether a deletion has lost
// against a later write. So only those have a result that are later than all that this writer has
// applied, and than since, from which on no other has applied any.
func (w *Writer) Deletions(messages []Message, since time.Time) (changes []registry.Change, results []Result) {
	w.mu.Lock()
	after := max(w.newest, NewStamp(since, 0, 0))
	w.mu.Unlock()
	for i := range messages {
		of, writes, err := w.read(&messages[i])
		if err != nil || len(writes) == 0 || !writes[0].Delete {
			continue
		}
		if changes = append(changes, of...); w.writing.Results.Topic != "" && writes[0].Stamp > after {
			results = append(results, w.resultOf(&messages[i], writes[0]))
		}
	}
	return changes, results
}

// Pay is Write for a reader that has a successor. It leaves out the messages that pay no
// debt, because each further result could arrive late too.
func (w *Writer) Pay(ctx context.Context, messages []Message, publish func(context.Context, []Result) error, debts Debts) error {
	messages = slices.DeleteFunc(slices.Clone(messages), func(msg Message) bool {
		_, writes, err := w.read(&msg)
		return err != nil || !slices.ContainsFunc(writes, func(write Write) bool { return debts[write.Name] })
	})
	_, err := w.Write(ctx, messages, publish, debts)
	return err
}

func (w *Writer) noteDebts(ctx context.Context, published []Write, debts Debts) error {
	overtaken, err := w.store.Overtaken(ctx, published)
	if err != nil {
		return fmt.Errorf("messages wait, since the registry does not answer: %w", err)
	}
	for i, write := range published {
		if delete(debts, write.Name); overtaken[i] {
			debts[write.Name] = true
		}
	}
	return nil
}

// plan returns the newest write of each name, oldest first, and the message of each.
func (w *Writer) plan(messages []Message) (b registry.Batch, writes []Write, from []*Message) {
	type planned struct {
		Write
		from *Message
	}
	newest := map[string]planned{}
	for i := range messages {
		msg := &messages[i]
		changes, list, err := w.read(msg)
		if err != nil {
			b.Skipped++
			b.DataError = cmp.Or(b.DataError, fmt.Errorf("partition %d, offset %d: %w", msg.Partition, msg.Offset, err))
			continue
		}
		if b.Changes = append(b.Changes, changes...); len(changes) > 0 {
			b.Made = w.mapper.timeOf(msg)
		}
		for _, write := range list {
			if write.Stamp > newest[write.Name].Stamp {
				newest[write.Name] = planned{write, msg}
			}
		}
	}
	sorted := slices.SortedFunc(maps.Values(newest), func(a, b planned) int {
		return cmp.Or(cmp.Compare(a.Stamp, b.Stamp), cmp.Compare(a.Name, b.Name))
	})
	for _, p := range sorted {
		writes, from = append(writes, p.Write), append(from, p.from)
	}
	return b, writes, from
}
