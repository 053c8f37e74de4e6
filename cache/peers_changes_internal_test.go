package cache

import (
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/cache/cachetest"
	"github.com/edgecache/edgecache/registry"
)

func TestChangesThatNobodyTakesAreGathered(t *testing.T) {
	ps := newPeers(&core{opts: Options{Members: cachetest.Alone{}}, cluster: cachetest.Alone{}}, nil)
	ps.history.Reserve(5) // an invalidation that is being logged
	for i := range maxChanges + 1 {
		ps.queueChangeLocked(registry.Key{Registry: fmt.Sprint("r", i%2), Name: fmt.Sprint("s", i)}, registry.Position(10+i), registry.Revision{})
	}
	if len(ps.changes) != 3 || ps.changes[0].key != (registry.Key{Registry: "r0"}) || ps.changes[1].key != (registry.Key{Registry: "r1"}) {
		t.Fatalf("%d changes wait, want one of each registry and the last: %+v", len(ps.changes), ps.changes[:min(len(ps.changes), 3)])
	}
	if ps.changes[0].position != 10 || ps.changes[1].position != 10 {
		t.Errorf("gathered as of %d and %d, want the first position", ps.changes[0].position, ps.changes[1].position)
	}
	want := []registry.Position{5, 10, registry.Position(10 + maxChanges)}
	if got := ps.history.Reserved(); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("%d positions have no id, %v; want %v", len(got), got[:min(len(got), 5)], want)
	}
}

func TestWhatAWatchTellsOfThoughNothingChangedHere(t *testing.T) {
	alone, clustered := &core{}, &core{opts: Options{Members: cachetest.Alone{}}, cluster: cachetest.Alone{}}
	plain, found := new(entry), new(entry)
	for _, row := range []struct {
		name   string
		ps     *peers
		synced int64
		told   int
		held   *entry
		want   bool
	}{
		{"alone, without a disk", &peers{core: alone}, 1, 0, nil, false},
		{"alone, what may be on disk", &peers{core: alone, disk: &disk{}}, 1, 0, nil, true},
		{"alone, what the list has", &peers{core: alone, disk: &disk{}}, 0, 0, nil, false},
		{"alone, what a fetch found", &peers{core: alone, disk: &disk{}}, 1, 0, found, false},
		{"what is not held", &peers{core: clustered}, 1, 0, nil, true},
		{"what a watch found", &peers{core: clustered}, 1, 0, plain, false},
		{"what a fetch found", &peers{core: clustered}, 1, 0, found, true},
		{"the list", &peers{core: clustered}, 0, maxAnnounced - 1, plain, true},
		{"a long list", &peers{core: clustered}, 0, maxAnnounced, plain, false},
		{"a long list, what is not held", &peers{core: clustered}, 0, maxAnnounced, nil, false},
		{"a long list, what a fetch found", &peers{core: clustered}, 0, maxAnnounced, found, true},
	} {
		found.flags.Store(refreshBegun | unannounced)
		w := &watch{up: new(upstream), announced: row.told}
		w.synced.Store(row.synced)
		if got := row.ps.isNewsLocked(w, row.held); got != row.want {
			t.Errorf("%s: %t, want %t", row.name, got, row.want)
		}
	}
	if (&peers{core: clustered}).isNewsLocked(&watch{up: &upstream{polled: true}}, plain) {
		t.Error("the first poll tells of an unchanged name")
	}
	if found.flags.Load() != refreshBegun {
		t.Errorf("flags %b: it is told once", found.flags.Load())
	}
}
