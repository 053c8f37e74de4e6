package cache

import (
	"iter"

	"github.com/edgecache/edgecache/internal/base/lowprio"
	"github.com/edgecache/edgecache/registry"
)

// entriesPerStep keeps the pacer's look at the clock cheap beside the look at an entry.
const entriesPerStep = 32

// paced lets lookups run during a walk of memory, which takes tens of milliseconds if memory is
// full. It yields only on a node with one processor. The caller must not hold the order lock.
func paced(entries iter.Seq[*entry]) iter.Seq[*entry] {
	return func(yield func(*entry) bool) {
		pacer, seen := new(lowprio.Loops).Pace(), 0
		defer pacer.End()
		for e := range entries {
			if !yield(e) {
				return
			}
			if seen++; seen%entriesPerStep == 0 {
				pacer.Step()
			}
		}
	}
}

// allRecords is [memory.all] without the absences.
func (m *memory) allRecords() iter.Seq[*entry] {
	return func(yield func(*entry) bool) {
		m.records.All()(func(_ registry.Key, e *entry) bool { return yield(e) })
	}
}
