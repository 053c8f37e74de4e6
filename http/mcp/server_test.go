package mcp_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestAServerIsFoundByEachSpellingOfItsPath(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("a")
	server(t, f, "io.x/srv", "1.0.0", "1.0.0+b", "1.1.0", "2.0.0/deleted")
	server(t, f, "weather", "1.0.0")
	server(t, f, "io.x/gone", "1.0.0/deleted")
	n := start(t, nil, f)
	for path, want := range map[string]string{
		"io.x%2Fsrv/versions/latest":                         "1.1.0",
		"io.x/srv/versions/latest":                           "1.1.0",
		"io.x%252Fsrv/versions/latest":                       "1.1.0",
		"io.x%2Fsrv/versions/latest/":                        "1.1.0",
		"io.x%2Fsrv/versions/1.0.0":                          "1.0.0",
		"io.x%2Fsrv/versions/1.0.0%2Bb":                      "1.0.0+b",
		"io.x%2Fsrv/versions/1.0.0+b":                        "1.0.0+b",
		"io.x%2Fsrv/versions/2.0.0?include_deleted=true":     "2.0.0",
		"io.x%2Fgone/versions/latest?include_deleted=1":      "1.0.0",
		"weather/versions/latest?unknown=1&include_deleted=": "1.0.0",
	} {
		for _, prefix := range []string{"/v0.1/servers/", "/v0/servers/"} {
			r := n.get(t, prefix+path)
			if r.status != 200 || !strings.Contains(r.body, `"version": "`+want+`"`) {
				t.Errorf("%s%s: %d %s, want version %s", prefix, path, r.status, r.body, want)
			}
		}
	}
	for path, want := range map[string]int{
		"io.x%2Fsrv/versions/2.0.0": 404, "io.x%2Fsrv/versions/3": 404, "io.x%2Fgone/versions/latest": 404, "io.x%2Fgone/versions": 404,
		"io.x%2Fnone/versions/latest": 404, "io.x%2Fsrv": 404, "versions": 404, "a%2F%2Fb/versions/latest": 404, "100%25/versions/latest": 404, "io.x%2Fsrv/versions/100%25": 404,
		"../versions/latest": 404,
		"io.x%2Fsrv/versions/latest?include_deleted=maybe": 422,
	} {
		if r := n.get(t, "/v0.1/servers/"+path); r.status != want || !strings.Contains(r.body, `"detail":`) || r.header.Get("Content-Type") != "application/problem+json" {
			t.Errorf("%s: %d %s, want %d and a detail", path, r.status, r.body, want)
		}
	}
}

func TestAFreshEntryIsTheRegistrysOwn(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("a")
	server(t, f, "io.x/srv", "1.0.0", "1.1.0")
	n := start(t, nil, f)
	latest, old := entry("io.x/srv", "1.1.0", "active", 2, true), entry("io.x/srv", "1.0.0", "active", 1, false)
	r := n.get(t, "/v0.1/servers/io.x%2Fsrv/versions/latest")
	if r.body != latest || r.header.Get("Age") != "0" || r.header.Get("Content-Type") != "application/json" || r.header.Get("Access-Control-Allow-Origin") != "" {
		t.Errorf("latest: %v %s, want %s", r.header, r.body, latest)
	}
	if again := n.get(t, "/v0.1/servers/io.x%2Fsrv/versions/latest", "If-None-Match: "+r.header.Get("ETag")); again.status != 304 {
		t.Errorf("with the ETag: %d", again.status)
	}
	if r = n.get(t, "/v0.1/servers/io.x%2Fsrv/versions"); r.body != `{"servers":[`+latest+","+old+`],"metadata":{"count":2}}` {
		t.Errorf("versions: %s", r.body)
	}
	if r = n.get(t, "/v0.1/servers"); r.body != `{"servers":[`+old+","+latest+`],"metadata":{"count":2}}` {
		t.Errorf("list: %s", r.body)
	}
}

func TestAnOutageLeavesStaleEntriesThatSayIt(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("a")
	f.Caps.Watch, f.Caps.WatchList = false, false
	server(t, f, "io.x/srv", "1.0.0")
	n := start(t, func(o *cache.Options, _ *http.Options, _ *http.Deps) { o.TTL, o.Verify = time.Millisecond, 0 }, f)
	f.SetError(errors.New("connection refused"))
	fresh := entry("io.x/srv", "1.0.0", "active", 1, true)
	for _, path := range []string{"/v0.1/servers/io.x%2Fsrv/versions/latest", "/v0.1/servers/io.x%2Fsrv/versions", "/v0.1/servers", "/v0.1/servers?search=srv"} {
		var r reply
		testkit.Until(t, path+" is stale", func() bool {
			r = n.get(t, path, "Cache-Control: no-cache")
			return strings.Contains(r.body, `"_meta": {"io.github.edgecache/cache":{"stale":true,"confirmedAt":"20`)
		})
		if r.status != 200 || r.header.Get("Age") == "" {
			t.Errorf("%s: %d %v", path, r.status, r.header)
		}
		before, after, _ := strings.Cut(r.body, `"io.github.edgecache/cache":`)
		if _, rest, _ := strings.Cut(after, `},`); !strings.Contains(before+rest, fresh) {
			t.Errorf("%s: without the note, the entry is not as it was: %s", path, r.body)
		}
	}
}

