package store

import "context"

// Erase rewrites the tables without what was deleted. Pebble reuses the files of its
// write-ahead log, so these may keep such bytes until the store is opened again.
func (s *Store) Erase(ctx context.Context) (err error) {
	d, err := s.directoryInUse()
	if err != nil {
		return err
	}
	select {
	case <-d.writable:
	default:
		return errFull
	}
	defer s.endRead(d, &err)
	if err := d.db.Compact(ctx, []byte{familyEntry}, []byte{familyExpiry + 1}, false); ctx.Err() == nil {
		return err
	}
	return nil // the caller has given up, which is no fault of the disk
}

// compact frees the space of deleted entries. It compacts table after table,
// until there is enough space.
func (s *Store) compact(d *directory) (err error) {
	defer s.endRead(d, &err)
	levels, err := d.db.SSTables()
	if err != nil {
		return err
	}
	ranges := [][2][]byte{}
	for i := len(levels) - 1; i > 0 && len(ranges) == 0; i-- {
		for _, t := range levels[i] {
			ranges = append(ranges, [2][]byte{t.Smallest.UserKey, append(t.Largest.UserKey[:len(t.Largest.UserKey):len(t.Largest.UserKey)], 0)})
		}
	}
	if len(ranges) < 2 {
		ranges = [][2][]byte{{{familyEntry}, {familyExpiry + 1}}}
	}
	for _, r := range ranges {
		began := s.elapsed()
		if err := d.db.Compact(s.ctx, r[0], r[1], false); err != nil {
			return err
		}
		if excess, _ := s.lastingExcess(d); excess == 0 {
			return nil
		}
		if s.room.full() == "" {
			s.pause(evictRest * (s.elapsed() - began))
		}
	}
	return nil
}

// lastingExcess measures how many bytes of entries must go. Tables that Pebble is
// rewriting, or has yet to delete, do not count: on a slow disk, all entries would be
// evicted in their place.
func (s *Store) lastingExcess(d *directory) (n uint64, scarce bool) {
	passing := func() uint64 {
		m := d.db.Metrics()
		return m.Table.ObsoleteSize + m.Table.ZombieSize + uint64(max(m.Compact.InProgressBytes, 0))
	}
	before := passing()
	if s.room.check(d.number); s.room.short() {
		_ = s.measureEntries(d) // the last figure stays, and the error is counted
	}
	return s.room.excessWithout(max(before, passing()))
}

// measureEntries notes how many bytes the entries have in tables. No eviction
// frees the rest of the directory, which is the journal and the write-ahead logs.
func (s *Store) measureEntries(d *directory) (err error) {
	defer s.endRead(d, &err)
	n, err := d.db.EstimateDiskUsage([]byte{familyEntry}, []byte{familyEntry + 1})
	if err != nil {
		return err
	}
	s.room.mu.Lock()
	defer s.room.mu.Unlock()
	s.room.entries = n
	return nil
}
