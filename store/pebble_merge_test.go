package store

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"github.com/edgecache/edgecache/registry"
)

func TestOnlyWhatRisesIsMerged(t *testing.T) {
	gen := registry.Generation{registry.ModeSoft: 1}
	for _, key := range testKeys() {
		var value []byte
		may := false
		switch key[0] {
		case familyMark, familyGeneration:
			value, may = appendGeneration(nil, &gen), true
		case familyNumber:
			value, may = appendNumber(nil, 1), true
		}
		if _, err := merger.Merge(key, value); (err == nil) != may {
			t.Errorf("merging %q: %v", key, err)
		}
	}
	if _, err := merger.Merge(appendNumberKey(nil, numberWall), []byte{9, 9}); err == nil {
		t.Error("a number that cannot be read is merged")
	}
	if _, err := merger.Merge(nil, nil); err == nil {
		t.Error("an empty key is merged")
	}
}

// The test spells the name out, since it is a part of each directory that a release has written.
func TestADirectoryWithTheReleasedNameOfTheMergerOpens(t *testing.T) {
	o := memOptions(vfs.NewMem())
	if err := o.FS.MkdirAll(o.Dir, 0o700); err != nil {
		t.Fatal(err)
	}
	released := &pebble.Merger{Name: "edgecache.1", Merge: mergeKey}
	db, err := openPebble(o.FS, directoryPath(o.Dir, 1), released, o.withDefaults(), hooks{died: func(error) {}})
	if err != nil {
		t.Fatal(err)
	}
	const format, node = 1, 7
	err = errors.Join(
		db.Merge(appendNumberKey(nil, numberFormat), appendNumber(nil, format), pebble.Sync),
		db.Merge(appendNumberKey(nil, numberNode), appendNumber(nil, node), pebble.Sync),
		db.Flush(), db.Close())
	if err != nil {
		t.Fatal(err)
	}
	if s := mustOpen(t, o); s.Directory() != 1 || s.Node() != node {
		t.Errorf("directory %d, node %x; want 1, %x", s.Directory(), s.Node(), node)
	}
}

// TestMergedIsTheGreatestInAnyOrder merges values in every way in which Pebble
// may.
func TestMergedIsTheGreatestInAnyOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		key := appendKey(nil, familyMark, testKey("web"))
		var want registry.Generation
		list := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) registry.Generation {
			return generationAt(registry.Mode(rapid.IntRange(1, 3).Draw(t, "mode")), registry.Position(rapid.Uint64().Draw(t, "position")))
		}), 1, 10).Draw(t, "positions")
		split := rapid.IntRange(0, len(list)-1).Draw(t, "split")
		merge := func(list []registry.Generation, newer bool) []byte {
			m, err := merger.Merge(key, appendGeneration(nil, &list[0]))
			if err != nil {
				t.Fatal(err)
			}
			for i := range list[1:] {
				add := m.MergeOlder
				if newer {
					add = m.MergeNewer
				}
				if err := add(appendGeneration(nil, &list[i+1])); err != nil {
					t.Fatal(err)
				}
			}
			value, _, err := m.Finish(true)
			if err != nil {
				t.Fatal(err)
			}
			return value
		}
		for i := range list {
			want.Merge(list[i])
		}
		parts := [][]byte{merge(list[split:], true)}
		if split > 0 {
			parts = append(parts, merge(list[:split], false))
		}
		var whole []registry.Generation
		for _, part := range parts {
			gen, err := parseGeneration(part)
			if err != nil {
				t.Fatal(err)
			}
			whole = append(whole, gen)
		}
		if got, err := parseGeneration(merge(whole, false)); err != nil || got != want {
			t.Errorf("got %v, %v; want %v", got, err, want)
		}
	})
}

func TestMarksAreMergedInTables(t *testing.T) {
	s := mustOpen(t, memOptions(vfs.NewMem()))
	for _, position := range []registry.Position{5, 9, 3} {
		if err := s.Mark([]registry.Key{testKey("web")}, registry.ModeVerify, position); err != nil {
			t.Fatal(err)
		}
		if err := s.dir.Load().db.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.dir.Load().db.Compact(t.Context(), []byte{familyMark}, []byte{familyMark + 1}, false); err != nil {
		t.Fatal(err)
	}
	var mark registry.Generation
	if err := getMark(s.dir.Load().db, testKey("web"), &mark); err != nil || mark != (registry.Generation{registry.ModeVerify: 9}) {
		t.Errorf("got %v, %v", mark, err)
	}
}