// A client that gets any status but 200 and 404 blocks every server.
func TestAServerThatCannotBeHadCostsItselfAlone(t *testing.T) {
	t.Parallel()
	f, other := registrytest.NewFake("a"), registrytest.NewFake("b")
	server(t, f, "io.x/srv", "1.0.0")
	other.Caps.List, other.Caps.Watch, other.Caps.WatchList = false, false, false
	other.SetError(errors.New("connection refused"))
	n := start(t, nil, f, other)
	r := n.get(t, "/v0.1/servers/io.x%2Fnone/versions/latest")
	if r.status != 404 || r.header.Get("Retry-After") == "" || !strings.Contains(r.body, "connection refused") && !strings.Contains(r.body, "registry failed") {
		t.Errorf("a server that only the registry that is down may have: %d %v %s", r.status, r.header, r.body)
	}
	if r = n.get(t, "/v0.1/servers"); r.status != 200 || !strings.Contains(r.header.Get("Cache-Status"), "partial") || !strings.Contains(r.body, "io.x/srv") {
		t.Errorf("the list of the other registry: %d %v %s", r.status, r.header, r.body)
	}
}

func TestANodeThatHoldsNothingSaysWhenToAskAgain(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("a")
	f.SetError(errors.New("connection refused"))
	n := start(t, func(o *cache.Options, _ *http.Options, _ *http.Deps) { o.ReadyAfter = time.Millisecond }, f)
	for _, path := range []string{"/v0.1/servers", "/v0.1/servers/io.x%2Fsrv/versions/latest"} {
		if r := n.get(t, path); r.status != 503 || r.header.Get("Retry-After") == "" {
			t.Errorf("%s: %d %v %s", path, r.status, r.header, r.body)
		}
	}
	if r := n.get(t, "/v0.1/health"); r.status != 200 || r.body != `{"status":"ok"}` {
		t.Errorf("health: %d %s", r.status, r.body)
	}
}

func TestAFilterHidesServers(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("a")
	for _, name := range []string{"io.x/a", "io.x/b", "io.x/c", "io.x/d"} {
		server(t, f, name, "1.0.0")
	}
	gate := registry.FilterFunc(func(_ registry.Attrs, rec *registry.Record, _ *registry.Selection) error {
		switch rec.Key.Name {
		case "io.x/a", "io.x/c":
			return &registry.Deny{Filter: "gate", Status: 451, Reason: "not on the list"}
		case "io.x/d":
			return errors.New("out of fuel")
		}
		return nil
	})
	n := start(t, func(_ *cache.Options, _ *http.Options, d *http.Deps) {
		d.Answerer.Filters = func() []registry.NamedFilter {
			return []registry.NamedFilter{{Name: "gate", Filter: gate, FailClosed: true}}
		}
	}, f)
	for name, want := range map[string]int{"a": 404, "b": 200, "d": 404} {
		if r := n.get(t, "/v0.1/servers/io.x%2F"+name+"/versions/latest"); r.status != want || want == 404 && name == "a" && !strings.Contains(r.body, "not on the list") {
			t.Errorf("%s: %d %s, want %d", name, r.status, r.body, want)
		}
	}
	if rows, next := n.rows(t, "/v0.1/servers?limit=1"); rows != "io.x/b@1.0.0" || next != "" {
		t.Errorf("the list has %s and the cursor %q", rows, next)
	}
}

func TestTheFaceTellsItsVersion(t *testing.T) {
	t.Parallel()
	n := start(t, nil, registrytest.NewFake("a"))
	if r := n.get(t, "/v0.1/version"); !strings.HasPrefix(r.body, `{"version":"1.2.3","git_commit":`) {
		t.Errorf("version: %s", r.body)
	}
	if r := n.get(t, "/v0.1/ping"); r.body != `{"pong":true}` {
		t.Errorf("ping: %s", r.body)
	}
	if rows, _ := n.rows(t, "/v0.1/servers"); rows != "" {
		t.Errorf("an empty registry has %s", rows)
	}
}
