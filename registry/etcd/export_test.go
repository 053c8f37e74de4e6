package etcd

import (
	"context"
	"maps"
	"slices"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/edgecache/edgecache/registry"
)

// Read returns the record of a service with the given values, by their ids.
func Read(layout, service string, values map[string][]byte) *registry.Record {
	o := Options{Layout: layout, Documents: true}
	s := &Source{options: o, layout: o.layout()}
	var pairs []pair
	for _, id := range slices.Sorted(maps.Keys(values)) {
		pairs = append(pairs, pair{id: id, value: values[id]})
	}
	return s.record(service, newDirectory(s.layout.directory(service), pairs, 0, 1))
}

// ErrAgain means that a watch has to list all services again.
var ErrAgain = errAgain

// Follow follows the changes from a revision on, until that fails.
func (s *Source) Follow(ctx context.Context, from int64) error {
	return s.client.stream(ctx, s.layout.prefix, from, make(chan *etcdserverpb.WatchResponse, 100))
}
