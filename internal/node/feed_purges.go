package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
	"github.com/edgecache/edgecache/registry/redis"
	"github.com/edgecache/edgecache/strictyaml"
)

// purges returns what the changes of a Redis purge in mirrors. Other types have none.
func (r *RegistryConfig) purges() []redis.Purge {
	if o, ok := r.options.(*redis.Options); ok {
		return o.Purges
	}
	return nil
}

func mappingOf(p redis.Purge) feed.Mapping {
	m := feed.MappingDefaults()
	m.Match, m.Selects, m.Name = p.Match, cmp.Or(p.Selects, feed.SelectsURL), p.Changes
	return m
}

func (c *Config) validatePurges(m *strictyaml.Mistakes) {
	for i := range c.Registries {
		for j, p := range c.Registries[i].purges() {
			at, f := fmt.Sprintf("registries[%d].purges[%d]", i, j), feedConfig{Registry: p.Registry, Mapping: mappingOf(p)}
			if !c.isMirror(p.Registry) {
				m.Add(at+".registry", "%q: the name of a registry of type http expected", p.Registry)
				continue
			}
			m.Section(at, errors.Join(f.Mapping.Validate(), c.validateSelects(&f)))
		}
	}
}

// purgeFeeds returns a feed for each purge of a registry, which was opened as r.
func purgeFeeds(purges []redis.Purge, r cache.Registry) (list []feed.Options, err error) {
	for i, p := range purges {
		mapper, err := mappingOf(p).Compile()
		if err != nil {
			return nil, err
		}
		list = append(list, feed.Options{Name: fmt.Sprintf("%s.purge%d", r.Name, i+1), Registry: p.Registry, Mode: registry.ModeVerify,
			Fingerprint: outbound.Identity(r.Identity, sharedShape(&r), r.Scope, p), Feed: purgeFeed{r.Source.(registry.Feed), mapper}})
	}
	return list, nil
}

// A purgeFeed takes each name that has changed for a message with that key.
type purgeFeed struct {
	registry.Feed
	mapper *feed.Mapper
}

// Follow implements [registry.Feed].
func (f purgeFeed) Follow(ctx context.Context, apply func(registry.Batch) (bool, error)) error {
	return f.Feed.Follow(ctx, func(b registry.Batch) (bool, error) {
		messages := make([]feed.Message, len(b.Changes))
		for i, c := range b.Changes {
			messages[i].Key = []byte(c.Selector.Key.Name)
		}
		mapped := f.mapper.Batch(messages)
		b.Changes, b.Skipped, b.Flaw = mapped.Changes, b.Skipped+mapped.Skipped, cmp.Or(b.Flaw, mapped.Flaw)
		return apply(b)
	})
}
