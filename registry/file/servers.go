package file

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/model/mcpconfig"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/serverjson"
)

var (
	// nativeStart matches how most files of services begin, so that a long one is read only once.
	nativeStart = regexp.MustCompile(`^\s*(?:\{\s*"services"|(?:#.*\s+|---\s+)*services:)`)
	// serverKeys has a key of each form of MCP servers.
	serverKeys = []string{"mcpServers", "servers", "remotes", "packages", `"description"`, "modelcontextprotocol", `"command"`, `"url"`, `Url"`}
	// listKey matches such a key in YAML, or in a text that is nearly JSON.
	listKey = regexp.MustCompile(`(?m)mcpServers|(?:^|[{'"])\s*(?:servers|remotes|packages)['"]?:`)
)

// parseServers reads one of the usual files of MCP servers. is reports whether the text is
// one. No error quotes a line, because the line may have a secret.
func parseServers(text []byte, onlyJSON bool) (p parsed, is bool, err error) {
	if nativeStart.Match(text[:min(len(text), 4<<10)]) ||
		!slices.ContainsFunc(serverKeys, func(key string) bool { return bytes.Contains(text, []byte(key)) }) {
		return p, false, nil
	}
	data := mcpconfig.WithoutComments(text)
	switch {
	case json.Valid(data):
	case jsonStart.Match(bytes.TrimSpace(text)):
		converted, err := quietYAML(text)
		if err != nil || onlyJSON {
			_, err := registry.ParseRecords(textfile.LineFeeds(data))
			return p, true, err
		}
		data = converted
	case !listKey.Match(text):
		return p, false, nil
	default:
		if data, err = quietYAML(text); err != nil {
			return p, true, err
		}
	}
	servers, is := mcpconfig.Read(data)
	return recordsOf(servers), is, nil
}

// quietYAML converts YAML to JSON. Its error has only the position of a mistake.
func quietYAML(text []byte) (data []byte, err error) {
	doc, err := strictyaml.Parse(text, maxBytes)
	if err == nil {
		data, err = doc.JSON(maxBytes)
	}
	if wrong, ok := errors.AsType[*strictyaml.Error](err); ok {
		return nil, fmt.Errorf("line %d, column %d: JSON or YAML expected; the line is not shown, because it may have a secret", wrong.Line, wrong.Column)
	}
	return data, err
}

// recordsOf makes one record of all versions of each server.
func recordsOf(servers []mcpconfig.Server) (p parsed) {
	versions := map[string][]serverjson.Element{}
	for _, s := range servers {
		var e serverjson.Element
		err := s.Err
		if err == nil {
			e, err = serverjson.Parse(s.Entry)
		}
		if err == nil && slices.ContainsFunc(versions[e.Name], func(other serverjson.Element) bool { return other.Version == e.Version }) {
			err = fmt.Errorf("version %q is there twice", e.Version)
		}
		if err == nil {
			versions[e.Name] = append(versions[e.Name], e)
			continue
		}
		u := registry.Unread{DataError: registry.DataError{Err: fmt.Errorf("server %.80q: %w", s.Name, err)}}
		if registry.CheckName(s.Name) == nil {
			u.Name = s.Name
		}
		p.unread = append(p.unread, u)
	}
	for _, name := range slices.Sorted(maps.Keys(versions)) {
		p.records = append(p.records, serverjson.Record(name, versions[name]))
	}
	return p
}
