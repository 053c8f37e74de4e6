package filter_test

import (
	"fmt"
	"log/slog"
	"net/netip"
	"path/filepath"
	"slices"
	"testing"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// A request has the attributes of a request.
type request struct {
	headers, query map[string]string
	zone           string
	ip             netip.Addr
}

func (r *request) Header(name string) (string, bool) { v, ok := r.headers[name]; return v, ok }

func (r *request) Query(name string) (string, bool) { v, ok := r.query[name]; return v, ok }

func (r *request) ClientIP() netip.Addr { return r.ip }

func (r *request) ClientToken() string { return "" }
func (r *request) ClientZone() string  { return r.zone }

// sealed returns a sealed record of n instances, which are in the zones a, b
// and c in turn.
func sealed(n int) *registry.Record {
	rec := &registry.Record{Key: registry.Key{Registry: "r", Name: "checkout"}}
	for i := range n {
		rec.Instances = append(rec.Instances, registry.Instance{
			ID: fmt.Sprintf("checkout-%d", i), Zone: string(rune('a' + i%3)), Weight: 100, Health: registry.HealthPassing, Version: fmt.Sprintf("1.%d.0", i),
			Endpoints: []registry.Endpoint{{Address: fmt.Sprintf("10.0.0.%d", i), Port: 8080}},
			Metadata:  registry.MetadataOf(map[string]string{"canary": fmt.Sprint(i == 0)}),
		})
	}
	rec.Seal(1)
	return rec
}

// options returns the options of the zone filter in C.
func options(config map[string]any) filter.Options {
	o := filter.Defaults()
	o.Name, o.Plugin, o.Manifest, o.Config = "zone", "../../wasm-examples/zone-affinity/c/zone.wasm", "../../wasm-examples/zone-affinity/zone.yaml", config
	return o
}

func newFilter(t testing.TB, o filter.Options) *filter.Filter {
	t.Helper()
	f, err := filter.New(o, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.Close)
	return f
}

func picks(rec *registry.Record, sel *registry.Selection) []int32 {
	c := *sel
	c.Picks = slices.Clone(c.Picks)
	c.Expand(rec)
	return c.Picks
}

func hostile(name string) filter.Options {
	o := filter.Defaults()
	o.Name, o.OnFailure, o.May = "hostile", "closed", []guest.May{"drop", "reorder", "deny"}
	o.Plugin, o.Manifest = filepath.Join("..", "testdata", "hostile", name+".wasm"), "../testdata/hostile/hostile.yaml"
	return o
}
