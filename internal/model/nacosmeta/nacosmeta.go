// Package nacosmeta has what Nacos says about MCP servers and agents beyond the forms of
// MCP registries and of A2A. The adapter for Nacos puts it into records, so it reaches the
// disk and other nodes. The adapter for tools and the Nacos face read it.
package nacosmeta

import (
	"bytes"
	"encoding/json"
)

// These are Nacos's names for the protocols of MCP.
const (
	Streamable = "mcp-streamable"
	SSE        = "mcp-sse"
	Stdio      = "stdio"
)

// Transport returns the type of a remote that speaks a protocol, or "" if there is none.
func Transport(protocol string) string {
	switch protocol {
	case Streamable:
		return "streamable-http"
	case SSE:
		return "sse"
	}
	return ""
}

// Registration is the key in the metadata of an agent's version that has one of the
// types below.
const Registration = "registration_type"

// These are the types of agents.
const (
	ByURL     = "URL"     // the card has the addresses that it was published with
	ByService = "SERVICE" // instances register their addresses, and Nacos writes those into the card
)

// Meta is a part of "_meta" in the entry of an MCP registry.
type Meta struct {
	Nacos *Server `json:"io.github.edgecache/nacos,omitempty"`
}

// A Server has Nacos's own fields of one version of an MCP server. It repeats no address
// of the entry, so a filter that rewrites those leaves no copy behind.
type Server struct {
	ID            string   `json:"id,omitempty"`
	Protocol      string   `json:"protocol,omitempty"`      // of the server itself
	FrontProtocol string   `json:"frontProtocol,omitempty"` // of the addresses for clients; "": the same
	Enabled       *bool    `json:"enabled,omitempty"`
	Capabilities  []string `json:"capabilities,omitempty"`
	Gateway       bool     `json:"gateway,omitempty"` // the entry's remotes are those of gateways

	Remote   Object          `json:"remoteServerConfig,omitempty"`
	Local    json.RawMessage `json:"localServerConfig,omitempty"`
	Backends json.RawMessage `json:"backendEndpoints,omitempty"` // only if they are not the entry's remotes
	ToolSpec *ToolSpec       `json:"toolSpec,omitempty"`
}

// An Object is a JSON object whose members stay as they came.
type Object map[string]json.RawMessage

// A ToolSpec describes the tools of a server, and how a gateway calls them.
type ToolSpec struct {
	Tools     []Object          `json:"tools"`
	ToolsMeta map[string]Object `json:"toolsMeta"` // by the name of the tool

	Type            string          `json:"specificationType,omitempty"`
	EncryptData     json.RawMessage `json:"encryptData,omitempty"`
	SecuritySchemes json.RawMessage `json:"securitySchemes,omitempty"`
	Extensions      json.RawMessage `json:"extensions,omitempty"`
}

// Read returns Nacos's fields of an entry, or nil if it has none that can be read.
func Read(entry []byte) *Server {
	var e struct {
		Meta Meta `json:"_meta"`
	}
	if !bytes.Contains(entry, []byte(`/nacos"`)) || json.Unmarshal(entry, &e) != nil {
		return nil
	}
	return e.Meta.Nacos
}

// Offered returns the tools that have a name and are not turned off.
func (s *ToolSpec) Offered() (tools []Object) {
	for _, tool := range s.Tools {
		var name string
		if json.Unmarshal(tool["name"], &name) == nil && name != "" && string(s.ToolsMeta[name]["enabled"]) != "false" {
			tools = append(tools, tool)
		}
	}
	return tools
}
