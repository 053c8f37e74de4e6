package filter_test

import (
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

func written(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "f.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// saved lets a filter fail, and returns the fixture of that, which must fail alike.
func saved(t *testing.T, o filter.Options, fail func(registry.NamedFilter) error) (*filter.Fixture, string) {
	t.Helper()
	h, err := plugins.NewHost([]filter.Options{o}, plugins.HostOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	failure := fail(h.Filters()[0])
	fixture, err := h.Fixture(o.Name, "")
	if err != nil {
		t.Fatal(failure, err)
	}
	if log, _ := h.Log(o.Name, 0); len(log.Lines) != 1 || log.Lines[0].Kind != "failure" || log.Lines[0].Service != fixture.Failure.Service {
		t.Errorf("its lines are %+v", log)
	}
	f, err := filter.ReadFixture(written(t, fixture.YAML))
	if err != nil {
		t.Fatal(err, fixture.YAML)
	}
	if errs := run(t, f, o); len(errs) != 1 || !strings.HasSuffix(errs[0].Error(), failure.Error()) {
		t.Errorf("the call has failed with %v, and its fixture with %v:\n%s", failure, errs, fixture.YAML)
	}
	return f, fixture.YAML
}

func run(t *testing.T, f *filter.Fixture, o filter.Options) []error {
	t.Helper()
	m, err := guest.Load(o.Plugin, o.Manifest, "")
	if err != nil {
		t.Fatal(err)
	}
	return f.Run(m, slog.New(slog.DiscardHandler))
}

func TestAFailureBecomesAFixtureThatAMendedFilterPasses(t *testing.T) {
	o := hostile("moody")
	o.Manifest = written(t, "{name: m, kind: filter, abi: '1.0', may: [drop], needs: {headers: [authorization, x-team], query: [api_key], attrs: ["+guest.AttrZone+", "+guest.AttrIP+"]}}")
	o.Config = map[string]any{"password": "MADE-UP-1", "teams": map[string]any{"MADE-UP-2": "blue"}}
	from := &request{
		headers: map[string]string{"authorization": "Bearer MADE-UP-2", "x-team": " a\tb", "x-unseen": "MADE-UP-3"},
		query:   map[string]string{"api_key": "MADE"}, zone: "a", ip: netip.MustParseAddr("10.1.2.3"),
	}
	f, text := saved(t, o, func(n registry.NamedFilter) error {
		sel := &registry.Selection{Picks: []int32{3, 0, 2}}
		defer clear(sel.Picks) // as the next request would
		return n.Filter.Filter(from, service("billing", 4), sel)
	})
	c, in := f.Cases[0], f.Record().Instances
	token := strings.TrimPrefix(c.Headers["authorization"], "Bearer ")
	if strings.Contains(text, "MADE") || f.Config["teams"].(map[string]any)[token] != "blue" || c.Headers["x-team"] != " a\tb" || c.Zone != "a" || c.IP != "10.1.2.3" || len(in) != 3 || in[0].ID != "checkout-3" {
		t.Errorf("the fixture is\n%s", text)
	}
	if o.Plugin = hostile("verdict-none").Plugin; run(t, f, o) != nil {
		t.Errorf("a filter that does not fail: %v", run(t, f, o))
	}
}

func TestAFailedRewriteBecomesAFixture(t *testing.T) {
	o := hostile("rewrite")
	o.Manifest, o.May = "../testdata/hostile/rewrite.yaml", []guest.May{guest.MayDrop, guest.MayRewrite}
	_, text := saved(t, o, func(n registry.NamedFilter) error {
		_, err := n.Rewriter.Rewrite(edits(9), documented(`{"a":"b"}`, 1), 0, []byte(`{"v":1,"token":"MADE-UP"}`))
		return err
	})
	if !strings.Contains(text, "v: 1") || strings.Contains(text, "MADE") {
		t.Errorf("the fixture is\n%s", text)
	}
}
