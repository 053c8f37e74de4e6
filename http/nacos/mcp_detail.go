package nacos

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/model/mcpconfig"
	"github.com/edgecache/edgecache/internal/model/nacosmeta"
	"github.com/edgecache/edgecache/registry"
)

// statusDeleted is the status of a version that is withdrawn, or turned off in Nacos.
const statusDeleted = "deleted"

// A server is one version of an MCP server. The exported fields are those of its entry.
type server struct {
	Server struct {
		Description, Version string
		Repository           json.RawMessage
		Packages             []json.RawMessage
		Remotes              []remote
	}
	Meta nacosmeta.Meta `json:"_meta"`

	name, status string
	version      serverVersion
	versions     []serverVersion    // the oldest first
	tools        []nacosmeta.Object // of a server that is not from Nacos
}

type remote struct {
	Type, URL string
	Headers   []json.RawMessage
}

// These are the forms of Nacos. They have null for what is absent, because the routers
// expect every key.
type (
	serverBasics struct {
		ID            string            `json:"id"`
		Name          string            `json:"name"`
		Protocol      string            `json:"protocol"`
		FrontProtocol string            `json:"frontProtocol"`
		Description   string            `json:"description"`
		Repository    json.RawMessage   `json:"repository"`
		Packages      []json.RawMessage `json:"packages"`
		VersionDetail serverVersion     `json:"versionDetail"`
		Version       string            `json:"version"`
		Remote        fields            `json:"remoteServerConfig"`
		Local         any               `json:"localServerConfig"`
		Enabled       bool              `json:"enabled"`
		Status        string            `json:"status"`
		Capabilities  []string          `json:"capabilities"`
	}
	serverRow struct {
		serverBasics
		Latest   string          `json:"latestPublishedVersion"`
		Versions []serverVersion `json:"versionDetails"`
	}
	serverDetail struct {
		serverBasics
		Backends  any                 `json:"backendEndpoints"`
		Frontends []endpoint          `json:"frontendEndpoints"`
		ToolSpec  *nacosmeta.ToolSpec `json:"toolSpec"`
		Versions  []serverVersion     `json:"allVersions"`
		Namespace string              `json:"namespaceId"`
	}
	serverVersion struct {
		Version  string `json:"version"`
		Released string `json:"release_date"`
		Latest   bool   `json:"is_latest"`
	}
	endpoint struct {
		Protocol string            `json:"protocol"`
		Address  string            `json:"address"`
		Port     int               `json:"port"`
		Path     string            `json:"path"`
		Headers  []json.RawMessage `json:"headers"`
	}
)

func versionOf(v *registry.Version, latest bool) serverVersion {
	published, _ := v.Metadata.Get("published")
	return serverVersion{v.Version, published, latest}
}

// id returns Nacos's id. Other servers get one in the same form, which all nodes agree on.
func (s *server) id() string {
	if s.Meta.Nacos != nil && s.Meta.Nacos.ID != "" {
		return s.Meta.Nacos.ID
	}
	h := sha256.Sum256([]byte(s.name))
	return fmt.Sprintf("%x-%x-%x-%x-%x", h[:4], h[4:6], h[6:8], h[8:10], h[10:16])
}

func (s *server) row() serverRow {
	basics := s.detail("").serverBasics
	basics.Remote, basics.Local = nil, nil
	return serverRow{basics, s.version.Version, s.versions}
}

func (s *server) detail(namespace string) *serverDetail {
	own := cmp.Or(s.Meta.Nacos, &nacosmeta.Server{})
	d := &serverDetail{Versions: s.versions, Namespace: namespace, ToolSpec: own.ToolSpec, serverBasics: serverBasics{
		ID: s.id(), Name: s.name, Description: cmp.Or(s.Server.Description, s.name), Repository: s.Server.Repository, Packages: s.Server.Packages,
		VersionDetail: s.version, Version: s.version.Version, Enabled: s.status != statusDeleted, Status: cmp.Or(s.status, "active"),
		Capabilities: append([]string{}, own.Capabilities...),
	}}
	if own.Enabled != nil && !*own.Enabled { // which is why it counts as deleted
		d.Status = "active"
	}
	if len(s.tools) > 0 {
		d.ToolSpec, d.Capabilities = &nacosmeta.ToolSpec{Tools: s.tools}, []string{"TOOL"}
	}
	completeTools(d.ToolSpec)
	s.locate(d, own)
	return d
}

