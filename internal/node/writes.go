package node

import (
	"fmt"
	"slices"

	face "github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/registry/redis"
)

// writeWarnings say who can write values although the operator may not mean that.
func (c *Config) writeWarnings() (warnings []string) {
	for i := range c.Registries {
		r := &c.Registries[i]
		if o, ok := r.options.(*redis.Options); !ok || !o.Write {
			continue
		}
		if c.openToAll() {
			warnings = append(warnings, fmt.Sprintf("registry %s: write: whoever reaches %s can set and delete its values; "+
				"set http.tokens, or listen on the loopback", r.Name, c.HTTP.Listen))
		}
		if c.Consul.Proxy == face.ProxyOff {
			continue
		}
		for _, t := range c.HTTP.Tokens {
			if slices.Contains(t.Scopes, "write") && len(t.Registries)+len(t.Read) == 0 {
				warnings = append(warnings, fmt.Sprintf("registry %s: write: token %s may write to it as well as to Consul; "+
					"set the token's registries to say which is meant", r.Name, t.Name))
			}
		}
	}
	return warnings
}
