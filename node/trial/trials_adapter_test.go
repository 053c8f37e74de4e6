package trial_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/registry"
)

const twoInstances = `{"instances":[{"id":"a","address":"127.0.0.1"},{"id":"b","address":"127.0.0.2"}]}`

// echoOf starts a registry, and returns the options of its adapter in a version. answer gets that
// version and a path, and returns a body or a status.
func echoOf(t *testing.T, answer func(version, path string) any) func(version string) adapter.Options {
	server := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		version, path, _ := strings.Cut(r.URL.Path[1:], "/")
		switch answered := answer(version, path).(type) {
		case int:
			w.WriteHeader(answered)
		default:
			fmt.Fprint(w, answered)
		}
	}))
	return func(version string) adapter.Options {
		o := adapter.Defaults()
		o.Name, o.Plugin, o.Timeout = "echo", testdata+"adapter/echo.wasm", time.Minute
		o.Allow, o.Config = []string{server.URL}, map[string]any{"url": server.URL + "/" + version}
		return o
	}
}

func TestWhichVersionsOfAnAdapterAreRefused(t *testing.T) {
	var down, moved atomic.Bool
	var asked atomic.Int64
	options := echoOf(t, func(version, path string) any {
		name, isLookup := strings.CutPrefix(path, "s/")
		if isLookup {
			asked.Add(1)
		}
		switch {
		case !isLookup, down.Load(), version == "running" && moved.Load(), version == "unreached", version == "flaky" && name == "s1":
			return http.StatusServiceUnavailable
		case version == "wrong-path", version == "one-less" && name == "s1":
			return http.StatusNotFound
		case version == "empty":
			return `{"instances":[]}`
		case version == "half":
			return `{"instances":[{"id":"a","address":"127.0.0.1"}]}`
		case version == "critical":
			return strings.ReplaceAll(twoInstances, `"id"`, `"health":"critical","id"`)
		case version == "renamed":
			return strings.ReplaceAll(twoInstances, `"id":"`, `"id":"x`)
		case version == "garbled" && name == "s1":
			return `<p>`
		}
		return twoInstances
	})
	n := startHolding(t, nil, options("running"))
	for _, row := range []struct {
		version string
		asked   int64 // at most
		want    string
	}{
		{"running", 0, ""},
		{"good", 20, ""},
		{"one-less", 30, ""},
		{"flaky", 30, ""},
		{"renamed", 40, ""},
		{"garbled", 30, "fails for 1 of 10 names that the running one answers: s1 (output: "},
		{"wrong-path", 60, "names that the running one answers: s0 (not found), s1 (not found), s2 (not found), …"},
		{"half", 60, "loses 10 of 20 instances that the running one answers: 10 of 20 instances are left out, as in s0, s1, s2, …; that is 50%, and the limit is 25%"},
		{"critical", 60, "names that the running one answers: 20 of 20 instances are critical"},
		{"empty", 60, "loses 10 of 10 "},
		{"unreached", 60, "loses 10 of 10 "},
	} {
		asked.Store(0)
		refuses(t, row.version, n.try(nil, options(row.version)), row.want)
		if asked.Load() > row.asked {
			t.Errorf("%s: %d lookups at the registry, want at most %d", row.version, asked.Load(), row.asked)
		}
	}
	moved.Store(true)
	refuses(t, "what the node holds, while the former address is down", n.try(nil, options("half")), "")
	down.Store(true)
	if reports, refusal := n.compare(n.routes, nil, options("good")); refusal != "" || !strings.Contains(reports, `"unanswered":true`) {
		t.Errorf("while the registry is down: %s %s", refusal, reports)
	}
	if s := n.host.Status()[0]; len(s.Failures) != 0 || s.Generation != 1 {
		t.Errorf("status after the trials: %+v", s)
	}
}

// The node holds no name, as a member that is not the owner of a watch.
func TestAnAdapterIsJudgedByItsListAndItsWatch(t *testing.T) {
	options := echoOf(t, func(version, path string) any {
		isLookup, isWatch := strings.HasPrefix(path, "s/"), !strings.HasPrefix(path, "s/") && path != "names"
		port, name := 80, "web"
		switch {
		case version == "lookup" && isLookup, version == "watch" && isWatch:
			port = 0
		case version == "renamed":
			name = "WEB"
		case version == "no-watch" && isWatch:
			return http.StatusInternalServerError
		}
		record := fmt.Sprintf(`{"instances":[{"id":"a","address":"127.0.0.1","port":%d}]}`, port)
		switch {
		case isLookup:
			return record
		case isWatch:
			return fmt.Sprintf("U %s %s\nC 1\n", name, record)
		}
		return name + "\n"
	})
	n := start(t, plugins.HostOptions{}, nil, options("running"))
	for version, want := range map[string]string{
		"same":     "",
		"lookup":   "loses 1 of 1 held and listed names that the running one answers: 1 of 1 instances have no port, as in web",
		"watch":    "loses 1 of 1 names of the watch that the running one answers: 1 of 1 instances have no port, as in web",
		"renamed":  "loses 1 of 1 names of the list that the running one answers: web (not found)",
		"no-watch": "fails in a call that works in the running one: watch (",
	} {
		refuses(t, version, n.try(nil, options(version)), want)
	}
}

