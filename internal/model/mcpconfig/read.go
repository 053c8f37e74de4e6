// Package mcpconfig reads the files in which people keep MCP servers: server.json, and
// the lists of clients (mcpServers, servers in VS Code, or a bare one). It makes
// entries of them as an MCP registry has them.
//
// Such files have secrets. Neither an entry nor an error has any: what may be secret
// becomes an input, which a client asks its user for.
package mcpconfig

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"slices"
)

// A Server is one version of a server in a file.
type Server struct {
	Name  string // "": it has none
	Entry []byte // {"server": {…}, "_meta": {…}}; nil if Err is set
	Err   error
}

// An object is a JSON object.
type object = map[string]any

// Read returns the servers in a JSON file. ok is false if the file has another form.
func Read(data []byte) (servers []Server, ok bool) {
	file, err := decode(data)
	if err != nil {
		return nil, false
	}
	top, _ := file.(object)
	if list, is := file.([]any); is && slices.ContainsFunc(list, isDescription) {
		return descriptions(list), true
	}
	if list, is := top["servers"].([]any); is { // an answer of a registry
		return descriptions(list), true
	}
	for _, list := range []any{top["mcpServers"], top["servers"], at(top, "mcp", "servers"), at(top, "customizations", "vscode", "mcp", "servers")} {
		if byName, is := list.(object); is {
			return clientList(byName), true
		}
	}
	if top["mcpServers"] != nil {
		return []Server{{Err: errors.New(`mcpServers: an object with a server for each name expected`)}}, true
	}
	if isDescription(file) {
		return descriptions([]any{file}), true
	}
	if isBareList(top) {
		return clientList(top), true
	}
	return nil, false
}

// isBareList reports whether a file has the servers of a client at its top, as those of
// Claude Code's plugins do.
func isBareList(top object) (is bool) {
	delete(top, "$schema")
	for _, config := range top {
		if _, ok := config.(object); !ok {
			return false
		}
		is = is || addressOf(config) != "" || textOf(at(config, "command")) != ""
	}
	return is
}

func descriptions(list []any) (servers []Server) {
	for _, v := range list {
		servers = append(servers, description(v))
	}
	return servers
}

func clientList(byName object) (servers []Server) {
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		if v := byName[name]; at(v, "disabled") != true && at(v, "enabled") != false {
			servers = append(servers, configured(name, v))
		}
	}
	return servers
}

// at returns the value below these keys, or nil.
func at(v any, keys ...string) any {
	for _, key := range keys {
		o, _ := v.(object)
		v = o[key]
	}
	return v
}

// textOf returns a text, a number or a truth value as a text, and "" for all else.
func textOf(v any) string {
	switch v := v.(type) {
	case string:
		return v
	case json.Number:
		return v.String()
	case bool:
		return map[bool]string{true: "true", false: "false"}[v]
	}
	return ""
}

// official is the key in _meta below which a registry gives the status of an entry.
const official = "io.modelcontextprotocol.registry/official"

// entry returns the entry of a server. meta may be nil.
func entry(name string, server, meta object) Server {
	if textOf(server["description"]) == "" {
		server["description"] = name // clients refuse a page with an empty description
	}
	if meta == nil {
		meta = object{official: object{"isLatest": true, "status": "active"}}
		if status := textOf(server["status"]); status != "" { // registries of 2025 had it there
			meta[official].(object)["status"] = status
		}
	}
	text, err := encode(struct {
		Server object `json:"server"`
		Meta   object `json:"_meta"`
	}{server, meta})
	return Server{Name: name, Entry: text, Err: err}
}

// decode keeps numbers as they are written.
func decode(data []byte) (v any, err error) {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	err = d.Decode(&v)
	return v, err
}

// encode leaves & and < as they are.
func encode(v any) ([]byte, error) {
	var out bytes.Buffer
	e := json.NewEncoder(&out)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return nil, err
	}
	return bytes.TrimSpace(out.Bytes()), nil
}
