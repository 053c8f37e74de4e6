package consul

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/internal/jsonarray"
)

// parseHealth makes a record of a body of /v1/health/service. It leaves out
// instances, and parts of them, that cannot be read, and lists them as data errors of
// the record. It returns an error if the body as a whole is broken, and an
// [unreadableError] if there are instances but none can be read. Spans refer to
// the body.
func parseHealth(body []byte, name string) (*registry.Record, error) {
	rec := &registry.Record{Key: registry.Key{Name: name}, Wishes: registry.NoWishes}
	err := jsonarray.Each(body, func(i int, at registry.Span, e *element, wrong error) {
		in, dataErrors, err := registry.Instance{}, []registry.DataError(nil), wrong
		if err == nil {
			in, dataErrors, err = e.instance(name)
		}
		if err != nil {
			dataErrors = []registry.DataError{{Err: err}}
		} else {
			in.Raw = at
			rec.Instances = append(rec.Instances, in)
		}
		for _, f := range dataErrors {
			rec.DataErrors = append(rec.DataErrors, registry.DataError{Where: e.where(i, f.Where), Err: f.Err})
		}
	})
	if err != nil {
		return nil, err
	}
	distinguish(rec.Instances)
	if err := rec.Check(); err != nil {
		return nil, &unreadableError{err}
	}
	for i := range rec.Instances {
		rec.Tags = append(rec.Tags, rec.Instances[i].Tags...)
	}
	slices.Sort(rec.Tags)
	rec.Tags = slices.Compact(rec.Tags)
	return rec, nil
}

// An unreadableError says why nothing of a service can be read, although the
// answer as a whole is sound.
type unreadableError struct{ error }

func (e *unreadableError) Unwrap() error { return e.error }

// where describes a part of an element. i is the element's number in the
// answer.
func (e *element) where(i int, part string) string {
	place := fmt.Sprintf("element %d", i)
	if e.Service != nil && e.Service.ID != "" {
		place = fmt.Sprintf("instance %q", e.Service.ID)
	}
	if part != "" {
		place += ": " + part
	}
	return place
}

// distinguish makes ids unique that instances on different nodes share.
// Consul's ids are unique only within a node.
func distinguish(instances []registry.Instance) {
	node, shared := make(map[string]string, len(instances)), map[string]bool{}
	for i := range instances {
		in := &instances[i]
		if other, taken := node[in.ID]; taken && other != in.Node {
			shared[in.ID] = true
		}
		node[in.ID] = in.Node
	}
	for i := range instances {
		if in := &instances[i]; shared[in.ID] {
			in.ID += "@" + in.Node
		}
	}
}

// instance returns the instance, and the parts that were left out of it.
func (e *element) instance(name string) (registry.Instance, []registry.DataError, error) {
	var none registry.Instance
	n, s := e.Node, e.Service
	switch {
	case n == nil:
		return none, nil, errors.New("field Node is missing")
	case n.Node == "":
		return none, nil, errors.New("field Node.Node is missing")
	case s == nil:
		return none, nil, errors.New("field Service is missing")
	case s.ID == "":
		return none, nil, errors.New("field Service.ID is missing")
	case !strings.EqualFold(s.Service, name): // Consul's names ignore case
		return none, nil, fmt.Errorf("field Service.Service: %q expected, found %q", name, s.Service)
	}
	var left dataErrors
	endpoints, err := s.endpoints(n, &left)
	if err != nil {
		return none, nil, err
	}
	health := worst(e.Checks, &left)
	region, zone := e.place()
	return registry.Instance{
		ID: s.ID, Endpoints: endpoints, Health: health, Weight: s.weight(health, &left),
		Version: s.Meta["version"], Node: n.Node, Region: region, Zone: zone,
		Tags: slices.Clip(s.Tags), Metadata: registry.MetadataOf(s.Meta),
	}, left, nil
}

// dataErrors are the parts that were left out of an instance.
type dataErrors []registry.DataError

func (f *dataErrors) add(err error, where string, args ...any) {
	*f = append(*f, registry.DataError{Where: fmt.Sprintf(where, args...), Err: err})
}

// place returns the region and the zone. They come from the locality of the
// service or of the node. Where that says nothing, they come from the
// datacenter and the metadata.
func (e *element) place() (region, zone string) {
	for _, l := range []*locality{e.Service.Locality, e.Node.Locality} {
		if l != nil {
			region, zone = cmp.Or(region, l.Region), cmp.Or(zone, l.Zone)
		}
	}
	for _, meta := range []map[string]string{e.Service.Meta, e.Node.Meta} {
		zone = cmp.Or(zone, meta["zone"], meta["availability_zone"], meta["az"])
	}
	return cmp.Or(region, e.Node.Datacenter), zone
}

