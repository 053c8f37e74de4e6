package nacos

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/internal/model/mcpconfig"
	"github.com/edgecache/edgecache/internal/model/nacosmeta"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/serverjson"
)

// An mcpServer is Nacos's description of one version of an MCP server.
type mcpServer struct {
	Description        string
	Protocol           string // of the server itself
	FrontProtocol      string // of the addresses for clients; "": the same
	Repository         json.RawMessage
	Packages           []json.RawMessage
	Version            string
	LocalServerConfig  localConfig
	Enabled            *bool
	Status             string
	FrontendEndpoints  []mcpEndpoint // of gateways in front of the server
	BackendEndpoints   []mcpEndpoint
	RemoteServerConfig struct{ FrontEndpointConfigList []json.RawMessage }
	AllVersions        []struct {
		Version     string
		ReleaseDate string `json:"release_date"`
	}
}

type mcpEndpoint struct {
	Protocol string // http or https; "": http
	Address  string
	Port     int
	Path     string
	Headers  []json.RawMessage
}

// serverEditions returns the versions of an MCP server. The description of each
// version lists them all.
func (c *Catalog) serverEditions(_ context.Context, name string, latest json.RawMessage) ([]edition, error) {
	var s mcpServer
	if err := unmarshal(latest, &s); err != nil {
		return nil, c.unreadable(name, err)
	}
	var editions []edition
	for _, v := range s.AllVersions {
		editions = append(editions, edition{version: v.Version, updated: v.ReleaseDate})
	}
	return withLatest(editions, edition{version: s.Version, latest: true, body: latest}), nil
}

// serverRecord returns the record of an MCP server. Nacos has a form of its own
// for them, so the documents are made from it.
func (c *Catalog) serverRecord(name string, editions []edition) (*registry.Record, error) {
	var elements []serverjson.Element
	bypassed := map[string]bool{} // the versions whose gateways have no address
	for _, e := range editions {
		var s mcpServer
		if err := unmarshal(e.body, &s); err != nil {
			return nil, fmt.Errorf("version %q: %w", e.version, err)
		}
		raw, err := s.element(name, e, c.options.ShareSecrets)
		if err != nil {
			return nil, fmt.Errorf("version %q: %w", e.version, err)
		}
		element, err := serverjson.Parse(raw)
		if err != nil {
			return nil, err
		}
		elements = append(elements, element)
		bypassed[e.version] = len(s.RemoteServerConfig.FrontEndpointConfigList) > 0 && len(s.FrontendEndpoints) == 0
	}
	rec := serverjson.Record(name, elements)
	rec.Deliberate = serverjson.Latest(elements) < 0 // somebody has turned all versions off
	if len(rec.Instances) > 0 && bypassed[rec.Latest()] {
		addresses.Fallback.Set(rec)
	}
	return rec, nil
}

// serverRegisters reports whether a version of an MCP server has addresses, which
// are the instances of a service.
func serverRegisters(body []byte) bool {
	var s mcpServer
	return unmarshal(body, &s) == nil && s.Protocol != nacosmeta.Stdio
}

// A listElement is an element of the list of an MCP registry.
type listElement struct {
	Server struct {
		Name        string            `json:"name"`
		Description string            `json:"description"`
		Repository  json.RawMessage   `json:"repository,omitempty"`
		Version     string            `json:"version"`
		Packages    []json.RawMessage `json:"packages,omitempty"`
		Remotes     []remote          `json:"remotes,omitempty"`
	} `json:"server"`
	Meta struct {
		Official struct {
			Status      string `json:"status"`
			PublishedAt string `json:"publishedAt,omitempty"`
			UpdatedAt   string `json:"updatedAt,omitempty"`
			IsLatest    bool   `json:"isLatest"`
		} `json:"io.modelcontextprotocol.registry/official"`
		nacosmeta.Meta
	} `json:"_meta"`
}

type remote struct {
	Type    string            `json:"type"`
	URL     string            `json:"url"`
	Headers []json.RawMessage `json:"headers,omitempty"`
}

