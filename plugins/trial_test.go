package plugins_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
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

// held has the services s0 to s9, of which s3 has three instances and the others two.
type held struct {
	turns int // how many calls the rate still allows
}

func (*held) Sample(_ int, wanted func(registry.Key) bool) (records []*registry.Record) {
	at := func(id, address string) registry.Instance {
		return registry.Instance{ID: id, Weight: 100, Endpoints: []registry.Endpoint{{Address: address}}}
	}
	for n := range 10 {
		rec := &registry.Record{Key: registry.Key{Registry: "echo", Name: fmt.Sprint("s", n)}, Instances: []registry.Instance{at("a", "127.0.0.1"), at("b", "127.0.0.2")}}
		if n == 3 {
			rec.Instances = append(rec.Instances, at("c", "127.0.0.3"))
		}
		if rec.Seal(1); wanted(rec.Key) {
			records = append(records, rec)
		}
	}
	return records
}

func (h *held) AwaitTurn(ctx context.Context, _ string) (context.Context, bool) {
	h.turns--
	return ctx, h.turns >= 0
}

func hostile(module string) []filter.Options {
	o := filter.Defaults()
	o.Name, o.OnFailure, o.May = "f", "closed", []guest.May{"drop", "reorder", "deny"}
	o.Plugin, o.Manifest = "testdata/hostile/"+module+".wasm", "testdata/hostile/hostile.yaml"
	return []filter.Options{o}
}

// try returns the text of the refusal, or "".
func try(t *testing.T, h *plugins.Host, filters []filter.Options, adapters []adapter.Options, turns int) string {
	t.Helper()
	plan, err := h.Prepare(filters)
	if err != nil {
		t.Fatal(err)
	}
	defer plan.Abandon()
	if err := plan.Try(t.Context(), adapters, &held{turns}); err != nil {
		return err.Error()
	}
	return ""
}

func TestWhichVersionsOfAFilterAreRefused(t *testing.T) {
	for _, row := range []struct {
		name, running, next string
		change              func(*filter.Options)
		want                string
	}{
		{"one name fails", "scribble", "moody", nil, "fails for 1 of 10 names that the running one answers: s3 (trap: unreachable"},
		{"the name is not filtered", "scribble", "moody", func(o *filter.Options) { o.Services = []string{"s1"} }, ""},
		{"it never ends", "scribble", "loop", func(o *filter.Options) {
			o.Manifest = testkit.Files(t, "m.yaml", "{name: hostile, kind: filter, abi: '1.0', limits: {memory_pages: 256}}")
		}, "fails for 1 of 1 names that the running one answers: s0 (deadline: "},
		{"it failed before", "trap-divide", "moody", nil, ""},
		{"other instances", "moody", "scribble", nil, ""},
		{"garbage of earlier calls", "scribble", "garbage", func(o *filter.Options) {
			o.Manifest, o.May = "testdata/hostile/rewrite.yaml", []guest.May{guest.MayDrop, guest.MayRewrite}
		}, ""},
		{"all are denied", "moody", "verdict-deny", nil, "loses 9 of 9 names that the running one answers: s0 (denied with 403), s1"},
		{"all are denied, and the settings differ", "moody", "verdict-deny", func(o *filter.Options) { o.Config = map[string]any{"allow": ""} }, "loses 9 of 9"},
	} {
		t.Run(row.name, func(t *testing.T) {
			h, err := plugins.NewHost(hostile(row.running), plugins.HostOptions{})
			if err != nil {
				t.Fatal(err)
			}
			defer h.Close()
			next := hostile(row.next)
			if row.change != nil {
				row.change(&next[0])
			}
			got := try(t, h, next, nil, 0)
			if (got == "") != (row.want == "") || !strings.Contains(got, row.want) {
				t.Errorf("refusal %q, want %q", got, row.want)
			}
			if s := h.Status()[0]; s.Calls != 0 || len(s.Failures) != 0 || s.State != registry.PluginOK || !strings.Contains(s.Error, row.want) {
				t.Errorf("status after the trial: %+v", s)
			}
		})
	}
}

