package http_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	nethttp "net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// putTools stores an MCP server with these tools, given as JSON.
func putTools(f *registrytest.Fake, name, list string) {
	f.PutRecord(&registry.Record{Key: registry.Key{Name: name}, Wishes: registry.NoWishes,
		Document: []byte(`{"server":{"name":"` + name + `","version":"1.0"},"tools":` + list + `}`)})
}

// serveTools starts a server over a cache with MCP servers and their tools.
func serveTools(t testing.TB, servers, tools registry.Source, filters ...registry.NamedFilter) (*cache.Cache, *http.Server) {
	t.Helper()
	o := cache.Defaults()
	o.Registries = []cache.Registry{
		{Name: "mcp", Kind: registry.KindMCP, Source: servers}, {Name: "tools", Kind: registry.KindTools, Source: tools, WarmAll: true},
	}
	c, err := cache.New(o)
	if err == nil {
		err = c.Open()
	}
	if err != nil {
		t.Fatal(err)
	}
	s := serve(t, nil, func(_ *http.Options, d *http.Deps) {
		d.Answerer, d.Control = &registry.Answerer{Engine: c, Filters: func() []registry.NamedFilter { return filters }}, c
	})
	t.Cleanup(func() { _ = c.Close() })
	return c, s
}

// found returns the servers and tools of a search, in a short form.
func found(t *testing.T, s *http.Server, query string) string {
	t.Helper()
	m := get(t, s.Addr(), "/v1/tools"+query).json(t)
	var out []string
	for _, row := range m["servers"].([]any) {
		server := row.(map[string]any)
		text := fmt.Sprintf("%s %s:", server["name"], server["state"])
		tools, _ := server["tools"].([]any)
		for _, tool := range tools {
			text += " " + tool.(map[string]any)["name"].(string)
		}
		out = append(out, text)
	}
	return fmt.Sprintf("%s; unknown %v", strings.Join(out, ", "), m["unknown"])
}

func TestSearchFindsToolsByAllWords(t *testing.T) {
	t.Parallel()
	servers, tools := registrytest.NewFake("mcp"), registrytest.NewFake("tools")
	putTools(tools, "io.github.x/weather", `[{"name":"forecast","description":"The weather\nof TOMORROW"},{"name":"radar","title":"Rain Radar"},{"name":"tides"}]`)
	putTools(tools, "maps", `[{"name":"route","description":"Avoids rain"},{"name":"weather_map"}]`)
	putTools(tools, "odd", `[{"name":"a","title":7},"b"]`)
	putTools(tools, "private", `null`)
	c, s := serveTools(t, servers, tools)
	testkit.Until(t, "the load", func() bool { ready, _ := c.Ready(); return ready })
	for query, want := range map[string]string{
		"":                              "io.github.x/weather fresh: forecast radar tides, maps fresh: route weather_map, odd fresh: a, private fresh:; unknown 0",
		"?search=weather":               "io.github.x/weather fresh: forecast, maps fresh: weather_map; unknown 0",
		"?search=tomorrow+weather":      "io.github.x/weather fresh: forecast; unknown 0",
		"?search=RAIN":                  "io.github.x/weather fresh: radar, maps fresh: route; unknown 0",
		"?search=rain&server=m*":        "maps fresh: route; unknown 0",
		"?search=forecast+radar":        "; unknown 0", // the words must be in one tool
		"?server=nobody":                "; unknown 0",
		"?search=tides&server=*%2Fwea*": "io.github.x/weather fresh: tides; unknown 0",
	} {
		if got := found(t, s, query); got != want {
			t.Errorf("%s: %s\nwant %s", query, got, want)
		}
	}
	if counted := c.Stats().Lookups; counted != (registry.LookupStatus{}) {
		t.Errorf("searches are counted as lookups: %+v", counted)
	}
}

func TestToolsAreFoundWhileTheirServersAreDown(t *testing.T) {
	t.Parallel()
	servers, tools := registrytest.NewFake("mcp"), registrytest.NewFake("tools")
	putTools(tools, "weather", `[{"name":"forecast"}]`)
	c, s := serveTools(t, servers, tools)
	testkit.Until(t, "the load", func() bool { ready, _ := c.Ready(); return ready })
	tools.SetError(&registry.UpstreamError{NameOnly: true, Err: errors.New("connection refused")})
	if _, err := c.Refresh(t.Context(), []registry.Selector{{Key: registry.Key{Registry: "tools"}}}); err != nil {
		t.Fatal(err)
	}
	inv := registry.Invalidation{Mode: registry.ModeVerify, Selectors: []registry.Selector{{All: true}}}
	if err := c.Invalidate(t.Context(), &inv); err != nil && !errors.Is(err, registry.ErrNotDurable) {
		t.Fatal(err)
	}
	if got := found(t, s, "?search=forecast"); got != "weather stale: forecast; unknown 0" {
		t.Error(got)
	}
}

