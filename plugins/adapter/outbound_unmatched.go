package adapter

import (
	"maps"
	"slices"

	"github.com/edgecache/edgecache/internal/model/unmatched"
	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/registry"
)

// UnmatchedOptions returns the origins, sockets and names that the running module has never asked for.
// It returns none until the module has been called here, since another member may do all the polling.
func (a *Adapter) UnmatchedOptions() []registry.Unmatched {
	g := a.current.Load()
	if g == nil || g.out.rules == nil || !g.called.Load() {
		return nil
	}
	out := g.out
	list := unmatched.Values("allow", append(out.rules.Unused(), out.network.Unused()...))
	if out.login != nil && len(a.options.Auth.To) > 0 {
		list = append(list, unmatched.Values("auth.to", out.login.Unused())...)
	}
	for _, name := range slices.Sorted(maps.Keys(a.options.Secrets)) {
		if len(a.options.Secrets[name].To) > 0 {
			list = append(list, unmatched.Values("secrets."+name+".to", allowlist.Unused(out.secrets[name].to))...)
		}
	}
	return list
}
