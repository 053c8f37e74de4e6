// Package unmatched finds the rules, patterns and names of a configuration that match nothing.
// No check of the file can find them, because only traffic and registries tell what exists.
package unmatched

import (
	"sync/atomic"

	"github.com/edgecache/edgecache/registry"
)

// A Pattern is a value of the configuration that selects among things of type T.
type Pattern[T any] struct {
	registry.Unmatched
	matches func(T) bool
	matched atomic.Bool
}

// Matched reports whether the pattern has selected anything.
func (p *Pattern[T]) Matched() bool { return p.matched.Load() }

// Patterns are safe for concurrent use once all have been added.
type Patterns[T any] []*Pattern[T]

// Add appends the pattern that a key has, and returns it.
func (ps *Patterns[T]) Add(key, value string, matches func(T) bool) *Pattern[T] {
	p := &Pattern[T]{Unmatched: registry.Unmatched{Key: key, Value: value}, matches: matches}
	*ps = append(*ps, p)
	return p
}

// Try tries the patterns that have not matched yet. It takes no lock, and does not allocate.
func (ps Patterns[T]) Try(subject T) {
	for _, p := range ps {
		if !p.Matched() && p.matches(subject) {
			p.matched.Store(true)
		}
	}
}

// Inherit takes over the matches of the patterns that a reload has not changed.
func (ps Patterns[T]) Inherit(old Patterns[T]) {
	matched := map[registry.Unmatched]bool{}
	for _, p := range old {
		matched[p.Unmatched] = p.Matched()
	}
	for _, p := range ps {
		p.matched.Store(matched[p.Unmatched])
	}
}

// Unmatched returns the patterns that have selected nothing.
func (ps Patterns[T]) Unmatched() (list []registry.Unmatched) {
	for _, p := range ps {
		if !p.Matched() {
			list = append(list, p.Unmatched)
		}
	}
	return list
}

// Values returns the entries for values of a key that are known to have selected nothing.
func Values(key string, values []string) (list []registry.Unmatched) {
	for _, value := range values {
		list = append(list, registry.Unmatched{Key: key, Value: value})
	}
	return list
}
