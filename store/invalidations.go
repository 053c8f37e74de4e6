package store

import (
	"context"
	"fmt"

	"github.com/edgecache/edgecache/registry"
)

// Append implements cache.Journal.
func (s *Store) Append(ctx context.Context, inv *registry.Invalidation, a registry.Applied) error {
	s.mu.Lock()
	s.seq++
	inv.Origin, inv.Epoch, inv.Seq = s.node, s.epoch, s.seq
	d, o, err := s.logLocked([]logEntry{{epochID(s.node, s.epoch), s.seq, inv.Mode, registry.AppendInvalidation(nil, inv), a}})
	s.mu.Unlock()
	if err != nil {
		return fmt.Errorf("%w: %w", registry.ErrNotDurable, err)
	}
	return s.waitDurable(ctx, d, o)
}

// Records implements cache.Journal.
func (s *Store) Records(ctx context.Context, list []registry.Received) error {
	if len(list) == 0 {
		return nil
	}
	size := 0
	for i := range list {
		size += len(list[i].Raw)
	}
	entries, raw := make([]logEntry, len(list)), make([]byte, 0, size)
	for i := range list {
		r := &list[i]
		raw = append(raw, r.Raw...)
		entries[i] = logEntry{r.Inv.EpochID(), r.Inv.Seq, r.Inv.Mode, raw[len(raw)-len(r.Raw):], r.Applied}
	}
	s.mu.Lock()
	d, o, err := s.logLocked(entries)
	s.mu.Unlock()
	if err != nil {
		return fmt.Errorf("%w: %w", registry.ErrNotDurable, err)
	}
	return s.waitDurable(ctx, d, o)
}

// Record does the same as Records, for a single record.
func (s *Store) Record(ctx context.Context, inv *registry.Invalidation, raw []byte, a registry.Applied) error {
	return s.Records(ctx, []registry.Received{{Inv: inv, Raw: raw, Applied: a}})
}

// Issue logs a record of this node that is not an invalidation. encode gets the
// record's id and returns its binary form. It is called with a lock held. Issue
// returns the record once it is durable. If it returns an error, it returns the
// record as well, because its id is in use.
func (s *Store) Issue(ctx context.Context, position uint64, encode func(origin, epoch, seq uint64) []byte) (raw []byte, err error) {
	s.mu.Lock()
	s.seq++
	raw = encode(s.node, s.epoch, s.seq)
	d, o, err := s.logLocked([]logEntry{{id: epochID(s.node, s.epoch), seq: s.seq, raw: raw, Applied: registry.Applied{Position: position}}})
	s.mu.Unlock()
	if err != nil {
		return raw, fmt.Errorf("%w: %w", registry.ErrNotDurable, err)
	}
	return raw, s.waitDurable(ctx, d, o)
}

// A logEntry is a record to be logged, together with what it raised.
type logEntry struct {
	id   registry.EpochID
	seq  uint64
	mode registry.Mode
	raw  []byte
	registry.Applied
}

// logLocked notes what records have raised, and queues them as one op. The
// caller must have held the lock since the records got their sequences, so that
// the records of an epoch reach the disk in order. If one record cannot be
// added, the ones before it are written all the same.
func (s *Store) logLocked(list []logEntry) (*directory, *op, error) {
	size := 0
	for i := range list {
		e := &list[i]
		s.raiseLocked(e.Wide, e.mode, e.PositionTaken())
		size += len(e.raw)
		for k := range e.Keys {
			size += len(e.Keys[k].Registry) + len(e.Keys[k].Name)
		}
	}
	o := &op{sync: true, size: size, records: len(list), add: func(r *round) error {
		for i := range list {
			e := &list[i]
			if err := r.d.journal.add(r, e.id, e.seq, e.PositionTaken(), e.raw); err != nil {
				return err
			}
			ofKeys, gen := generationAt(e.KeyMode(e.mode), e.PositionTaken()), generationAt(e.mode, e.PositionTaken())
			r.mark(e.Keys, &ofKeys)
			r.raise(e.Wide, &gen)
		}
		return nil
	}}
	d, err := s.enqueueLocked(o, 0)
	return d, o, err
}

// raiseLocked notes that wide selectors were raised.
func (s *Store) raiseLocked(wide []registry.Selector, m registry.Mode, to registry.Position) {
	for _, sel := range wide {
		sel = canonical(sel)
		kept := s.generations[sel]
		kept.Raise(m, to)
		s.generations[sel] = kept
	}
}

// mark merges a generation into the marks of keys.
func (r *round) mark(keys []registry.Key, gen *registry.Generation) {
	r.usePosition(gen.Newest())
	r.value = appendGeneration(r.value[:0], gen)
	for _, k := range keys {
		r.key = appendKey(r.key[:0], familyMark, k)
		r.merge(r.key, r.value)
	}
}

// raise merges a generation into the generations of wide selectors.
func (r *round) raise(wide []registry.Selector, gen *registry.Generation) {
	r.usePosition(gen.Newest())
	r.value = appendGeneration(r.value[:0], gen)
	for _, sel := range wide {
		r.key = appendGenerationKey(r.key[:0], sel)
		r.merge(r.key, r.value)
	}
}

// Raise logs that everything was raised at a position. That replaces the
// records of some epochs: for each epoch in instead, those below its Start.
// Raise returns once this is durable.
func (s *Store) Raise(m registry.Mode, a registry.Applied, instead []EpochState) error {
	gen := generationAt(m, a.PositionTaken())
	s.mu.Lock()
	s.raiseLocked(a.Wide, m, a.PositionTaken())
	o := &op{sync: true, alone: true, add: func(r *round) error {
		r.raise(a.Wide, &gen)
		for _, e := range instead {
			if err := r.d.journal.startAt(r, e); err != nil {
				return err
			}
		}
		return nil
	}}
	d, err := s.enqueueLocked(o, 0)
	s.mu.Unlock()
	if err != nil {
		return err
	}
	return d.wait(o)
}

// Generations implements cache.Journal. If a directory broke and could not be
// read completely, everything counts as raised.
func (s *Store) Generations(yield func(registry.Selector, registry.Mode, registry.Position)) error {
	s.mu.Lock()
	kept := make(map[registry.Selector]registry.Generation, len(s.generations))
	for wide, gen := range s.generations {
		kept[wide] = gen
	}
	s.mu.Unlock()
	for wide, gen := range kept {
		for m := registry.ModeSoft; m <= registry.ModeHard; m++ {
			if gen[m] > 0 {
				yield(wide, m, gen[m])
			}
		}
	}
	return nil
}

// Forget implements cache.Journal. It returns once the removal is written,
// which does not mean that it is durable: after a crash, the generations may be
// there again.
func (s *Store) Forget(wide []registry.Selector, upTo registry.Position) error {
	s.mu.Lock()
	var gone []registry.Selector
	for _, sel := range wide {
		sel = canonical(sel)
		if gen, ok := s.generations[sel]; ok && gen.Newest() <= upTo {
			delete(s.generations, sel)
			gone = append(gone, sel)
		}
	}
	// If one of them is raised again, that is queued behind this op.
	o := &op{size: 64 * len(gone), add: func(r *round) error {
		for _, sel := range gone {
			r.key = appendGenerationKey(r.key[:0], sel)
			r.delete(r.key)
		}
		return nil
	}}
	d, err := s.enqueueLocked(o, 0)
	s.mu.Unlock()
	if err != nil {
		return err
	}
	return d.wait(o)
}
