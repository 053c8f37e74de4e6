package store

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/registry"
)

// Open opens the store in o.Dir. It fails only if another process uses that
// directory, or if it cannot be a data directory. If the newest numbered
// directory is broken, Open keeps it aside, and begins a fresh one with what
// can still be read. If it cannot begin one, the store is dead until that
// succeeds. The caller must call Close.
func Open(o Options) (*Store, error) { return open(o, time.Now) }

func open(o Options, wall func() time.Time) (*Store, error) {
	o = o.withDefaults()
	s := &Store{
		opts: o, log: o.Logger, wall: wall, start: time.Now(), room: newHeadroom(o), cache: pebble.NewCache(cacheSize),
		epoch: rand.Uint64(), generations: map[registry.Selector]registry.Generation{}, identities: map[string]string{},
		deaths: make(chan *directory, 1), unsynced: make(chan struct{}, 1),
	}
	s.ctx, s.stop = context.WithCancel(context.Background())
	s.room.closing = s.ctx.Done()
	o.patience.endless.Store(o.Patient)
	defer o.patience.endless.Store(false)
	number, broken, err := s.findNewest()
	switch {
	case errors.Is(err, errUnusable):
		s.stop()
		s.cache.Unref()
		return nil, err
	case err != nil:
		s.restore(contents{})
		s.notBegun(nil, err)
	default:
		s.openNewest(number, broken)
	}
	s.wg.Go(s.syncRegularly)
	s.startSweep()
	s.wg.Go(s.replaceDead)
	return s, nil
}

// findNewest locks the data directory, and returns the number of the directory
// that was last in use. It returns if the disk hangs.
func (s *Store) findNewest() (number uint32, broken bool, err error) {
	type found struct {
		number uint32
		broken bool
		err    error
	}
	done := make(chan found, 1)
	go func() {
		var f found
		if f.err = s.lockDataDirectory(); f.err == nil {
			s.room.noteFileSystem()
			f.number, f.broken, f.err = newest(s.opts.FS, s.opts.Dir)
		}
		done <- f
	}()
	hangs, stop := s.opts.patience.limit()
	defer stop()
	select {
	case f := <-done:
		if errors.Is(f.err, os.ErrPermission) && !errors.Is(f.err, errUnusable) {
			f.err = dirError(s.opts.Dir, f.err)
		}
		return f.number, f.broken, f.err
	case <-hangs:
		return 0, false, errOpenTooLong
	}
}

// lockDataDirectory locks the data directory, unless that was done before. If
// the disk hangs, it hangs too, so it holds no lock but s.locking meanwhile.
func (s *Store) lockDataDirectory() error {
	s.locking.Lock()
	defer s.locking.Unlock()
	s.mu.Lock()
	locked := s.lock != nil
	s.mu.Unlock()
	if locked {
		return nil
	}
	shut(s.opts.FS, s.opts.Dir, s.log)
	lock, err := lockDir(s.opts.FS, s.opts.Dir)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed.Load() {
		return errors.Join(errClosed, lock.Close())
	}
	s.lock = lock
	return nil
}

// openNewest takes the directory with this number into use. If that is broken,
// it begins a fresh one with what can still be read.
func (s *Store) openNewest(number uint32, broken bool) {
	var reason error
	if number > 0 && !broken {
		if reason = s.openDirectory(number); reason == nil {
			return
		}
		if isShortage(reason) {
			s.restore(s.salvage(number))
			s.notBegun(brokenDirectory(s.opts.Dir, number, reason), reason)
			return
		}
		s.log.Error("store: the directory cannot be used and is kept aside", "directory", directoryPath(s.opts.Dir, number), "err", reason)
		if errors.Is(reason, errOpenTooLong) {
			// Another directory would not open either, so the node starts
			// without one.
			s.restore(contents{})
			s.notBegun(brokenDirectory(s.opts.Dir, number, reason), reason)
			return
		}
	}
	c := newContents()
	if number > 0 {
		c = s.salvage(number)
	} else if err := syncParents(s.opts.FS, s.opts.Dir); err != nil {
		s.log.Warn("store: the data directory cannot be synced, so a crash of the machine may lose it", "dir", s.opts.Dir, "err", err)
	}
	s.restore(c)
	if err := s.beginDirectory(number+1, c); err != nil {
		s.notBegun(brokenDirectory(s.opts.Dir, number, reason), err)
	} else if reason != nil {
		if err := quarantine(s.opts.FS, s.opts.Dir, number, reason); err != nil {
			s.log.Warn("store: cannot write the note that says why a directory failed", "err", err)
		}
	}
}

// brokenDirectory returns a directory that cannot be used and still needs a
// note, or nil if there is no reason for one.
func brokenDirectory(dir string, number uint32, reason error) *directory {
	if reason == nil {
		return nil
	}
	d := newDirectory(number, directoryPath(dir, number))
	d.reason = reason
	return d
}

// syncParents makes a directory's existence durable, by syncing all directories
// above it.
func syncParents(fs vfs.FS, dir string) error {
	for {
		parent := fs.PathDir(dir)
		if parent == dir {
			return nil
		}
		if err := syncDir(fs, parent); err != nil {
			return err
		}
		dir = parent
	}
}

// notBegun notes that Open could take no directory into use. broken is the one
// that it tried, if there was one.
func (s *Store) notBegun(broken *directory, err error) {
	s.log.Error("store: no directory can be used", "err", err)
	s.failed.Store(&err)
	s.replaceDirectory(broken)
}

