package store

import (
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

const (
	// maxFresh is how many directories a process begins after others have died.
	// Each one costs files, memory and goroutines, and a disk on which more of
	// them die is not worth that.
	maxFresh = 5

	// reopenMost is the longest pause between two tries to begin a directory.
	// When a disk works again, the node may stay without it for that long.
	reopenMost = time.Minute

	// fillLimit is how long it may take to write the contents of a fresh
	// directory. A million invalidations take some seconds.
	fillLimit = time.Minute
	fillBytes = 1 << 20 // of one batch
)

var errNotFilled = fmt.Errorf("not begun after %s: the disk does not answer", fillLimit)

// beginDirectory makes a fresh directory, fills it with the contents c and with
// what the store has in memory, and takes it into use. It gives up if the disk
// hangs, or if the filling takes longer than fillLimit.
func (s *Store) beginDirectory(number uint32, c contents) error {
	d := newDirectory(number, directoryPath(s.opts.Dir, number))
	// If the operator deleted a broken directory, its note may still be there.
	if err := s.opts.FS.Remove(notePath(s.opts.Dir, number)); err != nil && !isNotExist(err) {
		return err
	}
	db, err := s.openPebble(d)
	if err != nil {
		return err
	}
	d.db = db
	done := make(chan error, 1)
	go func() {
		var err error
		defer func() { done <- err }()
		defer recovered(&err)
		if err = s.fill(db, c); err == nil {
			err = db.Flush() // the first WAL does not show how much of it was synced, so nothing may be in it alone
		}
		if err == nil {
			c, err = readContents(db)
		}
	}()
	limit := time.NewTimer(fillLimit)
	defer limit.Stop()
	select {
	case err = <-done:
		if err != nil {
			s.abandon(d, err)
			return err
		}
	case <-d.dead:
		return d.reason
	case <-limit.C:
		s.failDirectory(d, errNotFilled)
		return errNotFilled
	}
	s.takeIntoUse(d, c)
	return nil
}

// fill writes the contents of a fresh directory. The number of the format is
// written last, and this commit makes everything durable. So a directory
// without that number was never in use, and the one before it still counts.
func (s *Store) fill(db *pebble.DB, c contents) error {
	if err := fillJournal(db, &c); err != nil {
		return err
	}
	s.mu.Lock()
	generations := make(map[registry.Selector]registry.Generation, len(s.generations))
	for wide, gen := range s.generations {
		generations[wide] = gen
	}
	identities := make(map[string]string, len(s.identities))
	for name, identity := range s.identities {
		identities[name] = identity
	}
	s.mu.Unlock()

	position := max(s.position, c.position())
	b := db.NewBatch()
	defer b.Close()
	for wide, gen := range generations {
		position = max(position, gen.Newest()+1)
		must(b.Merge(appendGenerationKey(nil, wide), appendGeneration(nil, &gen), nil))
	}
	for name, identity := range identities {
		must(b.Set(appendIdentityKey(nil, name), appendIdentity(nil, identity), nil))
	}
	for id, e := range c.epochs {
		must(b.Set(appendEpochKey(nil, id), appendEpoch(nil, &e), nil))
	}
	must(b.Set(appendNumberKey(nil, numberNode), appendNumber(nil, s.Node()), nil))
	for name, n := range map[string]uint64{
		numberPosition: uint64(position),
		numberClock:    max(s.clock.Bound(), c.numbers[numberClock]),
		numberWall:     uint64(s.Now()),
		numberFormat:   formatVersion,
	} {
		must(b.Merge(appendNumberKey(nil, name), appendNumber(nil, n), nil))
	}
	return b.Commit(pebble.Sync)
}

// fillJournal copies the journal, and adapts the states of the epochs to what
// was copied.
func fillJournal(db *pebble.DB, c *contents) error {
	if c.journal == nil {
		return nil
	}
	b := db.NewBatch()
	var failed error
	err := c.journal(func(key, value []byte) error {
		id, seq, err := parseJournalKey(key)
		if err != nil || seq < c.epochs[id].Start {
			return nil
		}
		must(b.Set(key, value, nil))
		if b.Len() >= fillBytes {
			failed = b.Commit(pebble.NoSync)
			b = db.NewBatch()
		}
		return failed
	})
	if failed != nil {
		return failed
	}
	if err != nil {
		// What could not be read shows as holes.
		c.lost = errors.Join(c.lost, err)
	}
	if err := b.Commit(pebble.NoSync); err != nil {
		return err
	}
	return countJournal(db, c)
}

// countJournal sets the states of the epochs according to the records in the
// DB.
func countJournal(db *pebble.DB, c *contents) error {
	for id, e := range c.epochs {
		e.Count, e.oldest = 0, 0
		c.epochs[id] = e
	}
	it, err := db.NewIter(&pebble.IterOptions{LowerBound: []byte{familyJournal}, UpperBound: []byte{familyJournal + 1}})
	if err != nil {
		return err
	}
	for it.First(); it.Valid(); it.Next() {
		id, seq, err := parseJournalKey(it.Key())
		if err != nil {
			continue
		}
		position, raw, err := parseRecord(it.Value())
		if err != nil {
			continue
		}
		e, known := c.epochs[id]
		if !known {
			// Nobody knows whether an earlier record was hard, so assume that.
			e.EpochState = EpochState{Origin: uint64(id.Origin), Epoch: id.Epoch, Start: seq, Hard: seq - 1, Newest: seq - 1}
		}
		if e.Count == 0 {
			e.oldest = position
		}
		e.Count++
		e.Last = max(e.Last, seq)
		if registry.ModeOf(raw) == registry.ModeHard {
			e.Newest = max(e.Newest, seq)
		}
		c.epochs[id] = e
	}
	return errors.Join(it.Error(), it.Close())
}

// replaceDead begins a fresh directory after each death, until the store is
// closed.
func (s *Store) replaceDead() {
	if d, err := s.directoryInUse(); err == nil {
		s.deleteOldDirectories(d.number)
	}
	fresh := 0
	for {
		var d *directory
		select {
		case <-s.ctx.Done():
			return
		case d = <-s.deaths:
		}
		if d != nil && isShortage(d.reason) { // a fresh directory would lose what is sound
			s.log.Error("store: the directory is kept as it is: restart the node once there is room", "directory", d.path, "err", d.reason)
			continue
		}
		if d != nil {
			s.noteWhy(d)
		}
		if _, err := s.directoryInUse(); err == nil || s.opts.Reopen < 0 {
			continue
		}
		if fresh == maxFresh {
			s.log.Error("store: too many directories have failed: no new one is begun until a restart", "begun", fresh)
			continue
		}
		if !s.beginUntilItWorks(d) {
			return
		}
		fresh++
	}
}

// beginUntilItWorks tries to begin a directory until that succeeds. It returns
// false if the store is closed before.
func (s *Store) beginUntilItWorks(dead *directory) bool {
	backoff := retry.Backoff{Min: s.opts.Reopen, Max: max(reopenMost, s.opts.Reopen)}
	for failures := 1; ; failures++ {
		if !s.awaitRetry(backoff.After(failures)) {
			return false
		}
		number, err := s.nextNumber()
		if err == nil {
			err = s.beginDirectory(number, s.contentsToKeep(dead))
		}
		if err == nil {
			if dead != nil {
				s.log.Warn("store: a new directory is in use; the entries in the failed one are lost",
					"directory", directoryPath(s.opts.Dir, number), "dead", dead.path, "entries", dead.entries.Load())
			}
			s.deleteOldDirectories(number)
			return true
		}
		s.log.Warn("store: cannot begin a new directory, trying again", "err", err, "next", backoff.After(failures+1))
	}
}

// awaitRetry waits before the next try. If the disk is full, it waits only
// until there is space again. It reports whether the store is still open.
func (s *Store) awaitRetry(delay time.Duration) bool {
	full := s.room.full() != ""
	for until := s.elapsed() + delay; ; {
		left := until - s.elapsed()
		if left <= 0 || full && s.room.full() == "" {
			return s.ctx.Err() == nil
		}
		if !s.pause(min(left, roomEvery)) {
			return false
		}
	}
}

// nextNumber returns a number that no directory has had.
func (s *Store) nextNumber() (uint32, error) {
	if err := s.lockDataDirectory(); err != nil {
		return 0, err
	}
	number, _, err := newest(s.opts.FS, s.opts.Dir)
	return number + 1, err
}

// contentsToKeep returns what can be read of the dead directory's journal. fill
// adds what the store has in memory.
func (s *Store) contentsToKeep(dead *directory) contents {
	c := newContents()
	var path string
	if dead != nil {
		path = dead.path
	} else if number, _, err := newest(s.opts.FS, s.opts.Dir); err == nil && number > 0 {
		path = directoryPath(s.opts.Dir, number) // the directory of an earlier process
	} else {
		return c
	}
	old, err := salvage(s.opts, path)
	if err != nil {
		s.log.Warn("store: the journal of the failed directory can only be read in part", "directory", path, "err", err)
	}
	if old.epochs != nil {
		c.epochs, c.journal = old.epochs, old.journal
	}
	return c
}

// noteWhy puts a note beside a directory that has died.
func (s *Store) noteWhy(d *directory) {
	if err := quarantine(s.opts.FS, s.opts.Dir, d.number, d.reason); err != nil {
		s.log.Error("store: cannot write the note that says why a directory failed", "directory", d.path, "err", err)
	}
}

// deleteOldDirectories deletes all directories except the one in use and the
// one before it, which is kept for the operator.
func (s *Store) deleteOldDirectories(number uint32) {
	if err := deleteOldDirectories(s.opts.FS, s.opts.Dir, number); err != nil {
		s.log.Warn("store: old directories cannot be deleted", "err", err)
	}
}

func deleteOldDirectories(fs vfs.FS, dir string, number uint32) error {
	names, err := fs.List(dir)
	if err != nil {
		return err
	}
	// A directory with a note was in use and broke. One without a note was only
	// begun, and is kept only if there is no other.
	var before uint32
	for _, name := range names {
		n, note, ok := parseDirectory(name)
		if !ok || note || n >= number {
			continue
		}
		if noted := hasNote(fs, dir, n); before == 0 || noted && !hasNote(fs, dir, before) || n > before && noted == hasNote(fs, dir, before) {
			before = n
		}
	}
	var errs []error
	for _, name := range names {
		if n, _, ok := parseDirectory(name); ok && n < number && n != before {
			errs = append(errs, fs.RemoveAll(fs.PathJoin(dir, name)))
		}
	}
	if before > 0 && !hasNote(fs, dir, before) {
		errs = append(errs, quarantine(fs, dir, before, errors.New("an earlier process gave it up and could not note why")))
	}
	return errors.Join(append(errs, syncDir(fs, dir))...)
}
