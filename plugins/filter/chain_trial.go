package filter

import (
	"encoding/json"
	"slices"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// Options returns those of the running filters and handlers, in their order. Each has its module loaded.
func (c *Chain) Options() (list []Options) {
	for _, f := range *c.runs.Load() {
		f.mu.Lock()
		if v := f.running(); v != nil {
			list = append(list, f.options.with(v.module()))
		}
		f.mu.Unlock()
	}
	return list
}

// Options returns what [Chain.Options] will after Commit.
func (c *Changes) Options() (list []Options) {
	for _, change := range c.list {
		list = append(list, change.options.with(change.after().module()))
	}
	return list
}

func (o *Options) with(m *guest.Module) Options {
	loaded := *o
	loaded.Loaded = m
	return loaded
}

// PrepareAs builds one filter with other options and a module that is loaded already. It
// leaves no trace in the filter's status. If there is no filter with this name, it returns
// [registry.ErrNotFound].
func (c *Chain) PrepareAs(o Options, m *guest.Module) (*Changes, error) {
	f := c.find(o.Name)
	if f == nil {
		return nil, registry.ErrNotFound
	}
	g, err := f.build(o, func() (*guest.Module, error) { return m, nil })
	if err != nil {
		return nil, err
	}
	next := c.Unchanged()
	next.list[slices.Index(c.filters, f)] = &change{filter: f, options: o, next: g}
	return next, nil
}

// Refuse makes the status of a filter say why its new version does not take over.
func (c *Changes) Refuse(name string, why error) {
	if f := c.chain.find(name); f != nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.failed = why.Error()
	}
}

// Warn gives a filter's status the warning of its trial, once the changes are committed.
func (c *Changes) Warn(name, warning string) {
	for _, change := range c.list {
		if change.options.Name == name {
			change.warning = warning
		}
	}
}

// Covers reports whether the filter applies to a name.
func (o *Options) Covers(k registry.Key) bool {
	return registry.MatchAny(o.Registries, k.Registry) && registry.MatchAnyPath(o.Services, k.Name)
}

// Candidate identifies the loaded module with the options that decide what it answers.
func (o *Options) Candidate() guest.Candidate { return o.candidate(o.Loaded) }

func (o *Options) candidate(m *guest.Module) guest.Candidate {
	minKeep := o.MinKeep
	if o.keepUnset { // refusals are stored under a digest of this, in which 1 stands for the default
		minKeep = 1
	}
	settings, _ := json.Marshal([]any{o.Config, minKeep, o.Registries, o.Services}) // Validate has checked the only value that could fail
	return guest.Candidate{Source: o.source(), Module: m, Settings: string(settings)}
}
