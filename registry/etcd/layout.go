package etcd

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/jsonfields"
)

// A layout is the way in which the clients of one framework write services into
// etcd. Each key consists of a prefix, the directory of a service, a slash, and
// an id.
type layout struct {
	name   string
	prefix string // where these clients write, unless they are told otherwise
	// directory returns the directory of a service.
	directory func(service string) string
	// service returns the name of the service of a directory, for values that do
	// not say it. It is empty if no service can have the directory.
	service func(directory string) string
	// nameIn returns the name of the service that a value is about, or "" if it
	// has none. It is nil if the directory alone tells the name.
	nameIn func(directory string, value []byte) string
	// read returns what a value says. id is the last part of its key.
	read func(id string, value []byte) (announcement, error)
	// nested says that a service has all keys below its directory, at any depth.
	// If there are none, it has the key that is named like the directory.
	nested bool
	// edition is part of the revisions of records. It must change when the same keys
	// make another record than before, so that stored records are replaced.
	edition string
	// fields is the mapping of the layout json, and otherwise nil.
	fields *jsonfields.Mapping
}

// An announcement is what one value says about a service.
type announcement struct {
	service    string // "": that of the key's directory
	instances  []registry.Instance
	dataErrors []registry.DataError // parts that cannot be read
}

func same(name string) string { return name }

// layouts returns all layouts, except for json, whose values have the form that
// the options say.
func layouts() []*layout {
	return []*layout{
		{name: "go-micro", prefix: "/micro/registry/", directory: withoutSlashes, service: same, nameIn: microName, read: readGoMicro},
		{name: "go-zero", directory: same, service: same, read: readGoZero},
		{name: "grpc", directory: same, service: same, read: readGRPC, edition: "-2"},
		{name: "kitex", prefix: "kitex/registry-etcd/", directory: same, service: same, read: readKitex, edition: "-2"},
		{name: "kratos", prefix: "/microservices/", directory: same, service: same, read: readKratos, edition: "-2"},
		{name: "skydns", prefix: "/skydns/", directory: pathOfDomain, service: domainOfPath, read: readSkyDNS, nested: true},
	}
}

// withoutSlashes returns the directory of a service of go-micro. Two services
// may share one, such as a/b and a-b.
func withoutSlashes(service string) string { return strings.ReplaceAll(service, "/", "-") }

// split returns the directory and the id of a key, without its prefix. ok is
// false if a key of this form belongs to no service.
func (l *layout) split(key string) (directory, id string, ok bool) {
	at := strings.LastIndexByte(key, '/')
	if at <= 0 || at == len(key)-1 {
		return "", "", false
	}
	directory, id = key[:at], key[at+1:]
	return directory, id, registry.CheckName(l.service(directory)) == nil
}

// A place is a directory that has a key, and the id of the key there. The id is
// empty if the key is named like the directory.
type place struct{ path, id string }

// places returns the places of a key without its prefix, or none if it belongs to
// no service.
func (l *layout) places(key string) []place {
	path, id, ok := l.split(key)
	if !ok {
		return nil
	}
	places := []place{{path, id}}
	if !l.nested {
		return places
	}
	for at := range len(path) {
		if path[at] == '/' {
			places = append(places, place{key[:at], key[at+1:]})
		}
	}
	if registry.CheckName(l.service(key)) == nil {
		places = append(places, place{path: key})
	}
	return places
}

// endpointOf reads an address of the form host:port.
func endpointOf(address string) (registry.Endpoint, error) {
	host, digits, err := net.SplitHostPort(address)
	if err != nil {
		return registry.Endpoint{Address: address}, nil // without a port; whether it is an address is checked later
	}
	port, err := strconv.ParseUint(digits, 10, 16)
	if err != nil {
		return registry.Endpoint{}, fmt.Errorf("address %q: a port from 0 to 65535 expected", short(address))
	}
	return registry.Endpoint{Address: host, Port: uint16(port)}, nil
}

// weightOf returns a weight in hundredths. normal is the one that a framework
// gives to instances whose weight nobody has set.
func weightOf(weight, normal int64) (uint32, error) {
	const most = 1_000_000
	if weight < 0 || weight > most*normal {
		return 0, fmt.Errorf("weight: a number from 0 to %d expected, found %d", most*normal, weight)
	}
	hundredths := uint32(weight * registry.DefaultWeight / normal)
	if weight > 0 {
		return max(1, hundredths), nil // a small weight still takes traffic
	}
	return hundredths, nil
}

var errNoAddress = errors.New("it has no address")

// short shortens a text that an error quotes.
func short(s string) string {
	if r := []rune(s[:min(len(s), 400)]); len(r) > 60 {
		return string(r[:60]) + "…"
	}
	return s
}
