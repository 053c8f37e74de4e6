package cache

import (
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// counts reports whether changes of a key concern the client, if it follows the
// name.
func (s *subscription) counts(k registry.Key) bool { return s.within(k.Registry) && s.reads(k) }

// within reports whether changes in a registry concern the client.
func (s *subscription) within(registryName string) bool {
	switch {
	case s.subs.hidden(registryName):
		return false
	case s.parts != nil:
		return s.parts[registryName]
	}
	return !s.aside[registryName]
}

// reads reports whether the client may read what the key is a part of.
func (s *subscription) reads(k registry.Key) bool {
	may := s.spec.Reads
	return may.Allow(k.Registry, k.Name) ||
		slices.ContainsFunc(s.merges[k.Registry], func(merge string) bool { return may.Allow(merge, k.Name) })
}

func (s *subscription) follows(k registry.Key) bool {
	if !s.counts(k) {
		return false
	}
	if s.spec.Prefix != nil && strings.HasPrefix(k.Name, *s.spec.Prefix) {
		return true
	}
	for _, n := range s.spec.Names {
		if n == k.Name {
			return true
		}
	}
	return false
}
