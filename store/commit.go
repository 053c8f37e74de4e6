package store

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"github.com/edgecache/edgecache/registry"
)

const (
	// A round takes only so many of the waiting changes, so that no
	// invalidation waits long behind entries.
	maxRoundOps   = 4096
	maxRoundBytes = 1 << 20

	// maxQueued is how many ops may wait for a disk that stalls. When there are
	// more, the directory is given up, because the alternative is worse: to
	// leave invalidations out of it.
	maxQueued = 1 << 16

	// positionBlock is how many positions are reserved at a time.
	positionBlock = 1 << 20
)

// An op is one change, or several that belong together.
type op struct {
	// add adds the whole change to a round or, if it returns an error, nothing.
	// It runs on the committer's goroutine. It may read the DB, but does not
	// see the ops before it in the same round, unless alone is set.
	add     func(r *round) error
	sync    bool       // it has to be durable
	alone   bool       // it gets a round of its own
	size    int        // about how many bytes it adds to a batch
	records int        // how many records it adds to the journal
	done    chan error // gets the result; has room for one
	err     error      // what add returned
}

// commitAlone runs add in a round of its own, in the directory in use. Nobody
// else changes anything meanwhile, so add may read what it changes. commitAlone
// returns once the round is written, which does not mean that it is durable.
func (s *Store) commitAlone(add func(r *round) error) error {
	return s.commit(&op{add: add, alone: true})
}

// commit queues an op and waits until it is written.
func (s *Store) commit(o *op) error {
	s.mu.Lock()
	d, err := s.enqueueLocked(o, 0)
	s.mu.Unlock()
	if err != nil {
		return err
	}
	return d.wait(o)
}

// enqueueLocked queues an op in the directory in use. If number is not 0, that
// directory must have this number.
func (s *Store) enqueueLocked(o *op, number uint32) (*directory, error) {
	d, err := s.directoryInUse()
	if err != nil {
		if dead := s.dir.Load(); dead != nil && !dead.alive() {
			dead.queue = nil // the callers that waited already have an answer
		}
		return nil, err
	}
	if number != 0 && number != d.number {
		return nil, fmt.Errorf("%w: %d, not %d", errDirectory, d.number, number)
	}
	if len(d.queue) >= maxQueued {
		err := fmt.Errorf("%d changes wait for a disk that does not answer", len(d.queue))
		if cause := s.room.awaited(); cause != nil {
			err = fmt.Errorf("%d changes wait for room: %w", len(d.queue), cause)
		}
		s.failDirectory(d, err)
		return nil, fmt.Errorf("%w: %w", errDead, err)
	}
	if o.done == nil {
		o.done = make(chan error, 1)
	}
	d.queue = append(d.queue, o)
	select {
	case d.wake <- struct{}{}:
	default:
	}
	return d, nil
}

// wait returns the result of an op, once it is written or the directory has
// died.
func (d *directory) wait(o *op) error {
	select {
	case err := <-o.done:
		return err
	case <-d.dead:
		return d.outcomeOf(o)
	}
}

// outcomeOf returns the result of an op in a dead directory. The op may have
// been written before.
func (d *directory) outcomeOf(o *op) error {
	select {
	case err := <-o.done:
		return err
	default:
		return fmt.Errorf("%w: %w", errDead, d.reason)
	}
}

// waitDurable waits until an op of the journal is durable. It gives up if the
// disk stalls or ctx ends, and then the op may still become durable.
func (s *Store) waitDurable(ctx context.Context, d *directory, o *op) error {
	if stalled := s.stalled(d); stalled > 0 {
		return fmt.Errorf("%w: a commit has already taken %s", registry.ErrNotDurable, stalled.Round(time.Millisecond))
	}
	limit := time.NewTimer(s.opts.Stall)
	defer limit.Stop()
	var err error
	select {
	case err = <-o.done:
	case <-d.dead:
		err = d.outcomeOf(o)
	case <-limit.C:
		err = fmt.Errorf("the disk did not confirm it within %s", s.opts.Stall)
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", registry.ErrNotDurable, err)
	}
	return nil
}

// stalled returns how long the commit under way has taken, if that is longer
// than Options.Stall, and otherwise 0.
func (s *Store) stalled(d *directory) time.Duration {
	since := d.since.Load()
	if since == 0 {
		return 0
	}
	if lasts := s.elapsed() - time.Duration(since); lasts > s.opts.Stall {
		return lasts
	}
	return 0
}