// openDirectory takes a directory of an earlier process into use.
func (s *Store) openDirectory(number uint32) error {
	d := newDirectory(number, directoryPath(s.opts.Dir, number))
	var c contents
	var err error
	d.keeps.Store(true)
	d.db, err = s.openPebble(d)
	if opening, ok := errors.AsType[unfinished](err); ok {
		err = s.openReadOnly(d, opening)
	}
	if err != nil {
		return err
	}
	if err = d.within(s.opts.patience, func() (err error) { c, err = readContents(d.db); return err }); err == nil {
		if format := c.numbers[numberFormat]; format == 0 || format > formatVersion {
			err = fmt.Errorf("format %d, only formats 1 to %d are known", format, formatVersion)
		}
	}
	if err != nil {
		s.abandon(d, err)
		return err
	}
	s.restore(c)
	s.takeIntoUse(d, c)
	return nil
}

// within runs f, which uses the database, in another goroutine. It waits until
// f returns, until the directory dies, or until the disk hangs.
func (d *directory) within(p *patience, f func() error) error {
	done := make(chan error, 1)
	d.opening.Go(func() {
		var err error
		defer func() { done <- err }()
		defer recovered(&err)
		err = f()
	})
	hangs, stop := p.limit()
	defer stop()
	select {
	case err := <-done:
		return err
	case <-d.dead:
		return d.reason
	case <-hangs:
		return errOpenTooLong
	}
}

// salvage returns what can be read of a directory that cannot be used.
func (s *Store) salvage(number uint32) contents {
	c, err := salvage(s.opts, directoryPath(s.opts.Dir, number))
	if err != nil {
		s.log.Error("store: the broken directory can only be read in part", "number", number, "err", err)
	}
	return c
}

// openPebble opens the database of d.
func (s *Store) openPebble(d *directory) (*pebble.DB, error) {
	if err := s.lockDataDirectory(); err != nil {
		return nil, err
	}
	d.files = &holdingFS{FS: s.opts.FS}
	return openPebble(d.files, d.path, merger, s.opts, hooks{
		died:     func(err error) { s.failDirectory(d, err) },
		corrupt:  func(err error) { s.failDirectory(d, fmt.Errorf("corrupt: %w", err)) },
		slow:     s.noteSlow,
		full:     s.room.diskFull,
		outlast:  func(err error, write func() error) error { return s.outlast(d, err, write) },
		short:    d.short,
		counters: &s.engine, cache: s.cache,
	})
}

// restore takes over what an earlier process left. Only Open calls it.
func (s *Store) restore(c contents) {
	if s.node = c.numbers[numberNode]; s.node == 0 {
		s.node = rand.Uint64() | 1
	}
	s.position = max(c.position(), 1)
	s.clock = registry.NewClock(s.wall, c.numbers[numberClock])
	// The base is the time at s.start. The time since then is added when Now is
	// called, so it must not be in the base.
	s.base = max(s.wall().Add(-time.Since(s.start)).UnixMilli(), int64(c.numbers[numberWall]))
	s.mu.Lock()
	defer s.mu.Unlock()
	for wide, gen := range c.generations {
		s.generations[wide] = gen
		s.position = max(s.position, gen.Newest()+1) // the number that says this may be lost
	}
	for name, identity := range c.identities {
		s.identities[name] = identity
	}
	if !c.complete {
		s.raiseLocked([]registry.Selector{{All: true}}, registry.ModeVerify, s.position)
	}
}

// takeIntoUse makes d, which has the contents c, the directory in use. From now
// on all ops are queued there. The first one writes what was raised in memory
// only, so that nothing later is durable before that.
func (s *Store) takeIntoUse(d *directory, c contents) {
	d.committed.init(s.opts, c)
	d.keeps.Store(true)
	s.mu.Lock()
	first := &op{sync: true, add: s.missingLocked(c), done: make(chan error, 1)}
	s.epoch, s.seq = d.epoch, 0
	d.queue = append(d.queue, first)
	if old := s.dir.Swap(d); old != nil {
		old.queue = nil
	}
	s.mu.Unlock()
	if d.unfinished == nil {
		close(d.writable)
	}
	go s.commitLoop(d)
	if !d.alive() {
		s.replaceDirectory(d)
		return
	}
	s.log.Info("store: open", "directory", d.path)
	if d.unfinished != nil {
		return
	}
	// This op also reserves indexes, so wait for it. If the disk stalls, it is
	// better to continue without them.
	_ = s.waitDurable(s.ctx, d, first)
}

// missingLocked returns the add function of an op that writes the generations
// and identities which are in memory, but not in c.
func (s *Store) missingLocked(c contents) func(r *round) error {
	generations, identities := map[registry.Selector]registry.Generation{}, map[string]string{}
	for wide, gen := range s.generations {
		if gen != c.generations[wide] {
			generations[wide] = gen
		}
	}
	for name, identity := range s.identities {
		if kept, ok := c.identities[name]; !ok || kept != identity {
			identities[name] = identity
		}
	}
	return func(r *round) error {
		for wide, gen := range generations {
			r.raise([]registry.Selector{wide}, &gen)
		}
		for name, identity := range identities {
			r.setIdentity(name, identity)
		}
		return nil
	}
}
