package store

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/edgecache/edgecache/registry"
)

// Marks calls yield for the marks of a registry in byte order, until it returns
// false. It includes those that cover no entry.
func (s *Store) Marks(registryName string, yield func(name string, mark registry.Generation) bool) (err error) {
	defer s.reads.end(s.reads.begin(s.elapsed()))
	d, err := s.directoryInUse()
	if err != nil {
		return err
	}
	defer s.endRead(d, &err)
	from := appendKey(nil, familyMark, registry.Key{Registry: registryName})
	to := append(append([]byte{familyMark}, registryName...), 1)
	it, err := d.db.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: to})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok := it.First(); ok; ok = it.Next() {
		mark, err := parseGeneration(it.Value())
		if err != nil {
			return err
		}
		if !yield(string(it.Key()[len(from):]), mark) {
			break
		}
	}
	return it.Error()
}

// KeepMarks makes the sweep keep a registry's marks above a position, although
// they cover no entry. They may cover an answer that is yet to come from an old
// copy of the registry.
func (s *Store) KeepMarks(registryName string, above registry.Position) {
	s.keptAbove.Store(registryName, above)
}

// mostKeptMarks bounds the marks of one registry that KeepMarks keeps.
const mostKeptMarks = 16384

// keeps reports whether KeepMarks wants a mark that covers no entry. kept counts
// those of one pass, by registry.
func (s *Store) keeps(o orphan, kept map[string]int) bool {
	above, ok := s.keptAbove.Load(o.key.Registry)
	if !ok || o.newest <= above.(registry.Position) {
		return false
	}
	kept[o.key.Registry]++
	return kept[o.key.Registry] <= mostKeptMarks
}
