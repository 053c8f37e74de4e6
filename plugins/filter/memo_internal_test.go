package filter

import (
	"slices"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func TestWhatCameOnceIsNotRemembered(t *testing.T) {
	var r recent
	e, other := &entryFrame{version: 1}, &entryFrame{version: 2}
	k := keyStart.string("eu-1a")
	if r.again(k, e) || !r.again(k, e) || r.again(k, other) {
		t.Error("a request is remembered the first time, or not the second, or for another record")
	}
}

func TestWhatAFrameKeepsLaterIsChargedOnce(t *testing.T) {
	b, rec := registry.NewBudget(func() {}), new(registry.Record)
	b.Hold(rec)
	e := rec.Derive(new(registry.Owner), &entryFrame{part: make([]byte, 4096)}).(*entryFrame)
	before := b.Bytes()
	for i := range uint32(3 * memoWays) {
		e.memo.put(keyStart, decision{picks: make([]int32, 1024)})
		e.partAt(i)
	}
	if grown, want := b.Bytes()-before, int64(memoWays+1)*4096; grown < want || grown > want+1024 {
		t.Errorf("%d more bytes are charged, want about %d", grown, want)
	}
}

func TestAMemoHasWhatWasPut(t *testing.T) {
	var m memo
	k := keyStart.string("eu-1a")
	picks := []int32{2, 0}
	if m.get(k) != nil {
		t.Error("an empty memo has something")
	}
	m.put(k, decision{picks: picks})
	picks[0] = 9 // the instance uses this array again, so the memo must have a copy
	if d := m.get(k); d == nil || !slices.Equal(d.picks, []int32{2, 0}) {
		t.Errorf("got %+v", d)
	}
	if m.get(keyStart.string("eu-1b")) != nil {
		t.Error("it has what was not put")
	}
}
