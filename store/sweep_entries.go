package store

import (
	"bytes"
	"errors"
	"hash/maphash"
	"math"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/edgecache/edgecache/registry"
)

// A judge is the argument of [Store.JudgeBy].
type judge = func(e *registry.Stored) (due int64, erase bool)

// JudgeBy makes the store ask before it deletes an entry. The answer is what the entry's Expires
// would be if it were written now, and whether the entry must be erased. Any other entry stays
// until its space is needed, and the one that is due first goes first.
//
// The store asks when an entry is due or about to be evicted. It asks about all entries soon after
// each call of JudgeBy, and twice a day. The function may change the entry that it gets.
func (s *Store) JudgeBy(ask func(e *registry.Stored) (due int64, erase bool)) { s.judge.Store(&ask) }

func (s *Store) verdictOn(e *registry.Stored, until int64) (due int64, erase bool) {
	if ask := s.judge.Load(); ask != nil {
		return (*ask)(e)
	}
	return e.Expires, !s.opts.Judged && e.Expires <= min(until, s.Now())
}

// A walk goes through the expiry index in steps.
type walk struct {
	from   []byte // the key at which the next step begins; nil: the walk has ended
	until  int64  // Unix ms
	evicts uint64 // how many bytes of entries must go, although they could stay
	gone   uint64 // the bytes of the entries that were deleted
	looked int    // at how many entries
	rest   rester // of the current step

	only func(registry.Key) bool // an eviction takes these entries and no others; nil: it takes any

	// An eviction spares an entry only once, or it would never catch up with those in constant use.
	spared map[registry.Key]int64 // where it is listed now
}

func newWalk(from, until int64) *walk { return &walk{from: expiryBound(from), until: until} }

func newEviction(bytes uint64) *walk {
	return &walk{from: expiryBound(0), until: endOfIndex, evicts: bytes, spared: map[registry.Key]int64{}}
}

// expiryBound returns a key just below all of this time in the expiry index.
func expiryBound(at int64) []byte { return appendExpiryKey(nil, at, registry.Key{})[:9] }

const (
	endOfIndex = math.MaxInt64 - 1
	rounding   = 2 // ms by which two verdicts on the same entry may differ
)

// A step has the changes for a part of the index. It is planned on the sweep's goroutine, so
// that the committer waits neither for the disk nor for the judge.
type step struct {
	seed     maphash.Seed
	lists    [][]byte // the keys of the lists to delete
	listed   []expiry // what takes their place
	changes  []entryChange
	earliest int64 // of the entries that were moved
	read     int   // bytes
}

// An entryChange deletes an entry, or gives it an earlier Expires.
type entryChange struct {
	expiry        // as the index had it
	sum    uint64 // see readVersion
	due    int64  // the new Expires; 0: the entry is deleted
}

// advance takes one step of a walk, and rests for a multiple of the time that it took.
func (s *Store) advance(d *directory, w *walk, rest time.Duration) error {
	now, after := s.Now(), *w
	after.rest = rester{times: rest, began: s.elapsed()}
	st, err := s.plan(d, &after)
	if err == nil && len(st.lists) > 0 {
		err = s.commitAlone(func(r *round) error {
			if r.d != d {
				return errDirectory
			}
			return st.add(r)
		})
	}
	if err != nil {
		return err
	}
	*w = after
	d.sweepAgainFrom(max(st.earliest, now)) // what was overdue when it was judged needs no second look
	s.pause(w.rest.owed(s.elapsed()))
	return s.ctx.Err()
}

func (s *Store) plan(d *directory, w *walk) (st *step, err error) {
	defer s.reads.end(s.reads.begin(s.elapsed()))
	defer s.endRead(d, &err)
	it, err := d.db.NewIter(&pebble.IterOptions{LowerBound: w.from, UpperBound: expiryBound(w.until + 1)})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	find, err := newFinders(d.db) // after the index, so that it has all entries that are listed
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, find.close()) }()
	st, w.from = &step{seed: maphash.MakeSeed(), earliest: math.MaxInt64}, nil
	most := w.looked + sweepStep
	for ok := it.First(); ok; ok = it.Next() {
		at, keys, err := parseExpiry(it.Key(), it.Value())
		if err != nil {
			keys = nil // nobody can tell which entries it lists: they stay until they are put again
		}
		if w.evicts > 0 && at > st.earliest { // an entry that was just moved comes first
			break
		}
		before, same := len(st.listed), len(keys) > 0
		for _, k := range keys {
			stays, err := s.planEntry(find, w, st, expiry{at: at, key: k})
			if err != nil {
				return nil, err
			}
			same = same && stays
			s.restIfDue(&w.rest)
		}
		if same {
			st.listed = st.listed[:before]
		} else {
			st.lists = append(st.lists, bytes.Clone(it.Key()))
		}
		w.from, w.looked = append(bytes.Clone(it.Key()), 0), w.looked+max(len(keys), 1)
		enough := w.evicts > 0 && w.gone >= w.evicts
		if enough || w.looked >= most || st.read >= sweepBytes {
			break
		}
	}
	return st, it.Error()
}

