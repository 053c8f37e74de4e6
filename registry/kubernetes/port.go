package kubernetes

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

type port struct {
	Name        string
	Protocol    string // TCP, UDP or SCTP; "" is TCP
	Port        *int   // nil: all ports
	AppProtocol string
}

// ways returns one endpoint for each port, still without an address. A slice
// without ports is of a service without any, which only gives names.
func (b *builder) ways(s *parsedSlice) []registry.Endpoint {
	if len(s.Ports) == 0 {
		return make([]registry.Endpoint, 1)
	}
	list := make([]registry.Endpoint, 0, len(s.Ports))
	for _, p := range s.Ports {
		way := registry.Endpoint{Name: p.Name}
		if p.Port != nil {
			if *p.Port < 0 || *p.Port > math.MaxUint16 {
				b.note("EndpointSlice "+s.name, fmt.Errorf("port %q: a number from 0 to 65535 expected, found %d", p.Name, *p.Port))
				continue
			}
			way.Port = uint16(*p.Port)
		}
		way.Protocol, way.TLS = b.protocol(&p)
		list = append(list, way)
	}
	b.order(list)
	return list
}

// order puts ports into the order of the Service, so that its first one is the main
// port. The order in an EndpointSlice means nothing. Other ports come last.
func (b *builder) order(ways []registry.Endpoint) {
	slices.SortStableFunc(ways, func(x, y registry.Endpoint) int {
		return cmp.Compare(cmp.Or(b.ranks[x.Name], math.MaxInt), cmp.Or(b.ranks[y.Name], math.MaxInt))
	})
}

// sharedAddresses returns the addresses of endpoints without a pod that have one
// port under several numbers. Such a host runs several instances.
func sharedAddresses(list []*parsedSlice) map[string]bool {
	shared, numbers := map[string]bool{}, map[[2]string]uint16{}
	for _, s := range list {
		for i := range s.Endpoints {
			e := &s.Endpoints[i]
			if e.TargetRef.Kind == "Pod" || len(e.Addresses) == 0 {
				continue
			}
			for _, way := range s.ways {
				key := [2]string{e.Addresses[0], way.Name}
				if number, known := numbers[key]; known && number != way.Port {
					shared[e.Addresses[0]] = true
				}
				numbers[key] = way.Port
			}
		}
	}
	return shared
}

// protocol returns the application protocol of a port if that has a name here, or
// if the name has a prefix, as in kubernetes.io/h2c. Otherwise it returns that of
// the transport, and the application protocol goes into the metadata: people
// write there what they like.
func (b *builder) protocol(p *port) (name string, tls bool) {
	switch app := strings.ToLower(p.AppProtocol); {
	case app == "http", app == "http2", app == "grpc":
		return app, false
	case app == "https", app == "kubernetes.io/wss":
		return app, true
	case strings.Contains(app, "/"):
		return app, false
	case app != "":
		b.protocols[strings.TrimSuffix("appProtocol/"+p.Name, "/")] = p.AppProtocol
	}
	if p.Protocol == "" {
		return "tcp", false
	}
	return strings.ToLower(p.Protocol), false
}
