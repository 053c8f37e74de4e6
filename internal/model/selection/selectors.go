package selection

import (
	"iter"
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// Selectors is a map from selectors to values. Its zero value is empty.
type Selectors[V any] struct {
	byTerm   map[term][]selected[V] // the selectors of one term differ in their registries or spellings
	prefixes map[int]int            // how many prefixes have each length
}

type selected[V any] struct {
	of    registry.Selector
	value V
}

func indexOf[V any](list []selected[V], of registry.Selector) int {
	return slices.IndexFunc(list, func(s selected[V]) bool { return s.of == of })
}

// Get returns the value of a selector.
func (m *Selectors[V]) Get(of registry.Selector) (value V, ok bool) {
	list := m.byTerm[termOf(of)]
	if i := indexOf(list, of); i >= 0 {
		return list[i].value, true
	}
	return value, false
}

// Set gives a selector a value.
func (m *Selectors[V]) Set(of registry.Selector, value V) {
	if m.byTerm == nil {
		m.byTerm = map[term][]selected[V]{}
		m.prefixes = map[int]int{}
	}
	t := termOf(of)
	if i := indexOf(m.byTerm[t], of); i >= 0 {
		m.byTerm[t][i].value = value
		return
	}
	m.byTerm[t] = append(m.byTerm[t], selected[V]{of, value})
	if t.kind == byPrefix {
		m.prefixes[len(t.text)]++
	}
}

// Delete removes a selector. It must not be called during an iteration.
func (m *Selectors[V]) Delete(of registry.Selector) {
	t := termOf(of)
	i := indexOf(m.byTerm[t], of)
	if i < 0 {
		return
	}
	m.byTerm[t] = slices.Delete(m.byTerm[t], i, i+1)
	if len(m.byTerm[t]) == 0 {
		delete(m.byTerm, t)
	}
	if t.kind == byPrefix {
		m.prefixes[len(t.text)]--
	}
}

// All yields all selectors, in no order.
func (m *Selectors[V]) All() iter.Seq2[registry.Selector, V] {
	return func(yield func(registry.Selector, V) bool) {
		for t := range m.byTerm {
			if !m.each(t, yield) {
				return
			}
		}
	}
}

// Candidates yields the selectors that may cover a record with a name and tags.
func (m *Selectors[V]) Candidates(name string, tags []string) iter.Seq2[registry.Selector, V] {
	return func(yield func(registry.Selector, V) bool) {
		named := nameTerm(name)
		if !m.each(named, yield) {
			return
		}
		for _, tag := range tags {
			if !m.each(term{byTag, tag}, yield) {
				return
			}
		}
		for length := range len(named.text) + 1 {
			if m.prefixes[length] > 0 && !m.each(term{byPrefix, named.text[:length]}, yield) {
				return
			}
		}
	}
}

func (m *Selectors[V]) each(t term, yield func(registry.Selector, V) bool) bool {
	for _, s := range m.byTerm[t] {
		if !yield(s.of, s.value) {
			return false
		}
	}
	return true
}
