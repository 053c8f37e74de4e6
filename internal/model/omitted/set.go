// Package omitted counts the records of a registry that a source leaves out, and that no
// lookup would report: those without a usable name, and those whose name is taken.
package omitted

import "hash/crc64"

// maxNames bounds a set's memory. Records of further names are counted, but cannot be removed.
const maxNames = 10_000

// A Set has such records by the text that stands for their name, so that a later change of
// that name can end the report. The zero value is empty. It is not safe for concurrent use.
type Set struct {
	byName map[uint64]entry // by checksum, because an unusable name may be long
	total  int
	added  int   // how many calls of add there were
	beyond error // of a record that did not fit
}

type entry struct {
	records int
	order   int
	why     error
}

func keyOf(name string) uint64 { return crc64.Checksum([]byte(name), crc64.MakeTable(crc64.ECMA)) }

// Add counts one record.
func (s *Set) Add(name string, why error) { s.add(keyOf(name), entry{1, s.added, why}) }

func (s *Set) add(key uint64, e entry) {
	s.total, s.added = s.total+e.records, s.added+1
	switch old, known := s.byName[key]; {
	case known:
		old.records += e.records
		s.byName[key] = old
	case s.byName == nil:
		s.byName = map[uint64]entry{key: e}
	case len(s.byName) < maxNames:
		s.byName[key] = e
	default:
		s.beyond = e.why
	}
}

// Remove forgets all records of a name.
func (s *Set) Remove(name string) {
	if s.total > 0 {
		s.remove(keyOf(name))
	}
}

func (s *Set) remove(key uint64) {
	s.total -= s.byName[key].records
	delete(s.byName, key)
}

// Update replaces the records of each name that newer has.
func (s *Set) Update(newer *Set) {
	before := s.added
	for key, e := range newer.byName {
		s.remove(key)
		s.add(key, entry{e.records, before + e.order, e.why})
	}
	s.added = before + newer.added
}

// Len returns the number of records.
func (s *Set) Len() int { return s.total }

// First returns why the earliest record was left out, or nil if there is none.
func (s *Set) First() error { return s.FirstWhere(func(error) bool { return true }) }

// FirstWhere is [Set.First] among the records whose reason matches.
func (s *Set) FirstWhere(matches func(why error) bool) error {
	first := entry{order: s.added}
	if s.beyond != nil && matches(s.beyond) {
		first.why = s.beyond
	}
	for _, e := range s.byName {
		if e.order < first.order && matches(e.why) {
			first = e
		}
	}
	return first.why
}
