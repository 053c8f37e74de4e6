package store

import (
	"errors"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

const (
	roomEvery   = time.Second            // how often the used and the free space are measured
	roomSoon    = 100 * time.Millisecond // the same, if much of the space is used
	sweepEvery  = 10 * time.Second       // how often the entries that have become due are judged
	reviewEvery = 12 * time.Hour         // how often all entries are
	marksEvery  = 10 * time.Minute       // how often unneeded marks are deleted

	// In each step, a sweep rests for a multiple of the time that the step
	// took, so that it has only a small share of a CPU and of the committer. If
	// the disk is full, the share is larger, because the committer has less to do.
	sweepStep   = 256                  // keys
	sweepBytes  = 2 << 20              // of the entries in a step
	sweepHold   = 2 * time.Millisecond // how long a step that deletes marks occupies the committer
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
		for first := true; first || s.pause(s.room.soon()); first = false {
			s.room.check(s.Directory())
			s.fitScratch()
		}
	})
	s.wg.Go(s.sweeps)
}

// pause waits, and reports whether the store is still open.
func (s *Store) pause(d time.Duration) bool { return retry.Sleep(s.ctx, d) == nil }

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
	select {
	case <-d.writable:
	case <-d.dead:
		return
	}
	var expiry, marks time.Duration // the time since the last sweep for expired entries, and for marks
	seen := map[registry.Key]registry.Position{}
	var all review
	var keys keyScan
	if s.opts.Judged { // the first review has the entries that are due already
		d.sweptTo.Store(s.Now())
	}
	for last := s.elapsed(); d.alive() && s.pause(s.room.soon()); {
		now := s.elapsed()
		expiry, marks, last = expiry+now-last, marks+now-last, now
		var err error
		if expiry >= sweepEvery {
			expiry = 0
			d.sample()
			err = s.expire(d)
		}
		if err == nil {
			err = s.review(d, &all)
		}
		if err == nil && (s.room.excess() > 0 || s.room.short()) {
			err = s.evict(d)
		}
		if err == nil {
			err = s.renewFilter(d, &keys)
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

// expire judges the entries that have become due since its last call.
func (s *Store) expire(d *directory) error {
	now := s.Now()
	from := min(d.sweptTo.Swap(now+1), now)
	for w := newWalk(from, now); w.from != nil; {
		if err := s.advance(d, w, sweepRest); err != nil {
			d.sweepAgainFrom(from)
			return err
		}
	}
	return s.noteOverdue(d)
}

// A review is a walk through the whole index.
type review struct {
	walk
	by    *judge
	began time.Duration
}

// review goes on with a review for a moment, so that eviction need not wait for its end.
// It begins the next one if that is due.
func (s *Store) review(d *directory, r *review) error {
	now, by := s.elapsed(), s.judge.Load()
	if r.from == nil && (by != r.by || now-r.began >= reviewEvery) {
		*r = review{*newWalk(0, endOfIndex), by, now}
	}
	for r.from != nil && s.elapsed()-now < s.room.soon() {
		if err := s.advance(d, &r.walk, sweepRest); err != nil {
			return err
		}
	}
	return nil
}

// evict deletes entries until the rest has enough space, beginning with those
// that are due first. Then it compacts, which frees the space.
func (s *Store) evict(d *directory) error {
	for excess, scarce := s.lastingExcess(d); excess > 0; excess, scarce = s.lastingExcess(d) {
		w, err := s.evictBytes(d, excess, scarce)
		if err != nil {
			return err
		}
		if w.looked > 0 && !scarce {
			s.log.Info("store: entries are evicted", "bytes", w.gone, "looked at", w.looked)
		}
		if err := s.compact(d); err != nil || w.looked == 0 {
			return err
		}
	}
	return nil
}