func TestTheTrialOfAFilterComparesWeights(t *testing.T) {
	testkit.WithoutRace(t) // it compiles the engine of scripts
	script := func(changes string) []filter.Options {
		o := filter.Defaults()
		o.Name, o.MinKeep = "f", 0
		o.Plugin = testkit.Files(t, "f.js", "/* edgecache {name: f, kind: filter, abi: '1.7'} */\n"+
			"export const filter = (all) => all.map((one) => ({...one, "+changes+"}));")
		return []filter.Options{o}
	}
	h, err := plugins.NewHost(script("weight: 1"), plugins.HostOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	if got := try(t, h, script("weight: 2, priority: 1"), nil, 0); got != "" {
		t.Errorf("other weights are refused: %s", got)
	}
	const want = "loses 10 of 10 names that the running one answers: 21 of 21 instances have the weight 0, as in s0, s1"
	if got := try(t, h, script("weight: 0, priority: 1"), nil, 0); !strings.Contains(got, want) {
		t.Errorf("refusal %q, want %q", got, want)
	}
}

func TestTheTrialOfAFilterSaysWhyItFailsAndQuotesNoRequest(t *testing.T) {
	testkit.WithoutRace(t) // it compiles the engine of scripts
	script := func(first string) []filter.Options {
		o := filter.Defaults()
		o.Name = "f"
		o.Plugin = testkit.Files(t, "f.js", "/* edgecache {name: f, kind: filter, needs: {headers: [x-tenant]}} */\n"+
			"export function filter(all, {headers: {'x-tenant': tenant}}) {\n"+first+"\nreturn all }")
		return []filter.Options{o}
	}
	h, err := plugins.NewHost(script(""), plugins.HostOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	rec := (&held{}).Sample(1, func(k registry.Key) bool { return k.Name == "s1" })[0]
	if err := h.Filters()[0].Filter.Filter(listedRequest{"hunter2"}, rec, &registry.Selection{All: true}); err != nil {
		t.Fatal(err)
	}
	for first, want := range map[string]string{
		`if (tenant) all.none.ring;`:                                            "TypeError: cannot read property 'ring' of undefined",
		`if (tenant) throw new Error(tenant);`:                                  "Error: trial",
		`if (tenant?.length > 5) null[tenant];`:                                 "TypeError; its message may quote the request",
		`if (tenant?.length > 5) null[tenant]; else if (tenant) all.none.ring;`: "TypeError; its message may quote the request",
	} {
		got := try(t, h, script(first), nil, 0)
		if !strings.Contains(got, "s1 (guest: f.js:3:") || !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: refusal %q, want %q", first, got, want)
		}
	}
}

// keeping returns a filter whose module keeps the instances of a mask, whatever the request.
func keeping(t *testing.T, mask uint64, needs string) []filter.Options {
	t.Helper()
	sized := func(b ...byte) []byte { return append([]byte{byte(len(b))}, b...) }
	exports := append(sized([]byte("memory")...), 2, 0)
	for i, name := range strings.Fields("edgecache_abi_v1 ec_abi ec_init ec_arena ec_filter") {
		exports = append(append(exports, sized([]byte(name)...)...), 0, byte(i))
	}
	var code []byte
	verdict := []byte{0x42, 0x81, 0x80, 0x80, 0x80, 0x80 | byte(mask<<4), 0} // i64.const mask<<32 | MASK32
	for _, body := range [][]byte{nil, {0x41, 0x80, 0x80, 4}, {0x41, 0}, {0x41, 0x80, 8}, verdict} {
		code = append(code, sized(slices.Concat([]byte{0}, body, []byte{0x0b})...)...)
	}
	section := func(id, count byte, items []byte) []byte {
		return append([]byte{id}, sized(append([]byte{count}, items...)...)...)
	}
	module := slices.Concat([]byte("\x00asm\x01\x00\x00\x00"), section(1, 4, []byte("\x60\x00\x00\x60\x00\x01\x7f\x60\x01\x7f\x01\x7f\x60\x01\x7f\x01\x7e")),
		section(3, 5, []byte{0, 1, 1, 2, 3}), section(5, 1, []byte{0, 2}), section(7, 6, exports), section(10, 5, code))
	list := hostile("")
	list[0].Plugin, list[0].Manifest, list[0].MinKeep = filepath.Join(t.TempDir(), "lane.wasm"), "", 0
	testkit.WriteFile(t, list[0].Plugin, string(guest.WithManifest(module, []byte("{name: lane, kind: filter, abi: '1.0', may: [drop], needs: {"+needs+"}}"))))
	return list
}

// A listedRequest has the header x-tenant, and says so.
type listedRequest struct{ tenantRequest }

func (listedRequest) HeaderNames() []string { return []string{"x-tenant"} }

func TestAFilterIsJudgedByTheRequestsThatClientsSend(t *testing.T) {
	const header = "headers: [x-tenant]"
	plain, ofTenant := []registry.Attrs{nil}, []registry.Attrs{listedRequest{"a"}}
	fallsBack := func(list []filter.Options) []filter.Options {
		list[0].MinKeep = 1
		return list
	}
	prefers := func(list []filter.Options) []filter.Options {
		list[0].OnFailure, list[0].May = "open", []guest.May{guest.MayDrop}
		return fallsBack(list)
	}
	wide := keeping(t, 0, "")
	narrow := slices.Clone(wide)
	narrow[0].Services = []string{"s1"}
	denies := hostile("verdict-deny")
	denies[0].Manifest = testkit.Files(t, "m.yaml", "{name: lane, kind: filter, abi: '1.0', may: [deny], limits: {memory_pages: 256}, needs: {"+header+"}}")
	lenient, strict := tenant(), tenant()
	lenient.Config = map[string]any{"missing": "public"}
	for _, row := range []struct {
		name          string
		running, next []filter.Options
		sent          []registry.Attrs
		kind          registry.Kind
		want          string
	}{
		{"plain requests are emptied", keeping(t, 7, header), keeping(t, 0, header), plain, "", "loses 1 of 1 plain requests that the running one answers: 2 of 2 instances are left out, as in s1"},
		{"min_keep would give them all", fallsBack(keeping(t, 1, header)), fallsBack(keeping(t, 0, header)), plain, "", "s1 (no instance, so min_keep leaves all)"},
		{"requests with the header are emptied", keeping(t, 7, header), keeping(t, 0, header), ofTenant, "", "loses 1 of 1 requests"},
		{"a header that nobody sends is demanded", keeping(t, 7, ""), []filter.Options{strict}, plain, "", "loses 1 of 1 plain requests"},
		{"a header that all send is demanded", keeping(t, 7, ""), []filter.Options{strict}, ofTenant, "", ""},
		{"nobody has asked", keeping(t, 7, header), []filter.Options{strict}, nil, "", ""},
		{"nobody has asked, and any request is emptied", keeping(t, 7, header), keeping(t, 0, header), nil, "", "loses 10 of 10 names"},
		{"instances are dropped", keeping(t, 7, header), keeping(t, 1, header), plain, "", ""},
		{"min_keep gives them all, which are no secret", prefers(keeping(t, 1, header)), prefers(keeping(t, 0, header)), plain, "", ""},
		{"new settings deny them", []filter.Options{lenient}, []filter.Options{strict}, plain, "", "loses 1 of 1 plain requests"},
		{"a filter that empties all is added", nil, keeping(t, 0, ""), nil, "", "loses 10 of 10 names"},
		{"a filter that drops some is added", nil, keeping(t, 1, ""), nil, "", ""},
		{"a filter that denies is added", nil, hostile("verdict-deny"), nil, "", ""},
		{"a filter that demands a header is added", nil, keeping(t, 0, header), nil, "", ""},
		{"a filter that empties gets more names", narrow, wide, nil, "", "loses 9 of 10 names"},
		{"it is added to hide one name", nil, narrow, nil, "", ""},
		{"it gets fewer names", wide, narrow, nil, "", ""},
		{"requests to a mirror are denied", keeping(t, 7, header), denies, plain, registry.KindResponse, "/a/path (denied with 403)"},
	} {
		t.Run(row.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h, err := plugins.NewHost(row.running, plugins.HostOptions{})
				if err != nil {
					t.Fatal(err)
				}
				defer h.Close()
				rec := (&held{}).Sample(1, func(k registry.Key) bool { return k.Name == "s1" })[0]
				if row.kind != "" {
					rec = &registry.Record{Key: registry.Key{Registry: "mirror", Name: "/a/path"}, Kind: row.kind}
					rec.Seal(1)
				}
				for _, attrs := range row.sent {
					_ = h.Filters()[0].Filter.Filter(attrs, rec, &registry.Selection{All: true}) // the verdict is no matter
				}
				if got := try(t, h, row.next, nil, 0); (got == "") != (row.want == "") || !strings.Contains(got, row.want) {
					t.Errorf("refusal %q, want %q", got, row.want)
				}
			})
		})
	}
}

