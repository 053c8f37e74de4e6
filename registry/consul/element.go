package consul

import (
	"encoding/json"
	"errors"
	"slices"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/internal/jsonarray"
)

// An element is what the adapter reads of an element of /v1/health/service.
// Consul accepts any number as a port or a weight, so the mapping checks them.
type element struct {
	Node    *node
	Service *service
	Checks  []check
}

type node struct {
	Node, Address, Datacenter string
	Meta                      map[string]string
	Locality                  *locality
}

type service struct {
	ID, Service, Address, SocketPath string
	Port                             int
	Ports                            []port
	Tags                             []string
	Meta                             map[string]string
	TaggedAddresses                  map[string]taggedAddress
	Weights                          *weights
	Locality                         *locality
}

type port struct {
	Name    string
	Port    int
	Default bool
}

type taggedAddress struct {
	Address string
	Port    int
}

type weights struct{ Passing, Warning int }

type locality struct{ Region, Zone string }

type check struct{ CheckID, Status string }

// parseNames returns the keys of /v1/catalog/services, never nil, and the sorted
// tags of those names whose tags can be read.
func parseNames(body []byte) (names []string, tags map[string][]string, err error) {
	var list map[string]json.RawMessage
	if err := json.Unmarshal(body, &list); err != nil {
		return nil, nil, err
	}
	if list == nil {
		return nil, nil, errors.New("JSON object expected, found null")
	}
	names, tags = make([]string, 0, len(list)), make(map[string][]string, len(list))
	for name, raw := range list {
		names = append(names, name)
		var of []string
		if json.Unmarshal(raw, &of) == nil {
			slices.Sort(of)
			tags[name] = slices.Compact(of)
		}
	}
	return names, tags, nil
}

// parseRows returns the number of rows of /v1/catalog/service.
func parseRows(body []byte) (int, error) {
	rows := 0
	err := jsonarray.Each(body, func(int, registry.Span, *json.RawMessage, error) { rows++ })
	return rows, err
}
