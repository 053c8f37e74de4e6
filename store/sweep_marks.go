package store

import (
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/edgecache/edgecache/registry"
)

// An orphan is a mark that covers no entry.
type orphan struct {
	key    registry.Key
	newest registry.Position // the newest position of the mark
}

// sweepMarks deletes marks that cover no entry, if the last pass has seen them
// already and they have not changed since. By then, every entry whose fetch
// began before the invalidation is written. It returns the marks that the next
// pass may delete.
func (s *Store) sweepMarks(d *directory, seen map[registry.Key]registry.Position) (map[registry.Key]registry.Position, error) {
	next := map[registry.Key]registry.Position{}
	after, kept := []byte{familyMark}, map[string]int{}
	for {
		began := s.elapsed()
		orphans, last, err := s.orphanMarks(d, after)
		if err != nil {
			return seen, err
		}
		var gone []orphan
		for _, o := range orphans {
			if s.keeps(o, kept) {
				continue
			}
			if seen[o.key] == o.newest {
				gone = append(gone, o)
			} else if len(next) < maxSeenMarks {
				next[o.key] = o.newest
			}
		}
		if err := s.deleteMarks(d, gone); err != nil {
			return seen, err
		}
		if last == nil {
			return next, nil
		}
		if after = append(last, 0); !s.pause(sweepRest * (s.elapsed() - began)) {
			return next, s.ctx.Err()
		}
	}
}

// orphanMarks looks at the next marks, beginning with a key, and returns those
// that cover no entry. last is the last key that it looked at, or nil if there
// are no more.
func (s *Store) orphanMarks(d *directory, from []byte) (list []orphan, last []byte, err error) {
	defer s.reads.end(s.reads.begin(s.elapsed()))
	defer s.endRead(d, &err)
	it, err := d.db.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: []byte{familyMark + 1}})
	if err != nil {
		return nil, nil, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	n := 0
	for ok := it.First(); ok; ok = it.Next() {
		if n++; n > sweepStep {
			return list, last, nil
		}
		last = append(last[:0], it.Key()...)
		k, err := parseKey(it.Key()[1:])
		if err != nil {
			continue
		}
		gen, err := parseGeneration(it.Value())
		if err != nil {
			continue
		}
		covers, err := covered(d.db, k, &gen)
		if err != nil {
			return nil, nil, err
		}
		if !covers {
			list = append(list, orphan{k, gen.Newest()})
		}
	}
	return list, nil, it.Error()
}

// covered reports whether there is an entry that a generation covers.
func covered(db *pebble.DB, k registry.Key, gen *registry.Generation) (bool, error) {
	e, err := getEntry(db, k)
	if errors.Is(err, errUnreadable) {
		return true, nil
	}
	return e != nil && gen.ModeSince(e.AsOf()) != registry.ModeNone, err
}

// deleteMarks deletes those marks that have not changed and still cover
// nothing.
func (s *Store) deleteMarks(d *directory, list []orphan) error {
	for len(list) > 0 {
		err := s.commitAlone(func(r *round) error {
			if r.d != d {
				return errDirectory
			}
			for began, first := time.Now(), true; len(list) > 0 && (first || time.Since(began) < sweepHold); list, first = list[1:], false {
				o := list[0]
				var gen registry.Generation
				if err := getMark(r.d.db, o.key, &gen); err != nil {
					return err
				}
				covers, err := covered(r.d.db, o.key, &gen)
				if err != nil {
					return err
				}
				if !covers && gen.Newest() == o.newest {
					r.delete(appendKey(nil, familyMark, o.key))
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
