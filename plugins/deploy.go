package plugins

import (
	"context"
	"fmt"
	"slices"

	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// StageFilter loads and starts the version of a running filter that some options stand for, closes
// it again, and returns its module. back is where the running version would be loaded from if the new
// one fails; nil: there is no way back to it.
func (h *Host) StageFilter(o filter.Options, back *guest.Source) (*guest.Module, error) {
	next := guest.Source{Kind: guest.KindFilter, Name: o.Name, Plugin: o.Plugin, Manifest: o.Manifest, SHA256: o.SHA256}
	return h.stage(next, back, func(m *guest.Module) error {
		changes, err := h.filters.PrepareAs(o, m)
		if err == nil {
			changes.Abandon()
		}
		return err
	})
}

// StageAdapter is [Host.StageFilter] for an adapter.
func (h *Host) StageAdapter(o adapter.Options, back *guest.Source) (*guest.Module, error) {
	next := guest.Source{Kind: guest.KindAdapter, Name: o.Name, Plugin: o.Plugin, Manifest: o.Manifest, SHA256: o.SHA256}
	return h.stage(next, back, func(m *guest.Module) error {
		if h.adapters.Module(o.Name) == nil {
			return registry.ErrNotFound
		}
		o.Loaded = m
		p, err := h.adapters.Probe(o)
		if err == nil {
			p.Close()
		}
		return err
	})
}

// stage also returns the module if it loads, and does not start.
func (h *Host) stage(next guest.Source, back *guest.Source, start func(*guest.Module) error) (*guest.Module, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.prune()
	m, err := h.cache.Load(next.Plugin, next.Manifest, next.SHA256)
	if err != nil {
		return nil, err
	}
	if err := m.CheckKind(next.Kind); err != nil && EntryKind(m.Manifest.Kind) != next.Kind {
		return nil, err
	}
	keys := []string{m.Key()}
	if back != nil {
		old, err := h.cache.Load(back.Plugin, back.Manifest, back.SHA256)
		if err == nil && !h.runs(*back, old) {
			err = fmt.Errorf("%s has changed since it was loaded", old.Path)
		}
		if err != nil {
			return nil, fmt.Errorf("a deploy needs the files of the running version as its way back: %w; put the former files back, and deploy again", err)
		}
		keys = append(keys, old.Key())
	}
	h.staged[next.Name] = keys
	return m, start(m)
}

// RecheckAdapter is [adapter.Set.Recheck] for the former version that some options stand for.
func (h *Host) RecheckAdapter(ctx context.Context, former adapter.Options) (alone, shared bool, err error) {
	m, err := former.Loaded, error(nil)
	if m == nil {
		m, err = h.cache.Load(former.Plugin, former.Manifest, former.SHA256)
	}
	if err != nil {
		return false, false, err
	}
	return h.adapters.Recheck(ctx, former, m)
}

// RecheckFilter is [filter.Chain.Recheck] for the former version that some options stand for.
func (h *Host) RecheckFilter(ctx context.Context, former filter.Options) (uint64, error) {
	m, err := h.filters.Load(former)
	if err != nil {
		return 0, err
	}
	return h.filters.Recheck(ctx, former, m)
}

// Spare keeps the downloads of these sources while other versions run, so that a return to
// them needs no server.
func (h *Host) Spare(sources []guest.Source) { h.cache.Spare(sources) }

func (h *Host) runs(s guest.Source, m *guest.Module) bool {
	return slices.ContainsFunc(h.Status(), func(p registry.PluginStatus) bool {
		return EntryKind(p.Kind) == s.Kind && p.Name == s.Name && p.SHA256 == m.SHA256
	})
}

// EntryKind returns the kind of the [guest.Source] of a plugin. A handler is an entry of `filters`.
func EntryKind(kind string) string {
	if kind == guest.KindHandler {
		return guest.KindFilter
	}
	return kind
}

// PrepareSwitch is [Host.Prepare] for the version of one running filter that some options
// stand for. It leaves all other filters as they are.
func (h *Host) PrepareSwitch(o filter.Options) (*Plan, error) {
	return h.plan(func() (*filter.Changes, error) {
		m, err := h.cache.Load(o.Plugin, o.Manifest, o.SHA256)
		if err != nil {
			return nil, err
		}
		return h.filters.PrepareAs(o, m)
	})
}

// Switch commits what [Host.PrepareSwitch] prepares.
func (h *Host) Switch(o filter.Options) error {
	p, err := h.PrepareSwitch(o)
	if err == nil {
		p.Commit()
	}
	return err
}
