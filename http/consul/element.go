package consul

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/internal/model/weights"
	"github.com/edgecache/edgecache/registry"
)

// An element describes an instance as /v1/health/service does. Filters see these
// fields.
type element struct {
	Node    node
	Service service
	Checks  []check
}

type node struct {
	ID, Node, Address, Datacenter string
	TaggedAddresses               map[string]string
	Meta                          map[string]string
	CreateIndex, ModifyIndex      uint64
}

type service struct {
	Kind                     string `json:",omitempty"`
	ID, Service              string
	Tags                     []string
	Address                  string
	TaggedAddresses          map[string]taggedAddress `json:",omitempty"`
	Meta                     map[string]string
	Port                     int
	Ports                    []namedPort `json:",omitempty"`
	SocketPath               string      `json:",omitempty"`
	Weights                  serviceWeights
	EnableTagOverride        bool
	Proxy                    proxy   `json:",omitzero"`
	Connect                  connect `json:",omitzero"`
	CreateIndex, ModifyIndex uint64
}

// A proxy is what filters see of a service that is the proxy of another one.
type proxy struct {
	DestinationServiceName, DestinationServiceID string
	LocalServiceAddress                          string
	LocalServicePort                             int
	LocalServiceSocketPath, Mode                 string
	Upstreams                                    []proxyUpstream
	MeshGateway                                  meshGateway
	Expose                                       expose
	TransparentProxy                             transparentProxy
}

type proxyUpstream struct {
	DestinationType, DestinationName, Datacenter                string
	DestinationNamespace, DestinationPartition, DestinationPeer string
	LocalBindAddress, LocalBindSocketPath, LocalBindSocketMode  string
	LocalBindPort                                               int
	MeshGateway                                                 meshGateway
}

type meshGateway struct{ Mode string }

type expose struct {
	Checks bool
	Paths  []struct {
		Path, Protocol              string
		ListenerPort, LocalPathPort int
		ParsedFromCheck             bool
	}
}

type transparentProxy struct {
	OutboundListenerPort int
	DialedDirectly       bool
}

type connect struct{ Native bool }

// A row describes an instance as /v1/catalog/service does.
type row struct {
	ID, Node, Address, Datacenter          string
	TaggedAddresses, NodeMeta, ServiceMeta map[string]string
	ServiceKind, ServiceID, ServiceName    string
	ServiceAddress                         string
	ServiceTaggedAddresses                 map[string]taggedAddress
	ServiceTags                            []string
	ServicePort                            int
	ServiceWeights                         serviceWeights
	ServiceEnableTagOverride               bool
	ServiceProxy                           proxy
	ServiceConnect                         connect
	CreateIndex, ModifyIndex               uint64
}

type taggedAddress struct {
	Address string
	Port    int
}

type namedPort struct {
	Name    string
	Port    int
	Default bool
}

type serviceWeights struct{ Passing, Warning int }

type check struct {
	Node, CheckID, Name, Status, Notes, Output string
	ServiceID, ServiceName                     string
	ServiceTags                                []string
	Type                                       string
	CreateIndex, ModifyIndex                   uint64
}

// encode writes JSON as Consul does, which leaves <, > and & as they are.
func encode(value any) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(value); err != nil {
		panic(err) // strings, numbers and lists of them always marshal
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}

// elements are those of a record, in its order.
type elements struct {
	list [][]byte
	body face.Body // all of them as a JSON list
	bare bool      // an instance comes from Consul, but the node has not kept what that says of its machine
}

// A maker describes instances for one name of the node's datacenter. It owns the
// elements that the face keeps with records.
type maker struct {
	registry.Owner
	datacenter string
}

// maker returns the maker for the name that the node's datacenter has now.
func (a *api) maker() *maker {
	for {
		old, name := a.made.Load(), a.Datacenters().Local()
		if old != nil && old.datacenter == name {
			return old
		}
		if a.made.CompareAndSwap(old, &maker{datacenter: name}) && old != nil {
			old.Retire()
		}
	}
}

