// Package mcp is the face that answers as a registry of MCP servers does, so
// that VS Code, Copilot and others can use a node as their registry.
//
// It has those routes of the registry API that read, under /v0.1 and /v0. All
// registries of the kind mcp count together. An entry of an answer is the
// registry's own, byte for byte. Only if it is stale, its _meta says so under
// "io.github.edgecache/cache".
//
// Some clients ask for each server that a developer has configured, and block
// all of them after any status but 200 and 404. So a server that cannot be had
// costs itself alone: see failure.
//
// A second face, in endpoint.go and internal/endpoint, makes the node an MCP server.
package mcp

import (
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
)

const mediaTypeJSON = "application/json"

// New returns the face. The version is that of the program.
func New(version string) face.Face {
	about := registry.AppendString([]byte(`{"version":`), version)
	about = append(about, `,"git_commit":"unknown","build_time":"unknown"}`...)
	n := &names{}
	f := face.Face{Name: "mcp", Public: true}
	for _, prefix := range []string{"/v0.1", "/v0"} {
		f.Routes = append(f.Routes,
			face.Route{Method: "GET", Pattern: prefix + "/servers/{rest}", Serve: n.serveServer},
			face.Route{Method: "GET", Pattern: prefix + "/servers", Serve: n.serveList},
			face.Route{Method: "GET", Pattern: prefix + "/health", Serve: constant([]byte(`{"status":"ok"}`))},
			face.Route{Method: "GET", Pattern: prefix + "/ping", Serve: constant([]byte(`{"pong":true}`))},
			face.Route{Method: "GET", Pattern: prefix + "/version", Serve: constant(about)})
	}
	return f
}

func constant(body []byte) func(face.Call) error {
	return func(c face.Call) error { return c.Write(nil, mediaTypeJSON, body) }
}
