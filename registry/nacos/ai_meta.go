package nacos

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"

	"github.com/edgecache/edgecache/internal/model/nacosmeta"
)

// metaOf returns what an entry keeps of Nacos's description s, whose JSON is body. Nacos
// writes nulls over HTTP and none over gRPC, and both give the same here.
//
// Without secrets, it keeps only fields that are known to have none. Command lines,
// the templates of gateways and security schemes often have keys, and whoever knows
// the addresses behind a gateway can bypass it.
func metaOf(s *mcpServer, body []byte, secrets bool) *nacosmeta.Server {
	var m nacosmeta.Server
	_ = unmarshal(body, &m) // s was read from the same bytes
	m.Gateway = len(s.FrontendEndpoints) > 0
	m.Local, m.Backends = given(m.Local), sortedList(m.Backends)
	if !secrets || !m.Gateway && nacosmeta.Transport(s.Protocol) != "" {
		m.Backends = nil
	}
	if !secrets {
		m.Local = nil
		maps.DeleteFunc(m.Remote, func(key string, _ json.RawMessage) bool { return key != "serviceRef" && key != "exportPath" })
	}
	maps.DeleteFunc(m.Remote, isNull)
	for key, value := range m.Remote {
		m.Remote[key] = given(value)
	}
	if m.ToolSpec != nil {
		m.ToolSpec = toolSpecOf(m.ToolSpec, secrets)
	}
	return &m
}

// toolSpecOf leaves nulls within schemas and templates, where they have a meaning.
func toolSpecOf(said *nacosmeta.ToolSpec, secrets bool) *nacosmeta.ToolSpec {
	spec := &nacosmeta.ToolSpec{Tools: said.Tools, ToolsMeta: said.ToolsMeta}
	for _, tool := range spec.Tools {
		maps.DeleteFunc(tool, isNull)
	}
	for _, meta := range spec.ToolsMeta {
		maps.DeleteFunc(meta, func(key string, value json.RawMessage) bool {
			return isNull(key, value) || !secrets && key != "enabled"
		})
	}
	if secrets {
		spec.Type, spec.EncryptData = said.Type, given(said.EncryptData)
		spec.SecuritySchemes, spec.Extensions = given(said.SecuritySchemes), given(said.Extensions)
	}
	return spec
}

func isNull(_ string, value json.RawMessage) bool { return string(value) == "null" }

// given is withoutNulls for a value that may be absent or null itself.
func given(value json.RawMessage) json.RawMessage {
	if value == nil || isNull("", value) {
		return nil
	}
	return withoutNulls(value)
}

// sortedList is given for a list that Nacos gives in any order.
func sortedList(value json.RawMessage) json.RawMessage {
	var list []json.RawMessage
	if json.Unmarshal(given(value), &list) != nil || len(list) == 0 {
		return nil
	}
	slices.SortFunc(list, func(a, b json.RawMessage) int { return bytes.Compare(a, b) })
	sorted, _ := marshal(list) // its elements were just read
	return sorted
}
