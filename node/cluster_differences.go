package node

import (
	"slices"
	"strings"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// announcePlugins tells the other members the fingerprints of this node's plugins
// and merges. The caller holds n.reloading, or the node does not run yet.
func (n *Node) announcePlugins() {
	list, served := n.pluginFingerprints(), n.servedMirrors()
	n.announce(func(a *ownership.Announcement) { a.Plugins, a.Serves = list, served })
}

func (n *Node) pluginFingerprints() (list []ownership.Plugin) {
	for _, p := range n.plugins.Status() {
		options := ""
		if i := slices.IndexFunc(n.config.Filters, func(f filter.Options) bool { return f.Name == p.Name }); i >= 0 && p.Kind != guest.KindAdapter {
			options = config.FilterDigest(n.config.Filters[i])
		}
		list = append(list, ownership.Plugin{Name: "plugin " + p.Name, Fingerprint: outbound.Identity(p.SHA256, options)})
	}
	for _, r := range n.registries(n.config, n.sources) {
		if r.Type == "merge" {
			list = append(list, ownership.Plugin{Name: "registry " + r.Name, Fingerprint: outbound.Identity(r.Kind, r.Services, r.Shape)})
		}
	}
	return append(list, handlerFingerprints(n.plugins.Handlers(), n.config.MirrorNames())...)
}

// findings returns, by the ID of a member, what it cannot reach and where it differs from the others.
func (n *Node) findings(heard []ownership.Member) map[string]string {
	found, announced := map[string]string{}, ownership.Findings(heard)
	for _, m := range heard {
		text, member := announced[m.ID], m.ID
		if m.Self {
			member = 0
		}
		if differs := n.rotations.Finding(member); differs != "" {
			text = strings.TrimPrefix(text+"; "+differs+"; "+n.rotations.Cure(differs), "; ")
		}
		found[protocol.NodeID(m.ID).String()] = text
	}
	return found
}

// withFindings gives each member without another problem a warning if it differs
// from the others, or cannot reach a registry. The node is not degraded by that,
// since nodes may differ on purpose, and each reports its own outages.
func withFindings(list []registry.MemberStatus, found map[string]string) []registry.MemberStatus {
	for i := range list {
		if m := &list[i]; m.State == "alive" && m.Problem == "" && found[m.ID] != "" {
			m.Problem, m.Warning = found[m.ID], true
		}
	}
	return list
}
