package store

import (
	"errors"
	"os"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestScratchFileHasNoNameAndGivesWayToOtherFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	f, err := openScratch(dir)
	if errors.Is(err, errors.ErrUnsupported) {
		t.Skip("the file system allows no scratch file")
	} else if err != nil {
		t.Fatal(err)
	}
	f.Close()
	const limit = 256 << 20
	s := mustOpen(t, Options{Dir: dir, MaxBytes: limit})
	var bodies atomic.Int64
	s.ShareWith(bodies.Load)
	testkit.Until(t, "room for the file", func() bool { return s.ScratchBytes() == limit/scratchPart })

	names := func() (list []string) {
		files, _ := os.ReadDir(dir)
		for _, f := range files {
			list = append(list, f.Name())
		}
		return list
	}
	before, got := names(), make([]byte, 4)
	s.WriteScratch([]byte("some"), 5000)
	s.WriteScratch([]byte("over"), limit/scratchPart-3)
	if !s.ReadScratch(got, 5000) || string(got) != "some" {
		t.Errorf("got %q", got)
	}
	if s.ReadScratch(got, 5001) || !slices.Equal(names(), before) {
		t.Errorf("the file has more than was written within its size, or a name among %v", names())
	}

	bodies.Store(limit * 3 / 4)
	testkit.Until(t, "the end of the file", func() bool { return s.ScratchBytes() == 0 && !s.ReadScratch(got, 5000) })
	bodies.Store(0)
	testkit.Until(t, "room again", func() bool { return s.ScratchBytes() > 0 })
}
