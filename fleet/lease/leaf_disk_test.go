package lease_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
)

func TestALeafRestartsWithItsMarksAndItsOutbox(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, j := openMember(t, newJournal(1), term), newJournal(2)
		l := openLeaf(t, j)
		line := l.connect(t, m.Parent, mayAll)
		l.cache.send(t, registry.ModeSoft, named("a/sent"))
		pass(time.Second)
		line.Close()
		l.cache.send(t, registry.ModeHard, named("a/waiting"))
		l.stop()
		m.cache.send(t, registry.ModeVerify, named("a/missed"))

		if l = openLeaf(t, j); l.Synced() || l.Status().Outbox != 1 {
			t.Errorf("%+v", l.Status())
		}
		l.connect(t, m.Parent, mayAll)
		l.cache.saw(t, "verify a/missed", "hard a/waiting")
		m.cache.saw(t, "soft a/sent leaf shop", "hard a/waiting leaf shop")
		pass(2 * time.Minute)
		_ = j.Epochs(func(e registry.EpochState) bool { t.Errorf("the journal still has %+v", e); return true })
	})
}

func TestMarksOnDiskClaimNoRecordThatTheDiskHasNotTaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, j := openMember(t, newJournal(1), term), newJournal(2)
		j.broken = true
		l := openLeaf(t, j)
		line := l.connect(t, m.Parent, mayAll)
		m.cache.send(t, registry.ModeHard, named("a/web"))
		pass(2 * time.Second)
		line.Close()
		l.stop()
		l = openLeaf(t, j)
		l.connect(t, m.Parent, mayAll)
		l.cache.saw(t, "verify everything", "hard a/web lost invalidations")
	})
}

func TestALeafWritesHardInvalidationsAtOnceAndGathersTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, j := openMember(t, newJournal(1), term), newJournal(2)
		openLeaf(t, j).connect(t, m.Parent, mayAll)
		onDisk := func(want int) {
			t.Helper()
			defer j.lock()()
			if got := len(j.of(1, 1)); got != want {
				t.Errorf("%d records are on disk, want %d", got, want)
			}
		}
		m.cache.send(t, registry.ModeVerify, named("a/web"))
		pass(delay)
		onDisk(0)
		pass(time.Second)
		onDisk(1)
		m.cache.send(t, registry.ModeHard, named("a/web"))
		pass(delay)
		onDisk(2)
	})
}
