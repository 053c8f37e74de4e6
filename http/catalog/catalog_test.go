package catalog_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/a2a"
	"github.com/edgecache/edgecache/http/catalog"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/face/facetest"
	"github.com/edgecache/edgecache/registry"
)

type document struct {
	SpecVersion string
	Entries     []struct {
		Identifier, Type, URL, DisplayName, Description, Version, UpdatedAt string
		Capabilities, RepresentativeQueries                                 []string
	}
}

func read(t *testing.T, n *facetest.Node, path string) document {
	t.Helper()
	r := n.Get(t, path)
	var d document
	if err := json.Unmarshal([]byte(r.Body), &d); r.Status != 200 || err != nil || r.Header.Get("Content-Type") != "application/ai-catalog+json" {
		t.Fatalf("%s: %d %v %s: %v", path, r.Status, r.Header, r.Body, err)
	}
	return d
}

func agent(name string, metadata map[string]string) func() *registry.Record {
	return func() *registry.Record {
		card := []byte(`{"name":"` + name + `","skills":[{"examples":["plan a trip","book a hotel"]},{"examples":["rent a car"]}]}`)
		return &registry.Record{
			Key: registry.Key{Name: name}, Document: card, MediaType: "application/json", Metadata: registry.MetadataOf(metadata),
			Versions: []registry.Version{{Version: "2.0", Labels: []string{registry.LabelLatest}, Document: card, Updated: 1767323045000}},
		}
	}
}

func server(name string) func() *registry.Record {
	return func() *registry.Record {
		element := []byte(`{"server":{"name":"` + name + `","version":"1.0.0","description":"Forecasts","packages":[{"identifier":"x"}],` +
			`"remotes":[{"type":"streamable-http","url":"{base}/mcp"}],"repository":{"url":"https://a.test","source":"git"}},"_meta":{"x":1}}`)
		return &registry.Record{Key: registry.Key{Name: name}, Document: element, MediaType: "application/json",
			Versions: []registry.Version{{Version: "1.0.0", Labels: []string{registry.LabelLatest}, Document: element}}}
	}
}

var faces = []face.Face{a2a.Face(), catalog.Face()}

// An agedEngine has not heard of the agent "old" for an hour.
type agedEngine struct{ registry.Engine }

func (e agedEngine) Lookup(ctx context.Context, q *registry.Query) (registry.Answer, error) {
	a, err := e.Engine.Lookup(ctx, q)
	if q.Name == "old" {
		a.Age, a.Stale = time.Hour, true
	}
	return a, err
}

func TestACatalogueIsAsOldAsItsOldestEntry(t *testing.T) {
	var aged *registry.Answerer
	n := facetest.Serve(t, faces, func(_ *cache.Options, _ *httpd.Options, a *registry.Answerer) { aged = a })
	aged.Engine = agedEngine{aged.Engine}
	n.Set(registry.KindAgent, "old", agent("old", nil))
	n.Set(registry.KindAgent, "young", agent("young", nil))
	if r := n.Get(t, "/.well-known/ard.json"); r.Header.Get("Age") != "3600" {
		t.Errorf("%d %v, want the age of the old agent", r.Status, r.Header)
	}
}

func TestBothCataloguesListAgentsAndServers(t *testing.T) {
	n := facetest.Serve(t, faces, func(_ *cache.Options, o *httpd.Options, _ *registry.Answerer) { o.PublicURL = "https://edge.test/" })
	n.Set(registry.KindAgent, "trip", agent("trip", map[string]string{
		"identifier": "urn:air:trip.test:agent:planner", "title": "Trip planner", "skills": "plan,book"}))
	n.Set(registry.KindAgent, "own", agent("own", nil))
	n.Set(registry.KindMCP, "io.test/weather", server("io.test/weather"))
	n.Set(registry.KindService, "web", agent("web", nil))

	ai, ard := read(t, n, "/.well-known/ai-catalog.json"), read(t, n, "/.well-known/ard.json")
	var got []string
	for _, e := range ai.Entries {
		if e.DisplayName != "" || e.Description != "" {
			t.Errorf("the AI Catalog repeats what the card says: %+v", e)
		}
		got = append(got, e.Identifier+" "+e.Type+" "+e.URL)
	}
	want := `https://edge.test/a2a/own application/a2a-agent-card+json https://edge.test/a2a/own/.well-known/agent-card.json
urn:air:trip.test:agent:planner application/a2a-agent-card+json https://edge.test/a2a/trip/.well-known/agent-card.json
https://edge.test/mcp/io.test%2Fweather application/mcp-server-card+json https://edge.test/mcp/io.test%2Fweather/server-card`
	if strings.Join(got, "\n") != want || ai.SpecVersion != "0.9" {
		t.Errorf("version %s:\n%s\nwant\n%s", ai.SpecVersion, strings.Join(got, "\n"), want)
	}
	if len(ard.Entries) != 3 {
		t.Fatalf("ard.json: %+v", ard)
	}
	if e := ard.Entries[1]; e.DisplayName != "Trip planner" || e.Version != "2.0" || e.UpdatedAt != "2026-01-02T03:04:05Z" ||
		fmt.Sprint(e.Capabilities, e.RepresentativeQueries) != "[plan book] [plan a trip rent a car book a hotel]" {
		t.Errorf("ard.json: %+v", e)
	}
}

