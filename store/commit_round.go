package store

import (
	"bytes"
	"cmp"
	"io"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/edgecache/edgecache/registry"
)

// committed is what a directory's committer knows of the changes it has
// written. Only the committer uses the fields that are not atomic or locked.
type committed struct {
	positions registry.Position // a reserved bound: no position at or above it was used
	index     uint64            // a reserved bound: no index above it was given out
	wall      int64             // the newest reading of Now that was written
	entries   atomic.Int64
	changes   atomic.Uint64 // counts the batches that added or removed entries
	unsynced  atomic.Bool   // the newest batch was not synced
	sweptTo   atomic.Int64  // Unix ms; the entries that were due before it have been judged
	journal   journal
}

func (c *committed) init(o Options, from contents) {
	c.positions, c.index, c.wall = from.position(), from.numbers[numberClock], int64(from.numbers[numberWall])
	c.entries.Store(int64(from.numbers[numberEntries]))
	c.journal.init(o.Records, from.epochs)
}

// A round is one batch of the committer, with what the committer has to note
// for it.
type round struct {
	s     *Store
	d     *directory
	batch *pebble.Batch
	sync  bool

	position registry.Position // the greatest one that the batch uses
	index    uint64            // the greatest one that the batch uses
	entries  int64             // how many entries the batch adds, less those that it deletes
	present  map[string]bool   // whether a key has a value after the batch, if somebody looked it up
	counted  bool              // the number of entries has to be written
	find     *finder           // looks up keys as they were before the round; nil: not needed yet

	key, value []byte // buffers in which ops build keys and values
}

func newRound(s *Store, d *directory) *round {
	return &round{s: s, d: d, batch: d.db.NewBatch(), present: map[string]bool{}}
}

func (r *round) reset() {
	r.endFind()
	r.batch.Reset()
	r.sync, r.position, r.index, r.entries, r.counted = false, 0, 0, 0, false
	clear(r.present)
	if cap(r.value) > 1<<20 {
		r.value = nil
	}
}

// usePosition notes that the batch uses a position.
func (r *round) usePosition(p registry.Position) { r.position = max(r.position, p) }

// findEntry looks up whether an entry exists, which count needs to know. key is
// its key in familyEntry.
func (r *round) findEntry(key string) error {
	if _, known := r.present[key]; known {
		return nil
	}
	r.key = append(r.key[:0], key...)
	there, err := r.has(r.key)
	if err == nil {
		r.present[key] = there
	}
	return err
}

// has reports whether a key had a value before the round. All calls of a round
// share one iterator.
func (r *round) has(key []byte) (bool, error) {
	if r.find == nil {
		f, err := newFinder(r.d.db)
		if err != nil {
			return false, err
		}
		r.find = &f
	}
	return r.find.has(key)
}

func (r *round) endFind() {
	if r.find != nil {
		_ = r.find.close() // has returned its errors already
		r.find = nil
	}
}

// noteThere notes whether an entry exists, for a caller that has looked it up
// since the last change of entries.
func (r *round) noteThere(key string, there bool) {
	if _, known := r.present[key]; !known {
		r.present[key] = there
	}
}

// count notes that an entry exists after the batch, or does not, and adjusts
// the number of entries. Its caller must have called findEntry or noteThere for
// the key.
func (r *round) count(key string, after bool) {
	switch before := r.present[key]; {
	case after && !before:
		r.entries++
	case before && !after:
		r.entries--
	}
	r.present[key], r.counted = after, true
}

// A finder finds out which keys have a value. Unlike Get, it also uses the
// bloom filters of the lowest level, because most new names are on no level at
// all.
type finder struct{ it *pebble.Iterator }

func newFinder(db *pebble.DB) (finder, error) {
	it, err := db.NewIter(&pebble.IterOptions{UseL6Filters: true})
	return finder{it}, err
}

func (f finder) has(key []byte) (bool, error) {
	there := f.it.Valid() && bytes.Equal(f.it.Key(), key) || f.it.SeekPrefixGE(key) // the sweep reads an entry twice in a row
	return there, f.it.Error()
}

