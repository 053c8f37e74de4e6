package nacos

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos/rpc"
)

// A write is what a request changes of a service, an agent or an MCP server. The zero
// value changes none.
type write struct {
	subject
	removed  []hostPort // deregistered or disabled
	put      []host     // the instances of a service, as they are from now on
	released bool       // the version is added
	deleted  bool       // the version is deleted, or all if it is ""
	updated  bool       // an instance or a version has changed in a way that the request does not tell in full

	// Nacos keeps one registration for each connection and subject. A write that is
	// ephemeral replaces that with the endpoints in kept.
	ephemeral bool
	kept      []hostPort
}

type subject struct {
	kind                            registry.Kind
	namespace, group, name, version string
}

type hostPort struct {
	Address string
	Port    uint16
}

// A sentHost is an instance in a request, which may leave out what has its default.
type sentHost host

func (h *sentHost) UnmarshalJSON(text []byte) error {
	*h = sentHost{Weight: 1, Enabled: true}
	return json.Unmarshal(text, (*host)(h))
}

// writeOf returns what a request over gRPC changes.
func writeOf(p *rpc.Payload) (w write) {
	type versioned struct {
		hostPort
		Version string
	}
	var q struct {
		service
		versioned                             // of an MCP server
		Type, NamespaceID, AgentName, McpName string
		Instance                              *sentHost
		Instances                             []sentHost
		Endpoint                              *versioned // of an agent
		Endpoints                             []versioned
		AgentCard, ServerSpecification        description
	}
	_ = json.Unmarshal(p.Body, &q) // Nacos says what is wrong with it
	deregisters := strings.HasPrefix(strings.ToLower(q.Type), "deregister")
	w.subject = subject{kind: registry.KindAgent, namespace: q.NamespaceID, name: cmp.Or(q.AgentName, q.AgentCard.Name)}
	if name := cmp.Or(q.McpName, q.ServerSpecification.Name); name != "" {
		w.kind, w.name = registry.KindMCP, name
	}
	switch p.Kind {
	case "InstanceRequest", "BatchInstanceRequest", "PersistentInstanceRequest":
		w.subject, w.ephemeral = q.service.subject(), p.Kind != "PersistentInstanceRequest"
		if q.Instance != nil {
			q.Instances = append(q.Instances, *q.Instance)
		}
		for _, h := range q.Instances {
			w.noteHost(host(h), deregisters)
		}
	case "AgentEndpointRequest", "BatchAgentEndpointRequest":
		if w.ephemeral = true; q.Endpoint != nil {
			q.Endpoints = append(q.Endpoints, *q.Endpoint)
		}
		for _, at := range q.Endpoints {
			w.version = at.Version
			w.note(at.hostPort, deregisters)
		}
	case "McpServerEndpointRequest":
		w.ephemeral, w.version = true, q.Version
		w.note(q.hostPort, deregisters)
	case "ReleaseAgentCardRequest", "ReleaseMcpServerRequest":
		w.version = cmp.Or(q.AgentCard.Version, q.ServerSpecification.version())
		w.released = w.version != ""
	}
	return w
}

// writeOfHTTP returns what a request over HTTP changes.
func (c *call) writeOfHTTP(r *http.Request, path string) (w write) {
	f, deletes := r.Form, r.Method == http.MethodDelete
	switch {
	case strings.HasSuffix(path, "/ns/instance") && f.Get("heartBeat") != "true":
		// Nacos says what is wrong with the parameters.
		port, _ := strconv.ParseUint(f.Get("port"), 10, 16)
		h := host{IP: f.Get("ip"), Port: uint16(port), ClusterName: f.Get("clusterName"), Metadata: metadataOf(f.Get("metadata"))}
		h.Weight, _ = strconv.ParseFloat(cmp.Or(f.Get("weight"), "1"), 64)
		h.Enabled = !strings.EqualFold(cmp.Or(f.Get("enabled"), f.Get("enable")), "false")
		w.subject = serviceOf(f).subject()
		if w.noteHost(h, deletes); r.Method == http.MethodPut { // Nacos merges its metadata with that of the registration
			w.updated, w.put = true, nil
		}
	case strings.HasSuffix(path, "/ai/mcp") && deletes:
		w.subject, w.deleted = subject{registry.KindMCP, f.Get("namespaceId"), "", f.Get("mcpName"), f.Get("version")}, true
		if id := f.Get("mcpId"); id != "" {
			if rec, err := c.findServer(mcpQuery{NamespaceID: w.namespace, McpID: id}); err == nil {
				w.name = rec.Key.Name
			}
		}
	case strings.HasSuffix(path, "/ai/mcp"):
		w = releaseOf(r, registry.KindMCP, "mcpName", "serverSpecification")
	case strings.HasSuffix(path, "/ai/a2a") && deletes:
		w.subject, w.deleted = subject{registry.KindAgent, f.Get("namespaceId"), "", f.Get("agentName"), f.Get("version")}, true
	case strings.HasSuffix(path, "/ai/a2a"):
		w = releaseOf(r, registry.KindAgent, "agentName", "agentCard")
	}
	return w
}

