package etcd

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// microProtocols are the values of a node's metadata "protocol" that clients of
// other frameworks understand.
var microProtocols = []string{"grpc", "http"}

// microName returns the name of the service in a value of go-micro. Clients write
// it first, and most names are also those of their directories, so that nothing
// has to be decoded.
func microName(directory string, value []byte) string {
	if bytes.HasPrefix(value, []byte(`{"name":"`+directory+`"`)) {
		return directory
	}
	var service struct{ Name string }
	if json.Unmarshal(value, &service) != nil {
		return ""
	}
	return service.Name
}

// readGoMicro reads a service of go-micro with its nodes. A client writes one
// node under each key. Versions are told apart by a field, not by the key.
func readGoMicro(id string, value []byte) (announcement, error) {
	var service struct {
		Name, Version string
		Metadata      map[string]string
		Nodes         []struct {
			ID, Address string
			Port        uint16 // of old clients; newer ones write it into the address
			Metadata    map[string]string
		}
	}
	if err := json.Unmarshal(value, &service); err != nil {
		return announcement{}, err
	}
	a := announcement{service: service.Name}
	for _, node := range service.Nodes {
		e, err := endpointOf(node.Address)
		if err != nil {
			a.dataErrors = append(a.dataErrors, registry.DataError{Where: fmt.Sprintf("node %q", short(node.ID)), Err: err})
			continue
		}
		if e.Port == 0 {
			e.Port = node.Port
		}
		if protocol := node.Metadata["protocol"]; slices.Contains(microProtocols, protocol) {
			e.Protocol = protocol
		}
		if strings.HasPrefix(node.Address, "/") { // of a transport over Unix sockets
			e = registry.Endpoint{Protocol: "unix", Address: node.Address}
		}
		in := registry.Instance{ID: node.ID, Version: service.Version, Weight: registry.DefaultWeight, Endpoints: []registry.Endpoint{e}}
		if in.ID == "" {
			in.ID = id
		}
		metadata := maps.Clone(service.Metadata)
		if metadata == nil {
			metadata = node.Metadata
		} else {
			maps.Copy(metadata, node.Metadata)
		}
		in.Metadata = registry.MetadataOf(metadata)
		a.instances = append(a.instances, in)
	}
	return a, nil
}