func TestARefusedVersionDoesNotRunAfterARestart(t *testing.T) {
	with := plugins.HostOptions{Dir: filepath.Join(t.TempDir(), "cache")}
	good, bad := keeping(t, 7, ""), keeping(t, 0, "")
	hashOf := func(list []filter.Options) string {
		m, err := guest.Load(list[0].Plugin, "", "")
		if err != nil {
			t.Fatal(err)
		}
		return m.SHA256
	}
	bad[0].SHA256 = hashOf(bad)
	start := func(list, runs []filter.Options, why string) *plugins.Host {
		t.Helper()
		h, err := plugins.NewHost(list, with)
		if err != nil {
			t.Fatal(err)
		}
		h.Prune()
		if s := h.Status()[0]; s.SHA256 != hashOf(runs) || (s.Error == "") != (why == "") || !strings.Contains(s.Error, why) {
			t.Fatalf("%+v, want %q", s, why)
		}
		if degraded := h.Degraded(); (degraded == nil) != (why == "") {
			t.Errorf("degraded: %q, after %q", degraded, why)
		}
		return h
	}
	refuse := func() {
		h := start(good, good, "")
		defer h.Close()
		try(t, h, bad, nil, 0)
	}
	const why = "an earlier reload has refused this version: in its trial"
	refuse()
	start(bad, good, why).Close()
	h := start(bad, good, why)
	plan, err := h.PrepareReload("f")
	if err != nil {
		t.Fatal(err)
	}
	if err := plan.Try(t.Context(), nil, holdsNothing{}); err == nil {
		t.Error("a trial without names has lifted the refusal")
	}
	plan.Abandon()
	if err := h.Reload("f"); err != nil {
		t.Fatal(err)
	}
	h.Close()
	start(bad, bad, "").Close()
	refuse()
	bad[0].Config = map[string]any{"other": true}
	start(bad, bad, "").Close()
}

