package http_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// openUnsteady returns a node whose filter leaves of web the instance that pick says.
func openUnsteady(t *testing.T, pick func() int32) *liveNode {
	n, _ := openFiltered(t, registry.NamedFilter{Name: "f", Services: []string{"web"}, NeverDenies: true,
		Filter: registry.FilterFunc(func(_ registry.Attrs, _ *registry.Record, sel *registry.Selection) error {
			*sel = registry.Selection{Picks: []int32{pick()}, Unsteady: true}
			return nil
		})})
	n.SetAskEvery(5 * time.Millisecond)
	return n
}

func TestAllWhoWaitHearOfAVerdictThatChangesWithTime(t *testing.T) {
	t.Parallel()
	var kept, calls atomic.Int32
	n := openUnsteady(t, func() int32 { calls.Add(1); return kept.Load() })
	before := n.indexOf(t, "web")
	watches := []*follower{follow(t, n.Addr(), "/v1/watch?service=web"), follow(t, n.Addr(), "/v1/watch?service=web")}
	for _, f := range watches {
		f.expect("reset", "upsert web", "synced")
	}
	var blocked []*wire
	for _, path := range []string{"/v1/services/web", "/v1/health/service/web", "/v1/health/state/any"} {
		blocked = append(blocked, n.block(t, path), n.block(t, path, "Connection: close"))
	}
	n.awaitWaiters(t, len(watches)+len(blocked))
	asked := calls.Load()
	testkit.Until(t, "the filter is asked again", func() bool { return calls.Load() > asked+20 })
	kept.Store(1)
	for _, f := range watches {
		if e := f.expect("upsert web"); !strings.Contains(e.data, "web-1") {
			t.Errorf("a watch hears %s, want the second instance", e.data)
		}
	}
	for i, w := range blocked {
		if r, err := w.read(); err != nil || !strings.Contains(r.body, "web-1") {
			t.Errorf("blocking request %d: %s %v, want the second instance", i, r.body, err)
		}
	}
	if after := n.indexOf(t, "web"); after <= before {
		t.Errorf("the index went from %d to %d", before, after)
	}
}

func TestAVerdictByChanceMovesNoIndex(t *testing.T) {
	var calls atomic.Int32
	n := openUnsteady(t, func() int32 { return calls.Add(1) % 2 })
	first := n.indexOf(t, "web")
	for range 5 {
		if index := n.indexOf(t, "web"); index != first {
			t.Fatalf("the index went from %d to %d", first, index)
		}
	}
}
