package config

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
)

// These keys do not decide who gets what. Every other key may, so a new one never goes back
// until somebody lists it here.
var (
	harmlessKeys     = []string{"cache", "feeds", "gossip.lease", "history", "http.http2", "http.max_age", "log", "registries"}
	harmlessOfSource = append(freshnessKeys(), "address", "warm", "warm_rate", "watch", "timeout", "retries", "rate", "on_down", "max_bytes", "poll")
	harmlessOfFilter = []string{moduleKey, "plugin", "manifest", "sha256", "pool"}
)

// Back returns what a node that runs v goes back to, which never gives back access that v has
// taken away. That is former, if no change concerns access. Otherwise it is v with the former
// adapters and the filters that may go back, since the other parts refer to each other.
func (v Version) Back(former Version) Version {
	was, is := former.parts(), v.parts()
	changes := former.Changes(v)
	harmless := func(c Change) bool { return v.isHarmless(c, was[c], is[c]) }
	if !slices.ContainsFunc(changes, func(c Change) bool { return !harmless(c) }) {
		return former
	}
	back := Version{v.Config.WithModules(nil), maps.Clone(v.Modules)}
	for _, c := range changes {
		switch {
		case c.Key == "filters" && harmless(c):
			back.Config.takeFilter(c.Name, former.Config)
		case c.Key == "registries" && was[c]["type"] == "wasm" && is[c]["type"] == "wasm":
			back.Config.registry(c.Name).Options = former.Config.registry(c.Name).Options
		default:
			continue
		}
		isIts := func(s guest.Source, _ *guest.Module) bool { return s.Kind == c.Plugin() && s.Name == c.Name }
		maps.DeleteFunc(back.Modules, isIts)
		for s, m := range former.Modules {
			if isIts(s, m) {
				back.Modules[s] = m
			}
		}
	}
	return back
}

// isHarmless reports whether undoing a change gives no client more than v does. was and is have
// the values of its part.
func (v Version) isHarmless(c Change, was, is map[string]any) bool {
	switch {
	case c.Name == "", c.Key == "feeds":
		return slices.Contains(harmlessKeys, c.Key)
	case is == nil:
		return false
	case c.Key == "registries":
		harmless := slices.Clone(harmlessOfSource)
		if r := v.Config.registry(c.Name); r.Type == "wasm" {
			for _, f := range r.fields()[len(new(Registry).fields()):] {
				harmless = append(harmless, f.Key, moduleKey)
			}
		}
		return was == nil || differsOnlyIn(harmless, was, is)
	}
	m, o := v.Modules.Of(guest.KindFilter, c.Name), &v.Config.Filters[v.Config.filterAt(c.Name)]
	if m == nil || m.Manifest.Kind == guest.KindHandler { // any handler may be a guard
		return false
	}
	return o.OnlyPrefers(&m.Manifest) || !slices.Contains(o.May, guest.MayDeny) && differsOnlyIn(harmlessOfFilter, was, is)
}

// differsOnlyIn reports whether two entries are equal but for some keys, with all below them.
func differsOnlyIn(keys []string, was, is map[string]any) bool {
	without := func(values map[string]any) map[string]any {
		rest := maps.Clone(values)
		maps.DeleteFunc(rest, func(path string, _ any) bool {
			key, _, _ := strings.Cut(strings.ReplaceAll(path, "[", "."), ".")
			return slices.Contains(keys, key)
		})
		return rest
	}
	return reflect.DeepEqual(without(was), without(is))
}

func (c *Config) registry(name string) *Registry {
	return &c.Registries[slices.IndexFunc(c.Registries, func(r Registry) bool { return r.Name == name })]
}

func (c *Config) filterAt(name string) int {
	return slices.IndexFunc(c.Filters, func(f filter.Options) bool { return f.Name == name })
}

// takeFilter gives a filter its entry in another configuration, or removes it if that has none.
func (c *Config) takeFilter(name string, from *Config) {
	if at, i := c.filterAt(name), from.filterAt(name); i >= 0 {
		c.Filters[at] = from.Filters[i]
	} else {
		c.Filters = slices.Delete(c.Filters, at, at+1)
	}
}