func TestARefusedAdapterDoesNotRunAfterARestart(t *testing.T) {
	server := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/s/") {
			w.WriteHeader(http.StatusNotFound)
		}
		fmt.Fprint(w, `{"instances":[{"id":"a","address":"127.0.0.1"}]}`)
	}))
	o, with := adapter.Defaults(), plugins.HostOptions{Dir: filepath.Join(t.TempDir(), "cache")}
	o.Name, o.Plugin, o.Manifest = "echo", filepath.Join(t.TempDir(), "echo.wasm"), "testdata/adapter/echo.yaml"
	o.Allow, o.Config = []string{server.URL}, map[string]any{"url": server.URL}
	module, err := os.ReadFile("testdata/adapter/echo.wasm")
	if err != nil {
		t.Fatal(err)
	}
	testkit.WriteFile(t, o.Plugin, string(module))
	for _, why := range []string{"", "an earlier reload has refused this version"} {
		h, err := plugins.NewHost(nil, with)
		if err != nil {
			t.Fatal(err)
		}
		a, err := h.OpenAdapter(o)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := a.Lookup(t.Context(), "s0", nil); err != nil || !strings.Contains(a.Status().Error, why) {
			t.Errorf("%v, %+v; want %q", err, a.Status(), why)
		}
		if degraded := h.Degraded(); (degraded == nil) != (why == "") {
			t.Errorf("degraded: %q, after %q", degraded, why)
		}
		testkit.WriteFile(t, o.Plugin, strings.ReplaceAll(string(module), "/s/", "/x/"))
		try(t, h, nil, []adapter.Options{o}, 100)
		_ = a.Close() // it never returns an error
		h.Close()
	}
}

