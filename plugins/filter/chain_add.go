package filter

import "slices"

// PrepareAdded builds a filter that the chain lacks, and leaves the others as they are. earlier
// are the filters that come before it in the configuration.
func (c *Chain) PrepareAdded(o Options, earlier []Options) (*Changes, error) {
	added, err := NewChain(c.cache, c.logger).Prepare([]Options{o})
	if err != nil {
		return nil, err
	}
	at := 0
	for _, before := range earlier {
		if c.find(before.Name) != nil {
			at++
		}
	}
	next := c.Unchanged()
	next.list = slices.Insert(next.list, at, added.list...)
	return next, nil
}
