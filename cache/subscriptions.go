package cache

import (
	"github.com/edgecache/edgecache/cache/internal/subscription"
	"github.com/edgecache/edgecache/registry"
)

// Subscribe implements [registry.Engine].
func (c *Cache) Subscribe(spec registry.Subscribe) registry.Subscription {
	scope := scopeOf(&spec, c.ups.Load())
	s := c.subs.Subscribe(spec, scope)

	// The refresher has stopped visiting the entries that nobody wanted.
	us := c.ups.Load()
	for _, name := range s.Names() {
		for _, u := range us.all {
			key := registry.Key{Registry: u.Name, Name: name}
			inScope := scope.Only == nil || scope.Only[u.Name]
			if inScope && !u.merges() && s.MayRead(key) {
				c.refresher.schedule(u, key)
			}
		}
	}
	if spec.Prefix != nil && !spec.Lists {
		for e := range c.mem.all() {
			if u := us.byName[e.key.Registry]; u != nil && e.due.Load() == 0 && s.Follows(e.key) {
				c.refresher.schedule(u, e.key)
			}
		}
	}
	return s
}

// scopeOf returns the registries whose changes concern a subscription.
func scopeOf(spec *registry.Subscribe, us *upstreams) subscription.Scope {
	scope := subscription.Scope{Except: us.aside(spec.Kind)}
	if spec.Registry != "" {
		scope.Only = map[string]bool{spec.Registry: true}
		if u := us.byName[spec.Registry]; u != nil {
			scope.Only[u.Name] = !u.closedTo(spec.Kind)
			for _, part := range u.Of {
				scope.Only[part] = true
			}
		}
	}
	if spec.Reads != nil {
		scope.Merges = us.merges()
		for _, u := range us.all {
			scope.Registries = append(scope.Registries, u.Name)
		}
	}
	return scope
}