// elements returns those of a record. Consul's own come out as they came in.
func (a *api) elements(rec *registry.Record) *elements {
	m := a.maker()
	if kept, ok := rec.Derived(&m.Owner).(*elements); ok {
		return kept
	}
	e := &elements{list: make([][]byte, len(rec.Instances))}
	first := slices.IndexFunc(rec.Instances, func(in registry.Instance) bool { return in.Raw.Len > 0 })
	ofConsul := first >= 0 && isElement(rawOf(rec, first))
	original, scale, known := ofConsul, weights.Of(rec.Instances), a.Datacenters()
	for i := range rec.Instances {
		if raw := rawOf(rec, i); ofConsul && len(raw) > 0 {
			e.list[i] = raw
			continue
		}
		in := &rec.Instances[i]
		part, _, merged := strings.Cut(in.ID, "/")
		e.bare = e.bare || known.IsConsul(rec.Key.Registry) || merged && known.IsConsul(part)
		e.list[i], original = encode(m.describe(rec, in, scale)), false
	}
	if rec.IsReweighted() {
		for i := range e.list {
			in := &rec.Instances[i]
			e.list[i] = withWeight(e.list[i], in.Health, int(scale.Whole(in.Weight)))
		}
		original = false
	}
	if original {
		e.body = face.NewBody(rec.Document)
	} else {
		e.body = face.NewBody(join(e.list))
		rest := e.body.Bytes
		for i, raw := range e.list { // the list shares the bytes of the body
			e.list[i], rest = rest[1:1+len(raw):1+len(raw)], rest[1+len(raw):]
		}
	}
	e.body.Gzip = new(face.Gzip)
	return rec.Derive(&m.Owner, e).(*elements)
}

// withWeight returns an element with the weight that a filter has given to its instance. Of Consul's
// two weights, that is the one which counts for the instance's health.
func withWeight(raw []byte, health registry.Health, weight int) []byte {
	var e, s map[string]json.RawMessage
	if json.Unmarshal(raw, &e) != nil || json.Unmarshal(e["Service"], &s) != nil || s == nil {
		return raw
	}
	both := serviceWeights{1, 1}
	_ = json.Unmarshal(s["Weights"], &both) // those that it lacks have Consul's default
	counts := &both.Passing
	if health == registry.HealthWarning {
		counts = &both.Warning
	}
	if *counts == weight {
		return raw
	}
	*counts = weight
	s["Weights"] = encode(both)
	e["Service"] = encode(s)
	return encode(e)
}

// rawOf returns what the registry wrote of an instance, or nothing.
func rawOf(rec *registry.Record, i int) []byte {
	raw := rec.Instances[i].Raw
	if end := int(raw.Off) + int(raw.Len); end <= len(rec.Document) {
		return rec.Document[raw.Off:end]
	}
	return nil
}

// isElement reports whether a registry described an instance as Consul does.
func isElement(raw []byte) bool {
	var e struct{ Node, Service json.RawMessage }
	return json.Unmarshal(raw, &e) == nil && len(e.Node) > 0 && len(e.Service) > 0
}

// describe describes an instance that does not come from Consul.
func (m *maker) describe(rec *registry.Record, in *registry.Instance, scale weights.Scale) element {
	main := addresses.FromURL(in.Main())
	name, at := cmp.Or(in.Node, main.Address, in.ID), main.Address
	if _, err := netip.ParseAddr(at); err != nil && main.Protocol == "unix" {
		at = "127.0.0.1"
	}
	s := service{
		ID: idOf(rec, in), Service: rec.Key.Name, Tags: append([]string{}, in.Tags...), Address: at, Port: int(main.Port),
		Meta: map[string]string{}, Weights: serviceWeights{int(scale.Whole(in.Weight)), 1},
		CreateIndex: rec.Index, ModifyIndex: rec.Index,
	}
	if main.Protocol == "unix" {
		s.SocketPath = main.Address
	}
	s.Ports, s.TaggedAddresses = portsOf(in, main), taggedAddressesOf(in, main)
	for key, value := range map[string]string{"version": in.Version, "zone": in.Zone, "region": in.Region} {
		if value != "" {
			s.Meta[key] = value
		}
	}
	for key, value := range in.Metadata.All() {
		s.Meta[key] = value
	}
	return element{
		Node: node{Node: name, Address: at, Datacenter: m.datacenter, Meta: map[string]string{},
			CreateIndex: rec.Index, ModifyIndex: rec.Index},
		Service: s, Checks: checksOf(rec, in, name, &s),
	}
}

