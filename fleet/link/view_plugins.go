package link

import (
	"cmp"
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// These bound what leaves say of their filters, so that the longest page fits into one frame.
const (
	mostPlugins  = 16 // of one leaf
	mostGroups   = 48
	mostExamples = 3
	runsBytes    = 100
	errorBytes   = 300
)

func cleanPlugin(p registry.LeafPlugin) registry.LeafPlugin {
	p.Plugin, p.Runs, p.Error = plain(p.Plugin, maxName), plain(p.Runs, runsBytes), plain(p.Error, errorBytes)
	p.From, p.State = plain(p.From, 16), plain(p.State, 16)
	return p
}

func cleanPlugins(said []registry.LeafPlugin) (list []registry.LeafPlugin) {
	for _, p := range said[:min(len(said), mostPlugins)] {
		list = append(list, cleanPlugin(p))
	}
	return list
}

// addPlugins counts the filters of a leaf that is connected to this node.
func (p *page) addPlugins(s *session) {
	p.Totals.TellPlugins++
	for _, plugin := range s.said.Load().Plugins {
		p.group(registry.LeafPluginGroup{LeafPlugin: plugin, Leaves: 1, Names: []string{s.peer.Name}})
	}
}

// mergePlugins adds the groups of another node, below which there are so many leaves.
func (p *page) mergePlugins(from *registry.FleetTotals, leaves int) {
	p.Totals.TellPlugins += within(from.TellPlugins, leaves)
	for _, g := range from.Plugins[:min(len(from.Plugins), mostGroups)] {
		clean := registry.LeafPluginGroup{LeafPlugin: cleanPlugin(g.LeafPlugin), Leaves: within(g.Leaves, leaves)}
		for _, name := range g.Names[:min(len(g.Names), mostExamples)] {
			clean.Names = append(clean.Names, plain(name, maxName))
		}
		p.group(clean)
	}
}

// group adds leaves to those that say the same. Once half of the room is used, further leaves
// are told apart only by filter, state and sequence, so that those can still be counted.
func (p *page) group(g registry.LeafPluginGroup) {
	groups := p.Totals.Plugins
	same := func(other registry.LeafPluginGroup) bool { return other.LeafPlugin == g.LeafPlugin }
	if len(groups) >= mostGroups/2 && !slices.ContainsFunc(groups, same) {
		g.Runs, g.From, g.Error = "other", "", ""
	}
	if i := slices.IndexFunc(groups, same); i >= 0 {
		names := slices.Compact(slices.Sorted(slices.Values(slices.Concat(groups[i].Names, g.Names))))
		groups[i].Leaves, groups[i].Names = groups[i].Leaves+g.Leaves, names[:min(len(names), mostExamples)]
	} else if len(groups) < mostGroups {
		p.Totals.Plugins = append(groups, g)
	}
}

// sortPlugins orders the groups by filter, and those of one filter by size.
func (p *page) sortPlugins() {
	slices.SortFunc(p.Totals.Plugins, func(a, b registry.LeafPluginGroup) int {
		return cmp.Or(cmp.Compare(a.Plugin, b.Plugin), cmp.Compare(b.Leaves, a.Leaves), slices.Compare(a.Names, b.Names))
	})
}
