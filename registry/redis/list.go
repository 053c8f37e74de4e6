package redis

import (
	"context"
	"fmt"
	"slices"

	"github.com/redis/rueidis"

	"github.com/edgecache/edgecache/registry"
)

// These bound a list of names.
const (
	mostNames = 100_000
	scanned   = 1000 // how many keys the server looks at in one call
)

// List implements [registry.Lister]. It looks at every key of the database, so
// that it fits small ones only.
func (s *Source) List(ctx context.Context) ([]string, error) {
	client, err := s.link.get(ctx)
	if err != nil {
		return nil, s.failed(ctx, err)
	}
	defer client.calls.End()
	masters, err := mastersOf(ctx, client, s.options.Timeout)
	if err != nil {
		return nil, s.failed(ctx, err)
	}
	prefixes := s.prefixes
	if len(prefixes) == 0 {
		prefixes = []string{""}
	}
	var names []string
	for _, master := range masters {
		for _, p := range prefixes {
			if names, err = scan(ctx, master, p, names); err != nil {
				return nil, s.failed(ctx, s.check(client, err))
			}
			if len(names) > mostNames {
				return names[:mostNames], fmt.Errorf("%w: there are more than %d keys", registry.ErrIncomplete, mostNames)
			}
		}
	}
	return names, nil
}

// scan appends the keys of a server that begin with prefix.
func scan(ctx context.Context, c rueidis.Client, prefix string, names []string) ([]string, error) {
	for cursor := uint64(0); ; {
		command := c.B().Scan().Cursor(cursor).Match(literal(prefix) + "*").Count(scanned).Build()
		answer := roundTrip(ctx, c, command)[0]
		page, err := answer.AsScanEntry()
		if err != nil {
			return nil, err
		}
		if parts, _ := answer.ToArray(); trimmed(parts[1]) { // AsScanEntry has found both parts
			return nil, fmt.Errorf("the names of %d keys have more bytes than max_bytes", len(page.Elements))
		}
		for _, key := range slices.DeleteFunc(page.Elements, isOrderKey) {
			names = append(names, registry.NameOfKey(key))
		}
		if cursor = page.Cursor; cursor == 0 || len(names) > mostNames {
			return names, nil
		}
	}
}

// literal returns a glob of Redis that matches exactly the text.
func literal(text string) string {
	glob := make([]byte, 0, len(text))
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '*', '?', '[', ']', '\\', '^':
			glob = append(glob, '\\')
		}
		glob = append(glob, text[i])
	}
	return string(glob)
}
