package node

import (
	"context"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// A namedFeed is the feed of a registry whose names differ from those of
// lookups, as its key `ask` says. It reports the names of lookups.
type namedFeed struct {
	registry.Feed
	lookup func(name string) (string, bool) // see askedFor
}

func newNamedFeed(f registry.Feed, ask string) registry.Feed {
	if ask == "{name}" {
		return f
	}
	return &namedFeed{f, askedFor(ask)}
}

// askedFor returns a function that turns a name in a registry into that of the
// lookups for which the registry is asked for it. The function returns false if
// no lookup leads to the name.
func askedFor(ask string) func(name string) (string, bool) {
	before, after, _ := strings.Cut(ask, "{name}")
	return func(name string) (string, bool) {
		if len(name) <= len(before)+len(after) || !strings.HasPrefix(name, before) || !strings.HasSuffix(name, after) {
			return "", false
		}
		return name[len(before) : len(name)-len(after)], true
	}
}

// Follow implements [registry.Feed]. It leaves out names that no lookup leads
// to.
func (f *namedFeed) Follow(ctx context.Context, apply func(registry.Batch) (bool, error)) error {
	return f.Feed.Follow(ctx, func(b registry.Batch) (bool, error) {
		var changes []registry.Change
		for _, c := range b.Changes {
			if c.Selector.Key.Name != "" {
				name, ok := f.lookup(c.Selector.Key.Name)
				if !ok {
					continue
				}
				c.Selector.Key.Name = name
			}
			changes = append(changes, c)
		}
		b.Changes = changes
		return apply(b)
	})
}
