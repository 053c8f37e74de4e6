package store

import (
	"bytes"
	"errors"
	"math/bits"
	"sync/atomic"
	"unsafe"

	"github.com/cockroachdb/pebble/v2"

	"github.com/edgecache/edgecache/internal/base/lowprio"
	"github.com/edgecache/edgecache/internal/base/seeded"
	"github.com/edgecache/edgecache/registry"
)

// A miss would search all levels of Pebble twice: for the lookup, and for the write of the answer.
// A Bloom filter of the keys spares both. It is only in memory, and takes a scan of the entries. So
// the sweep builds one only once searches in vain have cost about as much as that scan will. The same
// rule replaces a filter that has become too full, or has too many deleted keys.
const (
	keysPerWord = 2 // of a new filter; with twice as many, one key in 200 gets through
	leastWords  = 1 << 14
	mostWords   = 1 << 21 // 16 MiB

	// A search costs about as much as a scan of this many keys, or bytes.
	keysPerSearch  = 8
	bytesPerSearch = 32 << 10
	leastSearches  = 1024
)

// A keyFilter is a Bloom filter that has all bits of a key in one word.
type keyFilter struct {
	hasher seeded.Hasher
	words  []atomic.Uint64 // their number is a power of two
}

func newKeyFilter(keys int64) *keyFilter {
	words := min(max(keys/keysPerWord, leastWords), mostWords)
	return &keyFilter{seeded.NewHasher(), make([]atomic.Uint64, 1<<bits.Len64(uint64(words-1)))}
}

func (f *keyFilter) place(hash uint64) (word *atomic.Uint64, mask uint64) {
	return &f.words[hash>>32&uint64(len(f.words)-1)], 1<<(hash&63) | 1<<(hash>>6&63) | 1<<(hash>>12&63) | 1<<(hash>>18&63)
}

// addKey also adds the key's stem, which the variants of a response share.
func (f *keyFilter) addKey(key []byte) {
	for _, part := range [...][]byte{key, stemOf(key)} {
		word, mask := f.place(f.hasher.Bytes(part))
		word.Or(mask)
	}
}

// stemOf returns a key up to and including the first "#", or all of it.
func stemOf(key []byte) []byte {
	if at := bytes.IndexByte(key, '#'); at >= 0 {
		return key[:at+1]
	}
	return key
}

// keyFilters have the keys of a directory's entries, as they are in Pebble.
type keyFilters struct {
	whole  atomic.Pointer[keyFilter] // nil: there is none yet
	next   atomic.Pointer[keyFilter] // the scan fills it; nil: there is no scan
	inVain atomic.Int64              // searches for entries that were not there, since the last scan
}

// add is for the committer, before it writes the entry.
func (fs *keyFilters) add(key string) {
	// In the other order, both loads could miss a filter that is just becoming whole.
	for _, f := range [...]*keyFilter{fs.next.Load(), fs.whole.Load()} {
		if f != nil {
			f.addKey(unsafe.Slice(unsafe.StringData(key), len(key)))
		}
	}
}

func (fs *keyFilters) lacks(key []byte) bool {
	f := fs.whole.Load()
	if f == nil {
		return false
	}
	word, mask := f.place(f.hasher.Bytes(key))
	return word.Load()&mask != mask
}

// Lacks reports whether the store surely has no entry of a key. It never waits for the disk, and
// false says nothing.
func (s *Store) Lacks(k registry.Key) bool {
	var key [256]byte
	d := s.dir.Load()
	return d != nil && d.alive() && d.keys.lacks(appendKey(key[:0], familyEntry, k))
}

// LacksPrefix is [Store.Lacks] for all names that begin with that of a key. It can tell only if that has a "#".
func (s *Store) LacksPrefix(k registry.Key) bool {
	var key [256]byte
	d, stem := s.dir.Load(), stemOf(appendKey(key[:0], familyEntry, k))
	return d != nil && d.alive() && bytes.HasSuffix(stem, []byte("#")) && d.keys.lacks(stem)
}

// A keyScan fills the next filter.
type keyScan struct {
	from []byte // the key at which the next step begins; nil: there is no scan
}

// renewFilter goes on with a scan for a moment, or begins one that is due.
func (s *Store) renewFilter(d *directory, scan *keyScan) error {
	if scan.from == nil {
		entries := d.entries.Load()
		if d.keys.inVain.Load() < max(leastSearches, entries/keysPerSearch, int64(s.room.usedBytes()/bytesPerSearch)) {
			return nil
		}
		// The scan finds what earlier rounds have written, and later ones add their keys themselves.
		d.keys.next.Store(newKeyFilter(entries))
		if err := s.commitAlone(func(*round) error { return nil }); err != nil {
			return err
		}
		scan.from = []byte{familyEntry}
	}
	for began := s.elapsed(); scan.from != nil && s.elapsed()-began < s.room.soon(); {
		step := s.elapsed()
		from, err := s.scanKeys(d, scan.from)
		if err != nil {
			return err
		}
		if scan.from = from; from == nil {
			d.keys.whole.Store(d.keys.next.Load())
			d.keys.next.Store(nil)
			d.keys.inVain.Store(0)
		} else if !s.pause(min(evictRest*(s.elapsed()-step), maxRest)) {
			break
		}
	}
	return nil
}

// scanKeys adds some keys to the next filter, and returns the one after them, or nil.
func (s *Store) scanKeys(d *directory, from []byte) (next []byte, err error) {
	defer s.reads.end(s.reads.begin(s.elapsed()))
	defer s.endRead(d, &err)
	it, err := d.db.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: []byte{familyEntry + 1}})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	f, read := d.keys.next.Load(), 0
	pacer := new(lowprio.Loops).Pace()
	defer pacer.End()
	for ok := it.First(); ok; ok = it.Next() {
		if read >= sweepBytes {
			return bytes.Clone(it.Key()), nil
		}
		pacer.Step()
		f.addKey(it.Key())
		value := it.LazyValue()
		read += len(it.Key()) + value.Len()
	}
	return nil, it.Error()
}
