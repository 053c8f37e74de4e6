package tools_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/tools"
)

// server returns a server of the official SDK with these tools.
func server(o *mcp.ServerOptions, names ...string) *mcp.Server {
	s := mcp.NewServer(&mcp.Implementation{Name: "weather", Title: "Weather", Version: "1.2.0"}, o)
	for _, name := range names {
		addTool(s, name)
	}
	return s
}

func addTool(s *mcp.Server, name string) {
	s.AddTool(&mcp.Tool{Name: name, Description: "Tells <b>" + name + "</b>", InputSchema: json.RawMessage(`{"type":"object"}`)},
		func(context.Context, *mcp.CallToolRequest) (*mcp.CallToolResult, error) {
			return &mcp.CallToolResult{}, nil
		})
}

// serve runs a handler until the test ends, and returns its URL.
func serve(t testing.TB, h http.Handler) string {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(func() {
		s.CloseClientConnections()
		s.Close()
	})
	return s.URL + "/mcp"
}

// transports has the ways in which servers of the SDK are reached.
var transports = map[string]func(s *mcp.Server) http.Handler{
	"streamable HTTP without sessions": func(s *mcp.Server) http.Handler {
		return mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return s }, &mcp.StreamableHTTPOptions{Stateless: true})
	},
	"streamable HTTP with sessions": func(s *mcp.Server) http.Handler {
		return mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return s }, nil)
	},
	"streamable HTTP with answers in JSON": func(s *mcp.Server) http.Handler {
		return mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return s }, &mcp.StreamableHTTPOptions{JSONResponse: true})
	},
	"SSE": func(s *mcp.Server) http.Handler {
		return mcp.NewSSEHandler(func(*http.Request) *mcp.Server { return s }, nil)
	},
}

// open returns a source for these servers, which is closed when the test ends.
func open(t testing.TB, change func(*tools.Options), servers ...tools.Server) *tools.Source {
	t.Helper()
	o := tools.Defaults()
	o.Servers = servers
	if change != nil {
		change(&o)
	}
	s, err := tools.New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func lookup(t testing.TB, s *tools.Source, name string) (*registry.Record, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	return s.Lookup(ctx, name, nil)
}

// A document is the document of a record.
type document struct {
	Server struct {
		Name, Title, Version, ProtocolVersion, Transport string
		Private                                          bool
		Capabilities                                     map[string]any
	}
	Tools []struct{ Name, Description string }
}

func read(t testing.TB, rec *registry.Record) (d document) {
	t.Helper()
	if err := json.Unmarshal(rec.Document, &d); err != nil {
		t.Fatalf("%v: %s", err, rec.Document)
	}
	return d
}

func names(d document) string {
	var list []string
	for _, tool := range d.Tools {
		list = append(list, tool.Name)
	}
	return strings.Join(list, " ")
}

func TestEachTransportGivesTheTools(t *testing.T) {
	want := map[string]string{
		"streamable HTTP without sessions": "streamable-http 2026-07-28", "streamable HTTP with sessions": "streamable-http 2025-11-25",
		"streamable HTTP with answers in JSON": "streamable-http 2025-11-25", "SSE": "sse 2025-11-25",
	}
	for way, handler := range transports {
		t.Run(way, func(t *testing.T) {
			url := serve(t, handler(server(&mcp.ServerOptions{PageSize: 2}, "forecast", "now", "radar", "tides", "uv")))
			s := open(t, nil, tools.Server{Name: "io.github.x/weather", URL: url})
			for range 2 { // the second time, the source knows the way
				rec, err := lookup(t, s, "io.github.x/weather")
				if err != nil {
					t.Fatal(err)
				}
				d := read(t, rec)
				if got := names(d); got != "forecast now radar tides uv" {
					t.Errorf("tools %q", got)
				}
				if got := d.Server.Transport + " " + d.Server.ProtocolVersion; got != want[way] {
					t.Errorf("spoken: %s, want %s", got, want[way])
				}
				if d.Server.Name != "weather" || d.Server.Version != "1.2.0" || d.Server.Title != "Weather" || d.Server.Capabilities["tools"] == nil {
					t.Errorf("server %+v", d.Server)
				}
				if e := rec.Instances[0].Main(); e.URL != url || e.Protocol != d.Server.Transport {
					t.Errorf("endpoint %+v", e)
				}
				if err := rec.Check(); err != nil || len(rec.DataErrors) > 0 {
					t.Errorf("Check: %v %v", err, rec.DataErrors)
				}
			}
		})
	}
}

func TestUnchangedListIsConfirmed(t *testing.T) {
	weather := server(nil, "forecast")
	s := open(t, nil, tools.Server{Name: "weather", URL: serve(t, transports["streamable HTTP without sessions"](weather))})
	rec, err := lookup(t, s, "weather")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Lookup(t.Context(), "weather", rec); !errors.Is(err, registry.ErrNotModified) {
		t.Errorf("unchanged: %v", err)
	}
	addTool(weather, "radar")
	changed, err := s.Lookup(t.Context(), "weather", rec)
	if err != nil || names(read(t, changed)) != "forecast radar" {
		t.Errorf("changed: %v %v", changed, err)
	}
}

func TestNamesOfNobodyAreNotFound(t *testing.T) {
	s := open(t, nil, tools.Server{Name: "weather", URL: serve(t, http.NotFoundHandler())})
	if _, err := lookup(t, s, "maps"); !errors.Is(err, registry.ErrNotFound) || !s.Excludes("maps") || s.Excludes("weather") {
		t.Errorf("%v", err)
	}
	if list, err := s.List(t.Context()); err != nil || fmt.Sprint(list) != "[weather]" {
		t.Errorf("%v %v", list, err)
	}
}

// answer returns a handler that gives the results of a server without sessions.
// A result with the key status is an HTTP status instead.
func answer(results map[string]string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		result, ok := results[r.Header.Get("Mcp-Method")]
		if !ok {
			http.Error(w, "no such method", http.StatusNotFound)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		var body struct{ ID json.RawMessage }
		_ = json.NewDecoder(r.Body).Decode(&body)
		fmt.Fprintf(w, `{"jsonrpc":"2.0","id":%s,"result":%s}`, body.ID, result)
	})
}

