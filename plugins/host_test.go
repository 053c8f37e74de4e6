package plugins_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/registry"
)

// zoneOptions returns the options of the zone filter in C. It may drop or
// reorder instances.
func zoneOptions(strict bool) filter.Options {
	o := filter.Defaults()
	o.Name, o.Plugin, o.Manifest = "zone", "../wasm-examples/zone-affinity/c/zone.wasm", "../wasm-examples/zone-affinity/zone.yaml"
	o.Config = map[string]any{"strict": strict}
	return o
}

// A configuration takes effect as a whole or not at all.
func TestAnAbandonedPlanChangesNothing(t *testing.T) {
	strict, lax, broken := zoneOptions(true), zoneOptions(false), zoneOptions(true)
	broken.Name, broken.SHA256 = "broken", strings.Repeat("0", 64)
	h, err := plugins.NewHost([]filter.Options{strict}, plugins.HostOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	left := func() int {
		t.Helper()
		filters := h.Filters()
		if len(filters) != 1 {
			t.Fatalf("%d filters", len(filters))
		}
		rec, sel := &registry.Record{Instances: []registry.Instance{{ID: "1", Zone: "a"}, {ID: "2", Zone: "b"}, {ID: "3", Zone: "b"}}}, &registry.Selection{All: true}
		rec.Seal(1)
		if err := filters[0].Filter.Filter(&filter.Case{Zone: "a"}, rec, sel); err != nil {
			t.Fatal(err)
		}
		return sel.Len(rec)
	}
	first := h.Filters()[0].Generation
	exposed := lax
	exposed.Config = map[string]any{"keys": []any{"${env.UNSET}"}}
	if _, err := h.Prepare([]filter.Options{exposed}); err == nil || !strings.Contains(err.Error(), "config.keys: the plugin would get the text ${env.UNSET}") {
		t.Errorf("with a reference in place of a secret: %v", err)
	}
	if _, err := h.Prepare([]filter.Options{lax, broken}); err == nil || !strings.Contains(err.Error(), "filter broken: ") {
		t.Errorf("%v", err)
	}
	if n := left(); n != 1 {
		t.Errorf("after a plan that failed %d instances are left, want 1 of 3", n)
	}
	p, err := h.Prepare([]filter.Options{lax})
	if err != nil {
		t.Fatal(err)
	}
	p.Abandon()
	if n := left(); n != 1 {
		t.Errorf("after an abandoned plan %d instances are left, want 1 of 3", n)
	}
	if p, err = h.Prepare([]filter.Options{lax}); err != nil {
		t.Fatal(err)
	}
	p.Commit()
	if n := left(); n != 3 {
		t.Errorf("after the plan took effect %d instances are left, want all 3", n)
	}
	if now := h.Filters()[0].Generation; now != first+1 {
		t.Errorf("the generation went from %d to %d, want one step for the one plan that took effect", first, now)
	}
}

// In JSON, the status must be an empty list, and not null.
func TestTheStatusOfAHostWithoutPlugins(t *testing.T) {
	h, err := plugins.NewHost(nil, plugins.HostOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	if text, err := json.Marshal(h.Status()); err != nil || string(text) != "[]" {
		t.Errorf("%s, %v; want []", text, err)
	}
}
