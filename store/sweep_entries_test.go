package store

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func openJudged(t *testing.T) *Store {
	o := memOptions(vfs.NewMem())
	o.Judged = true
	return mustOpen(t, o)
}

func TestOverdueEntriesStayAndAreListedOnce(t *testing.T) {
	t.Parallel()
	s := openJudged(t)
	for i := range int64(20) {
		mustWrite(t, s, []*registry.Stored{expiring("a", time.Duration(i+1)*time.Minute, 10)}, nil)
	}
	mustWrite(t, s, []*registry.Stored{expiring("b", -time.Hour, 10)}, nil)
	sweepUntil(t, s, endOfIndex)
	if e, x := keys(t, s, familyEntry), keys(t, s, familyExpiry); e != 2 || x != 2 {
		t.Errorf("%d entries in %d lists, want 2 in 2", e, x)
	}
}

func TestANewJudgeBringsAnErasureForward(t *testing.T) {
	t.Parallel()
	s := openJudged(t)
	mustWrite(t, s, []*registry.Stored{expiring("a", 8760*time.Hour, 10)}, nil)
	due := s.Now() + time.Hour.Milliseconds()
	var over atomic.Bool
	s.JudgeBy(func(*registry.Stored) (int64, bool) { return due, over.Load() })
	testkit.Until(t, "the entry is due earlier", func() bool { return mustGet(t, s, "a").Expires == due })
	over.Store(true)
	sweepUntil(t, s, due)
	if e, x := keys(t, s, familyEntry), keys(t, s, familyExpiry); e != 0 || x != 0 {
		t.Errorf("%d entries in %d lists, want none", e, x)
	}
}

func TestEvictionSparesWhatTheJudgeKnowsToBeInUse(t *testing.T) {
	t.Parallel()
	s := openJudged(t)
	for i := range 3 {
		mustWrite(t, s, []*registry.Stored{expiring(fmt.Sprint(i), time.Duration(i+1)*time.Minute, 10)}, nil)
	}
	later := s.Now() + time.Hour.Milliseconds()
	s.JudgeBy(func(e *registry.Stored) (int64, bool) {
		if e.Name == "0" {
			return later, false
		}
		return e.Expires, false
	})
	w := newEviction(1)
	if err := s.advance(s.dir.Load(), w, 0); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"0": true, "1": false, "2": true} {
		if e, err := getName(t, s, name); (e != nil) != want || err != nil {
			t.Errorf("%s: %v, %v; want it kept: %t", name, e, err, want)
		}
	}
}

func TestAnEntryThatIsConfirmedAfterItsVerdictStays(t *testing.T) {
	t.Parallel()
	s, e := openJudged(t), expiring("a", time.Hour, 10)
	mustWrite(t, s, []*registry.Stored{e}, nil)
	st, err := s.plan(s.dir.Load(), newEviction(1))
	mustWrite(t, s, nil, []registry.Confirmed{confirmed(e, 2)})
	if err := errors.Join(err, s.commitAlone(st.add)); err != nil {
		t.Fatal(err)
	}
	if e, x := keys(t, s, familyEntry), keys(t, s, familyExpiry); e != 1 || x != 1 {
		t.Errorf("%d entries in %d lists, want one in one", e, x)
	}
}
