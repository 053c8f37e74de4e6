package store

import (
	"errors"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

func TestASlowStartCostsNeitherEntriesNorTheID(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		patient bool
		slow    func(op errorfs.Op) bool
		takes   time.Duration
	}{
		"each read is slow":     {false, func(op errorfs.Op) bool { return op.Kind == errorfs.OpFileRead || op.Kind == errorfs.OpFileReadAt }, openLimit / 2},
		"a member's lock hangs": {true, func(op errorfs.Op) bool { return op.Kind == errorfs.OpLock }, 10 * openLimit},
		"a member's MANIFEST does": {true, func(op errorfs.Op) bool {
			return op.Kind == errorfs.OpFileRead && strings.Contains(op.Path, "MANIFEST")
		}, 3 * openLimit},
	} {
		t.Run(name, func(t *testing.T) {
			disk := vfs.NewMem()
			s := openOn(t, disk, testDir)
			id := s.Node()
			if err := errors.Join(tryPut(t, s, testEntry("a", 11, 10)), s.SetMembers([]byte("members")), s.Close()); err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				var f faults
				var waited atomic.Int64
				f.on(func(op errorfs.Op) error {
					// Later reads hold Pebble's locks, and time stands still while a goroutine waits for one.
					if row.slow(op) && waited.Load() < int64(2*openLimit) {
						waited.Add(int64(row.takes))
						time.Sleep(row.takes)
					}
					return nil
				})
				o := Defaults()
				o.Dir, o.FS, o.Patient = testDir, f.over(disk), row.patient
				began := time.Now()
				s, err := Open(o)
				if err != nil {
					t.Fatal(err)
				}
				if took := time.Since(began); took <= openLimit {
					t.Errorf("the disk took only %s", took)
				}
				if e, err := getName(t, s, "a"); e == nil || s.Node() != id || string(s.Members()) != "members" {
					t.Errorf("the entry is %v (%v), the id %x instead of %x, and the members are %q", e, err, s.Node(), id, s.Members())
				}
				time.Sleep(row.takes)
				if err := s.Close(); err != nil {
					t.Error(err)
				}
				time.Sleep(time.Minute) // lets Pebble's monitors end
			})
		})
	}
}

func TestAStoreOpensAlthoughItsWALCannotBeFlushed(t *testing.T) {
	t.Parallel()
	var f faults
	f.on(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileWrite && strings.HasPrefix(op.Path, directoryPath("/data", 1)) && strings.HasSuffix(op.Path, ".sst") {
			return syscall.EIO
		}
		return nil
	})
	left := killedWith(t, 0, false)
	o := memOptions(left)
	o.FS, o.Patient = f.over(left), true
	s := mustOpen(t, o)
	defer mustClose(t, s)
	if got := raisedTags(t, s); got[tagOf(0)] == 0 || got["last"] == 0 {
		t.Errorf("the invalidations %v are in force, want all that were acknowledged", got)
	}
}
