package filter

import "github.com/edgecache/edgecache/plugins/guest"

// Load reads, verifies and compiles the module that some options name.
func (c *Chain) Load(o Options) (*guest.Module, error) { return o.load(c.cache) }

// Module returns the running module of a filter, or nil.
func (c *Chain) Module(name string) *guest.Module {
	if f := c.find(name); f != nil {
		return f.running().module()
	}
	return nil
}
