package plugins_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A tenantRequest has the header x-tenant.
type tenantRequest string

func (r tenantRequest) Header(name string) (string, bool) { return string(r), name == "x-tenant" }
func (tenantRequest) Query(string) (string, bool)         { return "", false }
func (tenantRequest) ClientIP() netip.Addr                { return netip.Addr{} }
func (tenantRequest) ClientToken() string                 { return "" }
func (tenantRequest) ClientZone() string                  { return "" }

func managedFilter(t *testing.T, first filter.Options) (h *plugins.Host, request func()) {
	t.Helper()
	first.Managed = true
	h, err := plugins.NewHost([]filter.Options{first}, plugins.HostOptions{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.Close)
	rec := (&held{}).Sample(1, func(k registry.Key) bool { return k.Name == "s1" })[0]
	var attrs registry.Attrs = tenantRequest("a-secret-value")
	sel := &registry.Selection{Picks: make([]int32, 0, 8)}
	return h, func() {
		sel.All, sel.Picks = true, sel.Picks[:0]
		_ = h.Filters()[0].Filter.Filter(attrs, rec, sel) // a denial is no matter
	}
}

func tenant() filter.Options {
	o := hostile("")[0]
	o.Plugin, o.Manifest = "builtin:tenant", ""
	return o
}

func reportOf(t *testing.T, c guest.Comparison, err error) string {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	text, _ := json.Marshal(c.Report())
	return string(text)
}

func TestAFilterIsTriedOnRequestsWhoseValuesAreNotShown(t *testing.T) {
	h, request := managedFilter(t, tenant())
	request()
	c, err := h.StageFilter(t.Context(), hostile("scribble")[0], nil, &held{})
	if got := reportOf(t, c, err); c.Requests != 1 || !strings.Contains(got, `"service":"s1","request":"header x-tenant","change":"differs"`) || strings.Contains(got, "secret") {
		t.Error(got)
	}
	if s := h.Status()[0]; s.Plugin != "builtin:tenant 1.0.0" || s.Generation != 1 {
		t.Errorf("after the stage: %+v", s)
	}
}

func TestATrialListensForAttributesThatOnlyTheNewFilterReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, request := managedFilter(t, hostile("moody")[0])
		rec := &registry.Record{Key: registry.Key{Registry: "echo", Name: "gone"}}
		rec.Seal(1)
		_ = h.Filters()[0].Filter.Filter(nil, rec, &registry.Selection{All: true}) // a filter that nobody has asked does not listen
		go func() {
			synctest.Wait()
			request()
		}()
		c, err := h.StageFilter(t.Context(), tenant(), nil, &held{})
		if got := reportOf(t, c, err); c.Requests != 1 || strings.Contains(got, `"request":`) {
			t.Errorf("only requests without the header are denied: %s", got)
		}
	})
}

func TestFrequentRequestsLeaveRoomForARareOne(t *testing.T) {
	for _, frequent := range []registry.Attrs{nil, tenantRequest("frequent")} {
		h, rare := managedFilter(t, tenant())
		stage := func() guest.Comparison {
			c, err := h.StageFilter(t.Context(), tenant(), nil, &held{})
			if err != nil {
				t.Fatal(err)
			}
			return c
		}
		for i := range 2000 {
			rec := &registry.Record{Key: registry.Key{Registry: "echo", Name: fmt.Sprint("n", i)}, Instances: []registry.Instance{{ID: "a"}}}
			rec.Seal(1)
			_ = h.Filters()[0].Filter.Filter(frequent, rec, &registry.Selection{All: true}) // a denial is no matter
		}
		before := stage().Requests
		if rare(); stage().Requests != before+1 {
			t.Errorf("beside %v, the rare request is not tried", frequent)
		}
	}
}