// lookupsOnly answers the lookups of the adapter echo, and fails its other calls.
func lookupsOnly(answer func(version, name string) any) func(version, path string) any {
	return func(version, path string) any {
		if name, isLookup := strings.CutPrefix(path, "s/"); isLookup {
			return answer(version, name)
		}
		return http.StatusNotFound
	}
}

func TestAnAdapterIsJudgedByWhatTheSelectorsAndFiltersLeave(t *testing.T) {
	options := echoOf(t, lookupsOnly(func(version, _ string) any {
		fields := `"zone":"eu","tags":["http"],"version":"1","metadata":{"tenant":"shop"},`
		return strings.ReplaceAll(twoInstances, `"id"`, strings.Replace(fields, version, "other", 1)+`"id"`)
	}))
	for _, row := range []struct {
		mistyped string
		selects  registry.Select
		want     string
	}{
		{"none", registry.Select{Zone: "eu", Tags: []string{"http"}}, ""},
		{"eu", registry.Select{Tags: []string{"http"}}, ""},
		{"eu", registry.Select{Zone: "eu"}, "loses 1 of 1 requests with selector zone, header x-tenant"},
		{"http", registry.Select{Tags: []string{"http"}}, "loses 1 of 1 requests with selector tag, header x-tenant"},
		{"eu", registry.Select{LaterTags: []string{"HTTP"}}, ""},
		{"http", registry.Select{LaterTags: []string{"HTTP"}}, "loses 1 of 1 requests with selector tag, header x-tenant"},
		{"1", registry.Select{Version: "1"}, "loses 1 of 1 requests with selector version, header x-tenant"},
		{"shop", registry.Select{}, "registry echo: in its trial"},
	} {
		n := startHolding(t, []filter.Options{tenant()}, options("none"))
		for i := range 10 { // these lose nothing by a selector, and must not outweigh the other
			n.ask(fmt.Sprint("s", i), registry.Select{}, request("shop"))
		}
		n.ask("s1", row.selects, request("shop"))
		next := options(row.mistyped)
		next.Config["edited"] = true
		refuses(t, row, n.try([]filter.Options{tenant()}, next), row.want)
	}
}

func TestEachChangeOfAnAdaptersEntryIsTried(t *testing.T) {
	options := echoOf(t, lookupsOnly(func(version, name string) any {
		if version == "mistyped" || len(name) != 2 {
			return http.StatusNotFound
		}
		return twoInstances
	}))
	n := startHolding(t, nil, options("running"))
	for _, row := range []struct {
		version string
		edit    func(*cache.Registry)
		want    string
	}{
		{"running", func(r *cache.Registry) { r.Services = []string{"s*"} }, ""},
		{"running", func(r *cache.Registry) { r.Services = []string{"z*"} }, "loses 10 of 10 "},
		{"running", func(r *cache.Registry) { r.Ask = "prod-{name}" }, "loses 10 of 10 "},
		{"running", func(r *cache.Registry) { r.Kind = registry.KindAgent }, "loses 10 of 10 "},
		{"running", func(r *cache.Registry) { r.Name = "jobs" }, ""},
		{"mistyped", func(r *cache.Registry) { r.Name = "jobs" }, "registry jobs: in its trial"},
	} {
		r, o := route("echo"), options(row.version)
		row.edit(&r)
		o.Name = r.Name
		_, refusal := n.compare([]cache.Registry{r}, nil, o)
		refuses(t, r, refusal, row.want)
	}
	_, refusal := n.compare(nil, nil)
	refuses(t, "its removal", refusal, "")
}

func TestAChangeInTheRegistryCountsForNeitherSide(t *testing.T) {
	// Each name lacks an instance in the first calls of the new version, and in none of the running one.
	var mu sync.Mutex
	calls := map[string]int{}
	options := echoOf(t, lookupsOnly(func(version, name string) any {
		mu.Lock()
		defer mu.Unlock()
		calls[version+name]++
		unlucky := map[string]int{"once": 1, "twice": 2, "always": 100}[version]
		if version == "one-name" && name == "s1" {
			unlucky = 5
		}
		if calls[version+name] <= unlucky {
			return `{"instances":[{"id":"a","address":"127.0.0.1"}]}`
		}
		return twoInstances
	}))
	n := startHolding(t, nil, options("running"))
	for version, want := range map[string]string{"once": `"differing":0`, "twice": `"differing":0`, "one-name": `"differing":0`, "always": `"lost":10,"of":20`} {
		if got, _ := n.compare(n.routes, nil, options(version)); !strings.Contains(got, want) {
			t.Errorf("%s: %s\nwant %s", version, got, want)
		}
	}
}