// end makes the committer of d end after it has committed what is queued.
func (s *Store) end(d *directory) {
	s.mu.Lock()
	d.ending = true
	s.mu.Unlock()
	select {
	case d.wake <- struct{}{}:
	default:
	}
}

// commitLoop is the committer of one directory. It returns when the directory
// ends or dies. If Pebble blocks it, nobody waits for it.
func (s *Store) commitLoop(d *directory) {
	defer close(d.done)
	defer func() {
		if p := recover(); p != nil {
			s.log.Error("store: a commit ended in a panic", "panic", p, "stack", string(debug.Stack()))
			s.failDirectory(d, fmt.Errorf("commit: %v", p))
		}
	}()
	if d.unfinished != nil {
		if err := s.finishOpening(d); err != nil {
			s.failDirectory(d, err)
			return
		}
	}
	r := newRound(s, d)
	defer r.endFind()
	var ops []*op
	for {
		if ops = s.take(d, ops[:0]); len(ops) == 0 {
			return
		}
		if err := s.commitRound(r, ops); err != nil {
			s.failDirectory(d, err)
			return
		}
		clear(ops)
		// The callers that have just been answered may have more to commit. Let
		// them queue it now, so that more changes share the next fsync.
		runtime.Gosched()
	}
}

// take waits for ops, and returns those of the next round. It returns none once
// the directory ends or has died.
func (s *Store) take(d *directory, ops []*op) []*op {
	for {
		s.mu.Lock()
		size := 0
		for _, o := range d.queue {
			if o.alone && len(ops) > 0 || len(ops) == maxRoundOps || size > maxRoundBytes {
				break
			}
			ops = append(ops, o)
			size += o.size
			if o.alone {
				break
			}
		}
		d.queue = slices.Delete(d.queue, 0, len(ops))
		ending := d.ending
		s.mu.Unlock()
		if !d.alive() {
			return nil
		}
		if len(ops) > 0 || ending {
			return ops
		}
		select {
		case <-d.wake:
		case <-d.dead:
			return nil
		}
	}
}

// commitRound commits ops in one batch, and answers their callers. If it
// returns an error, the directory must be given up.
func (s *Store) commitRound(r *round, ops []*op) error {
	began := s.elapsed()
	r.d.since.Store(int64(began))
	defer r.d.since.Store(0)
	records, synced := 0, false
	for _, o := range ops {
		records += o.records
	}
	if err := r.d.journal.makeRoom(r, uint64(records)); err != nil {
		return err
	}
	for _, o := range ops {
		if o.err = o.add(r); o.err == nil && o.sync {
			r.sync, synced = true, true
		}
	}
	if err := r.write(); err != nil {
		return err
	}
	s.stats.committed(len(ops), synced, s.elapsed()-began)
	for _, o := range ops {
		o.done <- o.err
	}
	return nil
}

const (
	// tickEvery is the longest time without a sync. Each sync renews the clock's
	// reservation, and costs the disk a page or two however little it writes.
	tickEvery = 20 * time.Second

	// syncEvery bounds how old a change can be that is lost when the process is
	// killed. Without a sync, Pebble passes the WAL to the system in blocks of
	// 32 KiB, and keeps the last part of a block to itself.
	syncEvery = 500 * time.Millisecond
)

// syncSoon is called after a commit that was not synced.
func (s *Store) syncSoon() {
	select {
	case s.unsynced <- struct{}{}:
	default:
	}
}

// syncRegularly syncs the changes for whose durability nobody waits. It sleeps
// while there are none.
func (s *Store) syncRegularly() {
	renew := time.NewTicker(tickEvery)
	defer renew.Stop()
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-renew.C:
		case <-s.unsynced:
			if !s.pause(syncEvery) {
				return
			}
			if d, err := s.directoryInUse(); err != nil || !d.unsynced.Load() {
				continue
			}
			renew.Reset(tickEvery)
		}
		s.StartSync()
	}
}

// StartSync begins to make all that was written durable, and does not wait for the disk.
func (s *Store) StartSync() {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, _ = s.enqueueLocked(&op{sync: true, add: func(*round) error { return nil }}, 0) // without a directory, there is nothing to sync
}
