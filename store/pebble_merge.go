package store

import (
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2"

	"github.com/edgecache/edgecache/registry"
)

// merger merges marks, generations and the numbers that only grow. The greatest
// value wins. Pebble keeps the merger's name with each directory and each table,
// and refuses to open those with another name. So the name never changes, not
// even with formatVersion.
var merger = &pebble.Merger{Name: "edgecache.1", Merge: mergeKey}

func mergeKey(key, value []byte) (pebble.ValueMerger, error) {
	var m interface {
		pebble.ValueMerger
		raise(value []byte) error
	}
	switch {
	case len(key) > 0 && (key[0] == familyMark || key[0] == familyGeneration):
		m = new(generationMerger)
	case len(key) > 0 && key[0] == familyNumber:
		m = new(numberMerger)
	default:
		return nil, fmt.Errorf("key %q: values of its family cannot be merged", key)
	}
	return m, m.raise(value)
}

type generationMerger struct{ registry.Generation }

func (m *generationMerger) raise(value []byte) error {
	g, err := parseGeneration(value)
	if err == nil {
		m.Merge(g)
	}
	return err
}

func (m *generationMerger) MergeNewer(value []byte) error { return m.raise(value) }
func (m *generationMerger) MergeOlder(value []byte) error { return m.raise(value) }
func (m *generationMerger) Finish(bool) ([]byte, io.Closer, error) {
	return appendGeneration(nil, &m.Generation), nil, nil
}

type numberMerger struct{ n uint64 }

func (m *numberMerger) raise(value []byte) error {
	n, err := parseNumber(value)
	m.n = max(m.n, n)
	return err
}

func (m *numberMerger) MergeNewer(value []byte) error { return m.raise(value) }
func (m *numberMerger) MergeOlder(value []byte) error { return m.raise(value) }
func (m *numberMerger) Finish(bool) ([]byte, io.Closer, error) {
	return appendNumber(nil, m.n), nil, nil
}
