package store

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/edgecache/edgecache/registry"
)

// Get implements cache.Store.
func (s *Store) Get(k registry.Key) (e *registry.Stored, err error) {
	defer s.reads.end(s.reads.begin(s.elapsed()))
	d, err := s.directoryInUse()
	if err != nil {
		return nil, err
	}
	defer s.endRead(d, &err)
	// One iterator sees entry and mark at one moment, whatever the sweep removes
	// meanwhile. Unlike DB.Get, it also uses the filters of the lowest level.
	find, err := newFinder(d.db)
	if err != nil {
		return nil, err
	}
	e, err = getMarked(find, k)
	if err = errors.Join(err, find.close()); err != nil {
		return nil, err
	}
	if e == nil {
		d.keys.inVain.Add(1)
	}
	return e, nil
}

// getMarked is getEntry with the mode that the mark of the key gives the entry.
func getMarked(find getter, k registry.Key) (*registry.Stored, error) {
	var mark registry.Generation
	e, err := getEntry(find, k)
	if e != nil && err == nil {
		err = getMark(find, k, &mark)
	}
	if e == nil || err != nil {
		return nil, err
	}
	e.Mode = max(e.Mode, mark.ModeSince(e.AsOf()))
	return e, nil
}

// A getter is a DB or a finder.
type getter interface {
	Get(key []byte) ([]byte, io.Closer, error)
}

// getEntry returns the entry of a key, updated by its last confirmation. It
// returns nil if there is none.
func getEntry(db getter, k registry.Key) (*registry.Stored, error) {
	var key [64]byte
	var e *registry.Stored
	found, err := get(db, appendKey(key[:0], familyEntry, k), func(value []byte) (err error) {
		e, err = parseStored(value)
		return err
	})
	if !found || err != nil {
		return nil, err
	}
	if e.Key != k {
		return nil, fmt.Errorf("%w entry of %s: it is one of %s", errUnreadable, k, e.Key)
	}
	_, err = get(db, appendKey(key[:0], familyConfirmed, k), func(value []byte) error {
		c, err := parseConfirmed(value)
		if err == nil {
			confirm(e, &c)
		}
		return err
	})
	return e, err
}

func getMark(db getter, k registry.Key, gen *registry.Generation) error {
	var key [64]byte
	_, err := get(db, appendKey(key[:0], familyMark, k), func(value []byte) (err error) {
		*gen, err = parseGeneration(value)
		return err
	})
	return err
}

// get calls use with the value under key, if there is one.
func get(db getter, key []byte, use func(value []byte) error) (found bool, err error) {
	value, closer, err := db.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, errors.Join(use(value), closer.Close())
}

// confirm updates an entry with a later confirmation, if that is about the same
// record.
func confirm(e *registry.Stored, c *registry.Confirmed) {
	if c.Index != indexOf(&e.Entry) {
		return
	}
	e.Began, e.Verified, e.Empties, e.Mode = c.Began, c.Verified, c.Empties, c.Mode
	e.Used, e.Expires, e.Flags = c.Used, c.Expires, c.Flags
}

// endRead has to be deferred by every read. It counts failures, and gives up a
// directory that is corrupt. It also recovers from the panics with which Pebble
// reports some corruptions.
func (s *Store) endRead(d *directory, err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("%w: %v", errDead, p)
		s.log.Error("store: a read ended in a panic", "panic", p, "stack", string(debug.Stack()))
		s.failDirectory(d, fmt.Errorf("read: %v", p))
	}
	switch {
	case *err == nil:
	case errors.Is(*err, errUnreadable):
		s.stats.unreadable.Add(1)
	default:
		s.stats.readErrors.Add(1)
		// A table that ends too early was cut short, so it is corrupt, too.
		if pebble.IsCorruptionError(*err) || errors.Is(*err, io.EOF) || errors.Is(*err, io.ErrUnexpectedEOF) {
			s.failDirectory(d, *err)
		}
	}
}

// Write implements cache.Store. If the disk is full, Write still confirms and
// deletes entries, but puts none. Its error then says so.
func (s *Store) Write(directory uint32, put []*registry.Stored, confirm []registry.Confirmed, del []registry.Key) error {
	var refused error
	if reason := s.room.full(); reason != "" && len(put) > 0 {
		put, refused = nil, fmt.Errorf("%w: %s", errFull, reason)
		s.stats.refused.Add(1)
	}
	w, err := s.newWrite(put, confirm, del)
	if err != nil {
		return err
	}
	o := &op{size: w.batch.Len(), add: w.add}
	s.mu.Lock()
	d, err := s.enqueueLocked(o, directory)
	s.mu.Unlock()
	if err == nil {
		err = d.wait(o)
	}
	if err == nil {
		if len(put) > 0 {
			d.sweepAgainFrom(w.sweptTo)
		}
		must(w.batch.Close()) // the next batch uses its memory
	}
	return cmp.Or(err, refused)
}

// BatchBytes returns how large a batch of [Store.Write] should be at most. A larger one
// makes a WAL of its own size, and Pebble keeps that file for reuse at the cost of entries.
func (s *Store) BatchBytes() uint64 { return memTableFor(registry.Size(s.room.max)) / 2 }

