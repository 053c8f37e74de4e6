package jsonfields

import (
	"maps"
	"slices"

	"github.com/edgecache/edgecache/internal/model/unmatched"
	"github.com/edgecache/edgecache/registry"
)

// patterns leaves out the pointers of [OwnNames], which are the default and mostly optional.
func (f Fields) patterns(health map[string]string) (patterns unmatched.Patterns[any]) {
	for _, field := range f.pointers() {
		if field[1] == "" || f == OwnNames() {
			continue
		}
		at := MustPointer(field[1])
		patterns.Add(field[0], field[1], func(instance any) bool {
			_, found := at.Value(instance)
			return found
		})
	}
	at := MustPointer(f.Health)
	for _, word := range slices.Sorted(maps.Keys(health)) {
		if word == "*" {
			continue
		}
		patterns.Add("health_values", word, func(instance any) bool {
			value, _ := at.Value(instance)
			said, _ := healthWord(value)
			return said == word
		})
	}
	return patterns
}

// Unmatched returns the pointers and the words for a health that no instance has had. It returns
// none before the first instance, because another member may do all the fetching.
func (m *Mapping) Unmatched() []registry.Unmatched {
	if !m.hadInstance.Load() {
		return nil
	}
	return m.patterns.Unmatched()
}