const discovered = `{"supportedVersions":["2026-07-28"],"capabilities":{"tools":{}},"_meta":{"io.modelcontextprotocol/serverInfo":{"name":"w"}}}`

func TestToolsKeepTheirBytes(t *testing.T) {
	const odd = `{ "name" : "a",  "x-unknown":1e2, "description":"\u00e4 <&> é" }`
	s := open(t, nil, tools.Server{Name: "w", URL: serve(t, answer(map[string]string{"server/discover": discovered, "tools/list": `{"tools":[` + odd + `]}`}))})
	rec, err := lookup(t, s, "w")
	if err != nil || !bytes.Contains(rec.Document, []byte(`"tools":[`+odd+`]}`)) {
		t.Errorf("%v %s", err, rec.Document)
	}
}

func TestServersSayHowLongTheirListIsFresh(t *testing.T) {
	for said, want := range map[string]time.Duration{"": 5 * time.Minute, `,"ttlMs":0`: 5 * time.Minute, `,"ttlMs":60000`: time.Minute, `,"ttlMs":1e30`: 1e12 * time.Millisecond} {
		s := open(t, nil, tools.Server{Name: "w", URL: serve(t, answer(map[string]string{"server/discover": discovered, "tools/list": `{"tools":[]` + said + `}`}))})
		if rec, err := lookup(t, s, "w"); err != nil || rec.Wishes.TTL != want {
			t.Errorf("%q: %v %v, want %s", said, rec, err, want)
		}
	}
}

func TestEachRequestOfALookupCounts(t *testing.T) {
	for name, transport := range transports {
		var received, counted atomic.Int32
		h := transport(server(nil, "forecast"))
		url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			received.Add(1)
			h.ServeHTTP(w, r)
		}))
		s := open(t, func(o *tools.Options) { o.Timeout = time.Minute }, tools.Server{Name: "weather", URL: url})
		_, err := s.Lookup(registry.Pacing(t.Context(), func(context.Context, time.Duration) { counted.Add(1) }), "weather", nil)
		if got := received.Load(); err != nil || counted.Load() < got { // a goodbye may time out before it arrives
			t.Errorf("%s: %d of %d requests were counted: %v", name, counted.Load(), got, err)
		}
	}
}