func TestTheURLsOfACatalogueLeadToCards(t *testing.T) {
	n := facetest.Serve(t, faces, nil)
	n.Set(registry.KindAgent, "trip", agent("trip", nil))
	n.Set(registry.KindMCP, "io.test/weather", server("io.test/weather"))
	for _, e := range read(t, n, "/.well-known/ai-catalog.json").Entries {
		path, ok := strings.CutPrefix(e.URL, n.URL)
		r := n.Get(t, path, "Accept: "+e.Type)
		if !ok || r.Status != 200 || r.Header.Get("Content-Type") != e.Type {
			t.Errorf("%s: %d %v", e.URL, r.Status, r.Header)
		}
		if strings.Contains(e.Type, "mcp") {
			want := `{"$schema":"https://static.modelcontextprotocol.io/schemas/v1/server-card.schema.json","name":"io.test/weather","version":"1.0.0",` +
				`"description":"Forecasts","repository":{"url":"https://a.test","source":"git"},"remotes":[{"type":"streamable-http","url":"{base}/mcp"}]}`
			if r.Body != want {
				t.Errorf("server card\n%s\nwant\n%s", r.Body, want)
			}
		}
	}
}

func TestALongListIsDivided(t *testing.T) {
	n := facetest.Serve(t, faces, nil)
	const servers = 2500
	for i := range servers {
		name := fmt.Sprintf("io.test/s%d", i)
		n.Set(registry.KindMCP, name, server(name))
	}
	n.Set(registry.KindAgent, "trip", agent("trip", nil))
	root := read(t, n, "/.well-known/ard.json")
	if len(root.Entries) != 4 {
		t.Fatalf("%d entries, want the agent and three parts", len(root.Entries))
	}
	found := map[string]bool{}
	for _, e := range root.Entries[1:] {
		if e.Type != "application/ai-catalog+json" || e.DisplayName == "" {
			t.Errorf("part %+v", e)
		}
		for _, s := range read(t, n, strings.TrimPrefix(e.URL, n.URL)).Entries {
			found[s.Identifier] = true
		}
	}
	if len(found) != servers {
		t.Errorf("the parts have %d servers, want %d", len(found), servers)
	}
	for _, query := range []string{"?kind=mcp", "?kind=service&part=0&of=2", "?kind=mcp&part=2&of=2", "?kind=mcp&part=-1&of=2"} {
		if r := n.Get(t, "/.well-known/ai-catalog.json"+query); r.Status != 400 {
			t.Errorf("%s: %d, want 400", query, r.Status)
		}
	}
}

func TestWhatAFilterDeniesIsNotInTheCatalogue(t *testing.T) {
	n := facetest.Serve(t, faces, func(_ *cache.Options, _ *httpd.Options, a *registry.Answerer) {
		a.Filters = func() []registry.NamedFilter {
			return []registry.NamedFilter{{Name: "company", Filter: registry.FilterFunc(func(_ registry.Attrs, rec *registry.Record, _ *registry.Selection) error {
				if strings.Contains(rec.Key.Name, "secret") {
					return &registry.Deny{Filter: "company"}
				}
				return nil
			})}}
		}
	})
	n.Set(registry.KindAgent, "trip", agent("trip", nil))
	n.Set(registry.KindAgent, "secret", agent("secret", nil))
	n.Set(registry.KindMCP, "io.test/secret", server("io.test/secret"))
	if r := n.Get(t, "/.well-known/ai-catalog.json"); strings.Contains(r.Body, "secret") || !strings.Contains(r.Body, "trip") {
		t.Errorf("catalogue: %s", r.Body)
	}
	if r := n.Get(t, "/mcp/io.test%2Fsecret/server-card"); r.Status != 404 {
		t.Errorf("the card of a server that is denied: %d", r.Status)
	}
}

