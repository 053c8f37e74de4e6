package plugins

import (
	"errors"
	"fmt"
	"slices"

	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// Load returns the modules of a configuration: those that known has, and the others from their
// files. filters has the entries of those sources that are filters or handlers.
func (h *Host) Load(sources []guest.Source, filters []filter.Options, known guest.Modules) (guest.Modules, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := guest.Modules{}
	var errs []error
	for _, s := range sources {
		m, err := known[s], error(nil)
		switch {
		case m != nil:
		case s.Kind == guest.KindAdapter:
			m, err = h.cache.Load(s.Plugin, s.Manifest, s.SHA256)
		default:
			m, err = h.filters.Load(filters[slices.IndexFunc(filters, func(o filter.Options) bool { return o.Name == s.Name })])
		}
		if all[s] = m; err != nil {
			errs = append(errs, fmt.Errorf("%s %s: %w", s.Kind, s.Name, err))
		}
	}
	return all, errors.Join(errs...)
}

// Running returns the modules that run for the sources of the present configuration.
func (h *Host) Running(sources []guest.Source) guest.Modules {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := guest.Modules{}
	for _, s := range sources {
		m := h.filters.Module(s.Name)
		if s.Kind == guest.KindAdapter {
			m = h.adapters.Module(s.Name)
		}
		if m != nil {
			all[s] = h.cache.Retain(s, m)
		}
	}
	return all
}

// Keep keeps the compiled code of modules until the next call, also while they do not run.
func (h *Host) Keep(all ...guest.Modules) {
	var keys []string
	for _, modules := range all {
		for _, m := range modules {
			keys = append(keys, m.Key())
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.staged[registry.ConfigRollout] = keys
}
