package etcd

import (
	"context"
	"fmt"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/edgecache/edgecache/registry"
)

// Lookup returns the record of a service, as [registry.Source] says.
func (s *Source) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	if have != nil {
		s.order.adopt(have.Revision)
	}
	path := s.layout.directory(name)
	d, err := s.directory(ctx, path, have)
	if err != nil {
		return nil, err
	}
	if d == nil || s.layout.service(path) == "" {
		return nil, s.notFound(name)
	}
	if have != nil && have.Revision.Token == d.revision.Token+s.layout.edition {
		return nil, registry.ErrNotModified
	}
	for _, rec := range s.records(d) {
		if rec.Key.Name == name {
			return rec, nil
		}
	}
	return nil, s.notFound(name)
}

func (s *Source) notFound(name string) error {
	return fmt.Errorf("registry %s: service %q: %w", s.options.Name, name, registry.ErrNotFound)
}

// directory returns the present state of a directory, or nil if it has no keys.
func (s *Source) directory(ctx context.Context, path string, have *registry.Record) (*directory, error) {
	if r, ok := s.current(ctx); ok {
		if d := r.directory(path); (d != nil || r.watched) && !isBehind(r, d, have) {
			registry.Spare(ctx)
			return d, nil
		}
		registry.Aged(ctx, 0)
	}
	d, err := s.read(ctx, path, scan{prefix: s.layout.prefix + path + "/"})
	if d == nil && err == nil && s.layout.nested {
		return s.read(ctx, path, scan{prefix: s.layout.prefix + path, single: true})
	}
	return d, err
}

// isBehind reports whether the caller may know a later state than the directory d
// of a replica. Only etcd can tell, and whether it was restored in between.
func isBehind(r *replica, d *directory, have *registry.Record) bool {
	if have == nil || d != nil && strings.HasPrefix(have.Revision.Token, d.revision.Token) {
		return false
	}
	if d == nil {
		return have.Revision.Epoch > r.epoch || have.Revision.Epoch == r.epoch && int64(have.Revision.Order) > r.revision
	}
	order, _ := have.Revision.Compare(d.revision)
	return order > 0
}

// read returns the directory that the keys of a scan make, or nil if it has none.
func (s *Source) read(ctx context.Context, path string, sc scan) (*directory, error) {
	var pairs []pair
	epoch, revision, err := sc.run(ctx, s, func(kvs []*mvccpb.KeyValue) error {
		for _, kv := range kvs {
			for _, at := range s.layout.places(string(kv.Key[len(s.layout.prefix):])) {
				if at.path == path {
					pairs = append(pairs, pair{at.id, kv.Value, kv.Lease})
				}
			}
		}
		return nil
	})
	if err != nil || len(pairs) == 0 {
		return nil, err
	}
	return newDirectory(path, pairs, epoch, revision), nil
}

// List returns the names of all services, and the keys that belong to none, see
// [replica.names].
func (s *Source) List(ctx context.Context) ([]string, error) {
	if r, ok := s.current(ctx); ok && r.watched {
		return r.names(s), nil
	}
	if s.layout.nameIn != nil || s.options.Whole {
		r, err := s.copyAll(ctx, registry.IsReadThrough(ctx) || !registry.Aged(ctx, 0))
		if err != nil {
			return nil, err
		}
		registry.AgedSince(ctx, r.heard)
		s.lend(r)
		return r.names(s), nil
	}
	registry.Aged(ctx, 0)
	return s.listKeys(ctx)
}

// listKeys returns the names that the keys alone tell.
func (s *Source) listKeys(ctx context.Context) ([]string, error) {
	names := []string{}
	_, _, err := scan{prefix: s.layout.prefix, keysOnly: true}.run(ctx, s, func(kvs []*mvccpb.KeyValue) error {
		last := ""
		for _, kv := range kvs {
			path, _, ok := s.layout.split(string(kv.Key[len(s.layout.prefix):]))
			switch {
			case !ok:
				names = append(names, s.stray(string(kv.Key))...)
			case path != last:
				names = append(names, s.layout.service(path))
				last = path
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return names, nil
}