func TestACatalogueSaysThatItLacksSomething(t *testing.T) {
	n := facetest.Serve(t, faces, nil)
	n.Set(registry.KindMCP, "io.test/weather", server("io.test/weather"))
	n.Set(registry.KindMCP, "io.test/odd", func() *registry.Record { // the registry has it, and nobody can read it
		return &registry.Record{Key: registry.Key{Name: "io.test/odd"}, Instances: []registry.Instance{{ID: "x"}}}
	})
	r := n.Get(t, "/.well-known/ai-catalog.json")
	if r.Status != 200 || !strings.Contains(r.Body, "weather") || !strings.Contains(r.Header.Get("Cache-Status"), "partial") {
		t.Errorf("%d %v %s; want the other server, and the detail partial", r.Status, r.Header, r.Body)
	}
}

func TestContract(t *testing.T) {
	n := facetest.Serve(t, faces, nil)
	n.Set(registry.KindAgent, "trip", agent("trip", map[string]string{"skills": "plan"}))
	n.Set(registry.KindMCP, "io.test/weather", server("io.test/weather"))
	down := facetest.Serve(t, faces, nil)
	for _, kind := range []registry.Kind{registry.KindAgent, registry.KindMCP} {
		down.Break(kind, &registry.UpstreamError{Registry: string(kind), Err: errors.New("refused")})
	}
	rows := []facetest.Row{
		{Node: n, Target: "/mcp/io.test%2Fweather/server-card", Status: 200},
		{Node: n, Target: "/mcp/none/server-card", Status: 404},
		{Node: down, Target: "/mcp/none/server-card", Status: 502},
		{Node: down, Target: "/mcp/none/server-card", Status: 502}, // with Retry-After
	}
	for _, path := range []string{"/.well-known/ai-catalog.json", "/.well-known/ard.json"} {
		rows = append(rows, facetest.Row{Node: n, Target: path, Status: 200},
			facetest.Row{Node: n, Target: path + "?kind=mcp&part=0&of=1", Status: 200},
			facetest.Row{Node: n, Target: path + "?kind=mcp&part=1&of=1", Status: 400},
			facetest.Row{Node: down, Target: path, Status: 503})
	}
	facetest.Contract(t, "../../docs/openapi.yaml", "catalog", rows)
}

// A blindEngine has no list of MCP servers yet.
type blindEngine struct{ registry.Engine }

func (e blindEngine) Names(ctx context.Context, q *registry.NamesQuery) (registry.NamesPage, error) {
	if q.Kind == registry.KindMCP {
		return registry.NamesPage{}, registry.ErrNotReady
	}
	return e.Engine.Names(ctx, q)
}

func TestACatalogueThatKnowsNothingIsNotEmpty(t *testing.T) {
	var blind *registry.Answerer
	n := facetest.Serve(t, faces, func(_ *cache.Options, _ *httpd.Options, a *registry.Answerer) { blind = a })
	blind.Engine = blindEngine{blind.Engine}
	if r := n.Get(t, "/.well-known/ard.json"); r.Status != 503 {
		t.Errorf("%d %s, want 503", r.Status, r.Body)
	}
}

// A refusingEngine is that of a node that is not synced, with the policy refuse.
type refusingEngine struct{ registry.Engine }

func (refusingEngine) Lookup(_ context.Context, q *registry.Query) (registry.Answer, error) {
	return registry.Answer{}, &registry.LookupError{Name: q.Name, Err: registry.ErrUnsynced}
}

func TestANodeThatRefusesHasNoEmptyCatalogue(t *testing.T) {
	var refusing *registry.Answerer
	n := facetest.Serve(t, faces, func(_ *cache.Options, _ *httpd.Options, a *registry.Answerer) { refusing = a })
	n.Set(registry.KindAgent, "trip", agent("trip", nil))
	refusing.Engine = refusingEngine{refusing.Engine}
	if r := n.Get(t, "/.well-known/ard.json"); r.Status != 503 {
		t.Errorf("%d %s, want 503", r.Status, r.Body)
	}
}

// A listingEngine knows the names, but has none of the records.
type listingEngine struct{ registry.Engine }

func (listingEngine) Lookup(_ context.Context, q *registry.Query) (registry.Answer, error) {
	return registry.Answer{}, &registry.LookupError{Name: q.Name, Err: registry.ErrRegistryTimeout}
}

func TestAFailureIsNoEmptyList(t *testing.T) {
	var a *registry.Answerer
	n := facetest.Serve(t, faces, func(_ *cache.Options, _ *httpd.Options, given *registry.Answerer) { a = given })
	a.Engine = listingEngine{a.Engine}
	n.Set(registry.KindMCP, "a.test/weather", server("a.test/weather"))
	if r := n.Get(t, "/.well-known/ai-catalog.json"); r.Status != 503 {
		t.Errorf("%d %s", r.Status, r.Body)
	}
}
