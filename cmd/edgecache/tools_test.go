package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/edgecache/edgecache/internal/testkit"
)

// toolsText is the configuration of a node with a catalogue of MCP servers, and
// a registry that asks them.
const toolsText = `
node: {name: test, data_dir: %s}
http: {listen: "127.0.0.1:0"}
admin: {listen: "127.0.0.1:0"}
log: {level: error}
registries:
  - {name: catalogue, type: file, kind: mcp, path: %s, warm: all}
  - {name: tools, type: tools, from: catalogue, allow: ["%s 127.0.0.0/8"], retries: 0}
`

// weatherServer runs an MCP server with one tool, and returns its origin. Below
// /closed it wants credentials.
func weatherServer(t *testing.T) string {
	t.Helper()
	s := mcp.NewServer(&mcp.Implementation{Name: "weather", Version: "1.2.0"}, nil)
	s.AddTool(&mcp.Tool{Name: "forecast", Description: "Tells the weather\nof tomorrow", InputSchema: json.RawMessage(`{"type":"object"}`)},
		func(context.Context, *mcp.CallToolRequest) (*mcp.CallToolResult, error) {
			return &mcp.CallToolResult{}, nil
		})
	mux := http.NewServeMux()
	mux.Handle("/mcp", mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return s }, &mcp.StreamableHTTPOptions{Stateless: true}))
	mux.HandleFunc("/closed", func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "who are you?", http.StatusUnauthorized) })
	h := httptest.NewServer(mux)
	t.Cleanup(func() {
		h.CloseClientConnections()
		h.Close()
	})
	return h.URL
}

func TestToolsOfACatalogueAreFound(t *testing.T) {
	url := weatherServer(t)
	catalogue := t.TempDir() + "/servers.yaml"
	testkit.WriteFile(t, catalogue, fmt.Sprintf(`services:
  - {name: io.github.x/weather, instances: [{id: remote, protocol: streamable-http, url: "%s/mcp"}]}
  - {name: io.github.x/payroll, instances: [{id: remote, protocol: streamable-http, url: "%s/closed"}]}
`, url, url))
	admin := runNode(t, fmt.Sprintf(toolsText, t.TempDir(), catalogue, url), nil)
	ask := func(args ...string) string {
		var out, errs strings.Builder
		code := run(t.Context(), append(args, "--address", admin), &out, &errs)
		return fmt.Sprintf("%d\n%s%s", code, out.String(), errs.String())
	}
	holds := func(got string, want ...string) string {
		for _, w := range want {
			if !strings.Contains(got, w) {
				return fmt.Sprintf("%q is missing in %s", w, got)
			}
		}
		return ""
	}
	eventually(t, func() string {
		return holds(ask("tools", "weather", "forecast"), "0\nTOOL", "forecast  io.github.x/weather  fresh", "Tells the weather\n", "1 tool of 1 server; 1 server may have others")
	})
	eventually(t, func() string {
		return holds(ask("tools", "--server", "*/payroll"), "io.github.x/payroll  unknown", "token_file or headers")
	})
	if wrong := holds(ask("tools", "--rank", "forecasts for Paris?"), "0\nTOOL", "forecast  io.github.x/weather  fresh", "1 tool; 1 server not searched"); wrong != "" {
		t.Error(wrong)
	}
	if wrong := holds(ask("tools", "-o", "json"), `"name": "forecast"`, `"unknown": 1`); wrong != "" {
		t.Error(wrong)
	}
	if wrong := holds(ask("refresh", "--kind", "mcp"), "1\nSERVER", "RESULT", "TRANSPORT", "io.github.x/weather  unchanged  streamable-http", "io.github.x/payroll  failed", "HTTP status 401"); wrong != "" {
		t.Error(wrong)
	}
	if wrong := holds(ask("refresh", "--kind", "agent"), "no such registry of kind agent"); wrong != "" {
		t.Error(wrong)
	}
	if wrong := holds(ask("refresh", "--kind", "x"), "2\n", "--kind"); wrong != "" {
		t.Error(wrong)
	}
	if wrong := holds(ask("get", "io.github.x/weather", "--view", "document", "--kind", "tools"), `"tools":[{`, `"inputSchema"`); wrong != "" {
		t.Error(wrong)
	}
}