func TestARefusalOfSettingsSaysThatARestartAppliesThem(t *testing.T) {
	server := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/s/") {
			w.WriteHeader(http.StatusNotFound)
		}
		fmt.Fprint(w, `{"instances":[{"id":"a","address":"127.0.0.1"}]}`)
	}))
	o := adapter.Defaults()
	o.Name, o.Plugin, o.Manifest = "echo", "testdata/adapter/echo.wasm", "testdata/adapter/echo.yaml"
	o.Allow, o.Config = []string{server.URL}, map[string]any{"url": server.URL}
	h, err := plugins.NewHost(hostile("scribble"), plugins.HostOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	a, err := h.OpenAdapter(o)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	const warning = "a restart applies them"
	o.Config = map[string]any{"url": server.URL + "/wrong"}
	if got := try(t, h, hostile("scribble"), []adapter.Options{o}, 100); !strings.Contains(got, warning) {
		t.Errorf("the refusal of settings: %q", got)
	}
	if got := try(t, h, hostile("moody"), nil, 0); got == "" || strings.Contains(got, warning) {
		t.Errorf("the refusal of a module: %q", got)
	}
}

type holdsNothing struct{ guest.Held }

func (holdsNothing) Sample(int, func(registry.Key) bool) []*registry.Record { return nil }

