package endpoint

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
)

var describeServerSpec = spec{
	name: "describe_server", title: "Describe an MCP server", required: "name",
	description: "Tells how to connect to an MCP server or start it, and lists its tools with their input schemas.",
	properties: `{
		"name": {"type": "string", "description": "the server, as find_tool names it"},
		"tool": {"type": "string", "description": "describe only this tool, in full"}}`,
}

// These limits, in bytes, keep an answer small enough for a model's context.
const (
	mostWays    = 4 << 10  // of remotes, and of packages
	mostTools   = 16 << 10 // of all tools of a server
	mostOneTool = 64 << 10
	briefText   = 120 // of a description, in a list that is too long for schemas
)

type serverQuestion struct {
	Name string `json:"name"`
	Tool string `json:"tool,omitempty"`
}

type object = map[string]any

type server struct {
	Name        string   `json:"name"`
	Title       string   `json:"title,omitempty"`
	Description string   `json:"description,omitempty"`
	Version     string   `json:"version,omitempty"`
	Status      string   `json:"status,omitempty"`
	Remotes     []object `json:"remotes,omitempty" jsonschema:"addresses, as in server.json"`
	Packages    []object `json:"packages,omitempty" jsonschema:"ways to run it locally, as in server.json"`
	Tools       []tool   `json:"tools,omitempty"`
	Notes       []string `json:"notes,omitempty" jsonschema:"what the answer lacks, and why"`
	freshness
}

type tool struct {
	Name         string `json:"name"`
	Description  string `json:"description,omitempty"`
	InputSchema  object `json:"inputSchema,omitempty"`
	OutputSchema object `json:"outputSchema,omitempty"`
	Annotations  object `json:"annotations,omitempty"`
}

func (s *server) note(format string, args ...any) {
	s.Notes = append(s.Notes, fmt.Sprintf(format, args...))
}

// describeServer joins a server's entry with its tools. Either is enough for an answer.
func describeServer(c face.Call, in serverQuestion) (server, error) {
	if err := checkName(in.Name); err != nil {
		return server{}, err
	}
	s := server{Name: in.Name}
	unknown := refuse("no MCP server is named %q; find_tool gives the names of servers", in.Name)
	noEntry := s.readEntry(c)
	switch {
	case errors.Is(noEntry, registry.ErrDenied):
		return s, unknown
	case errors.Is(noEntry, registry.ErrUnsynced), noEntry != nil && !absent(noEntry) && c.Hides(in.Name):
		return s, noEntry
	}
	tools, noTools := s.readTools(c)
	switch {
	case absent(noEntry) && absent(noTools):
		return s, unknown
	case absent(noEntry) && noTools != nil:
		return s, noTools
	case noEntry != nil && noTools != nil:
		return s, noEntry
	case absent(noTools):
		s.note("its tools are not known; the server itself lists them")
	case noTools != nil:
		s.note("its tools are not known: %s", c.Explain(noTools))
	case noEntry != nil && !absent(noEntry):
		s.note("its entry in the registry is not known: %s", c.Explain(noEntry))
	}
	if in.Tool == "" || tools == nil {
		s.listTools(tools)
		return s, nil
	}
	err := s.pickTool(tools, in.Tool)
	return s, err
}

// read decodes the document of the server's record of a kind, as the caller may see it.
func (s *server) read(c face.Call, kind registry.Kind, into any) (*registry.Result, error) {
	out, err := c.Lookup(kind, "", s.Name)
	if err != nil {
		return nil, err
	}
	document, _, err := c.Document(out.Record, registry.OwnDocument)
	if err != nil && !errors.Is(err, registry.ErrNoDocument) {
		return nil, err
	}
	d := json.NewDecoder(bytes.NewReader(document))
	d.UseNumber()
	_ = d.Decode(into) // an odd field counts as absent
	s.include(&out.Answer)
	if out.Details&registry.DetailPartial != 0 {
		s.note("a registry of the kind %s that may know better has failed", kind)
	}
	return out, nil
}

func (s *server) readEntry(c face.Call) error {
	var entry struct {
		Server struct {
			Title, Description, Version string
			Remotes, Packages           []object
		}
	}
	out, err := s.read(c, registry.KindMCP, &entry)
	if err != nil {
		return err
	}
	e := &entry.Server
	s.Title, s.Description, s.Version = shorten(e.Title, mostText), shorten(e.Description, mostText), shorten(e.Version, mostText)
	s.Status, _ = out.Record.Metadata.Get("status")
	s.Remotes, s.Packages = fitting(e.Remotes, mostWays), fitting(e.Packages, mostWays)
	if len(s.Remotes) < len(e.Remotes) || len(s.Packages) < len(e.Packages) {
		s.note("it has more remotes or packages than fit; the node's registry API at /v0.1/servers has them all")
	}
	return nil
}

// readTools returns nil without an error for a list that is private.
func (s *server) readTools(c face.Call) ([]tool, error) {
	var list struct {
		Server struct {
			Title, Description, Version string
			Private                     bool
		}
		Tools []tool
	}
	out, err := s.read(c, registry.KindTools, &list)
	if err != nil {
		return nil, err
	}
	said := &list.Server
	s.Title, s.Version = cmp.Or(s.Title, shorten(said.Title, mostText)), cmp.Or(s.Version, shorten(said.Version, mostText))
	s.Description = cmp.Or(s.Description, shorten(said.Description, mostText))
	if all := selected(out); len(s.Remotes)+len(s.Packages) == 0 && len(all) > 0 && all[0].Main().URL != "" {
		s.Remotes = []object{{"type": all[0].Main().Protocol, "url": all[0].Main().URL}}
		if strings.Contains(all[0].Main().URL, "***") {
			s.note("*** in its URL stands for what may be a key; the operator of this node knows it, and can set public_url")
		}
	}
	if said.Private {
		s.note("its tools are private; the server itself lists them")
	}
	return list.Tools, nil
}

// listTools gives the tools with their schemas if they all fit, and otherwise as many
// names as fit.
func (s *server) listTools(tools []tool) {
	for i := range tools {
		tools[i].Description, tools[i].OutputSchema = shorten(tools[i].Description, mostText), nil
	}
	if s.Tools = fitting(tools, mostTools); len(s.Tools) == len(tools) {
		return
	}
	for i, t := range tools {
		tools[i] = tool{Name: t.Name, Description: shorten(t.Description, briefText)}
	}
	s.Tools = fitting(tools, mostTools)
	s.note("%d of its %d tools are listed, without schemas; ask with tool for one in full", len(s.Tools), len(tools))
}

func (s *server) pickTool(tools []tool, name string) error {
	at := slices.IndexFunc(tools, func(t tool) bool { return t.Name == name })
	if at < 0 {
		return refuse("the server %q has no tool %.100q; ask without tool for all that it has", s.Name, name)
	}
	if s.Tools = fitting(tools[at:at+1], mostOneTool); len(s.Tools) == 0 {
		s.Tools = []tool{{Name: name, Description: shorten(tools[at].Description, mostText)}}
		s.note("the tool is too large to describe in full; the server itself lists it")
	}
	return nil
}

// fitting returns the first items that together have at most so many bytes as JSON.
func fitting[T any](items []T, most int) []T {
	for i := range items {
		text, _ := json.Marshal(items[i]) // they were read from JSON
		if most -= len(text); most < 0 {
			return items[:i]
		}
	}
	return items
}
