package store

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// withTable gives the directory of a test's headroom a table, whose size the test sets.
func withTable(t *testing.T, h *headroom, mem *vfs.MemFS) *swollenFS {
	t.Helper()
	if err := writeFile(mem, directoryPath("/data", 1)+"/000001.sst", "x"); err != nil {
		t.Fatal(err)
	}
	fs := &swollenFS{MemFS: mem}
	h.fs = fs
	return fs
}

func TestEntriesAndFilesAreEvictedForFreeSpaceOnlyIfThatHelps(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		entries, files, free uint64 // in MiB; min_free amounts to 50
		entriesGo, filesGo   uint64
	}{
		{3, 0, 53, 0, 0}, {40, 0, 53, 7, 0}, {40, 0, 56, 0, 0}, {3, 0, 49, 0, 0}, {10, 0, 49, 6, 0},
		{1, 9, 40, 0, 0}, {1, 9, 58, 0, 0}, {1, 20, 40, 0, 15}, {10, 10, 40, 5, 10},
		{1, 0, 1, 0, 0}, {1, 20, 1, 0, 4}, // the reserve is out of reach, but invalidations need room
	} {
		h, mem := newTestHeadroom(t)
		s := &Store{room: h}
		s.ShareWith(func() int64 { return int64(c.files * mib) })
		h.entries = c.entries * mib
		setFree(mem, c.free)
		h.check(1)
		if entries, files := h.excess()/mib, c.files-min(uint64(s.Keep())/mib, c.files); entries != c.entriesGo || files != c.filesGo {
			t.Errorf("%+v: %d MiB of entries and %d MiB of files are to go", c, entries, files)
		}
	}
}

// lackFor moves the entries of a store into tables, and leaves so little space that evicting some of them helps.
func lackFor(t *testing.T, s *Store, mem *vfs.MemFS) {
	t.Helper()
	if err := s.dir.Load().db.Flush(); err != nil {
		t.Fatal(err)
	}
	mem.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 49, TotalBytes: 1000})
}

func TestAShortageEndsOnceTheEvictedEntriesHaveLastingRoom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h, mem := newTestHeadroom(t)
		fs := withTable(t, h, mem)
		var log bytes.Buffer
		h.log = slog.New(slog.NewTextHandler(&log, nil))
		stay := func(usedMiB int64, freeMiB uint64, lasts time.Duration) {
			fs.size = usedMiB * mib
			setFree(mem, freeMiB)
			for range lasts / roomEvery {
				h.check(1)
				time.Sleep(roomEvery)
			}
		}
		for range 3 {
			stay(70, 53, roomEvery)
			h.noteShortage()
			stay(40, 83, time.Minute) // only what the eviction has freed
			stay(40, 500, settleFor/2)
		}
		stay(40, 83, roomEvery)
		if said := h.lacking(); !strings.Contains(said, "free 28MiB more") || len(h.regained) > 0 {
			t.Errorf("without lasting room: %q, regained %d times", said, len(h.regained))
		}
		stay(40, 111, 2*settleFor)
		if said := h.lacking(); said != "" || len(h.regained) != 1 {
			t.Errorf("with room: %q, regained %d times", said, len(h.regained))
		}
		if n := strings.Count(log.String(), "level=WARN"); n != 1 {
			t.Errorf("%d warnings, want 1:\n%s", n, &log)
		}
	})
}

func TestAStoreIsDegradedWhileItLacksWhatItEvictedForSpace(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	s := mustOpen(t, memOptions(mem))
	mustWrite(t, s, []*registry.Stored{stored("a", "a", 1, 1)}, nil)
	lackFor(t, s, mem)
	testkit.Until(t, "the entry is evicted", func() bool { return s.Status().Entries == 0 })
	setFree(mem, 58)
	testkit.Until(t, "the store tells of the loss", func() bool {
		got := s.Degraded()
		return len(got) == 1 && strings.HasPrefix(got[0], "store full earlier: entries were evicted")
	})
}
