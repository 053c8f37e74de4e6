package grpcresolver

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"slices"
	"time"

	"google.golang.org/grpc/resolver"

	"github.com/edgecache/edgecache/client"
)

// A state is what connections are told about a service.
type state struct {
	known     bool // a node has said so
	endpoints []resolver.Endpoint
	reason    error // why there are no endpoints
	confirmed time.Time
}

// olderThan reports whether the registry has confirmed s before it confirmed what
// is known already.
func (s state) olderThan(known state) bool {
	return known.known && s.confirmed.Add(inexact).Before(known.confirmed)
}

func (s state) equal(o state) bool {
	return s.known == o.known && errorText(s.reason) == errorText(o.reason) && slices.EqualFunc(s.endpoints, o.endpoints, sameEndpoint)
}

func sameEndpoint(a, b resolver.Endpoint) bool {
	return a.Addresses[0].Addr == b.Addresses[0].Addr && a.Attributes.Equal(b.Attributes)
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// order has the random order of instances in this process.
var order = maphash.MakeSeed()

// stateOf returns the state that a node's answer stands for. With anyPort, the
// target names no port.
func stateOf(s *client.Service, anyPort bool) state {
	out := state{known: true, confirmed: time.Now().Add(-s.Freshness.Age)}
	instances := slices.Clone(s.Instances)
	slices.SortFunc(instances, func(a, b client.Instance) int {
		return cmp.Or(cmp.Compare(a.Priority, b.Priority),
			cmp.Compare(maphash.String(order, a.ID), maphash.String(order, b.ID)), cmp.Compare(a.ID, b.ID))
	})
	seen := make(map[string]bool, len(instances))
	for i := range instances {
		in := &instances[i]
		if anyPort {
			preferGRPC(in)
		}
		address := addressOf(in)
		if address == "" || seen[address] || in.Weight != nil && *in.Weight == 0 {
			continue
		}
		seen[address] = true
		out.endpoints = append(out.endpoints, endpoint(in, address, len(instances)))
	}
	switch {
	case len(out.endpoints) > 0:
	case len(instances) > 0:
		out.reason = fmt.Errorf("none of the %d instances of %s has an address with a port, and a weight above 0", len(instances), s.Name)
	default:
		out.reason = fmt.Errorf("%s has no instances that are healthy and that the target selects", s.Name)
	}
	return out
}
