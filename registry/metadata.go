package registry

import (
	"cmp"
	"iter"
	"slices"
)

// A Pair is a key of Metadata with its value.
type Pair struct{ Key, Value string }

// Metadata are the values of a registry that have no field of their own in this
// model. They are pairs, sorted by key, without repeated keys, and nil if there
// are none. [MetadataOf] makes them from a map.
//
// They are not a map, because a node holds them for every instance of a
// registry, and even a Go map with a single pair takes ten times the memory of
// that pair.
type Metadata []Pair

// MetadataOf returns the pairs of a map, or nil for an empty map.
func MetadataOf(m map[string]string) Metadata {
	if len(m) == 0 {
		return nil
	}
	out := make(Metadata, 0, len(m))
	for k, v := range m {
		out = append(out, Pair{k, v})
	}
	out.sort()
	return out
}

// Get returns the value of a key and whether there is one.
func (m Metadata) Get(key string) (string, bool) {
	for len(m) > 16 { // a short rest is scanned, because most keys differ in their length already
		if half := len(m) / 2; key < m[half].Key {
			m = m[:half]
		} else {
			m = m[half:]
		}
	}
	for i := range m {
		if m[i].Key == key {
			return m[i].Value, true
		}
	}
	return "", false
}

// All returns the keys and values, in the order of the keys.
func (m Metadata) All() iter.Seq2[string, string] {
	return func(yield func(key, value string) bool) {
		for i := range m {
			if !yield(m[i].Key, m[i].Value) {
				return
			}
		}
	}
}

// Sorted reports whether the keys are sorted and none is repeated, as Metadata
// must be.
func (m Metadata) Sorted() bool {
	for i := 1; i < len(m); i++ {
		if m[i-1].Key >= m[i].Key {
			return false
		}
	}
	return true
}

func (m Metadata) sort() {
	slices.SortFunc(m, func(a, b Pair) int { return cmp.Compare(a.Key, b.Key) })
}
