package rollout

import (
	"context"
	"slices"

	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// Versions returns what each member runs of each plugin.
func (m *Member) Versions(ctx context.Context) []registry.PluginVersion {
	members := m.members()
	lists := make([][]registry.PluginVersion, len(members))
	each(members, func(i int, p ownership.Peer) {
		a, err := m.call(ctx, p.ID, briefLimit, request{Step: stepVersions})
		if lists[i] = a.Versions; err != nil {
			lists[i] = []registry.PluginVersion{{Node: p.Name, Error: err.Error()}}
		}
	})
	return slices.Concat(lists...)
}

// OwnVersions returns what this node runs of each plugin.
func (m *Member) OwnVersions() (list []registry.PluginVersion) {
	plugins := m.host.Plugins()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range plugins {
		list = append(list, m.versionLocked(p))
	}
	return list
}

func (m *Member) versionLocked(p Plugin) registry.PluginVersion {
	v := registry.PluginVersion{Node: m.options.Node, Plugin: p.Name, Runs: p.Version, From: "file"}
	if p.Module != "" && p.Module != NoModule {
		v.From = "deploy"
	}
	if h := m.holds[registry.ConfigRollout]; h != nil && h.switched && slices.Contains(h.observed, p.Name) {
		v.From = "rollout"
	}
	if !p.Managed {
		return v
	}
	w, h, s := m.kept[p.Name].Wanted, m.holds[p.Name], m.setbackLocked(p.Name)
	switch v.Sequence = w.Sequence; {
	case h != nil && h.switched:
		v.From = "rollout"
	case s != nil:
		v.Error = outbound.Redact(s.err.Error())
	case p.Module != m.store.module(w.Version):
		v.Error = "it does not run the version of this sequence yet"
	}
	return v
}

// setbackLocked returns the last failed attempt to run the wanted version, or nil.
func (m *Member) setbackLocked(name string) *setback {
	if s := m.behind[name]; s != nil && s.version == m.kept[name].Wanted.Version {
		return s
	}
	return nil
}

// LeafPlugins returns what a leaf tells its parent of its filters, the managed ones first.
func (m *Member) LeafPlugins() []registry.LeafPlugin {
	plugins := m.host.Plugins()
	m.mu.Lock()
	defer m.mu.Unlock()
	var managed, others []registry.LeafPlugin
	for _, p := range plugins {
		v := m.versionLocked(p)
		l := registry.LeafPlugin{Plugin: p.Name, Runs: v.Runs, From: v.From, Sequence: v.Sequence, State: m.leafStateLocked(p)}
		if m.setbackLocked(p.Name) != nil {
			l.Error = v.Error
		}
		if p.Managed {
			managed = append(managed, l)
		} else {
			others = append(others, l)
		}
	}
	return append(managed, others...)
}

func (m *Member) leafStateLocked(p Plugin) string {
	switch s := m.setbackLocked(p.Name); {
	case !p.Managed:
		return registry.LeafOwn
	case m.unsure:
		return registry.LeafLags
	case !m.followsLocked(p.Name):
		return registry.LeafOwn
	case p.Module == m.store.module(m.kept[p.Name].Wanted.Version):
		return registry.LeafFollows
	case s != nil && s.refused:
		return registry.LeafRefuses
	}
	return registry.LeafLags
}
