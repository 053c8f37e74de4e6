package nacos

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"

	"github.com/edgecache/edgecache/internal/model/mcpconfig"
	"github.com/edgecache/edgecache/internal/model/nacosmeta"
)

// A localConfig says how clients start an MCP server on their own machine, in
// the form that they have in their own configuration.
type localConfig struct {
	Servers map[string]struct {
		Command string
		Args    []string
		Env     map[string]json.RawMessage
	} `json:"mcpServers"`
}

// packages returns the packages that clients can install: those that Nacos has,
// or else the one that the command line names.
func (s *mcpServer) packages() []json.RawMessage {
	var out []json.RawMessage
	for _, p := range s.Packages {
		if len(p) == 0 || p[0] != '{' {
			continue
		}
		p = withoutNulls(p)
		var said struct{ Transport json.RawMessage }
		if unmarshal(p, &said) == nil && said.Transport == nil && s.Protocol == nacosmeta.Stdio && len(p) > len("{}") {
			// Nacos does not know this field, and registries always have it.
			p = append(bytes.TrimSuffix(p, []byte("}")), `,"transport":{"type":"stdio"}}`...)
		}
		out = append(out, p)
	}
	if len(out) > 0 || len(s.LocalServerConfig.Servers) != 1 {
		return out
	}
	for _, srv := range s.LocalServerConfig.Servers {
		if p := mcpconfig.PackageOf(srv.Command, srv.Args, slices.Sorted(maps.Keys(srv.Env))); p != nil {
			if raw, err := marshal(p); err == nil {
				out = append(out, raw)
			}
		}
	}
	return out
}