// A description is that of an agent or an MCP server in a release.
type description struct {
	Name, Version string
	VersionDetail struct{ Version string }
}

func (d description) version() string { return cmp.Or(d.VersionDetail.Version, d.Version) }

// releaseOf returns what a POST or PUT of the admin API publishes. name and document are parameters.
func releaseOf(r *http.Request, kind registry.Kind, name, document string) write {
	var d description
	_ = json.Unmarshal([]byte(r.Form.Get(document)), &d) // Nacos says what is wrong with it
	of := subject{kind, r.Form.Get("namespaceId"), "", cmp.Or(d.Name, r.Form.Get(name)), d.version()}
	return write{subject: of, released: of.version != "", updated: r.Method == http.MethodPut}
}

// metadataOf reads a JSON object, or pairs such as a=1,b=2.
func metadataOf(text string) map[string]string {
	all := map[string]string{}
	if json.Unmarshal([]byte(text), &all) != nil {
		for pair := range strings.SplitSeq(text, ",") {
			if key, value, found := strings.Cut(pair, "="); found {
				all[key] = value
			}
		}
	}
	return all
}

func (s service) subject() subject {
	return subject{kind: registry.KindService, namespace: s.Namespace, group: s.GroupName, name: s.ServiceName}
}

func (w *write) note(at hostPort, removes bool) {
	if removes {
		w.removed = append(w.removed, at)
	} else {
		w.kept = append(w.kept, at)
	}
}

func (w *write) noteHost(h host, deregisters bool) {
	removes := deregisters || !h.Enabled
	if w.note(hostPort{h.IP, h.Port}, removes); !removes {
		w.put = append(w.put, h)
	}
}

// destroys reports whether the write deletes or replaces something, whatever the node holds.
func (w *write) destroys() bool { return len(w.removed) > 0 || w.deleted || w.updated }

// outdates reports whether a record has what the write deletes or replaces. nil stands for an absence.
func (w *write) outdates(rec *registry.Record) bool {
	if rec == nil {
		return w.released
	}
	hasVersion := slices.ContainsFunc(rec.Versions, func(v registry.Version) bool { return v.Version == w.version })
	switch {
	case w.deleted:
		return w.version == "" || hasVersion
	case w.released:
		return !hasVersion
	case addresses.Of(rec) == addresses.Fallback: // a published address may be the one that was registered
		return false
	}
	return slices.ContainsFunc(rec.Instances, func(in registry.Instance) bool {
		at, held := addresses.FromURL(in.Main()), hostOf(&in, service{})
		held.fromNacos(&in, rec)
		gone := slices.Contains(w.removed, hostPort{at.Address, at.Port})
		return in.Health != registry.HealthMaintenance && (gone || w.replaces(held))
	})
}

// replaces reports whether the write puts only other instances at the address of one.
func (w *write) replaces(held host) (other bool) {
	for _, h := range w.put {
		if h.IP != held.IP || h.Port != held.Port || cmp.Or(h.ClusterName, defaultCluster) != held.ClusterName {
			continue
		}
		if h.Weight == held.Weight && maps.Equal(h.Metadata, held.Metadata) {
			return false
		}
		other = true
	}
	return other
}
