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

func TestAboveMinFreeEntriesAreEvictedOnlyIfThatHelps(t *testing.T) {
	t.Parallel()
	h, mem := newTestHeadroom(t)
	fs := withTable(t, h, mem)
	for _, c := range []struct {
		used, free, excess uint64 // in MiB; min_free amounts to 50
		scarce             bool
	}{
		{3, 53, 0, false}, {40, 53, 7, true}, {40, 56, 0, false}, {77, 500, 9, false}, {3, 49, 11, true},
	} {
		fs.size = int64(c.used * mib)
		setFree(mem, c.free)
		h.check(1)
		if n, scarce := h.excessWithout(0); n/mib != c.excess || scarce != c.scarce {
			t.Errorf("%+v: %d MiB are to go, scarce: %t", c, n/mib, scarce)
		}
	}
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
	setFree(mem, 1)
	testkit.Until(t, "the entry is evicted", func() bool { return s.Status().Entries == 0 })
	setFree(mem, 58)
	testkit.Until(t, "the store tells of the loss", func() bool {
		got := s.Degraded()
		return len(got) == 1 && strings.HasPrefix(got[0], "store full earlier: entries were evicted")
	})
}