// element returns the server as an element of a list. Equal descriptions give
// equal bytes.
func (s *mcpServer) element(name string, e edition, secrets bool) ([]byte, error) {
	var out listElement
	srv, official := &out.Server, &out.Meta.Official
	srv.Name, srv.Description, srv.Version = name, cmp.Or(s.Description, name), e.version // clients refuse a page with an empty description
	if len(s.Repository) > 0 && s.Repository[0] == '{' {
		srv.Repository = withoutNulls(s.Repository)
	}
	if !secrets {
		if err := s.dropSecrets(); err != nil {
			return nil, err
		}
	}
	srv.Packages, srv.Remotes = s.packages(), s.remotes()
	official.Status, official.IsLatest = s.status(), e.latest
	if _, err := time.Parse(time.RFC3339, e.updated); err == nil {
		official.PublishedAt, official.UpdatedAt = e.updated, e.updated
	}
	out.Meta.Nacos = metaOf(s, e.body, secrets)
	return marshal(out)
}

// dropSecrets takes the secrets out of the packages and the headers, by the rules for a server.json.
func (s *mcpServer) dropSecrets() error {
	for i, p := range s.Packages {
		var err error
		if s.Packages[i], err = mcpconfig.WithoutSecrets(withoutNulls(p)); err != nil {
			return err
		}
	}
	for _, endpoints := range [][]mcpEndpoint{s.FrontendEndpoints, s.BackendEndpoints} {
		for i := range endpoints {
			if err := endpoints[i].dropSecrets(); err != nil {
				return err
			}
		}
	}
	return nil
}

func (e *mcpEndpoint) dropSecrets() error {
	if len(e.Headers) == 0 {
		return nil
	}
	part, err := marshal(remote{Headers: e.Headers})
	if err != nil {
		return err
	}
	if part, err = mcpconfig.WithoutSecrets(withoutNulls(part)); err != nil {
		return err
	}
	var hidden remote
	err = unmarshal(part, &hidden)
	e.Headers = hidden.Headers
	return err
}

// marshal writes JSON as people write it: with & and < as they are.
func marshal(v any) ([]byte, error) {
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(v)
	return bytes.TrimSuffix(out.Bytes(), []byte("\n")), err
}

// status returns the status that MCP registries have for it. A server that is
// turned off in Nacos counts as deleted, so that clients do not use it.
func (s *mcpServer) status() string {
	switch {
	case s.Enabled != nil && !*s.Enabled:
		return serverjson.StatusDeleted
	case s.Status == serverjson.StatusDeprecated, s.Status == serverjson.StatusDeleted:
		return s.Status
	}
	return serverjson.StatusActive
}

// remotes returns the addresses for clients: those of gateways, or else those of
// the server itself. An API that only a gateway makes an MCP server has none
// without the gateway's.
func (s *mcpServer) remotes() []remote {
	endpoints, protocol := s.FrontendEndpoints, cmp.Or(s.FrontProtocol, s.Protocol)
	if len(endpoints) == 0 {
		endpoints, protocol = s.BackendEndpoints, s.Protocol
	}
	transport := nacosmeta.Transport(protocol)
	if transport == "" {
		return nil
	}
	var out []remote
	for _, e := range endpoints {
		if e.Address == "" {
			continue
		}
		r := remote{Type: transport, URL: e.url()}
		for _, header := range e.Headers {
			if len(header) > 0 && header[0] == '{' {
				r.Headers = append(r.Headers, withoutNulls(header))
			}
		}
		out = append(out, r)
	}
	// Nacos has no order for them, and may give another one each time.
	slices.SortStableFunc(out, func(a, b remote) int { return cmp.Compare(a.URL, b.URL) })
	return out
}

func (e *mcpEndpoint) url() string {
	scheme, host := "http", e.Address
	if strings.EqualFold(e.Protocol, "https") {
		scheme = "https"
	}
	switch {
	case e.Port > 0 && !(scheme == "http" && e.Port == 80) && !(scheme == "https" && e.Port == 443):
		host = net.JoinHostPort(host, strconv.Itoa(e.Port))
	case strings.Contains(host, ":"): // IPv6
		host = "[" + host + "]"
	}
	path := e.Path
	if path != "" && path[0] != '/' {
		path = "/" + path
	}
	return scheme + "://" + host + path
}
