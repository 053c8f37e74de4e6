package registrytest

import (
	"context"
	"fmt"

	"github.com/edgecache/edgecache/registry"
)

// The budget leaves room for headers and for many whole lists, but not for one list for each name.
const warmNames, warmBytesPerName = 100, 4 << 10

// checkWarming loads every name as the engine does when no client has asked.
func checkWarming(c *checker) {
	var names []string
	for i := range warmNames {
		names = append(names, fmt.Sprintf("spare-%03d", i))
		c.u.Put(names[i], instance(1, 8001), instance(2, 8002))
	}
	c.listed(names...)
	before := c.u.Sent()
	for _, name := range names {
		metered(c.deadline, func(ctx context.Context, _ *registry.AgeMeter) {
			if _, err := c.u.Source.Lookup(ctx, name, nil); err != nil {
				c.Fatalf("Lookup(%q) of a listed name: %v", name, err)
			}
		})
	}
	if each := (c.u.Sent() - before) / warmNames; each > warmBytesPerName {
		c.Errorf("the upstream sent %d bytes for each of %d names, and the budget is %d; let one download of a list answer for all names",
			each, warmNames, warmBytesPerName)
	}
}