// weight returns the weight in hundredths. An instance that is critical or in
// maintenance has the weight that it will have afterwards.
func (s *service) weight(h registry.Health, left *dataErrors) uint32 {
	if s.Weights == nil {
		return registry.DefaultWeight
	}
	w, which := s.Weights.Passing, "Passing"
	if h == registry.HealthWarning {
		w, which = s.Weights.Warning, "Warning"
	}
	if w < 0 || w > math.MaxUint16 {
		left.add(fmt.Errorf("a weight from 0 to 65535 expected, found %d", w), "Service.Weights.%s", which)
		return registry.DefaultWeight
	}
	return uint32(w) * 100
}

// severity orders the values of health. The greatest one among an instance's
// checks counts.
var severity = map[registry.Health]int{
	registry.HealthPassing: 0, registry.HealthUnknown: 1, registry.HealthWarning: 2, registry.HealthCritical: 3, registry.HealthMaintenance: 4,
}

// worst returns the health of an instance with these checks. Without checks
// Consul counts it as passing. If the status of a check cannot be read, the
// health is unknown, unless another check is worse.
func worst(checks []check, left *dataErrors) registry.Health {
	health := registry.HealthPassing
	for _, c := range checks {
		h, err := registry.ParseHealth(c.Status)
		if _, known := severity[h]; err != nil || !known || h == registry.HealthUnknown {
			left.add(fmt.Errorf("passing, warning or critical expected, found %.40q", c.Status), "Checks[%q].Status", c.CheckID)
			h = registry.HealthUnknown
		}
		if c.CheckID == "_node_maintenance" || strings.HasPrefix(c.CheckID, "_service_maintenance") {
			h = registry.HealthMaintenance
		}
		if severity[h] > severity[health] {
			health = h
		}
	}
	return health
}

// endpoints returns the main endpoint, the other ports, and the tagged
// addresses with their names. It returns an error if none at the service's own
// address can be read.
func (s *service) endpoints(n *node, left *dataErrors) ([]registry.Endpoint, error) {
	list, err := s.ports(cmp.Or(s.Address, n.Address), left)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(s.TaggedAddresses)) {
		a := s.TaggedAddresses[name]
		e, err := endpoint(name, a.Address, a.Port)
		if err != nil {
			left.add(err, "Service.TaggedAddresses[%q]", name)
			continue
		}
		list = append(list, e)
	}
	return list, nil
}

// ports returns the endpoints at the service's own address.
func (s *service) ports(address string, left *dataErrors) ([]registry.Endpoint, error) {
	list := make([]registry.Endpoint, 0, 1+len(s.Ports)+len(s.TaggedAddresses))
	var first error // why the instance is useless if no endpoint is left
	switch {
	case s.SocketPath != "":
		list = append(list, registry.Endpoint{Protocol: "unix", Address: s.SocketPath})
	case address == "":
		return nil, errors.New("fields Service.Address and Node.Address are missing")
	case s.Port != 0 || len(s.Ports) == 0:
		e, err := endpoint("", address, s.Port)
		if err == nil {
			list = append(list, e)
		} else {
			first = fmt.Errorf("field Service.Port: %w", err)
			left.add(err, "Service.Port")
		}
	}
	ports := slices.Clone(s.Ports)
	slices.SortStableFunc(ports, func(a, b port) int { return rank(a) - rank(b) })
	for _, p := range ports {
		e, err := endpoint(p.Name, address, p.Port)
		if err == nil && p.Port == 0 {
			err = errors.New("a port expected, found 0")
		}
		if err != nil {
			first = cmp.Or(first, fmt.Errorf("field Service.Ports: %w", err))
			left.add(err, "Service.Ports[%q]", p.Name)
			continue
		}
		list = append(list, e)
	}
	if len(list) == 0 {
		return nil, first
	}
	return list, nil
}

// rank sorts the default port first.
func rank(p port) int {
	if p.Default {
		return 0
	}
	return 1
}

// endpoint returns an endpoint in the form in which it is served, or the reason
// why nobody could reach it.
func endpoint(name, address string, port int) (registry.Endpoint, error) {
	if port < 0 || port > math.MaxUint16 {
		return registry.Endpoint{}, fmt.Errorf("a port from 0 to 65535 expected, found %d", port)
	}
	one := registry.Record{Instances: []registry.Instance{{
		Endpoints: []registry.Endpoint{{Name: name, Address: address, Port: uint16(port)}},
	}}}
	if one.Check() != nil {
		return registry.Endpoint{}, one.DataErrors[0].Err
	}
	return one.Instances[0].Endpoints[0], nil
}
