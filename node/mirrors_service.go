package node

import (
	"context"
	"iter"
	"sync"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/upstream"
	"github.com/edgecache/edgecache/registry"
)

// directory is for the mirrors whose origin is a service. They are opened before the cache is made.
func (n *Node) directory() *mirror.Directory {
	lookup := func(ctx context.Context, q *registry.Query) (registry.Answer, error) { return n.cache.Lookup(ctx, q) }
	return &mirror.Directory{Lookup: lookup, Filters: n.filters, Zone: n.options.Zone}
}

// serviceOrigins yields the origins that are services, by the names of their mirrors.
func (n *Node) serviceOrigins() iter.Seq2[string, *upstream.Source] {
	return func(yield func(string, *upstream.Source) bool) {
		for name, s := range n.running.inOrder() {
			if origin, ok := s.Adapter.(*upstream.Source); ok && origin.Naming().Service != nil && !yield(name, origin) {
				return
			}
		}
	}
}

// followServices calls [upstream.Source.Follow], and acts on deploys, until the node closes.
func (n *Node) followServices() {
	n.repeat(checkAddressesEvery, func(ctx context.Context) {
		var lookups sync.WaitGroup
		for _, origin := range n.serviceOrigins() {
			lookups.Go(func() { origin.Follow(ctx) })
		}
		lookups.Wait()
		n.invalidateReplaced(ctx)
	})
}

// serviceFaults name the origins without an instance, even before a request has failed.
func (n *Node) serviceFaults() (faults []fault.Fault) {
	for name, origin := range n.serviceOrigins() {
		if err := origin.NoInstance(); err != nil {
			faults = append(faults, fault.WithRemedy(fault.MirrorUnusable, name, "mirror "+name+" can serve only from its cache: "+err.Error(),
				"register a healthy instance, or correct the mirror's address; `edgecache list` shows the services"))
		}
	}
	return faults
}
