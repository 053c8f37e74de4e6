package config

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
)

// A Version is a configuration with the modules of its plugins.
type Version struct {
	Config  *Config
	Modules guest.Modules
}

// A Change is a part of the configuration that a reload changes. It has no value of a setting.
type Change struct {
	Key  string // one of liveKeys
	Name string // of an entry in registries, feeds or filters; "": the whole key, or the order of these entries
}

func (c Change) String() string { return strings.TrimSuffix(c.Key+"."+c.Name, ".") }

// Plugin returns the kind of the plugin that such an entry may have, or "".
func (c Change) Plugin() string {
	return map[string]string{"registries": guest.KindAdapter, "filters": guest.KindFilter}[c.Key]
}

// parts returns the values that are set in each part, by their paths.
func (v Version) parts() map[Change]map[string]any {
	all := map[Change]map[string]any{}
	set := func(part Change, o option) {
		if all[part] == nil {
			all[part] = map[string]any{}
		}
		all[part][o.path] = o.value
	}
	entry := func(part Change, fields []strictyaml.Field) {
		for _, o := range optionsOf(fields) {
			set(part, o)
		}
		if m := v.Modules.Of(part.Plugin(), part.Name); m != nil {
			set(part, option{path: moduleKey, value: outbound.Identity(m.SHA256, m.Manifest)})
		}
	}
	for _, r := range v.Config.Registries {
		entry(Change{"registries", r.Name}, r.fields())
	}
	for _, f := range v.Config.Feeds {
		entry(Change{"feeds", f.Name}, f.fields())
	}
	for _, f := range v.Config.Filters {
		entry(Change{"filters", f.Name}, strictyaml.Fields(reflect.ValueOf(f)))
	}
	rest := *v.Config
	rest.Registries, rest.Feeds, rest.Filters, rest.CLI = nil, nil, nil, CLIOptions{} // the node does not use cli
	for _, o := range optionsOf(strictyaml.Fields(reflect.ValueOf(&rest).Elem())) {
		if key := liveKey(o.key); key != "" {
			set(Change{Key: key}, o)
		}
	}
	return all
}

// moduleKey stands for a plugin's module among the keys of its entry.
const moduleKey = "(module)"

// Changes returns the parts in which next differs, sorted.
func (v Version) Changes(next Version) (list []Change) {
	was, is := v.parts(), next.parts()
	for _, part := range slices.AppendSeq(slices.Collect(maps.Keys(was)), maps.Keys(is)) {
		if !reflect.DeepEqual(was[part], is[part]) {
			list = append(list, part)
		}
	}
	if reorders(v.Config.Registries, next.Config.Registries, func(r Registry) string { return r.Name }) {
		list = append(list, Change{Key: "registries"})
	}
	if reorders(v.Config.Filters, next.Config.Filters, func(f filter.Options) string { return f.Name }) {
		list = append(list, Change{Key: "filters"})
	}
	slices.SortFunc(list, func(a, b Change) int { return cmp.Compare(a.String(), b.String()) })
	return slices.Compact(list)
}

// reorders reports whether the entries that two lists share have another order.
func reorders[T any](was, is []T, name func(T) string) bool {
	var places []int
	for _, entry := range was {
		if i := slices.IndexFunc(is, func(other T) bool { return name(other) == name(entry) }); i >= 0 {
			places = append(places, i)
		}
	}
	return !slices.IsSorted(places)
}

// Hash returns a short keyed hash of all that a reload can change. Members that differ only in
// their names and ports have the same.
func (v Version) Hash(key string) string {
	byName := map[string]any{}
	for part, values := range v.parts() {
		delete(values, "listen") // a mirror may listen on each member's own address
		delete(values, "listen_redirect")
		byName[part.String()] = values
	}
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(outbound.Identity(byName)))
	return fmt.Sprintf("%.4x", mac.Sum(nil))
}

// WithLoaded returns a copy whose plugins run these modules in place of those in their files.
func (c *Config) WithLoaded(modules guest.Modules) *Config {
	next := c.WithModules(nil)
	for i, r := range next.Registries {
		if given, ok := r.Options.(*adapter.Options); ok {
			o := *given
			o.Loaded = modules[adapterSource(r.Name, &o)]
			next.Registries[i].Options = &o
		}
	}
	for i := range next.Filters {
		f := &next.Filters[i]
		f.Loaded = modules[filterSource(f)]
	}
	return next
}
