// Package kubernetes answers lookups from the EndpointSlices of a Kubernetes
// cluster. A service has the name namespace/service.
//
// The files are options.go, access.go, kubeconfig*.go, login.go and plugin.go
// (which cluster, and the credentials for it), api.go and decode.go (requests),
// object.go and mapping.go (how objects become a record), mirror.go, feed.go,
// follower.go and pulse.go (a copy of the cluster that is kept in step), and
// lookup.go, watch.go and rights.go.
//
// # The copy
//
// A watch of all services has a copy of them. In a cluster of nodes, one node
// runs that watch, and the others ask this node. Lookups on it come from the copy.
// On the others, they ask the API, as they do on a node whose watch has failed. A
// node that asks for many names at once lists everything instead, and answers
// from that for a short time.
//
// Each node also follows which names there are. For that, it watches the metadata
// of Services, and not their endpoints.
//
// # What counts as current
//
// Lists are asked for without a resourceVersion, so the API server answers them
// from what a majority of its store has. A watch may lag behind that. So a caller
// who knows of a change gets the answer of a list that began afterwards.
package kubernetes

import (
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// A Source answers lookups of services from one cluster. It is safe for
// concurrent use.
type Source struct {
	o      Options
	api    *api
	rights rights

	full   seat                     // of the watch that runs, or that has failed last
	names  seat                     // of the watch of names
	parked atomic.Pointer[follower] // of a watch that failed; the next one goes on from there
	crowd  crowd
}

// A seat has the newest copy of one kind.
type seat struct {
	mirror atomic.Pointer[mirror]   // nil: there is none
	coming atomic.Pointer[follower] // makes the next one, or keeps this one in step; nil: nobody does
}

// size returns the number of services in the copy.
func (s *seat) size() int {
	if m := s.mirror.Load(); m != nil {
		return len(m.list())
	}
	return 0
}

var (
	_ registry.Source           = (*Source)(nil)
	_ registry.RestrictedLister = (*Source)(nil)
	_ registry.Watcher          = (*Source)(nil)
	_ registry.ListWatcher      = (*Source)(nil)
)

// New returns a source, or an error that lists all mistakes in o. It opens no
// connections, but the source must be closed.
func New(o Options) (*Source, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	s := &Source{o: o.withDefaults(), crowd: newCrowd()}
	s.api = &api{o: &s.o}
	s.rights = rights{registry: s.o.Name, logger: s.o.Logger}
	return s, nil
}

// Can returns what the source can do. An empty answer is deliberate: endpoints
// that are not ready are in the EndpointSlices, too, so a service without any has
// no pods.
func (s *Source) Can() registry.Capabilities {
	return registry.Capabilities{List: true, Watch: true, WatchAll: true, WatchList: true, PushEmpty: true, Interval: s.o.Window + min(lateEnd, s.o.Window)}
}

// Identity returns a text that changes with the cluster, the selection and the
// mapping. Records that were made under another identity have to be verified.
func (s *Source) Identity() string {
	var address []string
	if access, _, err := s.api.connect(); err == nil {
		address = access.address
	}
	return outbound.Identity(mapping, address, s.o.Namespaces, s.o.Selector, s.o.Documents)
}

// Close closes idle connections. Watches end with their context.
func (s *Source) Close() error {
	s.crowd.close()
	s.api.close()
	return nil
}

// Servers returns what chooses among the addresses, or nil before the first call.
func (s *Source) Servers() *outbound.Servers {
	s.api.mu.Lock()
	defer s.api.mu.Unlock()
	if s.api.client == nil {
		return nil
	}
	return s.api.client.Servers()
}