func TestWhichVersionsOfAnAdapterAreRefused(t *testing.T) {
	var down, moved atomic.Bool
	var asked atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		version, name, isLookup := strings.Cut(r.URL.Path[1:], "/s/")
		if isLookup {
			asked.Add(1)
		}
		switch {
		case !isLookup, down.Load(), version == "running" && moved.Load(), version == "unreached", version == "flaky" && name == "s1":
			w.WriteHeader(http.StatusServiceUnavailable)
		case version == "wrong-path", version == "one-less" && name == "s1":
			http.NotFound(w, r)
		case version == "empty":
			fmt.Fprint(w, `{"instances":[]}`)
		case version == "half":
			fmt.Fprint(w, `{"instances":[{"id":"a","address":"127.0.0.1"}]}`)
		case version == "critical":
			fmt.Fprint(w, `{"instances":[{"id":"a","address":"127.0.0.1","health":"critical"},{"id":"b","address":"127.0.0.2","health":"critical"}]}`)
		case version == "unreadable":
			fmt.Fprint(w, `{"instances":[{"id":"a","address":"127.0.0.1"},{"id":"b","address":"127.0.0.2:80"}]}`)
		case version == "renamed":
			fmt.Fprint(w, `{"instances":[{"id":"x","address":"127.0.0.1"},{"id":"y","address":"127.0.0.2"}]}`)
		case version == "garbled" && name == "s1":
			fmt.Fprint(w, `<p>`)
		default:
			fmt.Fprint(w, `{"instances":[{"id":"a","address":"127.0.0.1"},{"id":"b","address":"127.0.0.2"}]}`)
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
	for _, row := range []struct {
		version      string
		down         bool
		turns, asked int
		want         string
	}{
		{"running", false, 100, 0, ""},
		{"good", false, 100, 11, ""}, // only s3 has changed, so that the running version is asked
		{"one-less", false, 100, 13, ""},
		{"flaky", false, 100, 13, ""},
		{"garbled", false, 100, 13, "fails for 1 of 10 names that the running one answers: s1 (output: "},
		{"wrong-path", false, 100, 30, "loses 10 of 10 names that the running one answers: s0 (not found), s1 (not found), s2 (not found), …"},
		{"wrong-path", false, 7, 7, "loses 2 of 2 names"},
		{"half", false, 100, 30, "loses 10 of 20 instances that the running one answers: 10 of 20 instances are left out, as in s0, s1, s2, …; that is 50%, and the limit is 25%"},
		{"critical", false, 100, 30, "loses 10 of 10 names that the running one answers: 20 of 20 instances are critical"},
		{"unreadable", false, 100, 30, `10 of 20 instances cannot be read (address "127.0.0.2:80": `},
		{"renamed", false, 100, 20, ""},
		{"empty", false, 100, 30, "loses 10 of 10 names"},
		{"unreached", false, 100, 30, "loses 10 of 10 names"},
		{"good", true, 100, 4, ""},
	} {
		down.Store(row.down)
		asked.Store(0)
		got := try(t, h, nil, []adapter.Options{options(row.version)}, row.turns)
		if (got == "") != (row.want == "") || !strings.Contains(got, row.want) || asked.Load() != int64(row.asked) {
			t.Errorf("%+v: refusal %q after %d requests", row, got, asked.Load())
		}
	}
	down.Store(false)
	moved.Store(true)
	for version, refused := range map[string]bool{"renamed": false, "wrong-path": true} {
		if got := try(t, h, nil, []adapter.Options{options(version)}, 100); (got != "") != refused {
			t.Errorf("%s, while the former address is down: %q", version, got)
		}
	}
	if s := running.Status(); len(s.Failures) != 0 || s.Generation != 1 {
		t.Errorf("status after the trials: %+v", s)
	}
}

// The node holds no name, as a member that is not the owner of a watch.
func TestAnAdaptersSettingsAreJudgedByNamesThatNobodyHasAskedFor(t *testing.T) {
	var polls atomic.Int64
	server := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		version, path, _ := strings.Cut(r.URL.Path[1:], "/")
		isLookup, isWatch := strings.HasPrefix(path, "s/"), !strings.HasPrefix(path, "s/") && path != "names"
		port, name := 80, "web"
		switch {
		case version == "lookup" && isLookup, version == "watch" && isWatch:
			port = 0
		case version == "renamed":
			name = "WEB"
		case isWatch && polls.Add(-1) < 0: // the registry itself loses the port
			port = 0
		}
		record := fmt.Sprintf(`{"instances":[{"id":"a","address":"127.0.0.1","port":%d}]}`, port)
		switch {
		case isLookup:
			fmt.Fprint(w, record)
		case isWatch:
			fmt.Fprintf(w, "U %s %s\nC 1\n", name, record)
		default:
			fmt.Fprintln(w, name)
		}
	}))
	options := func(version string) adapter.Options {
		o := adapter.Defaults()
		o.Name, o.Plugin, o.Allow, o.Config = "other", "testdata/adapter/echo.wasm", []string{server.URL}, map[string]any{"url": server.URL + "/" + version}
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
	for _, row := range []struct {
		version string
		polls   int64 // until the registry changes
		want    string
	}{
		{"same", 100, ""},
		{"same", 1, ""},
		{"lookup", 100, "loses 1 of 1 held and listed names that the running one answers: 1 of 1 instances have no port, as in web"},
		{"watch", 100, "loses 1 of 1 names of the watch that the running one answers: 1 of 1 instances have no port, as in web"},
		{"renamed", 100, "loses 1 of 1 names of the list that the running one answers: web (not found)"},
	} {
		polls.Store(row.polls)
		if got := try(t, h, nil, []adapter.Options{options(row.version)}, 100); (got == "") != (row.want == "") || !strings.Contains(got, row.want) {
			t.Errorf("%+v: refusal %q", row, got)
		}
	}
}
