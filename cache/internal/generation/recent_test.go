package generation_test

import (
	"testing"

	"github.com/edgecache/edgecache/cache/internal/generation"
	"github.com/edgecache/edgecache/registry"
)

func TestRecentFindsTheNewestInvalidationWithItsLaterID(t *testing.T) {
	var recent generation.Recent
	const last = 3000 // enough for the ring to wrap
	for position := range registry.Position(last) {
		recent.Add(position+1, &registry.Invalidation{Mode: registry.ModeSoft, Selectors: []registry.Selector{{Key: web}}}, 0)
	}
	recent.Add(last+1, &registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{{Key: web}}}, 0)
	recent.Add(last+2, &registry.Invalidation{Mode: registry.ModeSoft, Selectors: []registry.Selector{{Tag: "green"}}}, 0)
	covers := func(s registry.Selector) bool { return s.Covers(web, tags) }
	if e, ok := recent.Newest(registry.ModeSoft, 0, covers); !ok || e.Position != last || e.ID() != "" {
		t.Errorf("found %+v, %t; want position %d without an id", e, ok, last)
	}
	logged := &registry.Invalidation{Origin: 1, Epoch: 2, Seq: 3}
	recent.SetID(last, logged)
	if e, _ := recent.Newest(registry.ModeSoft, 0, covers); e.ID() != logged.ID() {
		t.Errorf("the id is %q, want %q", e.ID(), logged.ID())
	}
	if e, ok := recent.Newest(registry.ModeSoft, last, covers); ok {
		t.Errorf("%+v covers a later fetch", e)
	}
}
