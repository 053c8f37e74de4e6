package node

import (
	"cmp"
	"context"
	"fmt"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
	"github.com/edgecache/edgecache/registry/redis"
)

// purgeFeeds returns a feed for each purge of a registry, which was opened as r.
func purgeFeeds(purges []redis.Purge, r cache.Registry) (list []openFeed, err error) {
	for i, p := range purges {
		mapper, err := config.PurgeMapping(p).Compile()
		if err != nil {
			return nil, err
		}
		o := feed.Options{Name: fmt.Sprintf("%s.purge%d", r.Name, i+1), Registry: p.Registry, Mode: registry.ModeVerify,
			Fingerprint: outbound.Identity(r.Identity, r.Shape, r.Scope, p), Feed: purgeFeed{r.Source.(registry.Feed), mapper}}
		section := fmt.Sprintf("registries.%s.purges[%d]", r.Name, i)
		list = append(list, openFeed{Options: o, source: r.Source, unmatched: func() []registry.Unmatched { return within(section, mapper.Unmatched()) }})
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
		b.Changes, b.Skipped, b.DataError = mapped.Changes, b.Skipped+mapped.Skipped, cmp.Or(b.DataError, mapped.DataError)
		return apply(b)
	})
}