// Get is like DB.Get, but the value is valid only until the next call.
func (f finder) Get(key []byte) ([]byte, io.Closer, error) {
	if there, err := f.has(key); !there || err != nil {
		return nil, nil, cmp.Or(err, pebble.ErrNotFound)
	}
	value, err := f.it.ValueAndErr()
	return value, io.NopCloser(nil), err
}

func (f finder) close() error { return f.it.Close() }

const (
	// Indexes are reserved for the next clockAhead, and again when less than
	// clockLeft of that is left.
	clockAhead = time.Minute
	clockLeft  = 40 * time.Second

	indexHash = 1<<12 - 1 // the bits of an index that are not time, see registry.Clock
)

// indexIn returns an index above those that the clock will give out in the next
// d. That may fail only if records change more than once a millisecond.
func (s *Store) indexIn(d time.Duration) uint64 {
	wall := registry.NewClock(func() time.Time { return s.wall().Add(d) }, 0).Next(indexHash)
	return max(wall, s.clock.Bound()+uint64(d.Milliseconds())*(indexHash+1))
}

// finish adds to the batch what its changes make necessary: raised bounds, the
// states of epochs, and the number of entries.
func (r *round) finish() {
	c := &r.d.committed
	if r.position >= c.positions && r.position > 0 {
		c.positions = (r.position/positionBlock + 1) * positionBlock
		r.mergeNumber(numberPosition, uint64(c.positions))
	}
	c.journal.finish(r)
	if r.batch.Empty() && !r.sync {
		return
	}
	if r.s.indexIn(clockLeft) > c.index || r.index > c.index {
		c.index = max(r.s.indexIn(clockAhead), r.index)
		r.mergeNumber(numberClock, c.index)
	}
	if wall := r.s.Now(); wall > c.wall {
		c.wall = wall
		r.mergeNumber(numberWall, uint64(wall))
	}
	if r.counted {
		r.setNumber(numberEntries, uint64(max(c.entries.Load()+r.entries, 0)))
	}
}

// write writes the batch, durably if r.sync is set, and prepares for the next
// one.
func (r *round) write() error {
	r.finish()
	if r.batch.Empty() && r.sync {
		must(r.batch.LogData(nil, nil)) // Pebble would not sync an empty batch
	}
	if !r.batch.Empty() {
		durability := pebble.NoSync
		if r.sync {
			durability = pebble.Sync
		}
		if err := r.d.db.Apply(r.batch, durability); err != nil {
			return err
		}
		if r.d.unsynced.Store(!r.sync); !r.sync {
			r.s.syncSoon()
		}
	}
	if r.counted {
		r.d.entries.Store(max(r.d.entries.Load()+r.entries, 0))
		r.d.changes.Add(1)
	}
	r.d.journal.publish()
	r.reset()
	return nil
}

func (r *round) mergeNumber(name string, n uint64) {
	r.key, r.value = appendNumberKey(r.key[:0], name), appendNumber(r.value[:0], n)
	r.merge(r.key, r.value)
}

func (r *round) setNumber(name string, n uint64) {
	r.key, r.value = appendNumberKey(r.key[:0], name), appendNumber(r.value[:0], n)
	r.set(r.key, r.value)
}

func (r *round) setIdentity(registryName, identity string) {
	r.key, r.value = appendIdentityKey(r.key[:0], registryName), appendIdentity(r.value[:0], identity)
	r.set(r.key, r.value)
}

// These change only the batch in memory, which cannot fail.

func (r *round) set(key, value []byte)       { must(r.batch.Set(key, value, nil)) }
func (r *round) merge(key, value []byte)     { must(r.batch.Merge(key, value, nil)) }
func (r *round) delete(key []byte)           { must(r.batch.Delete(key, nil)) }
func (r *round) deleteRange(from, to []byte) { must(r.batch.DeleteRange(from, to, nil)) }

func must(err error) {
	if err != nil {
		panic(err)
	}
}
