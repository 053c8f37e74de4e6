package a2a_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cache"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/a2a"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/face/facetest"
	"github.com/edgecache/edgecache/internal/model/cardversion"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/agentcard"
)

// card is written as no JSON library would write it.
const card = `{ "protocolVersion":"0.3.0",  "name":"Trip planner","url":"https://trip.example/a2a", "preferredTransport":"JSONRPC",
  "description":"Plans", "version":"1.20", "capabilities":{"streaming" : true}, "defaultInputModes":[], "defaultOutputModes":[], "skills":[],
  "signatures":[{"protected":"e30","signature":"AA"}], "future":1.50 }`

func agent(t *testing.T, name string) func() *registry.Record {
	return func() *registry.Record {
		rec, err := agentcard.Record(name, []byte(card))
		if err != nil {
			t.Error(err)
			return &registry.Record{}
		}
		return rec
	}
}

func TestACardIsServedByteForByte(t *testing.T) {
	n := facetest.Serve(t, []face.Face{a2a.Face()}, nil)
	for _, name := range []string{"trip", "team/trip"} {
		n.Set(registry.KindAgent, name, agent(t, name))
	}
	for _, path := range []string{"/a2a/trip/.well-known/agent-card.json", "/a2a/trip/.well-known/agent.json", "/a2a/team%2Ftrip/.well-known/agent-card.json"} {
		r := n.Get(t, path)
		if r.Status != 200 || r.Body != card || r.Header.Get("Content-Type") != "application/json" {
			t.Fatalf("%s: %d %v %s", path, r.Status, r.Header, r.Body)
		}
		if vary := strings.Join(r.Header.Values("Vary"), ", "); vary != "Origin, Accept, A2A-Version" {
			t.Errorf("%s: a cache would mix the media types: Vary is %q", path, vary)
		}
		if r.Header.Get("Age") == "" || r.Header.Get("Access-Control-Allow-Origin") != "" {
			t.Errorf("%s: headers %v", path, r.Header)
		}
		if again := n.Get(t, path, "If-None-Match: "+r.Header.Get("ETag")); again.Status != 304 {
			t.Errorf("%s with its ETag: %d", path, again.Status)
		}
	}
	if r := n.Get(t, "/a2a/trip/.well-known/agent-card.json", "Accept: "+a2a.MediaType); r.Header.Get("Content-Type") != a2a.MediaType {
		t.Errorf("a client of catalogues gets %s", r.Header.Get("Content-Type"))
	}
}

func TestACardOutlivesItsAgent(t *testing.T) {
	n := facetest.Serve(t, []face.Face{a2a.Face()}, func(o *cache.Options, _ *httpd.Options, _ *registry.Answerer) {
		o.TTL, o.Jitter = 1, 0 // stale at once
	})
	n.Set(registry.KindAgent, "trip", agent(t, "trip"))
	const path = "/a2a/trip/.well-known/agent-card.json"
	if r := n.Get(t, path); r.Status != 200 {
		t.Fatalf("status %d", r.Status)
	}
	n.Break(registry.KindAgent, &registry.UpstreamError{Registry: "agent", Err: errors.New("refused")})
	if r := n.Get(t, path); r.Status != 200 || r.Body != card {
		t.Errorf("with the agent down: %d %s", r.Status, r.Body)
	}
	if r := n.Get(t, "/a2a/other/.well-known/agent-card.json"); r.Status != 502 || strings.Contains(r.Body, `"name"`) {
		t.Errorf("an agent that was never seen, with its registry down: %d, want 502", r.Status)
	}
}

func TestAnAgentThatAFilterDeniesDoesNotExist(t *testing.T) {
	deny := registry.FilterFunc(func(_ registry.Attrs, rec *registry.Record, _ *registry.Selection) error {
		return &registry.Deny{Filter: "company", Reason: rec.Key.Name}
	})
	n := facetest.Serve(t, []face.Face{a2a.Face()}, func(_ *cache.Options, _ *httpd.Options, a *registry.Answerer) {
		a.Filters = func() []registry.NamedFilter { return []registry.NamedFilter{{Name: "company", Filter: deny}} }
	})
	n.Set(registry.KindAgent, "trip", agent(t, "trip"))
	denied := n.Get(t, "/a2a/trip/.well-known/agent-card.json")
	absent := n.Get(t, "/a2a/none/.well-known/agent-card.json")
	if denied.Status != 404 || absent.Status != 404 {
		t.Errorf("denied %d, absent %d, want 404 for both", denied.Status, absent.Status)
	}
}

func TestContract(t *testing.T) {
	n := facetest.Serve(t, []face.Face{a2a.Face()}, nil)
	n.Set(registry.KindAgent, "trip", agent(t, "trip"))
	down := facetest.Serve(t, []face.Face{a2a.Face()}, nil)
	down.Break(registry.KindAgent, &registry.UpstreamError{Registry: "agent", Err: errors.New("refused")})
	var rows []facetest.Row
	for _, file := range []string{"agent-card.json", "agent.json"} {
		path := "/a2a/trip/.well-known/" + file
		rows = append(rows, facetest.Row{Node: n, Target: path, Status: 200},
			facetest.Row{Node: n, Target: path, Header: "Accept: " + a2a.MediaType, Status: 200},
			facetest.Row{Node: n, Target: path, Header: "A2A-Version: 1.0", Status: 200},
			facetest.Row{Node: n, Target: path, Header: "If-None-Match: *", Status: 304},
			facetest.Row{Node: n, Target: "/a2a/none/.well-known/" + file, Status: 404},
			facetest.Row{Node: down, Target: path, Status: 502})
	}
	facetest.Contract(t, "../../docs/openapi.yaml", "a2a", rows)
}

func TestAClientGetsTheCardForItsVersionOfTheProtocol(t *testing.T) {
	const newer = `{"name": "Trip planner"}`
	n := facetest.Serve(t, []face.Face{a2a.Face()}, nil)
	n.Set(registry.KindAgent, "trip", func() *registry.Record {
		rec := agent(t, "trip")()
		cardversion.Add(rec, &registry.Record{Document: []byte(newer), MediaType: rec.MediaType})
		return rec
	})
	for header, want := range map[string]string{"Accept: */*": card, "A2A-Version: 0.3": card, "A2A-Version: 1.0": newer} {
		if r := n.Get(t, "/a2a/trip/.well-known/agent-card.json", header); r.Body != want {
			t.Errorf("%s: %d %s", header, r.Status, r.Body)
		}
	}
}
