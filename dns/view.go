package dns

import (
	"context"
	"iter"
	"maps"

	"github.com/edgecache/edgecache/internal/model/paging"
	"github.com/edgecache/edgecache/registry"
)

// A view has what the server has read from the list of services of one registry,
// or of all. Another datacenter has its own services and machines.
type view struct {
	s         *Server
	registry  string // "": all
	spellings spellings
	nodes     nodes
}

// viewOf returns the view of a registry, and takes no lock.
func (s *Server) viewOf(registry string) *view {
	for {
		old := s.views.Load()
		if v := (*old)[registry]; v != nil {
			return v
		}
		views := maps.Clone(*old)
		views[registry] = &view{s: s, registry: registry}
		s.views.CompareAndSwap(old, &views)
	}
}

// servicePages returns the names of all services.
func (v *view) servicePages(ctx context.Context) iter.Seq2[registry.NamesPage, error] {
	return paging.Names(registry.NamesQuery{Registry: v.registry, Kind: registry.KindService}, func(q *registry.NamesQuery) (registry.NamesPage, error) {
		return v.s.o.Answerer.Engine.Names(ctx, q)
	})
}
