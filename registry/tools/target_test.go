package tools_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
	"github.com/edgecache/edgecache/registry/tools"
)

// remote returns an instance that stands for a remote of an MCP server.
func remote(protocol, url string) registry.Instance {
	return registry.Instance{ID: protocol + "-0", Weight: registry.DefaultWeight, Endpoints: []registry.Endpoint{{Protocol: protocol, URL: url}}}
}

// node returns a cache with the registry mcp, and one named tools that asks its
// servers.
func node(t testing.TB, servers *registrytest.Fake, change func(*tools.Options)) *cache.Cache {
	t.Helper()
	var c *cache.Cache
	source := open(t, func(o *tools.Options) {
		o.From, o.Engine = "mcp", func() registry.Engine { return c }
		if change != nil {
			change(o)
		}
	})
	o := cache.Defaults()
	o.Recheck.Min = 10 * time.Millisecond
	o.Registries = []cache.Registry{
		{Name: "mcp", Kind: registry.KindMCP, Source: servers, Watch: true},
		{Name: "tools", Kind: registry.KindTools, Source: source, Watch: true, WarmAll: true, Timeout: 10 * time.Second},
	}
	var err error
	if c, err = cache.New(o); err == nil {
		err = c.Open()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// local allows servers on this machine.
func local(url string) func(*tools.Options) {
	return func(o *tools.Options) { o.Allow = registry.Strings{strings.TrimSuffix(url, "/mcp") + " 127.0.0.0/8"} }
}

// held returns the tools of a server that are in memory.
func held(t testing.TB, c *cache.Cache, name string) string {
	a, err := c.Lookup(context.Background(), &registry.Query{Registry: "tools", Name: name, MaxAge: -1, OnlyCached: true})
	if err != nil {
		return err.(*registry.LookupError).Err.Error()
	}
	return names(read(t, a.Record))
}

// holds waits until the tools of a server that are in memory are the wanted ones.
func holds(t testing.TB, c *cache.Cache, name, want string) {
	t.Helper()
	testkit.Eventually(t, name, func() error {
		if got := held(t, c, name); got != want {
			return fmt.Errorf("%q, want %q", got, want)
		}
		return nil
	})
}

func TestServersOfARegistryAreAskedWithoutALookup(t *testing.T) {
	t.Parallel()
	url := serve(t, answer(map[string]string{"server/discover": discovered, "tools/list": `{"tools":[{"name":"a"}]}`}))
	servers := registrytest.NewFake("mcp")
	servers.Put("io.github.x/first", remote("streamable-http", url))
	servers.Put("io.github.x/local")
	servers.Put("com.example/other", remote("streamable-http", url))
	c := node(t, servers, func(o *tools.Options) { local(url)(o); o.Services = []string{"io.github.x/*"} })
	holds(t, c, "io.github.x/first", "a")

	servers.Put("io.github.x/second", remote("streamable-http", url))
	holds(t, c, "io.github.x/second", "a")
	list, err := c.Names(t.Context(), &registry.NamesQuery{Kind: registry.KindTools, Limit: 10})
	if err != nil || !list.Complete || fmt.Sprint(list.Rows) != "[{io.github.x/first tools tools} {io.github.x/second tools tools}]" {
		t.Errorf("%v %v", list, err)
	}

	servers.Remove("io.github.x/first")
	holds(t, c, "io.github.x/first", "not found")
}

func TestRegistryCannotLeadToPrivateAddresses(t *testing.T) {
	asked := false
	url := serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { asked = true }))
	for want, c := range map[string]struct{ url, allow string }{
		"which is not https":                          {url, ""},
		"that is not public":                          {strings.Replace(url, "http:", "https:", 1), ""},
		"at the address 127.0.0.1 that is not public": {url, strings.TrimSuffix(url, "/mcp") + " 10.0.0.0/8"},
	} {
		servers := registrytest.NewFake("mcp")
		servers.Put("w", remote("streamable-http", c.url))
		n := node(t, servers, func(o *tools.Options) {
			o.Allow = slices.DeleteFunc(registry.Strings{c.allow}, func(s string) bool { return s == "" })
		})
		_, err := n.Lookup(t.Context(), &registry.Query{Registry: "tools", Name: "w", MaxAge: -1})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	if asked {
		t.Error("the server was asked")
	}
}

func TestServerOfTheOperatorReplacesThatOfTheRegistry(t *testing.T) {
	t.Parallel()
	url := serve(t, answer(map[string]string{"server/discover": discovered, "tools/list": `{"tools":[{"name":"a"}]}`}))
	servers := registrytest.NewFake("mcp")
	servers.Put("w", remote("streamable-http", serve(t, http.NotFoundHandler())))
	c := node(t, servers, func(o *tools.Options) { o.Servers = []tools.Server{{Name: "w", URL: url}} })
	holds(t, c, "w", "a")
}

func TestToolsStayWhileTheirServerIsDown(t *testing.T) {
	t.Parallel()
	down := false
	good := answer(map[string]string{"server/discover": discovered, "tools/list": `{"tools":[{"name":"a"}]}`})
	mu := make(chan struct{}, 1)
	url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu <- struct{}{}
		broken := down
		<-mu
		if broken {
			http.Error(w, "down", http.StatusServiceUnavailable)
			return
		}
		good.ServeHTTP(w, r)
	}))
	servers := registrytest.NewFake("mcp")
	servers.Put("w", remote("streamable-http", url))
	c := node(t, servers, local(url))
	holds(t, c, "w", "a")
	mu <- struct{}{}
	down = true
	<-mu
	report, err := c.Refresh(t.Context(), []registry.Selector{{Key: registry.Key{Registry: "tools"}}})
	if err != nil || len(report.Services) != 1 || report.Services[0].Result != "failed" {
		t.Fatalf("%+v %v", report, err)
	}
	if got := held(t, c, "w"); got != "a" {
		t.Errorf("while the server is down: %s", got)
	}
}

