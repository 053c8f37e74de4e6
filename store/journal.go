package store

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/edgecache/edgecache/registry"
)

// An EpochState says what the journal has of one epoch.
type EpochState = registry.EpochState

// An epochState also has the position of the epoch's oldest record. When the
// journal is full, the records with the lowest positions go first, whatever
// their epoch.
type epochState struct {
	EpochState
	oldest registry.Position
}

// A journal is what a directory's committer knows of the invalidations in it.
type journal struct {
	limit   uint64 // the most records to keep
	epochs  map[registry.EpochID]*epochState
	records uint64
	changed map[*epochState]bool // the epochs that this round changes

	mu        sync.Mutex // protects the fields below, which tell readers what was committed
	published map[registry.EpochID]EpochState
	kept      uint64
}

func (j *journal) init(limit int, epochs map[registry.EpochID]epochState) {
	j.limit = uint64(max(limit, 1))
	j.epochs, j.changed, j.published = map[registry.EpochID]*epochState{}, map[*epochState]bool{}, map[registry.EpochID]EpochState{}
	for id, e := range epochs {
		j.epochs[id], j.published[id] = &e, e.EpochState
		j.records += e.Count
	}
	j.kept = j.records
}

// epoch returns the state of an epoch so that this round can change it.
func (j *journal) epoch(id registry.EpochID) *epochState {
	e := j.epochs[id]
	if e == nil {
		e = &epochState{EpochState: EpochState{Origin: uint64(id.Origin), Epoch: id.Epoch, Start: 1}}
		j.epochs[id] = e
	}
	j.changed[e] = true
	return e
}

// add logs a record, unless the journal has it already or has truncated it.
func (j *journal) add(r *round, id registry.EpochID, seq uint64, position registry.Position, raw []byte) error {
	r.key = appendJournalKey(r.key[:0], id, seq)
	if known := j.epochs[id]; known != nil && seq <= known.Last {
		if seq < known.Start || r.present[string(r.key)] {
			return nil
		}
		there, err := r.has(r.key)
		if err != nil || there {
			return err
		}
		r.present[string(r.key)] = true
	}
	e := j.epoch(id)
	r.value = appendRecord(r.value[:0], position, raw)
	r.set(r.key, r.value)
	if e.Count == 0 {
		e.oldest = position
	}
	e.Count++
	e.Last = max(e.Last, seq)
	if registry.ModeOf(raw) == registry.ModeHard {
		e.Newest = max(e.Newest, seq)
	}
	j.records++
	return nil
}

// finish writes the states of the epochs that have changed.
func (j *journal) finish(r *round) {
	for e := range j.changed {
		r.key, r.value = appendEpochKey(r.key[:0], e.EpochID()), appendEpoch(r.value[:0], e)
		r.set(r.key, r.value)
	}
}

// mostSlack is how many records makeRoom may remove beyond those that it must.
// The committer has to read them, which takes some milliseconds.
const mostSlack = 4096

// makeRoom makes room for more records by truncating the oldest ones. It
// removes more than it must, so that it does not have to delete a range in
// every round.
func (j *journal) makeRoom(r *round, more uint64) error {
	if j.records+more <= j.limit {
		return nil
	}
	goal := j.limit - min(j.limit, more+min(j.limit/8, mostSlack))
	for j.records > goal {
		var oldest *epochState
		for _, e := range j.epochs {
			if e.Count > 0 && e.EpochID().Origin != registry.CheckpointOrigin && (oldest == nil || e.oldest < oldest.oldest) {
				oldest = e
			}
		}
		if oldest == nil {
			return nil
		}
		id := oldest.EpochID()
		if _, err := j.truncate(r, id, oldest.Last+1, j.records-goal); err != nil {
			return err
		}
	}
	return nil
}

// committed returns the greatest durable sequence of an epoch.
func (j *journal) committed(id registry.EpochID) uint64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.published[id].Last
}

// truncate removes records of an epoch that are below a sequence, beginning
// with the first. The parameter most limits how many. It reports whether these
// were all. Nothing may have been added to the epoch in this round. If a record
// was missing, truncate assumes that it was hard.
func (j *journal) truncate(r *round, id registry.EpochID, below, most uint64) (all bool, err error) {
	e := j.epoch(id)
	start := e.Start
	removed, err := j.remove(r, e, below, most)
	if err == nil && e.Start-start > removed {
		e.Hard = e.Start - 1
		e.Newest = max(e.Newest, e.Hard)
	}
	return e.Start == below, err
}

// remove does the same as truncate, for callers that do not care about missing
// records. It returns how many records it removed.
func (j *journal) remove(r *round, e *epochState, below, most uint64) (removed uint64, err error) {
	id := e.EpochID()
	from := appendJournalKey(nil, id, e.Start)
	it, err := r.d.db.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: appendJournalKey(nil, id, below)})
	if err != nil {
		return 0, err
	}
	start := below
	for ok := it.First(); ok; ok = it.Next() {
		_, seq, err := parseJournalKey(it.Key())
		if err != nil {
			return 0, errors.Join(err, it.Close())
		}
		position, raw, err := parseRecord(it.Value())
		if removed == most {
			start, e.oldest = seq, position
			break
		}
		removed++
		if err != nil || registry.ModeOf(raw) == registry.ModeHard {
			e.Hard, e.Newest = seq, max(e.Newest, seq)
		}
	}
	if err := it.Close(); err != nil {
		return 0, err
	}
	r.deleteRange(from, appendJournalKey(nil, id, start))
	e.Start, e.Last = start, max(e.Last, start-1)
	counted := min(removed, e.Count)
	if e.Start > e.Last {
		counted = e.Count
	}
	e.Count -= counted
	j.records -= counted
	return removed, nil
}

