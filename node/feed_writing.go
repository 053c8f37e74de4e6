package node

import (
	"context"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry/feed"
	"github.com/edgecache/edgecache/registry/redis"
)

// orderWrites makes the direct writes to each Redis take part in the order of the feeds that
// write there. That can only be done to sources that are not in use yet.
func orderWrites(cfg *config.Config, opened sources) {
	for i := range cfg.Feeds {
		f := &cfg.Feeds[i]
		target, ok := opened[f.Registry].Adapter.(*redis.Source)
		if !ok || !f.Writing().Write {
			continue
		}
		target.Ordered(f.Writing().History)
		for _, s := range opened {
			if other, ok := s.Adapter.(*redis.Source); ok {
				other.OrderWith(target)
			}
		}
	}
	for name, s := range opened {
		if ordered, ok := s.Adapter.(*redis.Source); ok {
			s.settings = outbound.Identity(s.settings, ordered.History())
			opened[name] = s
		}
	}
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

func (s namedStore) Announce(ctx context.Context) { s.store.Announce(ctx) }

func (s namedStore) Apply(ctx context.Context, writes []feed.Write) ([]feed.Outcome, error) {
	return s.store.Apply(ctx, s.asked(writes...))
}

func (s namedStore) Overtaken(ctx context.Context, writes []feed.Write) ([]bool, error) {
	return s.store.Overtaken(ctx, s.asked(writes...))
}
