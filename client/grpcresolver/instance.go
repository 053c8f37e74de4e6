package grpcresolver

import (
	"math"
	"net"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/grpc/attributes"
	"google.golang.org/grpc/experimental/balancer/weight"
	"google.golang.org/grpc/resolver"

	"github.com/edgecache/edgecache/client"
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
	w := 1.0
	if in.Weight != nil {
		w = *in.Weight
	}
	hundredths := min(math.Round(w*100), float64(math.MaxUint32/instances))
	return weight.Set(e, weight.EndpointInfo{Weight: uint32(max(hundredths, 1))})
}

// preferGRPC makes an endpoint for gRPC the main one of an instance. Kratos, for
// example, may list its HTTP server first. Many registries give only names to ports.
func preferGRPC(in *client.Instance) {
	at := slices.IndexFunc(in.Endpoints, func(e client.Endpoint) bool { return e.Protocol == "grpc" })
	if at < 0 {
		at = slices.IndexFunc(in.Endpoints, func(e client.Endpoint) bool { return e.Name == "grpc" })
	}
	if at < 0 || in.Protocol == "grpc" {
		return
	}
	e := in.Endpoints[at]
	if e.Address != "" || e.URL != "" {
		in.Address = e.Address
	}
	in.Port, in.Protocol, in.TLS, in.URL = e.Port, e.Protocol, e.TLS, e.URL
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
