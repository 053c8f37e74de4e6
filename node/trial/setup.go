package trial

import (
	"maps"
	"slices"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A Setup is the part of a configuration that decides what clients get of plugins. All
// options have their modules loaded.
type Setup struct {
	Registries []cache.Registry // in their order; their sources do not count
	Adapters   []adapter.Options
	Filters    []filter.Options // and the handlers

	unproven changes // see [Trials.Standard]
}

// Next returns the setup after a reload. Registries of type wasm keep their adapters unless loaded has others.
func (s *Setup) Next(registries []cache.Registry, loaded []adapter.Options, filters []filter.Options) *Setup {
	next := &Setup{Registries: registries, Filters: filters}
	for _, o := range slices.Concat(loaded, s.Adapters) {
		if r := next.registry(o.Name); r != nil && r.Type == "wasm" && next.adapter(o.Name) == nil {
			next.Adapters = append(next.Adapters, o)
		}
	}
	return next
}

// WithModule returns a copy in which one adapter, or one filter or handler, has another module.
func (s Setup) WithModule(kind, name string, m *guest.Module) Setup {
	s.Adapters, s.Filters = slices.Clone(s.Adapters), slices.Clone(s.Filters)
	if o := s.adapter(name); o != nil && kind == guest.KindAdapter {
		o.Loaded = m
	}
	if o := s.filter(name); o != nil && kind == guest.KindFilter {
		o.Loaded = m
	}
	return s
}

// An entry names a plugin of a configuration. A filter and an adapter may have the same name.
type entry struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
}

func (e entry) isAdapter() bool { return e.Kind == guest.KindAdapter }

// digests returns a digest of each plugin's module and settings. Settings may hold secrets, so it never leaves the process.
func (s *Setup) digests() map[entry]string {
	all := map[entry]string{}
	for _, r := range s.Registries {
		if o := s.adapter(r.Name); o != nil {
			all[entry{guest.KindAdapter, r.Name}] = outbound.Identity(o.Candidate().Settings, o.Loaded.Manifest, o.Proxy, r.Kind, r.Services, r.Ask)
		}
	}
	for _, o := range s.Filters {
		parts := []any{o.Loaded.SHA256, o.Loaded.Manifest, o.Candidate().Settings, o.MinKeep, o.OnFailure, o.May, o.Allow, o.Bindings}
		all[entry{o.Loaded.Manifest.Kind, o.Name}] = outbound.Identity(parts...)
	}
	return all
}

func (s *Setup) registry(name string) *cache.Registry {
	return find(s.Registries, func(r *cache.Registry) bool { return r.Name == name })
}

func (s *Setup) adapter(name string) *adapter.Options {
	return find(s.Adapters, func(o *adapter.Options) bool { return o.Name == name })
}

func (s *Setup) filter(name string) *filter.Options {
	return find(s.Filters, func(o *filter.Options) bool { return o.Name == name })
}

func find[T any](list []T, is func(*T) bool) *T {
	for i := range list {
		if is(&list[i]) {
			return &list[i]
		}
	}
	return nil
}

// reads returns what the filters read of a request.
func (s *Setup) reads() (all attributes) {
	for _, o := range s.Filters {
		if m := &o.Loaded.Manifest; m.Kind == guest.KindFilter {
			all = all.and(attributesOf(&m.Needs))
		}
	}
	return all
}

// A change is a plugin that is new, or has another module or other settings.
type change struct {
	entry
	// These are of an adapter.
	Registries []string `json:"registries,omitempty"` // whose answers it concerns: its own, its merges, and those below
	Replaces   []string `json:"replaces,omitempty"`   // the adapters that have gone, if it is new: it may be one of them under another name
}

// changes are those of one comparison, adapters first.
type changes []change

// changesTo returns the changes that lead to a setup. isChanged is asked about each of its plugins, and
// former are the plugins from before. To remove a plugin is no change: it is not a mistake that a trial could find.
func changesTo(next *Setup, former []entry, isChanged func(entry) bool) (list changes) {
	var gone []string
	for _, e := range former {
		if e.isAdapter() && next.registry(e.Name) == nil {
			gone = append(gone, e.Name)
		}
	}
	for _, r := range next.Registries {
		e := entry{guest.KindAdapter, r.Name}
		if next.adapter(r.Name) == nil || !isChanged(e) {
			continue
		}
		c := change{entry: e, Registries: []string{r.Name}}
		for _, merge := range next.Registries {
			if slices.Contains(merge.Of, r.Name) {
				c.Registries = append(c.Registries, merge.Name)
			}
		}
		if !slices.Contains(former, e) {
			c.Replaces = gone
			c.Registries = append(c.Registries, gone...)
		}
		list = append(list, c)
	}
	for _, o := range next.Filters {
		if e := (entry{o.Loaded.Manifest.Kind, o.Name}); isChanged(e) {
			list = append(list, change{entry: e})
		}
	}
	return list
}

// changesBetween is changesTo for two setups of this node. A filter that overtakes another one has changed too.
func changesBetween(former, next *Setup) changes {
	was, is := former.digests(), next.digests()
	place := func(s *Setup, name string) int {
		return slices.IndexFunc(s.Filters, func(o filter.Options) bool { return o.Name == name })
	}
	overtakes := func(name string) bool {
		return slices.ContainsFunc(next.Filters[place(next, name):], func(later filter.Options) bool {
			at := place(former, later.Name)
			return at >= 0 && at < place(former, name)
		})
	}
	return changesTo(next, slices.Collect(maps.Keys(was)), func(e entry) bool {
		return was[e] != is[e] || e.Kind == guest.KindFilter && overtakes(e.Name)
	})
}

// comparableChanges returns the changes between two setups that the former one can judge. A plugin that has not passed
// its own trial is no standard for its successor, and spoils the answers by which other adapters and filters
// are judged. So if such a plugin changes or goes, only handlers are left, and the witness judges the rest.
func comparableChanges(former, next *Setup) changes {
	list := changesBetween(former, next)
	was, is := former.digests(), next.digests()
	if slices.ContainsFunc(former.unproven, func(c change) bool { return was[c.entry] != is[c.entry] }) {
		return list.ofKind(guest.KindHandler)
	}
	return list
}

func (list changes) ofKind(kind string) changes {
	return slices.DeleteFunc(slices.Clone(list), func(c change) bool { return c.Kind != kind })
}

// adapterOf returns the change that concerns one of some registries, or nil.
func (list changes) adapterOf(registries ...string) *change {
	for _, name := range registries {
		if c := find(list, func(c *change) bool { return slices.Contains(c.Registries, name) }); c != nil {
			return c
		}
	}
	return nil
}

// filterOf returns the change of one of some filters, or nil.
func (list changes) filterOf(names ...string) *change {
	for _, name := range names {
		if c := find(list, func(c *change) bool { return c.entry == entry{guest.KindFilter, name} }); c != nil {
			return c
		}
	}
	return nil
}

// isMirror reports whether a registry has responses, which no adapter gives.
func isMirror(r *cache.Registry) bool { return r.Kind == registry.KindResponse }
