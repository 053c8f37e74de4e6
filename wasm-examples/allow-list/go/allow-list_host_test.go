package main

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cache"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/face/facetest"
	"github.com/edgecache/edgecache/http/mcp"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/serverjson"
)

// hosted runs the built-in module as a node does.
func hosted(t *testing.T, config map[string]any) *plugins.Host {
	t.Helper()
	o := filter.Defaults()
	o.Name, o.Plugin, o.Config = "allow-list", "builtin:allow-list", config
	o.May, o.OnFailure = []guest.May{guest.MayDeny, guest.MayRewrite}, "closed"
	host, err := plugins.NewHost([]filter.Options{o}, plugins.HostOptions{Logger: slog.New(slog.NewTextHandler(t.Output(), nil))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(host.Close)
	return host
}

// An engine has one record.
type engine struct {
	registry.Engine
	record *registry.Record
}

func (e *engine) Lookup(context.Context, *registry.Query) (registry.Answer, error) {
	return registry.Answer{Record: e.record}, nil
}

// A client has a token.
type client string

func (client) Header(string) (string, bool) { return "", false }
func (client) Query(string) (string, bool)  { return "", false }
func (client) ClientIP() netip.Addr         { return netip.Addr{} }
func (client) ClientZone() string           { return "" }
func (c client) ClientToken() string        { return string(c) }

func TestANodeWithTheList(t *testing.T) {
	testkit.Costly(t)
	host := hosted(t, map[string]any{
		"servers": []any{"io.github.acme/*"}, "agents": []any{"*"}, "tokens": map[string]any{"guests": map[string]any{"servers": []any{}}},
		"rewrite": []any{map[string]any{"from": "docker.io/", "to": "registry.example/"}},
	})
	t.Run("records without instances", func(t *testing.T) { judgesRecords(t, host) })
	t.Run("clients of a registry", func(t *testing.T) { answersClients(t, host) })
}

func judgesRecords(t *testing.T, host *plugins.Host) {
	e := &engine{}
	a := &registry.Answerer{Engine: e, Filters: host.Filters}
	for _, test := range []struct {
		name, doc, want string
		kind            registry.Kind
		from            client
	}{
		{"io.github.acme/search", `{"identifier":"docker.io/x"}`, `{"identifier":"registry.example/x"}`, registry.KindMCP, ""},
		{"io.github.acme/search", `{"identifier":"docker.io/x"}`, "", registry.KindMCP, "guests"},
		{"com.example/search", `{}`, "", registry.KindMCP, ""},
		{"planner", `{"icon":"docker.io/x"}`, `{"icon":"registry.example/x"}`, registry.KindAgent, ""},
		{"planner", `{"icon":"docker.io/x","signatures":[{}]}`, `{"icon":"docker.io/x","signatures":[{}]}`, registry.KindAgent, ""},
	} {
		e.record = &registry.Record{Key: registry.Key{Registry: "r", Name: test.name}, Kind: test.kind, Document: []byte(test.doc)}
		e.record.Seal(1)
		for range 3 { // the third time, the host has the verdict
			var out registry.Result
			err := a.Answer(t.Context(), &registry.Query{Name: test.name}, test.from, &out)
			if test.want == "" {
				if deny, ok := errors.AsType[*registry.Deny](err); !ok || deny.Status != 404 {
					t.Errorf("%s for %q: %v, want a denial with 404", test.name, test.from, err)
				}
				continue
			}
			if err != nil || out.Vary != "authorization" || !out.Private {
				t.Errorf("%s for %q: %v, %+v", test.name, test.from, err, out)
			}
			if doc, _, err := a.Document(test.from, e.record, registry.OwnDocument); err != nil || string(doc) != test.want {
				t.Errorf("%s for %q: %s, %v, want %s", test.name, test.from, doc, err, test.want)
			}
		}
	}
}

// answersClients asks as Copilot CLI and VS Code do. Copilot CLI allows a server
// after status 200, forbids it after 404, and forbids all servers after any
// other status.
func answersClients(t *testing.T, host *plugins.Host) {
	n := facetest.Serve(t, []face.Face{mcp.New("1.0.0")}, func(_ *cache.Options, _ *httpd.Options, a *registry.Answerer) { a.Filters = host.Filters })
	for name, status := range map[string]string{"io.github.acme/search": "active", "io.github.acme/old": "deprecated", "com.example/search": "active"} {
		n.Set(registry.KindMCP, name, func() *registry.Record {
			e, err := serverjson.Parse([]byte(`{"server":{"name":"` + name + `","description":"A server","version":"1.0.0","packages":[{"registryType":"oci","identifier":"docker.io/x:1"}]},` +
				`"_meta":{"io.modelcontextprotocol.registry/official":{"status":"` + status + `","publishedAt":"2026-01-01T00:00:00Z","updatedAt":"2026-01-01T00:00:00Z","isLatest":true}}}`))
			if err != nil {
				t.Error(err)
			}
			return serverjson.Record(name, []serverjson.Element{e})
		})
	}
	for name, want := range map[string]int{
		"io.github.acme%2Fsearch": 200, "io.github.acme%2Fold": 404, "com.example%2Fsearch": 404, "io.github.acme%2Fnone": 404,
	} {
		r := n.Get(t, "/v0.1/servers/"+name+"/versions/latest", "Accept: application/json")
		if r.Status != want || want == 200 && !strings.Contains(r.Body, `"registry.example/x:1"`) {
			t.Errorf("%s: %d %s, want %d", name, r.Status, r.Body, want)
		}
	}
	r := n.Get(t, "/v0.1/servers?limit=10")
	if r.Status != 200 || strings.Count(r.Body, `"server":`) != 1 || !strings.Contains(r.Body, `"registry.example/x:1"`) {
		t.Errorf("the list: %d %s, want only what is allowed", r.Status, r.Body)
	}
}
