package store

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func mustSetNotes(t *testing.T, s *Store, notes map[string]string) {
	t.Helper()
	if err := s.SetNotes(notes); err != nil {
		t.Fatal(err)
	}
}

func TestNotesAreDurableWithTheNextInvalidation(t *testing.T) {
	mem := vfs.NewCrashableMem()
	s := mustOpen(t, memOptions(mem))
	mustSetNotes(t, s, map[string]string{"/a/1": "one", "/a/2": "two", "/b": "other"})
	mustSetNotes(t, s, map[string]string{"/a/1": ""})
	appendName(t, s, registry.ModeHard, 1, "web")
	again := mustOpen(t, memOptions(mem.CrashClone(vfs.CrashCloneCfg{})))
	if got := fmt.Sprint(again.Notes("/a/")); got != "map[/a/2:two]" {
		t.Errorf("after a crash, the notes are %s", got)
	}
}

func TestAFreshDirectoryGetsTheNotes(t *testing.T) {
	mem := vfs.NewCrashableMem()
	o := memOptions(mem)
	o.Reopen = 1
	s := mustOpen(t, o)
	mustSetNotes(t, s, map[string]string{"/before": "one"})
	s.failDirectory(s.dir.Load(), errors.New("broken"))
	mustSetNotes(t, s, map[string]string{"/meanwhile": "two"})
	testkit.Eventually(t, "a fresh directory is in use", func() error { return s.Sync(t.Context()) })
	again := mustOpen(t, memOptions(mem.CrashClone(vfs.CrashCloneCfg{})))
	if got := fmt.Sprint(again.Notes("/")); got != "map[/before:one /meanwhile:two]" {
		t.Errorf("after a crash, the notes are %s", got)
	}
}

func TestNotesThatWouldFillTheStoreAreRefusedAsAWhole(t *testing.T) {
	o := memOptions(vfs.NewMem())
	o.MaxBytes = 16 << 20
	s := mustOpen(t, o)
	err := s.SetNotes(map[string]string{"/small": "one", "/large": strings.Repeat("x", 5<<20)})
	if !errors.Is(err, registry.ErrNotDurable) || len(s.Notes("/")) > 0 {
		t.Errorf("got %v, and %d notes", err, len(s.Notes("/")))
	}
}
