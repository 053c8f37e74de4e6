package kubernetes

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/edgecache/edgecache/registry"
)

const (
	// mapping is part of the identity, so nodes with another value share no records.
	mapping = 1
	// edition is part of each revision. It must change when the same objects make
	// another record than before, so that stored records are replaced.
	edition = "2"
)

// An endpointSlice is what the source reads of an EndpointSlice.
type endpointSlice struct {
	Metadata struct {
		ResourceVersion string
		Labels          struct {
			Version string `json:"app.kubernetes.io/version"`
		}
	}
	AddressType string
	Ports       []port
	Endpoints   []endpoint
}

type endpoint struct {
	Addresses  []string // any of them will do, so the source takes the first
	Conditions struct{ Ready, Serving, Terminating *bool }
	Hostname   string
	NodeName   string
	Zone       string
	TargetRef  struct{ Kind, Namespace, Name, UID string }
	Hints      struct{ ForZones, ForNodes []struct{ Name string } }
}

// A builder makes the record of a service from its EndpointSlices.
type builder struct {
	rec       *registry.Record
	instances map[string]int    // positions in the record, by what tells endpoints apart
	ids       map[string]bool   // those that are taken
	protocols map[string]string // of ports whose application protocol has no name here
	ranks     map[string]int    // the positions of the Service's ports, by name, from 1 on
	shared    map[string]bool   // see sharedAddresses
}

// record returns the record of a state, which is not nil. Its error means that
// nothing of the service can be read.
func (st *state) record(name string, documents bool) (*registry.Record, error) {
	b := &builder{instances: map[string]int{}, ids: map[string]bool{}, protocols: map[string]string{}, ranks: map[string]int{},
		rec: &registry.Record{Key: registry.Key{Name: name}, Wishes: registry.NoWishes, Revision: st.revision()}}
	ipv6 := false
	if st.service != nil {
		b.note("Service "+st.service.name, st.service.wrong)
		ipv6 = st.service.ipv6
		for i, name := range st.service.ports {
			b.ranks[name] = i + 1
		}
	}
	list := make([]*parsedSlice, 0, len(st.slices))
	for _, o := range st.slices {
		s := b.parse(o)
		s.ways = b.ways(s)
		list = append(list, s)
	}
	// An endpoint may be in two slices while Kubernetes moves it. The newer slice
	// counts. Those with the main addresses come first.
	slices.SortStableFunc(list, func(x, y *parsedSlice) int {
		if x.ipv6() != y.ipv6() {
			return map[bool]int{true: -1, false: 1}[x.ipv6() == ipv6]
		}
		return byVersion(y.Metadata.ResourceVersion, x.Metadata.ResourceVersion)
	})
	b.shared = sharedAddresses(list)
	for _, s := range list {
		for i := range s.Endpoints {
			b.add(s, &s.Endpoints[i])
		}
	}
	if len(b.rec.Instances) == 0 && len(b.rec.DataErrors) > 0 {
		return nil, fmt.Errorf("%s; nothing else is left", b.rec.DataErrors[0])
	}
	slices.SortFunc(b.rec.Instances, func(x, y registry.Instance) int { return strings.Compare(x.ID, y.ID) })
	b.rec.Metadata = st.metadata(b.protocols)
	if documents {
		b.rec.Document, b.rec.MediaType = st.document(), "application/json"
	}
	return b.rec, nil
}

// revision returns the revision of a state. Its token changes with each object.
// Revisions have no order: the resourceVersion of a service would go back when
// its newest EndpointSlice is deleted.
func (st *state) revision() registry.Revision {
	h := xxhash.New()
	_, _ = h.WriteString(edition)
	for _, o := range append([]*object{st.service}, st.slices...) {
		if o != nil {
			_, _ = fmt.Fprintf(h, "%s %x ", o.name, o.sum) // a hash takes everything
		}
	}
	return registry.Revision{Token: fmt.Sprintf("%016x", h.Sum64())}
}

// byVersion compares two resourceVersions, which are numbers that rise with each
// change. If one is no number, they count as equal.
func byVersion(x, y string) int {
	a, err := strconv.ParseUint(x, 10, 64)
	b, wrong := strconv.ParseUint(y, 10, 64)
	if err != nil || wrong != nil {
		return 0
	}
	return cmp.Compare(a, b)
}

func (st *state) document() []byte {
	if len(st.slices) == 1 {
		return st.slices[0].document
	}
	var raws [][]byte
	for _, o := range st.slices {
		raws = append(raws, o.json())
	}
	return join(raws)
}

// metadata returns those of the Service, with the protocols that have no name
// here.
func (st *state) metadata(protocols map[string]string) registry.Metadata {
	if st.service == nil {
		return registry.MetadataOf(protocols)
	}
	if len(protocols) == 0 {
		return slices.Clone(st.service.metadata)
	}
	for key, value := range st.service.metadata.All() {
		protocols[key] = value
	}
	return registry.MetadataOf(protocols)
}