// publish shows readers what was committed.
func (j *journal) publish() {
	if len(j.changed) == 0 {
		return
	}
	j.mu.Lock()
	for e := range j.changed {
		j.published[e.EpochID()] = e.EpochState
	}
	j.kept = j.records
	j.mu.Unlock()
	clear(j.changed)
}

// Epochs calls yield for each epoch of which the journal has or had records,
// until yield returns false. They are sorted by origin and epoch.
func (s *Store) Epochs(yield func(EpochState) bool) error {
	d, err := s.directoryInUse()
	if err != nil {
		return err
	}
	j := &d.journal
	j.mu.Lock()
	list := make([]EpochState, 0, len(j.published))
	for _, e := range j.published {
		list = append(list, e)
	}
	j.mu.Unlock()
	slices.SortFunc(list, func(a, b EpochState) int {
		return cmp.Or(cmp.Compare(a.Origin, b.Origin), cmp.Compare(a.Epoch, b.Epoch))
	})
	for _, e := range list {
		if !yield(e) {
			return nil
		}
	}
	return nil
}

// StateOf returns what Epochs says of one epoch.
func (s *Store) StateOf(id registry.EpochID) (state EpochState, ok bool) {
	d, err := s.directoryInUse()
	if err != nil {
		return state, false
	}
	d.journal.mu.Lock()
	defer d.journal.mu.Unlock()
	state, ok = d.journal.published[id]
	return state, ok
}

// Range calls yield for the durable records of an epoch, in order and beginning
// with the sequence from, until yield returns false. raw is the record as it
// was logged, and is valid until yield returns.
func (s *Store) Range(origin, epoch, from uint64, yield func(seq uint64, raw []byte) bool) error {
	for {
		seqs, raws, err := s.readRecords(epochID(origin, epoch), from)
		if err != nil {
			return err
		}
		for i := range seqs {
			if !yield(seqs[i], raws[i]) {
				return nil
			}
		}
		if len(seqs) < rangePage {
			return nil
		}
		from = seqs[len(seqs)-1] + 1
	}
}

const rangePage = 256 // records read at once; no iterator is open while yield runs

// readRecords returns the next durable records of an epoch.
func (s *Store) readRecords(id registry.EpochID, from uint64) (seqs []uint64, raws [][]byte, err error) {
	defer s.reads.end(s.reads.begin(s.elapsed()))
	d, err := s.directoryInUse()
	if err != nil {
		return nil, nil, err
	}
	defer s.endRead(d, &err)
	last := d.journal.committed(id) // later records may be in the DB, but are not synced yet
	it, err := d.db.NewIter(&pebble.IterOptions{
		LowerBound: appendJournalKey(nil, id, from), UpperBound: appendJournalKey(nil, id, last+1),
	})
	if err != nil {
		return nil, nil, err
	}
	for ok := it.First(); ok && len(seqs) < rangePage && err == nil; ok = it.Next() {
		var seq uint64
		var raw []byte
		if _, seq, err = parseJournalKey(it.Key()); err == nil {
			_, raw, err = parseRecord(it.Value())
		}
		seqs, raws = append(seqs, seq), append(raws, bytes.Clone(raw))
	}
	if err = errors.Join(err, it.Close()); err != nil {
		return nil, nil, fmt.Errorf("journal of %x/%x: %w", id.Origin, id.Epoch, err)
	}
	return seqs, raws, nil
}

const truncateStep = 4096 // records that Truncate reads in one round

// Truncate removes the records of an epoch below a sequence. No such record is
// expected to arrive any more. It returns once the removal is written, which
// does not mean that it is durable.
func (s *Store) Truncate(origin, epoch, below uint64) error {
	id := epochID(origin, epoch)
	for all := false; !all; {
		err := s.commitAlone(func(r *round) (err error) {
			below := below
			if own := epochID(s.Node(), s.Epoch()); id == own {
				below = min(below, r.d.journal.epoch(id).Last+1) // this epoch will get further records
			}
			if e := r.d.journal.epoch(id); below <= e.Start {
				all = true
				return nil
			}
			all, err = r.d.journal.truncate(r, id, below, truncateStep)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// startAt makes the records of an epoch begin at a later sequence, even if the
// earlier ones were never logged.
func (j *journal) startAt(r *round, to EpochState) error {
	id := to.EpochID()
	if e := j.epochs[id]; e != nil && e.Start >= to.Start {
		return nil
	}
	e := j.epoch(id)
	for e.Start < to.Start {
		if _, err := j.remove(r, e, to.Start, truncateStep); err != nil {
			return err
		}
	}
	e.Hard, e.Newest = max(e.Hard, to.Hard), max(e.Newest, to.Hard)
	return nil
}
