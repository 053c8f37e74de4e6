package store

import (
	"errors"
	"math"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/edgecache/edgecache/registry"
)

const (
	roomEvery  = time.Second            // how often the used and the free space are measured
	roomSoon   = 100 * time.Millisecond // the same, if much of the space is used
	sweepEvery = 10 * time.Second       // how often expired entries are deleted
	marksEvery = 10 * time.Minute       // how often unneeded marks are deleted

	// One step of a sweep occupies the committer for about sweepHold at most.
	// Then the sweep rests for a multiple of the time that the step took, so
	// that it has only a small share of a CPU and of the committer. If the disk
	// is full, the share is larger, because the committer has less to do.
	sweepStep   = 256 // keys
	sweepHold   = 2 * time.Millisecond
	urgentHold  = 8 * time.Millisecond
	sweepRest   = 10
	evictRest   = 2
	evictUrgent = 0
	maxRest     = 500 * time.Millisecond // limits the rest, since a step also takes long if the machine is busy

	maxSeenMarks = 1 << 16 // marks remembered from one pass to the next; further ones wait for a later pass
)

// startSweep starts the goroutines that keep the directory in use within its
// space.
func (s *Store) startSweep() {
	s.wg.Go(func() {
		for s.room.check(s.Directory()); s.pause(s.room.soon()); {
			s.room.check(s.Directory())
		}
	})
	s.wg.Go(s.sweeps)
}

// pause waits, and reports whether the store is still open.
func (s *Store) pause(d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-s.ctx.Done():
		return false
	case <-t.C:
		return true
	}
}

// sweeps sweeps the directories, one after the other, as they come into use.
// The sweep of a dead directory may hang, so nobody waits for it.
func (s *Store) sweeps() {
	var swept *directory
	for first := true; first || s.pause(roomEvery); first = false {
		d, err := s.directoryInUse()
		if err != nil || d == swept {
			continue
		}
		swept = d
		done := make(chan struct{})
		go func() {
			defer close(done)
			s.sweep(d)
		}()
		select {
		case <-done:
		case <-d.dead:
			s.wg.Go(func() { s.closeDead(d, done) })
		}
	}
}

// closeDead closes a dead directory when nobody uses it any more, to free its
// memory and files. It does not close one in which Pebble waits for ever.
func (s *Store) closeDead(d *directory, swept <-chan struct{}) {
	if errors.As(d.reason, new(blocked)) {
		return
	}
	for _, end := range []<-chan struct{}{d.done, swept} {
		select {
		case <-end:
		case <-s.ctx.Done():
			select {
			case <-end:
			default:
				return
			}
		}
	}
	died := s.elapsed()
	for oldest := s.reads.oldest(); oldest > 0 && oldest < died; oldest = s.reads.oldest() {
		if !s.pause(roomSoon) {
			return
		}
	}
	if err := closePebble(d.db); err != nil {
		s.log.Warn("store: a failed directory could not be closed", "directory", d.path, "err", err)
	}
}

// sweep sweeps a directory until it dies or the store is closed.
func (s *Store) sweep(d *directory) {
	var expiry, marks time.Duration // the time since the last sweep for expired entries, and for marks
	seen := map[registry.Key]registry.Position{}
	for last := s.elapsed(); d.alive() && s.pause(s.room.soon()); {
		now := s.elapsed()
		expiry, marks, last = expiry+now-last, marks+now-last, now
		var err error
		if expiry >= sweepEvery {
			expiry = 0
			d.sample()
			err = s.expire(d)
		}
		if err == nil && s.room.excess() > 0 {
			err = s.evict(d)
		}
		if err == nil && marks >= marksEvery {
			marks = 0
			seen, err = s.sweepMarks(d, seen)
		}
		if err != nil && d.alive() && s.ctx.Err() == nil {
			s.log.Warn("store: old entries cannot be deleted, trying again", "err", err)
		}
	}
}

// expire deletes all entries that expired.
func (s *Store) expire(d *directory) error {
	for {
		n, _, err := s.sweepEntries(d, s.Now(), math.MaxUint64, sweepHold, sweepRest)
		if n == 0 || err != nil {
			return err
		}
	}
}

// evict deletes entries until the rest has enough space, beginning with those
// that expire first. Then it compacts, which frees the space.
func (s *Store) evict(d *directory) error {
	for excess, scarce := s.lastingExcess(d); excess > 0; excess, scarce = s.lastingExcess(d) {
		var gone, removed uint64
		for gone < excess {
			hold, rest := sweepHold, time.Duration(evictRest)
			if s.room.full() != "" {
				hold, rest = urgentHold, evictUrgent
			}
			n, bytes, err := s.sweepEntries(d, math.MaxInt64, excess-gone, hold, rest)
			if scarce && bytes > 0 {
				s.room.noteShortage()
			}
			if err != nil {
				return err
			}
			if n == 0 {
				break
			}
			gone, removed = gone+bytes, removed+uint64(n)
		}
		if removed > 0 && !scarce {
			s.log.Info("store: entries are evicted", "bytes", gone, "looked at", removed)
		}
		if err := s.compact(d); err != nil || removed == 0 {
			return err
		}
	}
	return nil
}

