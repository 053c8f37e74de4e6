package cache

import (
	"strings"
	"time"
)

// A nameSnapshot is one list. It never changes.
type nameSnapshot struct {
	partial  bool      // the registry may have further names
	restored bool      // it comes from before a restart, and the registry has not confirmed it
	loaded   bool      // it comes from a call, and not from the watch
	foldCase bool      // set holds the names in lower case
	copy     *listCopy // nil: it does not come from a peer
	nameSet
	index     uint64
	confirmed time.Duration
}

// A nameSet has the names of a list. Snapshots with the same names share them.
type nameSet struct {
	names  []string // in byte order
	set    map[string]struct{}
	digest string
	bytes  int // of all names
}

func (s *nameSnapshot) setNames(names []string) {
	s.nameSet = nameSet{names: names, set: make(map[string]struct{}, len(names)), digest: digest(names...)}
	for _, name := range names {
		s.bytes += len(name)
		if s.foldCase {
			name = strings.ToLower(name)
		}
		s.set[name] = struct{}{}
	}
}

func (s *nameSnapshot) has(name string) bool {
	if s.foldCase {
		name = strings.ToLower(name)
	}
	_, ok := s.set[name]
	return ok
}
