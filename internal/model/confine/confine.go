// Package confine keeps the invalidations of a token within the names that its rules let it read.
package confine

import (
	"errors"
	"fmt"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// Registries are those of a node.
type Registries struct {
	Names  []string
	KindOf func(name string) registry.Kind
}

// Selectors returns selectors that cover what the given ones do, but only of the names that the rules allow. It returns an
// error if one of them covers no such name, or cannot be narrowed, because the caller would take it for done.
func (in Registries) Selectors(list []registry.Selector, may *registry.Reads) ([]registry.Selector, error) {
	if may == nil {
		return list, nil
	}
	var confined []registry.Selector
	for _, s := range list {
		names, before := in.Names, len(confined)
		if s.Key.Registry != "" {
			names = []string{s.Key.Registry}
		}
		for _, s.Key.Registry = range names {
			s.All = false // the registry alone covers as much
			parts, ok := within(s, in.KindOf(s.Key.Registry), may)
			if !ok {
				return nil, fmt.Errorf("its rules allow only a part of %s, so it must name what it invalidates there, one by one or by a prefix", s.Key.Registry)
			}
			confined = append(confined, parts...)
		}
		if len(confined) == before {
			return nil, errors.New("its rules allow none of the names that a selector covers")
		}
	}
	return confined, nil
}

// within returns the allowed parts of a selector in one registry, or false if no selectors describe these.
func within(s registry.Selector, kind registry.Kind, may *registry.Reads) (parts []registry.Selector, ok bool) {
	in := s.Key.Registry
	switch name, exact := nameIn(s, kind); {
	case !may.ReachIn(kind, in):
		return nil, true
	case exact:
		if may.AllowIn(kind, in, name) {
			parts = append(parts, s)
		}
		return parts, true
	case kind.Closed():
		if may.AllowKeysBelow(in, name) {
			return []registry.Selector{s}, true
		}
		return nil, !may.Overlap(in, name)
	default:
		return narrowed(s, name, may.Patterns(in))
	}
}

// nameIn returns the one name that a selector covers, as rules see it, or else the beginning of all such names.
func nameIn(s registry.Selector, kind registry.Kind) (name string, exact bool) {
	if name, exact = s.Key.Name, s.ByKey(); !exact && s.Tag == "" {
		name = s.Prefix
	}
	if kind != registry.KindResponse {
		return name, exact
	}
	name, whole := registry.PathOfName(name)
	return name, exact || whole
}

// narrowed is [within] for the names that begin with a prefix, under rules with these patterns.
func narrowed(s registry.Selector, prefix string, patterns []string) (parts []registry.Selector, ok bool) {
	ok = true
	for _, pattern := range patterns {
		fixed, rest := pattern, ""
		if wild := strings.IndexAny(pattern, "*?"); wild >= 0 {
			fixed, rest = pattern[:wild], pattern[wild:]
		}
		switch {
		case strings.HasSuffix(pattern, "*") && registry.Match(pattern, prefix):
			return []registry.Selector{s}, true
		case !strings.HasPrefix(fixed, prefix) && (rest == "" || !strings.HasPrefix(prefix, fixed)): // they have no name in common
		case s.Tag != "" || rest != "" && rest != "*":
			ok = false
		case rest == "":
			parts = append(parts, registry.Selector{Key: registry.Key{Registry: s.Key.Registry, Name: fixed}})
		default:
			parts = append(parts, registry.Selector{Key: s.Key, Prefix: fixed})
		}
	}
	return parts, ok
}
