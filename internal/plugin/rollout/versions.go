package rollout

import (
	"context"
	"slices"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// Versions returns what each member runs of each plugin.
func (m *Member) Versions(ctx context.Context) []registry.PluginVersion {
	members := m.members()
	lists := make([][]registry.PluginVersion, len(members))
	each(members, func(i int, p Peer) {
		a, err := answer{}, errTooOld
		if !p.TooOld {
			a, err = m.call(ctx, p.ID, briefLimit, request{Step: stepVersions})
		}
		if lists[i] = a.Versions; err != nil {
			lists[i] = []registry.PluginVersion{{Node: p.Name, Error: err.Error()}}
		}
	})
	return slices.Concat(lists...)
}

func (m *Member) versions() (list []registry.PluginVersion) {
	plugins := m.host.Plugins()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range plugins {
		v := registry.PluginVersion{Node: m.options.Node, Plugin: p.Name, Runs: p.Version, From: "file"}
		if p.Module != "" {
			v.From = "deploy"
		}
		if p.Managed {
			v.Sequence = m.kept[p.Name].Wanted.Sequence
			if h := m.holds[p.Name]; h != nil && h.switched {
				v.From = "rollout"
			} else if s := m.behind[p.Name]; s != nil {
				v.Error = outbound.Redact(s.err.Error())
			} else if p.Module != m.store.module(m.kept[p.Name].Wanted.Version) {
				v.Error = "it does not run the version of this sequence yet"
			}
		}
		list = append(list, v)
	}
	return list
}
