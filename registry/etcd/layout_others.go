package etcd

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/jsonfields"
)

// readGoZero reads an instance of go-zero, whose value is its address. Its id is
// the address too, because the key changes whenever the instance registers anew.
func readGoZero(_ string, value []byte) (announcement, error) {
	address := string(value)
	if strings.TrimSpace(address) == "" {
		return announcement{}, errNoAddress
	}
	return one(registry.Instance{ID: address, Weight: registry.DefaultWeight}, address)
}

// one returns an announcement of one instance at an address.
func one(in registry.Instance, address string) (announcement, error) {
	if address == "" {
		return announcement{}, errNoAddress
	}
	e, err := endpointOf(address)
	if err != nil {
		return announcement{}, err
	}
	if len(in.Endpoints) > 0 {
		e.Protocol = in.Endpoints[0].Protocol
	}
	in.Endpoints = []registry.Endpoint{e}
	return announcement{instances: []registry.Instance{in}}, nil
}

// readGRPC reads an endpoint that was written with etcd's own package
// naming/endpoints, which is how gRPC finds services in etcd.
func readGRPC(id string, value []byte) (announcement, error) {
	var said struct {
		Op       int
		Addr     string
		Metadata json.RawMessage
	}
	if err := json.Unmarshal(value, &said); err != nil {
		return announcement{}, err
	}
	if said.Op != 0 {
		return announcement{}, fmt.Errorf("the field Op is %d; 0, which adds an endpoint, expected", said.Op)
	}
	if said.Metadata == nil {
		said.Metadata = json.RawMessage("null")
	}
	if jsonfields.KindOf(said.Metadata) != '{' {
		said.Metadata = fmt.Appendf(nil, `{"metadata":%s}`, said.Metadata)
	}
	metadata, err := registry.ParseMetadata(said.Metadata)
	if err != nil {
		return announcement{}, fmt.Errorf("the field Metadata: %w", err)
	}
	return one(registry.Instance{ID: id, Weight: registry.DefaultWeight, Metadata: metadata, Endpoints: []registry.Endpoint{{Protocol: "grpc"}}}, said.Addr)
}

// kitexWeight is the weight that Kitex gives to an instance unless told
// otherwise.
const kitexWeight = 10

// readKitex reads an instance of Kitex.
func readKitex(id string, value []byte) (announcement, error) {
	var said struct {
		Network, Address string
		Weight           int64
		Tags             map[string]string
	}
	if err := json.Unmarshal(value, &said); err != nil {
		return announcement{}, err
	}
	in := registry.Instance{
		ID: id, Weight: registry.DefaultWeight, Metadata: registry.MetadataOf(said.Tags),
		Endpoints: []registry.Endpoint{{Protocol: said.Network}},
	}
	if said.Weight > 0 { // the resolver of Kitex takes any other for the normal weight
		var err error
		if in.Weight, err = weightOf(said.Weight, kitexWeight); err != nil {
			return announcement{}, err
		}
	}
	return one(in, said.Address)
}

// In SkyDNS, these stand for a priority or a weight of 0.
const (
	dnsPriority = 10
	dnsWeight   = 100
)

// readSkyDNS reads a record of SkyDNS, whose layout CoreDNS has adopted.
func readSkyDNS(id string, value []byte) (announcement, error) {
	var said struct {
		Host        string
		Port        uint16
		Priority    uint16
		Weight      int64
		Text, Group string
	}
	if err := json.Unmarshal(value, &said); err != nil {
		return announcement{}, err
	}
	if said.Host == "" {
		if said.Text != "" {
			return announcement{}, nil // a TXT record is no instance
		}
		return announcement{}, errors.New("it has no host")
	}
	if said.Priority == 0 {
		said.Priority = dnsPriority
	}
	if said.Weight == 0 {
		said.Weight = dnsWeight
	}
	weight, err := weightOf(said.Weight, dnsWeight)
	if err != nil {
		return announcement{}, err
	}
	metadata := map[string]string{}
	for key, text := range map[string]string{"text": said.Text, "group": said.Group} {
		if text != "" {
			metadata[key] = text
		}
	}
	return announcement{instances: []registry.Instance{{
		ID: id, Priority: said.Priority, Weight: weight, Metadata: registry.MetadataOf(metadata),
		Endpoints: []registry.Endpoint{{Address: said.Host, Port: said.Port}},
	}}}, nil
}

// pathOfDomain returns the directory of a domain name in SkyDNS, which has its
// labels in reverse.
func pathOfDomain(domain string) string { return reversed(domain, ".", "/") }

// domainOfPath is the inverse of pathOfDomain. A directory with a dot belongs to
// no domain name.
func domainOfPath(path string) string {
	if strings.Contains(path, ".") {
		return ""
	}
	return reversed(path, "/", ".")
}

// layoutJSON is the name of the layout whose values have the form that the
// options say.
const layoutJSON = "json"

func jsonLayout(fields jsonfields.Fields, health map[string]string) *layout {
	if fields == (jsonfields.Fields{}) {
		fields = jsonfields.OwnNames()
	}
	mapping := jsonfields.New(fields, health)
	return &layout{name: layoutJSON, fields: mapping, directory: same, service: same, read: func(id string, value []byte) (announcement, error) {
		in, err := mapping.Instance(value)
		if err != nil {
			return announcement{}, err
		}
		if fields.ID == "" {
			in.ID = id
		}
		return announcement{instances: []registry.Instance{in}}, nil
	}}
}

func reversed(text, from, to string) string {
	parts := strings.Split(text, from)
	slices.Reverse(parts)
	return strings.Join(parts, to)
}