func TestTheReportCountsEachFieldThatDiffers(t *testing.T) {
	options := echoOf(t, lookupsOnly(func(version, name string) any {
		health, metadata := "critical", ""
		if version == "new" {
			metadata = `"metadata":{"v":"2"},`
		}
		if version == "new" && name > "s6" {
			health = "passing"
		}
		return fmt.Sprintf(`{"instances":[{%s"id":"a","address":"127.0.0.1"},{"id":"b","address":"127.0.0.2","health":%q}]}`, metadata, health)
	}))
	n := startHolding(t, nil, options("running"))
	got, _ := n.compare(n.routes, nil, options("new"))
	for _, want := range []string{
		`{"field":"metadata","changed":10,"of":10,`,
		`{"field":"health","changed":3,"of":10,"example":"s7: b has health critical, and then b has health passing"}`,
		`"running":"a has metadata []; b has health critical"`,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%s\nwant %s", got, want)
		}
	}
}

func TestARefusedAdapterDoesNotRunAfterARestart(t *testing.T) {
	o := echoOf(t, lookupsOnly(func(string, string) any { return twoInstances }))("running")
	module, err := os.ReadFile(o.Plugin)
	if err != nil {
		t.Fatal(err)
	}
	o.Plugin, o.Manifest = filepath.Join(t.TempDir(), "echo.wasm"), testdata+"adapter/echo.yaml"
	testkit.WriteFile(t, o.Plugin, string(module))
	with := plugins.HostOptions{Dir: filepath.Join(t.TempDir(), "cache")}
	for _, why := range []string{"", "an earlier reload has refused this version"} {
		n := start(t, with, nil, o).hold()
		refuses(t, "the status", n.host.Status()[0].Error, why)
		testkit.WriteFile(t, o.Plugin, strings.ReplaceAll(string(module), "/s/", "/x/"))
		refuses(t, "another path", n.try(nil, o), "loses 10 of 10 ")
		n.close()
	}
}

func TestARefusalOfSettingsSaysThatARestartAppliesThem(t *testing.T) {
	options := echoOf(t, lookupsOnly(func(version, _ string) any {
		return map[string]any{"running": twoInstances, "wrong": http.StatusNotFound}[version]
	}))
	n := startHolding(t, hostile("scribble"), options("running"))
	const warning = "a restart applies them"
	refuses(t, "settings", n.try(hostile("scribble"), options("wrong")), warning)
	if got := n.try(hostile("trap-unreachable")); !strings.HasPrefix(got, "filter f: ") || strings.Contains(got, warning) {
		t.Errorf("the refusal of a module: %q", got)
	}
}

func TestATrialTellsWhatAnAdapterLosesAndWhy(t *testing.T) {
	options := echoOf(t, lookupsOnly(func(version, name string) any {
		switch {
		case version == "portless" && name == "s1":
			return `{"instances":[{"address":"127.0.0.1"}]}`
		case version == "healthy":
			return `{"instances":[{"address":"127.0.0.1","port":80,"health":"healthy"}]}`
		}
		return `{"instances":[{"address":"127.0.0.1","port":80}]}`
	}))
	n := startHolding(t, nil, options("running"))
	if got := n.try(nil, options("healthy")); strings.Count(got, `"healthy"`) != 1 {
		t.Errorf("the refusal is %s", got)
	}
	if log, err := n.host.Log("echo", 0); err != nil || !strings.Contains(fmt.Sprint(log.Lines), "fails for 10 of 10 names") {
		t.Errorf("the log is %v, %v", log, err)
	}

	const loses = "the new version loses 1 of 10 names (10%): 1 of 10 instances have no port, as in s1"
	got, refusal := n.compare(n.routes, nil, options("portless"))
	refuses(t, "a small loss", refusal, "")
	for _, want := range []string{`"warnings":["` + loses, `"new":"1 of 1 instances have no port"`, "port is missing"} {
		if !strings.Contains(got, want) {
			t.Errorf("want %s in %s", want, got)
		}
	}
	was := n.host.Status()[0].Warning
	next := n.open(options("portless"))[0].Source.(*adapter.Adapter)
	defer next.Close()
	if is := next.Status().Warning; was != "" || !strings.HasPrefix(is, loses) {
		t.Errorf("the former version warns %q, and the new one %q", was, is)
	}
}

func TestANameThatFailsInSeveralWaysCountsOnce(t *testing.T) {
	options := echoOf(t, lookupsOnly(func(version, _ string) any {
		if version == "garbled" {
			return "{"
		}
		return `{"instances":[{"address":"127.0.0.1","port":80}]}`
	}))
	filters := keeping(t, 1, "")
	n := startHolding(t, filters, options("running"))
	n.ask("s1", registry.DefaultSelect, request(""))
	refuses(t, "an adapter below a filter", n.try(filters, options("garbled")), "fails for 10 of 10 names")
}
