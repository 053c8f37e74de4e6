package consul

import (
	"slices"
	"strings"

	"github.com/edgecache/edgecache/http/face"
)

// registriesOf returns the registries to ask about a datacenter. It returns nil if the
// node does not answer for it, or the caller may read none of them.
func (a *api) registriesOf(c face.Call, datacenter string) []string {
	from := a.Datacenters().Registries(datacenter)
	if !slices.Contains(from, "") && !slices.ContainsFunc(from, c.MayRead) {
		return nil
	}
	return from
}

// datacentersOf returns the datacenters that exist for the caller.
func (a *api) datacentersOf(c face.Call) []string {
	return slices.DeleteFunc(a.Datacenters().Names(), func(name string) bool { return a.registriesOf(c, name) == nil })
}

// checkWrite refuses a write whose token is limited to other registries. The registry of
// the keys is enough for a write of keys.
func (u *Upstream) checkWrite(c face.Call) error {
	for _, s := range u.KeyStores {
		if s.Consul == u.Registry && strings.HasPrefix(c.Name(), "kv/") && c.CheckWrite(s.Registry) == nil {
			return nil
		}
	}
	return c.CheckWrite(u.Registry)
}