func TestSamplingARequestAgainAllocatesNothing(t *testing.T) {
	testkit.WithoutRace(t)
	_, request := managedFilter(t, tenant())
	request()
	request()
	if n := testing.AllocsPerRun(100, request); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestAStageNeedsAWayBack(t *testing.T) {
	h, _ := managedFilter(t, tenant())
	for _, path := range []string{"testdata/none.wasm", "builtin:zone-affinity"} {
		_, err := h.StageFilter(t.Context(), hostile("moody")[0], &guest.Source{Kind: guest.KindFilter, Name: "f", Plugin: path}, nil)
		if err == nil || !strings.Contains(err.Error(), "put the former files back") {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestAnAdapterIsTriedOnWholeRecordsItsListAndItsWatch(t *testing.T) {
	var down, unlisted atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		version, path, _ := strings.Cut(r.URL.Path[1:], "/")
		port := map[bool]int{false: 80, true: 81}[version == "port" && path == "s/s1"]
		metadata := map[bool]string{true: `,"metadata":{"v":"2"}`}[version == "metadata" && path == "s/s1"]
		record := fmt.Sprintf(`{"instances":[{"id":"a","address":"127.0.0.1","port":%d%s}]}`, port, metadata)
		switch {
		case down.Load():
			w.WriteHeader(http.StatusInternalServerError)
		case strings.HasPrefix(path, "s/"):
			fmt.Fprint(w, record)
		case path == "names" && version == "running" && unlisted.Load():
			w.WriteHeader(http.StatusInternalServerError)
		case path == "names" && version == "empty-list":
		case path == "names":
			fmt.Fprint(w, map[bool]string{false: "s0\ns1\n", true: "s0\n"}[version == "short-list"])
		case version == "bare-watch":
			fmt.Fprint(w, "U s0 {\"instances\":[]}\nC 1\n")
		case version == "no-watch":
			w.WriteHeader(http.StatusInternalServerError)
		default:
			fmt.Fprintf(w, "U s0 %s\nC 1\n", record)
		}
	}))
	defer server.Close()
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
	running, err := h.OpenAdapter(options("running"))
	if err != nil {
		t.Fatal(err)
	}
	defer running.Close()
	for version, want := range map[string]string{
		"same":       `{"names":10,"requests":0,"calls":["list","watch"],"differing":0,"losses"`,
		"port":       `"running":"a has endpoints [127.0.0.1:80]","new":"a has endpoints [127.0.0.1:81]"}],"losses"`,
		"metadata":   `"running":"a has metadata []","new":"a has metadata [v=\"2\"]"`,
		"short-list": `"running":"2 names, with s1","new":"1 name"}],"refusal":"in its trial`,
		"bare-watch": `loses 1 of 1 names of the watch that the running one answers: 1 of 1 instances are left out, as in s0`,
		"no-watch":   `fails in a call that works in the running one: watch (`,
	} {
		c, err := h.StageAdapter(t.Context(), options(version), nil, &held{100})
		if got := reportOf(t, c, err); !strings.Contains(got, want) {
			t.Errorf("%s: %s\nwant %s", version, got, want)
		}
	}
	unlisted.Store(true)
	for version, refused := range map[string]bool{"empty-list": true, "same": false} {
		c, err := h.StageAdapter(t.Context(), options(version), nil, &held{100})
		if got := reportOf(t, c, err); strings.Contains(got, `"refusal":`) != refused {
			t.Errorf("%s, while the running version gives no list: %s", version, got)
		}
	}
	down.Store(true)
	c, err := h.StageAdapter(t.Context(), options("same"), nil, &held{100})
	if got := reportOf(t, c, err); !strings.Contains(got, `"unanswered":true`) {
		t.Errorf("while the registry is down: %s", got)
	}
	if s := running.Status(); s.Calls != 0 || s.Generation != 1 {
		t.Errorf("after the stages: %+v", s)
	}
}

func TestADeployOfAnotherPluginIsRefused(t *testing.T) {
	h, _ := managedFilter(t, tenant())
	c, err := h.StageFilter(t.Context(), hostile("scribble")[0], nil, holdsNothing{})
	if got := reportOf(t, c, err); !strings.Contains(got, `"fault":"the new version is of another plugin: its manifest has the name hostile, and that of the running one tenant"`) {
		t.Error(got)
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
	h, request := managedFilter(t, o)
	request()
	before := h.Status()[0]
	if err := h.Switch(tenant()); err != nil {
		t.Fatal(err)
	}
	if s := h.Status()[0]; before.Running.Unfiltered != 1 || s.Running.Unfiltered != 0 || s.Unfiltered != 1 {
		t.Errorf("before the switch: %+v\nafter it: %+v", before, s)
	}
}
