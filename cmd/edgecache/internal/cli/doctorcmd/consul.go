package doctorcmd

import (
	"context"
	"slices"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/doctor"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/consul"
)

// adviseHTTPS notes a Consul that has more services than a node can follow one by one.
func adviseHTTPS(ctx context.Context, n *doctor.Notes, r *config.Registry, src *consul.Source) {
	most, plain := src.PlainWatches()
	if !plain || !r.Watch {
		return
	}
	names, _ := src.List(ctx) // a token may lack this right, and the lookup has shown other failures
	if r.Ask == "{name}" {
		names = slices.DeleteFunc(names, func(name string) bool { return !registry.MatchAny(r.Services, name) })
	}
	if len(names) > most {
		n.Doubt("use HTTPS: set "+r.AddressKey()+" to Consul's https:// address",
			"%s: Consul has %d services; if clients use more than %d over plain HTTP, changes cost Consul its whole catalog, and can be seconds late",
			r.Name, len(names), most)
	}
}
