package store

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/registry"
)

func TestMarksWithoutAnEntryStayForAsLongAsTheyAreWanted(t *testing.T) {
	t.Parallel()
	s := openOn(t, vfs.NewMem(), testDir)
	s.KeepMarks("mcp", 10)
	s.KeepMarks("mcp2", 10)
	err := errors.Join(
		s.Mark([]registry.Key{{Registry: "mcp", Name: "old"}}, registry.ModeHard, 10),
		s.Mark([]registry.Key{{Registry: "mcp", Name: "new"}, {Registry: "mcp2", Name: "other"}}, registry.ModeHard, 11))
	var seen map[registry.Key]registry.Position
	for pass := 0; pass < 2 && err == nil; pass++ {
		seen, err = s.sweepMarks(s.dir.Load(), seen)
	}
	left := map[string]registry.Position{}
	err = errors.Join(err, s.Marks("mcp", func(name string, mark registry.Generation) bool {
		left[name] = mark[registry.ModeHard]
		return true
	}))
	if err != nil || len(left) != 1 || left["new"] != 11 {
		t.Errorf("%v, %v; want only the new mark", left, err)
	}
}