// newWrite builds a write, on the caller's goroutine.
func (s *Store) newWrite(put []*registry.Stored, confirm []registry.Confirmed, del []registry.Key) (w *write, err error) {
	defer s.reads.end(s.reads.begin(s.elapsed()))
	d, err := s.directoryInUse()
	if err != nil {
		return nil, err
	}
	defer s.endRead(d, &err)
	w = &write{d: d, db: d.db, batch: d.db.NewBatch(), changes: d.changes.Load(), sweptTo: d.sweptTo.Load()}
	find, err := newFinder(d.db)
	if err != nil {
		return nil, err
	}
	err = w.build(find, put, confirm, del)
	return w, errors.Join(err, find.close())
}

// A write is a batch that changes entries, with what the committer has to know
// of it.
type write struct {
	d        *directory
	db       *pebble.DB // of the batch; a directory that opens in a shortage gets another one later
	batch    *pebble.Batch
	put, del []seen
	changes  uint64            // of d, before build looked entries up
	sweptTo  int64             // of d; the batch lists no entry before it
	position registry.Position // the greatest one that the batch uses
	index    uint64            // the greatest one that the batch uses
}

// A seen says whether there was an entry under a key.
type seen struct {
	key   string
	there bool
}

// build fills the batch. It looks up which of the entries exist, so that the
// committer has to do that only if entries have changed since.
func (w *write) build(find finder, put []*registry.Stored, confirm []registry.Confirmed, del []registry.Key) error {
	var key, value []byte
	expires := make([]expiry, 0, len(put))
	w.put, w.del = make([]seen, 0, len(put)), make([]seen, 0, len(del))
	for _, e := range put {
		at, err := w.lookAt(find, &key, e.Key)
		if err != nil {
			return err
		}
		w.put = append(w.put, at)
		value = appendStored(value[:0], e)
		must(w.batch.Set(key, value, nil))
		if at.there {
			key = appendKey(key[:0], familyConfirmed, e.Key)
			must(w.batch.Delete(key, nil))
		}
		expires = append(expires, expiry{max(e.Expires, w.sweptTo), e.Key, len(at.key) + len(value)})
		w.position, w.index = max(w.position, e.AsOf()), max(w.index, indexOf(&e.Entry))
	}
	setExpiries(expires, func(key, value []byte) { must(w.batch.Set(key, value, nil)) })
	for i := range confirm {
		c := &confirm[i]
		at, err := w.lookAt(find, &key, c.Key)
		if err != nil {
			return err
		}
		if !at.there && !slices.ContainsFunc(put, func(e *registry.Stored) bool { return e.Key == c.Key }) {
			continue // the entry was evicted, so there is nothing to confirm
		}
		value = appendConfirmed(value[:0], c)
		key = appendKey(key[:0], familyConfirmed, c.Key)
		must(w.batch.Set(key, value, nil))
		w.position = max(w.position, c.AsOf())
	}
	for _, k := range del {
		at, err := w.lookAt(find, &key, k)
		if err != nil {
			return err
		}
		w.del = append(w.del, at)
		must(w.batch.Delete(key, nil))
		key = appendKey(key[:0], familyConfirmed, k)
		must(w.batch.Delete(key, nil))
	}
	return nil
}

// lookAt builds the key of an entry, and looks up whether the entry exists.
func (w *write) lookAt(find finder, key *[]byte, k registry.Key) (seen, error) {
	if err := checkKey(k); err != nil {
		return seen{}, err
	}
	*key = appendKey((*key)[:0], familyEntry, k)
	if w.d.keys.lacks(*key) {
		return seen{key: string(*key)}, nil
	}
	there, err := find.has(*key)
	if !there {
		w.d.keys.inVain.Add(1)
	}
	return seen{string(*key), there}, err
}

func checkKey(k registry.Key) error {
	if k.Registry == "" || k.Name == "" || strings.Contains(k.Registry, "\x00") {
		return fmt.Errorf("key %q %q: a registry and a name expected", k.Registry, k.Name)
	}
	return nil
}

func (w *write) add(r *round) error {
	unchanged := r.d == w.d && r.d.changes.Load() == w.changes
	for _, list := range [][]seen{w.put, w.del} {
		for _, at := range list {
			if unchanged {
				r.noteThere(at.key, at.there)
			} else if err := r.findEntry(at.key); err != nil {
				return err
			}
		}
	}
	for _, at := range w.put {
		r.count(at.key, true)
		r.d.keys.add(at.key)
	}
	for _, at := range w.del {
		r.count(at.key, false)
	}
	r.usePosition(w.position)
	r.index = max(r.index, w.index)
	if r.d.db == w.db && r.batch.Empty() { // Pebble takes only its own batches
		r.batch, w.batch = w.batch, r.batch
		return nil
	}
	return r.batch.Apply(w.batch, nil)
}

const markStep = 8192 // keys that Mark marks in one batch

// Mark implements cache.Store. It returns once the marks are written, which
// does not mean that they are durable. That is enough, because the generations
// that they replace are removed only later, and changes reach the disk in
// order.
func (s *Store) Mark(keys []registry.Key, m registry.Mode, position registry.Position) error {
	gen := generationAt(m, position)
	for step := range slices.Chunk(slices.Clone(keys), markStep) {
		err := s.commit(&op{size: 64 * len(step), add: func(r *round) error {
			r.mark(step, &gen)
			return nil
		}})
		if err != nil {
			return err
		}
	}
	return nil
}