func TestListOfAnUnreadyRegistryIsIncomplete(t *testing.T) {
	servers := registrytest.NewFake("mcp")
	servers.SetError(errors.New("down"))
	c := node(t, servers, func(o *tools.Options) { o.Servers = []tools.Server{{Name: "w", URL: serve(t, http.NotFoundHandler())}} })
	list, err := c.Names(t.Context(), &registry.NamesQuery{Kind: registry.KindTools, Limit: 10})
	if err != nil || list.Complete || len(list.Rows) != 1 {
		t.Errorf("%+v %v", list, err)
	}
}

func TestAServerThatMovesIsFollowed(t *testing.T) {
	t.Parallel()
	same := answer(map[string]string{"server/discover": discovered, "tools/list": `{"tools":[{"name":"a"}]}`})
	before, after := serve(t, same), serve(t, same)
	servers := registrytest.NewFake("mcp")
	servers.Put("w", remote("streamable-http", before))
	c := node(t, servers, func(o *tools.Options) {
		local(before)(o)
		o.Allow = append(o.Allow, strings.TrimSuffix(after, "/mcp")+" 127.0.0.0/8")
	})
	awaitAt := func(url string) {
		testkit.Until(t, "the server is at "+url, func() bool {
			a, err := c.Lookup(t.Context(), &registry.Query{Registry: "tools", Name: "w", MaxAge: 0, Timeout: 5 * time.Second})
			return err == nil && a.Record.Instances[0].Main().URL == url
		})
	}
	awaitAt(before)
	servers.Put("w", remote("streamable-http", after))
	awaitAt(after)
}

func TestAnotherAddressOfAServerIsTried(t *testing.T) {
	t.Parallel()
	listing := func(tool string) string {
		return serve(t, answer(map[string]string{"server/discover": discovered, "tools/list": `{"tools":[{"name":"` + tool + `"}]}`}))
	}
	urls := []string{serve(t, http.NotFoundHandler()), listing("of another path") + "/readonly", listing("a")}
	var remotes []registry.Instance
	var allow registry.Strings
	for i, url := range urls {
		remotes = append(remotes, remote("streamable-http", url))
		remotes[i].ID = url
		allow = append(allow, url[:strings.Index(url, "/mcp")]+" 127.0.0.0/8")
	}
	servers := registrytest.NewFake("mcp")
	servers.Put("w", remotes...)
	holds(t, node(t, servers, func(o *tools.Options) { o.Allow = allow }), "w", "a")
}

// An aging engine answers each lookup with one record that is an hour old.
type aging struct {
	registry.Engine
	rec   *registry.Record
	stale bool
}

func (e aging) Lookup(context.Context, *registry.Query) (registry.Answer, error) {
	return registry.Answer{Record: e.rec, Age: time.Hour, Stale: e.stale}, nil
}

func TestToolsAreNoYoungerThanAStaleEntryOfTheirServer(t *testing.T) {
	url := serve(t, transports["streamable HTTP with sessions"](server(nil, "a")))
	rec := &registry.Record{Instances: []registry.Instance{remote("streamable-http", url)}}
	c := node(t, registrytest.NewFake("mcp"), nil)
	for _, stale := range []bool{false, true} {
		s := open(t, func(o *tools.Options) {
			local(url)(o)
			o.From, o.Engine = "mcp", func() registry.Engine { return aging{Engine: c, rec: rec, stale: stale} }
		})
		ctx, age := registry.Aging(t.Context())
		if _, err := s.Lookup(ctx, "w", nil); err != nil || age() >= time.Hour != stale {
			t.Errorf("stale: %t: the lookup is %s old, %v", stale, age(), err)
		}
		if ev := <-follow(t, s, "w"); (registry.Evidence{Asked: ev.Asked}).Age() >= time.Hour != stale {
			t.Errorf("stale: %t: the event is of %s", stale, ev.Asked)
		}
	}
}