// sweepEntries looks at entries in the order in which they expire, up to a time
// in Unix ms. It deletes those whose time in the index is still right, and
// stops when enough bytes are gone. It returns how many entries it has looked
// at, and how many bytes are gone.
func (s *Store) sweepEntries(d *directory, until int64, enough uint64, hold, rest time.Duration) (n int, gone uint64, err error) {
	began := s.elapsed()
	upper := appendExpiryKey(nil, until, registry.Key{})
	if until != math.MaxInt64 {
		upper = appendExpiryKey(nil, until+1, registry.Key{})[:9]
	}
	// Read now what the committer will look at, so that the committer does not
	// have to wait for the disk.
	if n, err = s.warmEntries(d, upper); n == 0 || err != nil {
		return 0, 0, err
	}
	err = s.commitAlone(func(r *round) error {
		if r.d != d {
			return errDirectory
		}
		n, gone, err = r.sweepEntries(upper, enough, hold)
		return err
	})
	if err == nil {
		s.pause(min(rest*(s.elapsed()-began), maxRest))
		err = s.ctx.Err()
	}
	return n, gone, err
}

// warmEntries reads the entries of one step into the block cache.
func (s *Store) warmEntries(d *directory, upper []byte) (n int, err error) {
	defer s.reads.end(s.reads.begin(s.elapsed()))
	defer s.endRead(d, &err)
	it, err := d.db.NewIter(&pebble.IterOptions{LowerBound: []byte{familyExpiry}, UpperBound: upper})
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	find, err := newFinder(d.db)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, find.close()) }()
	var key []byte
	for ok := it.First(); ok && n < sweepStep; ok = it.Next() {
		_, keys, err := parseExpiry(it.Key(), it.Value())
		n += max(len(keys), 1)
		if err != nil {
			continue
		}
		for _, k := range keys {
			for _, family := range [...]byte{familyEntry, familyConfirmed} {
				key = appendKey(key[:0], family, k)
				if _, err := find.has(key); err != nil {
					return n, err
				}
			}
		}
	}
	return n, it.Error()
}

// sweepEntries does one step, on the committer's goroutine.
func (r *round) sweepEntries(upper []byte, enough uint64, hold time.Duration) (n int, gone uint64, err error) {
	began := time.Now()
	it, err := r.d.db.NewIter(&pebble.IterOptions{LowerBound: []byte{familyExpiry}, UpperBound: upper})
	if err != nil {
		return 0, 0, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	var first, last []byte
	var moved []expiry
	for ok := it.First(); ok && n < sweepStep && gone < enough && (n == 0 || time.Since(began) < hold); ok = it.Next() {
		if first == nil {
			first = append(first, it.Key()...)
		}
		last = append(last[:0], it.Key()...)
		expires, keys, err := parseExpiry(it.Key(), it.Value())
		n += max(len(keys), 1)
		if err != nil {
			continue // nobody can tell which entries it lists: they stay until they are put again
		}
		for _, k := range keys {
			later, bytes, err := r.expireEntry(k, expires)
			if err != nil {
				return 0, 0, err
			}
			if later > expires {
				moved = append(moved, expiry{later, k, int(bytes)})
			} else {
				gone += bytes
			}
		}
	}
	if err := it.Error(); err != nil || n == 0 {
		return 0, 0, err
	}
	r.deleteRange(first, append(last, 0))
	setExpiries(moved, r.set)
	return n, gone, nil
}

// expireEntry deletes an entry, unless it expires later than the index says. An
// entry that was put again is in the index a second time. For one that was
// confirmed, expireEntry returns when to look at it again. The entry's mark
// stays, because a write of an older entry may be under way that needs it.
// sweepMarks deletes it later.
func (r *round) expireEntry(k registry.Key, expires int64) (later int64, bytes uint64, err error) {
	key := appendKey(nil, familyEntry, k)
	found, err := get(r.d.db, key, func(value []byte) error {
		bytes = uint64(len(key) + len(value))
		_, _, _, later = readStored(value)
		return nil
	})
	if !found || later > expires || err != nil {
		return 0, 0, err
	}
	confirmed, err := r.has(appendKey(nil, familyConfirmed, k))
	if err != nil {
		return 0, 0, err
	}
	if confirmed {
		e, err := getEntry(r.d.db, k)
		switch {
		case errors.Is(err, errUnreadable):
			later = 0
		case err != nil:
			return 0, 0, err
		default:
			later = e.Expires
		}
	}
	if later > expires {
		return later, bytes, nil
	}
	r.noteThere(string(key), true)
	r.count(string(key), false)
	r.delete(key)
	r.delete(appendKey(nil, familyConfirmed, k))
	return 0, bytes, nil
}