func (b *builder) note(where string, err error) {
	if err != nil {
		b.rec.DataErrors = append(b.rec.DataErrors, registry.DataError{Where: where, Err: err})
	}
}

type parsedSlice struct {
	*object
	endpointSlice
	ways []registry.Endpoint // how to reach each of its endpoints, without the address
}

func (s *parsedSlice) ipv6() bool { return s.AddressType == "IPv6" }

// parse reads an EndpointSlice. If it is not as the API describes it, each
// endpoint is read by itself, and only those are left out that cannot be read.
func (b *builder) parse(o *object) *parsedSlice {
	s := &parsedSlice{object: o}
	if json.Unmarshal(o.json(), &s.endpointSlice) == nil {
		return s
	}
	where := "EndpointSlice " + o.name
	var loose struct {
		AddressType string
		Ports       []port
		Endpoints   []json.RawMessage
	}
	b.note(where, json.Unmarshal(o.json(), &loose))
	s.endpointSlice = endpointSlice{AddressType: loose.AddressType, Ports: loose.Ports}
	for i, raw := range loose.Endpoints {
		var e endpoint
		if err := json.Unmarshal(raw, &e); err != nil {
			b.note(fmt.Sprintf("%s: endpoints[%d]", where, i), err)
			continue
		}
		s.Endpoints = append(s.Endpoints, e)
	}
	return s
}

// add adds an endpoint. If its pod is there already, the pod gets the addresses
// and ports that it lacks.
func (b *builder) add(s *parsedSlice, e *endpoint) {
	if len(e.Addresses) == 0 || e.Addresses[0] == "" {
		b.note("EndpointSlice "+s.name, errors.New("an endpoint has no address"))
		return
	}
	place := e.Addresses[0]
	if b.shared[place] && len(s.ways) > 0 {
		place = net.JoinHostPort(place, strconv.Itoa(int(s.ways[0].Port)))
	}
	key := place
	if e.TargetRef.Kind == "Pod" {
		key = "pod " + e.TargetRef.Name + " " + e.TargetRef.UID
	}
	at, known := b.instances[key]
	if !known {
		at = len(b.rec.Instances)
		b.instances[key] = at
		b.rec.Instances = append(b.rec.Instances, registry.Instance{
			ID: b.id(e, place), Weight: registry.DefaultWeight, Health: e.health(), Version: s.Metadata.Labels.Version,
			Node: e.NodeName, Zone: e.Zone, Metadata: e.metadata(),
		})
	}
	in := &b.rec.Instances[at]
	second := ""
	if known && strings.Contains(in.Main().Address, ":") != s.ipv6() {
		second = strings.ToLower(s.AddressType)
	}
	for _, way := range s.ways {
		way.Address = e.Addresses[0]
		if second != "" {
			way.Name = strings.TrimPrefix(way.Name+"_"+second, "_")
		}
		if in.Endpoint(way.Name) < 0 {
			in.Endpoints = append(in.Endpoints, way)
		}
	}
	if known {
		b.order(in.Endpoints)
	}
}

// id returns the name of the pod, or else the place. A pod that has the name of
// another one, whose end it does not wait for, also gets its address.
func (b *builder) id(e *endpoint, place string) string {
	id := place
	if e.TargetRef.Kind == "Pod" && e.TargetRef.Name != "" {
		id = e.TargetRef.Name
	}
	if b.ids[id] {
		id += "@" + e.Addresses[0]
	}
	for n := 2; b.ids[id]; n++ {
		id = e.Addresses[0] + "#" + strconv.Itoa(n)
	}
	b.ids[id] = true
	return id
}

// health returns what the conditions say. A pod that ends may still serve the
// requests that it has.
func (e *endpoint) health() registry.Health {
	ready := e.Conditions.Ready == nil || *e.Conditions.Ready
	serving := ready
	if e.Conditions.Serving != nil {
		serving = *e.Conditions.Serving
	}
	switch terminating := e.Conditions.Terminating != nil && *e.Conditions.Terminating; {
	case ready:
		return registry.HealthPassing
	case terminating && serving:
		return registry.HealthDraining
	}
	return registry.HealthCritical
}

func (e *endpoint) metadata() registry.Metadata {
	var m registry.Metadata // in the order of the keys
	add := func(key, value string) {
		if value != "" {
			m = append(m, registry.Pair{Key: key, Value: value})
		}
	}
	names := func(list []struct{ Name string }) string {
		var all []string
		for _, item := range list {
			all = append(all, item.Name)
		}
		return strings.Join(all, ",")
	}
	add("forNodes", names(e.Hints.ForNodes))
	add("forZones", names(e.Hints.ForZones))
	add("hostname", e.Hostname)
	if ref := e.TargetRef; ref.Kind != "" && ref.Kind != "Pod" {
		add("targetRef", strings.Trim(ref.Kind+"/"+ref.Name, "/"))
	}
	return m
}
