package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry/feed"
	"github.com/edgecache/edgecache/registry/feed/kafka"
	"github.com/edgecache/edgecache/registry/redis"
)

// writing returns how the feed writes. That is the zero value for types that cannot.
func (f *feedConfig) writing() feed.Writing {
	if o, ok := f.options.(*kafka.Options); ok {
		return o.Writing
	}
	return feed.Writing{}
}

func (c *Config) validateWriting(f *feedConfig) error {
	err := f.writing().Check(f.Mapping)
	if !f.writing().Write || slices.ContainsFunc(c.Registries, func(r RegistryConfig) bool {
		o, ok := r.options.(*redis.Options)
		return r.Name == f.Registry && ok && o.Write
	}) {
		return err
	}
	return errors.Join(err, fmt.Errorf("registry: %q: a feed that writes needs a registry of type redis with write: true", f.Registry))
}

// storeOf returns where a feed writes, or nil.
func storeOf(f *feedConfig, regs []cache.Registry) feed.Store {
	for _, r := range regs {
		if source, ok := r.Source.(*redis.Source); ok && r.Name == f.Registry && f.writing().Write {
			store := source.Ordered(f.writing().History)
			for _, o := range regs {
				if other, ok := o.Source.(*redis.Source); ok {
					other.OrderWith(source)
				}
			}
			return namedStore{store, r.Ask}
		}
	}
	return nil
}

// A namedStore takes the names of lookups, which the registry's key `ask` turns into
// its own.
type namedStore struct {
	store feed.Store
	ask   string
}

func (s namedStore) asked(writes ...feed.Write) []feed.Write {
	writes = slices.Clone(writes)
	for i := range writes {
		writes[i].Name = strings.Replace(s.ask, "{name}", writes[i].Name, 1)
	}
	return writes
}

func (s namedStore) Check(w feed.Write) error { return s.store.Check(s.asked(w)[0]) }

func (s namedStore) Apply(ctx context.Context, writes []feed.Write) ([]feed.Outcome, error) {
	return s.store.Apply(ctx, s.asked(writes...))
}

func (s namedStore) Overtaken(ctx context.Context, writes []feed.Write) ([]bool, error) {
	return s.store.Overtaken(ctx, s.asked(writes...))
}