func TestServerThatNeverAnsweredIsUnknownWithTheReason(t *testing.T) {
	t.Parallel()
	tools := registrytest.NewFake("tools")
	putTools(tools, "weather", `[{"name":"forecast"}]`)
	c, s := serveTools(t, registrytest.NewFake("mcp"), listOnly{tools})
	testkit.Until(t, "the load", func() bool { ready, _ := c.Ready(); return ready })
	if got := found(t, s, "?search=forecast"); got != "; unknown 1" {
		t.Error(got)
	}
	if r := get(t, s.Addr(), "/v1/tools"); !strings.Contains(string(r.body), `{"name":"weather","registry":"tools","state":"unknown","error":"`) || !strings.Contains(string(r.body), "connection refused") {
		t.Errorf("%s", r.body)
	}
}

// listOnly is a source that lists names, and fails to look them up.
type listOnly struct{ *registrytest.Fake }

func (listOnly) Can() registry.Capabilities { return registry.Capabilities{List: true} }

func (listOnly) Lookup(context.Context, string, *registry.Record) (*registry.Record, error) {
	return nil, &registry.UpstreamError{NameOnly: true, Status: 403, Err: errors.New("connection refused")}
}

func TestHiddenServerHidesItsTools(t *testing.T) {
	t.Parallel()
	for covers, registries := range map[string][]string{"the tools": {"tools"}, "the servers": {"mcp"}, "all": nil} {
		t.Run("a filter of "+covers, func(t *testing.T) {
			servers, tools := registrytest.NewFake("mcp"), registrytest.NewFake("tools")
			for _, name := range []string{"allowed", "secret"} {
				servers.Put(name)
				putTools(tools, name, `[{"name":"a"}]`)
			}
			putTools(tools, "of-the-operator", `[{"name":"a"}]`)
			c, s := serveTools(t, servers, tools, registry.NamedFilter{Name: "list", Registries: registries,
				Filter: registry.FilterFunc(func(_ registry.Attrs, rec *registry.Record, _ *registry.Selection) error {
					if rec.Key.Name == "secret" {
						return &registry.Deny{Filter: "list"}
					}
					return nil
				})})
			testkit.Until(t, "the load", func() bool { ready, _ := c.Ready(); return ready })
			testkit.Until(t, "the allowed servers alone", func() bool {
				got := found(t, s, "")
				if strings.Contains(got, "secret") {
					t.Fatalf("%s", got)
				}
				return got == "allowed fresh: a, of-the-operator fresh: a; unknown 0"
			})
			for target, want := range map[string]int{
				"services/secret?kind=tools": 403, "services/secret?kind=tools&view=document": 403, "registries/tools/services/secret": 403,
				"services/allowed?kind=tools": 200, "services/of-the-operator?kind=tools": 200,
			} {
				if got := get(t, s.Addr(), "/v1/"+target); got.status != want {
					t.Errorf("%s: status %d, want %d", target, got.status, want)
				}
			}
		})
	}
}

// BenchmarkToolSearch searches 400 servers with 20 tools each, and 100 that
// never answered.
func BenchmarkToolSearch(b *testing.B) {
	tools := registrytest.NewFake("tools")
	for i := range 500 {
		var list []string
		for j := range 20 {
			list = append(list, fmt.Sprintf(`{"name":"tool-%d","description":"Tells the weather of place-%d. %s"}`, j, i, strings.Repeat("It has a description of the usual length. ", 3)))
		}
		putTools(tools, fmt.Sprintf("server-%03d", i), "["+strings.Join(list, ",")+"]")
	}
	c, s := serveTools(b, registrytest.NewFake("mcp"), fewAnswer{tools})
	for ready := false; !ready; {
		ready, _ = c.Ready()
	}
	client := &nethttp.Client{Transport: &nethttp.Transport{}}
	defer client.CloseIdleConnections()
	for b.Loop() {
		res, err := client.Get("http://" + s.Addr() + "/v1/tools?search=weather+of+place-42.")
		if err != nil || res.StatusCode != nethttp.StatusOK {
			b.Fatal(res, err)
		}
		_, _ = io.Copy(io.Discard, res.Body)
		_ = res.Body.Close()
	}
}

// fewAnswer is a source in which each fifth server fails.
type fewAnswer struct{ *registrytest.Fake }

func (f fewAnswer) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	if strings.HasSuffix(name, "0") || strings.HasSuffix(name, "5") {
		return nil, &registry.UpstreamError{NameOnly: true, Status: 403, Err: errors.New("connection refused")}
	}
	return f.Fake.Lookup(ctx, name, have)
}

// An agedSource answers from a copy that is ten seconds old.
type agedSource struct{ registry.Source }

func (s agedSource) List(ctx context.Context) ([]string, error) {
	return s.Source.(registry.Lister).List(ctx)
}

func (s agedSource) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	registry.Aged(ctx, 10*time.Second)
	return s.Source.Lookup(ctx, name, have)
}

func TestAListOfToolsIsAsOldAsItsOldestServer(t *testing.T) {
	tools := registrytest.NewFake("tools")
	tools.Caps = registry.Capabilities{List: true}
	putTools(tools, "a/b", `[{"name":"x"}]`)
	c, s := serveTools(t, registrytest.NewFake("mcp"), agedSource{tools})
	if _, err := c.Lookup(t.Context(), &registry.Query{Registry: "tools", Name: "a/b", MaxAge: -1}); err != nil {
		t.Fatal(err)
	}
	if age, _ := strconv.Atoi(get(t, s.Addr(), "/v1/tools").header["age"]); age < 10 {
		t.Errorf("Age: %d, want that of the server", age)
	}
}
