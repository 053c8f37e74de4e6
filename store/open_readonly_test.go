package store

import (
	"context"
	"errors"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// shortages fail the operations that need bytes, inodes or descriptors.
var shortages = map[string]func(errorfs.Op) error{
	"space":       failing(syscall.ENOSPC, "", errorfs.OpFileWrite),
	"inodes":      failing(syscall.ENOSPC, "", errorfs.OpCreate),
	"quota":       failing(syscall.EDQUOT, "", errorfs.OpFileWrite, errorfs.OpCreate),
	"descriptors": failing(syscall.EMFILE, "", errorfs.OpCreate, errorfs.OpReuseForWrite),
	"the last":    failing(syscall.ENOSPC, ".dbtmp", errorfs.OpCreate),
}

// closedWithData returns a disk whose store has the entry a, and the tag before.
func closedWithData(t *testing.T) *vfs.MemFS {
	disk := vfs.NewCrashableMem()
	s := openOn(t, disk, testDir)
	if err := errors.Join(tryPut(t, s, testEntry("a", 1, 10)), invalidate(t, s, "before", 10), s.Close()); err != nil {
		t.Fatal(err)
	}
	return disk
}

// mustBeWhole wants what closedWithData has written, in its directory.
func mustBeWhole(t *testing.T, s *Store) {
	t.Helper()
	if e, err := getName(t, s, "a"); e == nil || err != nil || s.Directory() != 1 {
		t.Errorf("the entry: %v, %v, in directory %d", e, err, s.Directory())
	}
	mustRaise(t, s, map[string]registry.Position{"before": 10, "all": 0})
}

// waitsForRoom checks a store whose writes wait, and then ends the shortage.
func waitsForRoom(t *testing.T, s *Store, f *faults, disk vfs.FS) {
	t.Helper()
	during := s.Position() + 1
	ctx, giveUp := context.WithCancel(t.Context())
	appended := make(chan error, 1)
	go func() {
		inv := &registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{{Tag: "during", Key: registry.Key{Registry: "consul"}}}, At: 1}
		appended <- s.Append(ctx, inv, registry.Applied{Position: uint64(during), Wide: inv.Selectors})
	}()
	testkit.Eventually(t, "it waits", state(s, stateFull, "wait for room"))
	giveUp()
	if err := <-appended; !errors.Is(err, registry.ErrNotDurable) {
		t.Errorf("Append: %v, want registry.ErrNotDurable", err)
	}
	mustBeWhole(t, s)
	f.off()
	testkit.Eventually(t, "it is well", state(s, stateOK, ""))
	if err := errors.Join(invalidate(t, s, "after", during+1), tryPut(t, s, testEntry("b", during+2, 10)), s.Close()); err != nil {
		t.Errorf("with room again: %v", err)
	}
	again := openOn(t, disk, testDir)
	mustBeWhole(t, again)
	mustRaise(t, again, map[string]registry.Position{"during": during, "after": during + 1})
}

func TestAStoreThatOpensInAShortageIsReadUntilThereIsRoom(t *testing.T) {
	t.Parallel()
	for name, rule := range shortages {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var f faults
			disk := closedWithData(t)
			f.on(rule)
			waitsForRoom(t, openOn(t, f.over(disk), testDir), &f, disk)
		})
	}
}

func TestAWriteWaitsForTheEndOfAShortage(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"space", "quota"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var f faults
			disk := closedWithData(t)
			s := openOn(t, f.over(disk), testDir)
			f.on(shortages[name])
			waitsForRoom(t, s, &f, disk)
		})
	}
}

func TestAShortageThatOutlastsAProcessCostsNoDirectory(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		rule  func(errorfs.Op) error
		state string
	}{
		"space":       {shortages["space"], stateFull},
		"an fsync":    {failing(syscall.ENOSPC, ".log", syncs()...), stateDead},
		"descriptors": {failing(syscall.EMFILE, "MANIFEST", errorfs.OpOpen), stateDead},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var f faults
			disk := closedWithData(t)
			f.on(c.rule)
			s := openOn(t, f.over(disk), testDir)
			testkit.Eventually(t, "it tells of the shortage", state(s, c.state, ""))
			_ = s.Close() // on a busy machine it may give up waiting
			s.wg.Wait()
			left := disk.CrashClone(vfs.CrashCloneCfg{}) // Pebble may still have the lock
			mustBeWhole(t, openOn(t, left, testDir))
		})
	}
}

func TestAWriteThatIsBuiltBeforeTheOpeningEndsCostsNoDirectory(t *testing.T) {
	t.Parallel()
	var f faults
	disk := closedWithData(t)
	f.on(shortages["space"])
	s := openOn(t, f.over(disk), testDir)
	w, err := s.newWrite([]*registry.Stored{testEntry("b", s.Position()+1, 10)}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	f.off()
	if err := s.commitAlone(w.add); err != nil {
		t.Error(err)
	}
	if e, err := getName(t, s, "b"); e == nil || err != nil {
		t.Errorf("the new entry: %v, %v", e, err)
	}
	mustBeWhole(t, s)
}
