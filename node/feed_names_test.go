package node

import (
	"context"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

// A fixedFeed reports changes of some names, and ends.
type fixedFeed []string

func (f fixedFeed) Follow(_ context.Context, apply func(registry.Batch) (bool, error)) error {
	b := registry.Batch{Lost: true}
	for _, name := range f {
		b.Changes = append(b.Changes, registry.Change{Selector: registry.Selector{Key: registry.Key{Name: name}}})
	}
	_, err := apply(b)
	return err
}

func TestARegistryReportsChangesByTheNamesOfLookups(t *testing.T) {
	for ask, want := range map[string][]string{
		"{name}":             {"web", "services:web", "services:web:v1", "services:"},
		"services:{name}":    {"web", "web:v1"},
		"services:{name}:v1": {"web"},
	} {
		var got []string
		err := newNamedFeed(fixedFeed{"web", "services:web", "services:web:v1", "services:"}, ask).Follow(t.Context(),
			func(b registry.Batch) (bool, error) {
				for _, c := range b.Changes {
					got = append(got, c.Selector.Key.Name)
				}
				if !b.Lost {
					t.Errorf("%s: what was lost is not reported", ask)
				}
				return true, nil
			})
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %q, %v; want %q", ask, got, err, want)
		}
	}
}
