package grpcresolver

import (
	"math"
	"net"
	"net/netip"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/grpc/attributes"
	"google.golang.org/grpc/experimental/balancer/weight"
	"google.golang.org/grpc/resolver"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/registry"
)

// FromEndpoint returns the instance behind an endpoint, with its zone, version,
// tags and metadata, for balancers that choose by them. The result must not be
// changed. It is false if the endpoint is not from this resolver.
func FromEndpoint(e resolver.Endpoint) (client.Instance, bool) { return instanceIn(e.Attributes) }

// FromAddress is FromEndpoint for balancers that see addresses, such as those of
// [google.golang.org/grpc/balancer/base]. These keep the instance as it was when
// its address first came.
func FromAddress(a resolver.Address) (client.Instance, bool) {
	//lint:ignore SA1019 Such balancers see no other attributes that may change.
	return instanceIn(a.BalancerAttributes)
}

func instanceIn(a *attributes.Attributes) (client.Instance, bool) {
	v, ok := a.Value(instanceKey{}).(instance)
	if !ok {
		return client.Instance{}, false
	}
	return *v.Instance, true
}

type instanceKey struct{}

// An instance is the value of the attribute.
type instance struct{ *client.Instance }

// Equal is what attributes are compared with.
func (in instance) Equal(o any) bool {
	other, ok := o.(instance)
	return ok && reflect.DeepEqual(in.Instance, other.Instance)
}

// String is what gRPC logs.
func (in instance) String() string { return in.ID }

// endpoint returns an instance as gRPC knows it. Balancers add up the weights of
// all instances in 32 bits.
func endpoint(in *client.Instance, address string, instances int) resolver.Endpoint {
	e := resolver.Endpoint{
		Addresses:  []resolver.Address{{Addr: address}},
		Attributes: attributes.New(instanceKey{}, instance{in}),
	}
	if other := otherFamily(in); other.IsValid() {
		_, port, _ := net.SplitHostPort(address) // the main address is an IP address too
		e.Addresses = append(e.Addresses, resolver.Address{Addr: net.JoinHostPort(other.String(), port)})
	}
	w := 1.0
	if in.Weight != nil {
		w = *in.Weight
	}
	hundredths := min(math.Round(w*100), float64(math.MaxUint32/instances))
	return weight.Set(e, weight.EndpointInfo{Weight: uint32(max(hundredths, 1))})
}

// otherFamily returns the second address of a dual-stack instance, by the rule of the node's DNS.
func otherFamily(in *client.Instance) netip.Addr {
	endpoints := []registry.Endpoint{{Address: in.Address, Port: in.Port, URL: in.URL}}
	for _, e := range in.Endpoints {
		endpoints = append(endpoints, registry.Endpoint(e))
	}
	return addresses.OtherFamily(&registry.Instance{Endpoints: endpoints})
}

// grpcMarks are the ways in which registries mark an endpoint for gRPC, the surest first. Many give
// only names to ports. Istio's convention for those is PROTOCOL-SUFFIX, and grpc-web is another protocol.
var grpcMarks = []func(protocol, name string) bool{
	func(protocol, _ string) bool { return protocol == "grpc" || protocol == "grpcs" },
	func(_, name string) bool { return name == "grpc" || name == "grpcs" },
	func(_, name string) bool {
		return strings.HasPrefix(name, "grpc-") && !strings.HasPrefix(name+"-", "grpc-web-")
	},
	func(protocol, _ string) bool { return protocol == "kubernetes.io/h2c" },
}

// preferGRPC makes an endpoint for gRPC the main one of an instance. Kratos, for
// example, may list its HTTP server first, and Spring registers only that.
func preferGRPC(in *client.Instance) {
	if in.Protocol == "grpc" {
		return
	}
	for _, marks := range grpcMarks {
		at := slices.IndexFunc(in.Endpoints, func(e client.Endpoint) bool { return marks(e.Protocol, strings.ToLower(e.Name)) })
		if at < 0 {
			continue
		}
		e := in.Endpoints[at]
		if e.Address != "" || e.URL != "" {
			in.Address = e.Address
		}
		in.Port, in.Protocol, in.TLS, in.URL = e.Port, e.Protocol, e.TLS, e.URL
		return
	}
	if port := notedPort(in); port != 0 && in.Address != "" {
		in.Port, in.Protocol, in.URL = port, "grpc", ""
	}
}

// portKeys are the keys under which instances note their port for gRPC. The first two are Spring's.
var portKeys = []string{"gRPC_port", "gRPC.port", "grpc_port", "grpc.port", "grpc-port"}

// notedPort returns the port for gRPC from an instance's metadata, or 0. In Consul, metadata may
// also be tags of the form key=value.
func notedPort(in *client.Instance) uint16 {
	for _, key := range portKeys {
		value := in.Metadata[key]
		if at := slices.IndexFunc(in.Tags, func(tag string) bool { return strings.HasPrefix(tag, key+"=") }); value == "" && at >= 0 {
			value = in.Tags[at][len(key)+1:]
		}
		if port, err := strconv.ParseUint(value, 10, 16); err == nil {
			return uint16(port)
		}
	}
	return 0
}

// addressOf returns the address that gRPC can connect to, or "" if the registry
// gives no port.
func addressOf(in *client.Instance) string {
	host, port := in.Address, strconv.Itoa(int(in.Port))
	if host == "" && in.URL != "" {
		u, err := url.Parse(in.URL)
		if err != nil {
			return ""
		}
		host, port = u.Hostname(), u.Port()
		if port == "" {
			port = map[string]string{"http": "80", "https": "443"}[u.Scheme]
		}
	}
	switch {
	case host == "":
		return ""
	case in.Protocol == "unix" || strings.HasPrefix(host, "/"):
		return "unix:" + host
	case port == "" || port == "0":
		return ""
	}
	return net.JoinHostPort(host, port)
}
