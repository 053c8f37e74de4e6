package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/edgecache/edgecache/registry"
)

// The reasons why a store refuses a call.
var (
	errClosed    = errors.New("store closed")
	errDead      = errors.New("no store directory is in use")
	errFull      = errors.New("store full: no entries are written")
	errDirectory = errors.New("the store has changed to another directory")
)

// A Store keeps entries and invalidations on disk. All methods are safe for
// concurrent use.
type Store struct {
	opts  Options
	log   *slog.Logger
	cache *pebble.Cache    // of blocks, shared by all directories
	wall  func() time.Time // the wall clock
	start time.Time        // when the store was opened, by the monotonic clock
	room  *headroom

	node     uint64
	position registry.Position // a bound: no position at or above it was used before Open
	clock    *registry.Clock   // gives out indexes above all earlier ones
	base     int64             // what Now returned when the store was opened, in Unix ms

	dir    atomic.Pointer[directory] // the one in use, or the last one if that has died; nil: there was none
	failed atomic.Pointer[error]     // why there was no directory

	locking sync.Mutex  // held while the data directory is being locked; taken before mu
	closed  atomic.Bool // set with mu held

	mu          sync.Mutex // protects the fields below, and the queue of each directory
	lock        io.Closer  // of the data directory; nil: not locked yet
	epoch, seq  uint64     // of the newest invalidation that was appended
	generations map[registry.Selector]registry.Generation
	identities  map[string]string

	keptAbove sync.Map                                         // the position by registry, see KeepMarks
	judge     atomic.Pointer[judge]                            // nil: there is none
	surplus   atomic.Pointer[func() []func(registry.Key) bool] // see [Store.EvictInTurn]; nil: there is none
	overdue   atomic.Bool                                      // see noteOverdue

	deaths   chan *directory // holds the newest death that replaceDead has not handled
	unsynced chan struct{}   // holds one token if a commit was not synced, see syncRegularly
	ctx      context.Context // ends when Close begins
	stop     context.CancelFunc
	wg       sync.WaitGroup // goroutines of the store, apart from committers
	reads    readings
	scratch  scratchFile
	lastSlow atomic.Pointer[slowWrite] // the newest
	stats    counters
	engine   engineCounters
}

// failDirectory gives up a directory, and answers everybody who waits for it.
// Any goroutine may call it, with any locks held.
func (s *Store) failDirectory(d *directory, reason error) {
	d.once.Do(func() {
		d.reason = reason
		close(d.dead)
		s.log.Error("store: a directory has failed and is not used any more", "directory", d.path, "err", reason)
		if s.dir.Load() == d {
			s.replaceDirectory(d)
		}
	})
}

// replaceDirectory asks for a fresh directory in place of d, which was in use.
// d is nil if there was none. It does not wait.
func (s *Store) replaceDirectory(d *directory) {
	if d != nil && d.replaced.Swap(true) {
		return
	}
	s.stats.deaths.Add(1)
	select {
	case s.deaths <- d:
	default:
	}
}

// abandon gives up a directory that was opened, but never taken into use.
func (s *Store) abandon(d *directory, reason error) {
	s.failDirectory(d, reason)
	if err := closePebble(d.db, &d.opening); err != nil {
		s.log.Warn("store: a directory that is not used could not be closed", "directory", d.path, "err", err)
	}
}

// directoryInUse returns the directory in use, or an error that says why there
// is none.
func (s *Store) directoryInUse() (*directory, error) {
	if s.closed.Load() {
		return nil, errClosed
	}
	d := s.dir.Load()
	if d == nil {
		if err := s.failed.Load(); err != nil {
			return nil, fmt.Errorf("%w: %w", errDead, *err)
		}
		return nil, errDead
	}
	if !d.alive() {
		return nil, fmt.Errorf("%w: %w", errDead, d.reason)
	}
	return d, nil
}

// closeLimit is how long Close waits for a disk.
const closeLimit = 5 * time.Second

// Close refuses further calls, commits what is queued, and closes the store. If
// the disk does not answer, Close returns an error after five seconds, and
// leaves everything as it is.
func (s *Store) Close() error {
	s.mu.Lock()
	twice := s.closed.Swap(true)
	s.mu.Unlock()
	if twice {
		return nil
	}
	s.stop()
	done := make(chan error, 1)
	go func() { done <- s.close() }()
	limit := time.NewTimer(closeLimit)
	defer limit.Stop()
	select {
	case err := <-done:
		return err
	case <-limit.C:
		// The lock is kept, because the old files are still open.
		return fmt.Errorf("store: not closed after %s: the disk does not answer", closeLimit)
	}
}

func (s *Store) close() (err error) {
	s.wg.Wait()
	s.dropScratch()
	if d := s.dir.Load(); d != nil {
		s.end(d)
		select {
		case <-d.done:
		case <-d.dead:
		}
		if d.alive() {
			<-s.reads.ended()
			err = closePebble(d.db)
		}
	}
	s.cache.Unref()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lock != nil {
		err = errors.Join(err, s.lock.Close())
	}
	return err
}

// Directory implements cache.Store.
func (s *Store) Directory() uint32 {
	if d, err := s.directoryInUse(); err == nil {
		return d.number
	}
	return 0
}

// Clock returns the clock that gives out indexes. It continues above every
// index that was given out before.
func (s *Store) Clock() *registry.Clock { return s.clock }

// Position implements cache.Journal.
func (s *Store) Position() registry.Position { return s.position }

// Now implements cache.Store. It runs on the monotonic clock, and begins no earlier
// than the last time on disk, so a wall clock that is set back makes no entry look
// younger.
func (s *Store) Now() int64 { return s.base + time.Since(s.start).Milliseconds() }

// elapsed returns the time since the store was opened; it is never 0.
func (s *Store) elapsed() time.Duration { return time.Since(s.start) + 1 }