// portsOf returns the named ports at the main address. Consul has them only if one is the default.
func portsOf(in *registry.Instance, main registry.Endpoint) (ports []namedPort) {
	hasDefault := false
	for _, e := range in.Endpoints {
		if e = addresses.FromURL(e); e.Name == "" || addresses.IsNetwork(e.Name) || e.Address != main.Address || e.Port == 0 {
			continue
		}
		isDefault := !hasDefault && e.Port == main.Port
		ports, hasDefault = append(ports, namedPort{e.Name, int(e.Port), isDefault}), hasDefault || isDefault
	}
	if !hasDefault {
		return nil
	}
	return ports
}

// taggedAddressesOf returns the further endpoints by their names. The two addresses of a dual-stack
// instance also get the names under which Consul's clients look for them.
func taggedAddressesOf(in *registry.Instance, main registry.Endpoint) map[string]taggedAddress {
	tagged := map[string]taggedAddress{}
	if other := addresses.OtherFamily(in); other.IsValid() {
		v4, v6 := main.Address, other.String()
		if other.Is4() {
			v4, v6 = v6, v4
		}
		tagged[addresses.LANv4], tagged[addresses.LANv6] = taggedAddress{v4, int(main.Port)}, taggedAddress{v6, int(main.Port)}
	}
	for _, more := range in.Endpoints[min(1, len(in.Endpoints)):] {
		if more = addresses.FromURL(more); more.Name != "" && more.Address != "" {
			tagged[more.Name] = taggedAddress{more.Address, int(more.Port)}
		}
	}
	return tagged
}

// idOf returns the id of an instance, which in Consul is unique on its machine. An
// id that only repeats the address is shared by all services at that address, so it
// gets the name of the service.
func idOf(rec *registry.Record, in *registry.Instance) string {
	main := in.Main()
	target, _ := in.Metadata.Get(addresses.TargetKey)
	for _, place := range []string{net.JoinHostPort(main.Address, strconv.Itoa(int(main.Port))), main.Address, main.URL, target} {
		// A merge puts the name of its part first, and a repeated address has a number.
		if id := "/" + in.ID + "#"; place != "" && strings.Contains(id, "/"+place+"#") {
			return rec.Key.Name + ":" + in.ID
		}
	}
	return in.ID
}

// checksOf returns the checks that stand for the health of an instance.
func checksOf(rec *registry.Record, in *registry.Instance, node string, s *service) []check {
	c := check{Node: node, CheckID: "service:" + s.ID, Name: "Health in registry " + rec.Key.Registry, Status: "passing",
		ServiceID: s.ID, ServiceName: s.Service, ServiceTags: s.Tags, CreateIndex: rec.Index, ModifyIndex: rec.Index}
	switch in.Health {
	case registry.HealthWarning, registry.HealthDraining:
		c.Status = "warning"
	case registry.HealthCritical:
		c.Status = "critical"
	case registry.HealthMaintenance:
		c.CheckID, c.Status = "_service_maintenance:"+s.ID, "critical"
	}
	return []check{{Node: node, CheckID: "serfHealth", Name: "Serf Health Status", Status: "passing", ServiceTags: []string{},
		CreateIndex: rec.Index, ModifyIndex: rec.Index}, c}
}

// join returns a JSON list of the values.
func join(list [][]byte) []byte {
	size := len("[]")
	for _, value := range list {
		size += len(value) + len(",")
	}
	dst := append(make([]byte, 0, size), '[')
	for i, value := range list {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(dst, value...)
	}
	return append(dst, ']')
}
