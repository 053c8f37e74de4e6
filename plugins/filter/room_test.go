package filter_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// kept checks that a filter keeps exactly the instances in zone b. from has the
// selected instances, or is nil for all.
func kept(t *testing.T, f *filter.Filter, n int, from []int32) error {
	t.Helper()
	rec := sealed(n)
	for range 3 { // the second time, the guest has the record already; the third time, the verdict is kept
		sel := &registry.Selection{All: from == nil, Picks: slices.Clone(from)}
		if err := f.Filter(&request{zone: "b"}, rec, sel); err != nil {
			return err
		}
		var want []int32
		for i := range int32(n) {
			if i%3 == 1 && (from == nil || slices.Contains(from, i)) {
				want = append(want, i)
			}
		}
		if got := picks(rec, sel); !slices.Equal(got, want) {
			t.Fatalf("of %d instances it keeps %d, want the %d in zone b", n, len(got), len(want))
		}
	}
	return nil
}

// A filter must work for the greatest number of instances that a service may
// have.
func TestAFilterOverAsManyInstancesAsThereMayBe(t *testing.T) {
	for _, language := range []string{"c", "rust", "as"} {
		t.Run(language, func(t *testing.T) {
			o := options(map[string]any{"strict": true})
			o.Plugin, o.Pool = "../../wasm-examples/zone-affinity/"+language+"/zone.wasm", 1
			f := newFilter(t, o)
			for _, n := range []int{20, 700, 1024, 1025, 3000, 20, registry.MaxInstances, 2000} {
				if err := kept(t, f, n, nil); err != nil {
					t.Errorf("%d instances: %v", n, err)
				}
			}
			if err := kept(t, f, 3000, []int32{1, 2, 3, 4, 2998}); err != nil {
				t.Errorf("some of 3000 instances: %v", err)
			}
			if s := f.Status(); s.State != registry.PluginOK || s.Recycled != 0 {
				t.Errorf("%+v, want that it is well, and its instance the first", s)
			}
		})
	}
}

// If a filter cannot be asked about a service, its status and the log must say
// so.
func TestAServiceThatIsTooLargeForAFilter(t *testing.T) {
	small := filepath.Join(t.TempDir(), "zone.yaml")
	if err := os.WriteFile(small, []byte("name: zone\nkind: filter\nabi: \"1.0\"\nneeds: {attrs: [client.zone]}\nmay: [drop, reorder]\nlimits: {memory_pages: 4}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	little, old := options(map[string]any{"strict": true}), options(nil)
	little.Manifest = small
	old.May, old.OnFailure = []guest.May{"drop", "reorder", "deny"}, "open"
	old.Plugin, old.Manifest = "../testdata/hostile/moody.wasm", "../testdata/hostile/hostile.yaml"
	for _, row := range []struct {
		o    filter.Options
		want string
	}{{little, "limits.memory_pages"}, {old, "built anew with the kit of ABI 1.1 it is asked about 10000"}} {
		var log strings.Builder
		f, err := filter.New(row.o, slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			rec, sel := sealed(5000), &registry.Selection{All: true}
			if err := f.Filter(&request{zone: "b"}, rec, sel); err == nil || !strings.Contains(err.Error(), row.want) || !sel.All {
				t.Errorf("%v, %+v; want %s", err, sel, row.want)
			}
		}
		if s := f.Status(); s.State != registry.PluginFailing || !strings.Contains(s.LastFailure, row.want) || s.Breaker != "closed" {
			t.Errorf("%+v, want that it is failing by %s", s, row.want)
		}
		if strings.Count(log.String(), "service=checkout") != 1 {
			t.Errorf("the log has\n%s\nwant the service once", &log)
		}
		if err := f.Filter(&request{zone: "b"}, sealed(20), &registry.Selection{All: true}); err != nil {
			t.Errorf("a service that is not: %v", err)
		}
		f.Close()
	}
}

func TestWithoutLimitsAFilterParsesTheVersionsOfTheLargestRecord(t *testing.T) {
	o := hostile("")
	o.Plugin, o.Manifest = "../../wasm-examples/semver/rust/semver.wasm", "../../wasm-examples/semver/semver.yaml"
	rec, sel := sealed(registry.MaxInstances), &registry.Selection{All: true}
	err := newFilter(t, o).Filter(&request{query: map[string]string{"v": ">=1.1000.0"}}, rec, sel)
	if want := registry.MaxInstances - 1000; err != nil || sel.Len(rec) != want {
		t.Errorf("%d instances, %v; want %d", sel.Len(rec), err, want)
	}
}