// completeTools adds the keys that the routers expect.
func completeTools(spec *nacosmeta.ToolSpec) {
	if spec == nil {
		return
	}
	spec.Tools = slices.DeleteFunc(append([]nacosmeta.Object{}, spec.Tools...), func(tool nacosmeta.Object) bool { return tool == nil })
	for _, tool := range spec.Tools {
		for _, key := range []string{"description", "inputSchema"} {
			if tool[key] == nil {
				tool[key] = json.RawMessage("null")
			}
		}
	}
	if spec.ToolsMeta == nil {
		spec.ToolsMeta = map[string]nacosmeta.Object{}
	}
}

// locate says in d where the server runs. Clients call backendEndpoints, so without the
// addresses behind a gateway, those are the gateway's.
func (s *server) locate(d *serverDetail, own *nacosmeta.Server) {
	protocol, endpoints := s.endpoints()
	d.Protocol = cmp.Or(own.Protocol, protocol, nacosmeta.Stdio)
	if d.Protocol != nacosmeta.Stdio {
		d.Remote, d.Backends, d.Frontends = fields{"serviceRef": nil, "exportPath": ""}, []endpoint{}, []endpoint{}
		for key, value := range own.Remote {
			d.Remote[key] = value
		}
	}
	if own.Gateway {
		d.Frontends = endpoints
	}
	switch {
	case own.Backends != nil:
		d.Backends = own.Backends
	case len(endpoints) > 0 && d.Remote != nil:
		path := endpoints[0].Path // clients take the path of all addresses from exportPath
		d.Protocol, d.Remote["exportPath"] = protocol, path
		d.Backends = slices.DeleteFunc(slices.Clone(endpoints), func(e endpoint) bool { return e.Path != path })
	}
	d.FrontProtocol = cmp.Or(own.FrontProtocol, d.Protocol)
	if own.Local != nil {
		d.Local = own.Local
	} else if d.Protocol == nacosmeta.Stdio {
		d.Local = s.localConfig()
	}
}

// endpoints returns the remotes of one protocol, because a server in Nacos has only one.
// If all have variables and there is no package, it returns their protocol alone.
func (s *server) endpoints() (protocol string, list []endpoint) {
	for _, spoken := range []string{nacosmeta.Streamable, nacosmeta.SSE} {
		for _, r := range s.Server.Remotes {
			if r.Type != nacosmeta.Transport(spoken) {
				continue
			}
			if e, ok := r.endpoint(); ok {
				list = append(list, e)
			} else if len(s.Server.Packages) == 0 {
				protocol = cmp.Or(protocol, spoken)
			}
		}
		if len(list) > 0 {
			return spoken, list
		}
	}
	return protocol, nil
}

// endpoint returns false for a URL that has variables, which Nacos does not know.
func (r remote) endpoint() (endpoint, bool) {
	u, err := url.Parse(r.URL)
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" || strings.ContainsAny(r.URL, "{}") {
		return endpoint{}, false
	}
	usual := "80"
	if u.Scheme == "https" {
		usual = "443"
	}
	port, err := strconv.ParseUint(cmp.Or(u.Port(), usual), 10, 16)
	return endpoint{u.Scheme, u.Hostname(), int(port), u.RequestURI(), r.Headers}, err == nil
}

// localConfig returns how a router starts the server, or nil if the entry does not say all of that.
func (s *server) localConfig() any {
	for _, p := range s.Server.Packages {
		if command, args, ok := mcpconfig.CommandOf(p); ok {
			return fields{"mcpServers": fields{s.name: fields{"command": command, "args": args}}}
		}
	}
	return nil
}
