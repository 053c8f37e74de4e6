package plugins_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

func hostile(module string) []filter.Options {
	o := filter.Defaults()
	o.Name, o.OnFailure, o.May = "f", "closed", []guest.May{"drop", "reorder", "deny"}
	o.Plugin, o.Manifest = "testdata/hostile/"+module+".wasm", "testdata/hostile/hostile.yaml"
	return []filter.Options{o}
}

// filtering runs a filter, and returns a function that makes a request.
func filtering(t *testing.T, first filter.Options) (h *plugins.Host, request func()) {
	t.Helper()
	h, err := plugins.NewHost([]filter.Options{first}, plugins.HostOptions{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.Close)
	rec := &registry.Record{Key: registry.Key{Registry: "echo", Name: "web"}, Instances: []registry.Instance{{ID: "a"}}}
	rec.Seal(1)
	return h, func() { _ = h.Filters()[0].Filter.Filter(nil, rec, &registry.Selection{All: true}) } // a failure is no matter
}

func tenant() filter.Options {
	o := hostile("")[0]
	o.Plugin, o.Manifest = "builtin:tenant", ""
	return o
}

func TestAStageNeedsAWayBack(t *testing.T) {
	h, _ := filtering(t, tenant())
	for _, path := range []string{"testdata/none.wasm", "builtin:zone-affinity"} {
		_, err := h.StageFilter(hostile("moody")[0], &guest.Source{Kind: guest.KindFilter, Name: "f", Plugin: path})
		if err == nil || !strings.Contains(err.Error(), "put the former files back") {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestADeployOfAnotherPluginIsRefused(t *testing.T) {
	h, _ := filtering(t, tenant())
	m, err := h.StageFilter(hostile("scribble")[0], nil)
	if err != nil {
		t.Fatal(err)
	}
	running := h.FilterOptions()
	c := guest.NewComparison(running[0].Loaded, guest.Candidate{Module: m})
	c.ExpectSamePlugin()
	if got := c.Report().Fault; got != "the new version is of another plugin: its manifest has the name hostile, and that of the running one tenant" {
		t.Error(got)
	}
	if s := h.Status()[0]; s.Plugin != "builtin:tenant 1.0.0" || s.Generation != 1 {
		t.Errorf("after the stage: %+v", s)
	}
}

func TestARecheckTellsAnOutageFromAVersionThatIsCutOff(t *testing.T) {
	var down atomic.Pointer[string] // the beginning of the paths that fail
	server := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, *down.Load()) {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprint(w, `{"instances":[]}`)
	}))
	options := func(version string) adapter.Options {
		o := adapter.Defaults()
		o.Name, o.Plugin, o.Allow, o.Config = "echo", "testdata/adapter/echo.wasm", []string{server.URL}, map[string]any{"url": server.URL + "/" + version}
		return o
	}
	h, err := plugins.NewHost(nil, plugins.HostOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	running, err := h.OpenAdapter(options("new"))
	if err != nil {
		t.Fatal(err)
	}
	defer running.Close()
	down.Store(new("/"))
	if _, err := running.Lookup(t.Context(), "web", nil); err == nil {
		t.Fatal("the lookup has not failed")
	}
	for paths, want := range map[string][2]bool{"/": {false, true}, "/new": {true, false}, "/none": {}} {
		down.Store(&paths)
		if alone, shared, err := h.RecheckAdapter(t.Context(), options("former")); err != nil || [2]bool{alone, shared} != want {
			t.Errorf("while %s fails: alone %t, shared %t, %v", paths, alone, shared, err)
		}
	}
}

func TestUnfilteredAnswersCountForTheVersionThatFailed(t *testing.T) {
	o := hostile("trap-unreachable")[0]
	o.OnFailure = "open"
	h, request := filtering(t, o)
	request()
	before := h.Status()[0]
	if err := h.Switch(tenant()); err != nil {
		t.Fatal(err)
	}
	if s := h.Status()[0]; before.Running.Unfiltered != 1 || s.Running.Unfiltered != 0 || s.Unfiltered != 1 {
		t.Errorf("before the switch: %+v\nafter it: %+v", before, s)
	}
}
