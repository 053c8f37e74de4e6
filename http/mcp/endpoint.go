package mcp

import (
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/mcp/internal/endpoint"
)

// Endpoint returns the face through which the node itself is an MCP server. It has a
// name of its own, because it tells of services: who opens the registry of MCP servers
// to everybody must not open those with it.
//
// The official SDK for Go speaks the protocol. With it, this face adds 2.0 MB to a
// program of 71 MB (linux/amd64, Go 1.26, -ldflags="-s -w").
func Endpoint(version string) face.Face {
	return face.Face{Name: "mcp-server", Routes: []face.Route{{Method: "POST", Pattern: "/mcp", Serve: endpoint.New(version)}}}
}
