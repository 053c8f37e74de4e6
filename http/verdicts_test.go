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

// openReweighting returns a node whose filter gives the first instance of web the weight that weight says.
func openReweighting(t *testing.T, weight func() uint32) *liveNode {
	n, _ := openFiltered(t, registry.NamedFilter{Name: "f", Services: []string{"web"}, NeverDenies: true,
		Filter: registry.FilterFunc(func(_ registry.Attrs, rec *registry.Record, sel *registry.Selection) error {
			sel.Reweighted, sel.Unsteady = rec.Reweighted([]registry.Weighting{{Weight: weight()}, {Weight: 100}}), true
			return nil
		})})
	n.SetAskEvery(5 * time.Millisecond)
	return n
}

func TestAllWhoWaitHearOfAWeightThatChangesWithTime(t *testing.T) {
	t.Parallel()
	var weight atomic.Uint32
	weight.Store(300)
	n := openReweighting(t, weight.Load)
	before, tag := n.indexOf(t, "web"), get(t, n.Addr(), "/v1/services/web").header["etag"]
	watch := follow(t, n.Addr(), "/v1/watch?service=web")
	watch.expect("reset", "upsert web", "synced")
	blocked := map[string]*wire{`"weight":7`: n.block(t, "/v1/services/web"), `"Passing":7`: n.block(t, "/v1/health/service/web")}
	n.awaitWaiters(t, 1+len(blocked))
	weight.Store(700)
	if e := watch.expect("upsert web"); !strings.Contains(e.data, `"weight":7`) {
		t.Errorf("a watch hears %s", e.data)
	}
	for want, w := range blocked {
		if r, err := w.read(); err != nil || !strings.Contains(r.body, want) {
			t.Errorf("a blocking request: %s %v, want %s", r.body, err, want)
		}
	}
	if r := get(t, n.Addr(), "/v1/services/web", "If-None-Match: "+tag); r.status != 200 || n.indexOf(t, "web") <= before {
		t.Errorf("status %d for the former ETag, and the index %s after %d", r.status, r.header["edgecache-index"], before)
	}
}

func TestAWeightByChanceMovesNoIndex(t *testing.T) {
	var calls atomic.Uint32
	n := openReweighting(t, func() uint32 { return calls.Add(1) })
	first := n.indexOf(t, "web")
	for range 5 {
		if index := n.indexOf(t, "web"); index != first {
			t.Fatalf("the index went from %d to %d", first, index)
		}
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
