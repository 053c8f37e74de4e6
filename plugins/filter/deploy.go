package filter

import (
	"context"
	"slices"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// PrepareAs builds one filter with other options and a module that is loaded already. It
// leaves no trace in the filter's status. If there is no filter with this name, it returns
// [registry.ErrNotFound].
func (c *Chain) PrepareAs(o Options, m *guest.Module) (*Changes, error) {
	f := c.find(o.Name)
	if f == nil {
		return nil, registry.ErrNotFound
	}
	g, err := f.build(o, func() (*guest.Module, error) { return m, nil })
	if err != nil {
		return nil, err
	}
	next := c.Unchanged()
	next.list[slices.Index(c.filters, f)] = &change{filter: f, options: o, next: g}
	return next, nil
}

// Stage builds a version of a filter and closes it again. Unless held is nil, it compares
// the version with the running one.
func (c *Chain) Stage(ctx context.Context, o Options, m *guest.Module, held guest.Held) (out guest.Comparison, err error) {
	changes, err := c.PrepareAs(o, m)
	if err != nil {
		return out, err
	}
	defer changes.Abandon()
	for _, change := range changes.list {
		if change.next != nil && held != nil {
			ctx, cancel := context.WithTimeout(ctx, guest.TrialTime)
			out = change.compare(ctx, held)
			out.ExpectSamePlugin()
			cancel()
		}
	}
	return out, nil
}
