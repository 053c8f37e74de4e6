package selection

import (
	"cmp"
	"strings"

	"github.com/google/btree"

	"github.com/edgecache/edgecache/registry"
)

// Records is a set of things that have a name and tags.
type Records[T any] struct {
	tree *btree.BTreeG[posting[T]]
}

// A posting says that a thing has a name or a tag. Without a thing, it sorts before all others of its term.
type posting[T any] struct {
	term
	thing *T
}

// NewRecords returns an empty set. compare orders the things that share a name or a tag, and must tell all of them apart.
func NewRecords[T any](compare func(a, b *T) int) Records[T] {
	const degree = 16
	return Records[T]{btree.NewG(degree, func(a, b posting[T]) bool {
		if order := cmp.Or(cmp.Compare(a.kind, b.kind), strings.Compare(a.text, b.text)); order != 0 {
			return order < 0
		}
		return b.thing != nil && (a.thing == nil || compare(a.thing, b.thing) < 0)
	})}
}

// Add adds a thing.
func (r Records[T]) Add(thing *T, name string, tags []string) {
	r.tree.ReplaceOrInsert(posting[T]{nameTerm(name), thing})
	for _, tag := range tags {
		r.tree.ReplaceOrInsert(posting[T]{term{byTag, tag}, thing})
	}
}

// Delete undoes an Add with the same arguments.
func (r Records[T]) Delete(thing *T, name string, tags []string) {
	r.tree.Delete(posting[T]{nameTerm(name), thing})
	for _, tag := range tags {
		r.tree.Delete(posting[T]{term{byTag, tag}, thing})
	}
}

// Candidates returns the things that a selector may cover. Those of one name are in the order of compare.
func (r Records[T]) Candidates(s registry.Selector) (things []*T) {
	first := termOf(s)
	matches := func(t term) bool { return t == first }
	if first.kind == byPrefix {
		first.kind = byName
		matches = func(t term) bool { return t.kind == byName && strings.HasPrefix(t.text, first.text) }
	}
	r.tree.AscendGreaterOrEqual(posting[T]{term: first}, func(p posting[T]) bool {
		if !matches(p.term) {
			return false
		}
		things = append(things, p.thing)
		return true
	})
	return things
}