// planEntry decides on one entry of a list, and reports whether it stays there. The mark of a
// deleted entry stays, because a write of an older entry may be under way. sweepMarks deletes it later.
func (s *Store) planEntry(find getter, w *walk, st *step, x expiry) (stays bool, err error) {
	if w.only != nil && !w.only(x.key) {
		st.listed = append(st.listed, x)
		return true, nil
	}
	v, err := readVersion(find, st.seed, x.key)
	st.read += v.bytes
	if putAgain := v.expires > x.at && w.only == nil; putAgain || v.bytes == 0 || err != nil { // each put lists the entry anew
		return false, err
	}
	due, erase := int64(0), true
	if e, err := getMarked(find, x.key); err == nil {
		due, erase = s.verdictOn(e, w.until)
	} else if !errors.Is(err, errUnreadable) {
		return false, err
	}
	x.bytes = v.bytes
	later := due > x.at+rounding || due > w.until
	again := w.spared[x.key] != 0 && w.spared[x.key] <= x.at
	sooner := due < x.at-listTime && x.at > s.Now()
	switch {
	case erase, w.only != nil, w.evicts > 0 && (!later || again):
		st.changes = append(st.changes, entryChange{x, v.sum, 0})
		w.gone += uint64(v.bytes)
		return false, nil
	case later, sooner && due >= v.expires:
		if x.at = due; w.evicts > 0 {
			w.spared[x.key] = due
		}
		st.listed = append(st.listed, x)
	case sooner && s.room.full() == "":
		st.changes = append(st.changes, entryChange{x, v.sum, max(due, 1)})
	default:
		st.listed = append(st.listed, x)
		return true, nil
	}
	st.earliest = min(st.earliest, due)
	return false, nil
}

// A version tells the states of an entry apart without decoding it.
type version struct {
	bytes   int    // 0: there is no entry
	expires int64  // as it was put
	sum     uint64 // of the entry and its confirmation
}

func readVersion(db getter, seed maphash.Seed, k registry.Key) (v version, err error) {
	key := appendKey(make([]byte, 0, 64), familyEntry, k)
	found, err := get(db, key, func(value []byte) error {
		v.bytes, v.sum = len(key)+len(value), maphash.Bytes(seed, value)
		_, _, _, v.expires = readStored(value)
		return nil
	})
	if found && err == nil {
		_, err = get(db, appendKey(key[:0], familyConfirmed, k), func(value []byte) error {
			v.sum ^= maphash.Bytes(seed, value)
			return nil
		})
	}
	return v, err
}

// add runs on the committer's goroutine. It reads all that it needs before it changes the batch.
func (st *step) add(r *round) (err error) {
	find, err := newFinders(r.d.db)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, find.close()) }()
	values := map[registry.Key][]byte{} // nil: the entry is deleted
	for _, c := range st.changes {
		switch v, err := readVersion(find, st.seed, c.key); {
		case err != nil:
			return err
		case v.sum != c.sum: // it was written meanwhile, and is judged again
			c.at = max(c.at, r.s.Now())
			st.listed, st.earliest = append(st.listed, c.expiry), min(st.earliest, c.at)
		case c.due == 0:
			values[c.key] = nil
		default:
			e, err := getEntry(find, c.key)
			if err != nil {
				return err
			}
			e.Expires, c.at = c.due, c.due
			values[c.key], st.listed = appendStored(nil, e), append(st.listed, c.expiry)
		}
	}
	for k, value := range values {
		r.delete(appendKey(nil, familyConfirmed, k))
		key := appendKey(nil, familyEntry, k)
		if value != nil {
			r.set(key, value)
			continue
		}
		r.noteThere(string(key), true)
		r.count(string(key), false)
		r.delete(key)
	}
	for _, key := range st.lists {
		r.delete(key)
	}
	setExpiries(st.listed, r.set)
	return nil
}

// sweepAgainFrom must follow each commit that lists an entry at a time which the sweep may have passed.
func (d *directory) sweepAgainFrom(at int64) {
	for {
		if old := d.sweptTo.Load(); old <= at || d.sweptTo.CompareAndSwap(old, at) {
			return
		}
	}
}

// noteOverdue notes whether the next eviction would begin with an entry that is overdue.
func (s *Store) noteOverdue(d *directory) (err error) {
	defer s.reads.end(s.reads.begin(s.elapsed()))
	defer s.endRead(d, &err)
	it, err := d.db.NewIter(&pebble.IterOptions{LowerBound: expiryBound(0), UpperBound: expiryBound(d.sweptTo.Load())})
	if err != nil {
		return err
	}
	s.overdue.Store(it.First())
	return it.Close()
}
