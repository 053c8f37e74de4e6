package node

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/fleet/copies"
	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/internal/model/consulkv"
	"github.com/edgecache/edgecache/internal/model/datacenter"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/upstream"
	"github.com/edgecache/edgecache/node/config"
)

// An inheritedConfig is what a leaf learns of its parent's configuration. Its JSON is on the wire and on
// disk. Nobody changes one that a node has stored.
type inheritedConfig struct {
	Policy     cache.Policy
	Registries []cache.Inherited
	Datacenter string                // consul.datacenter
	Home       string                // see Config.HomeRegistry
	Consuls    []datacenter.Registry `json:",omitempty"`
	Keys       []consul.KeyStore     `json:",omitempty"`
	Nacoses    []nacos.Place         `json:",omitempty"` // the registries of type nacos
	Mirrors    []inheritedMirror     `json:",omitempty"`
	Filters    neededFilters         // empty, and not absent, if there are none; see [withFormerNeeds]
	HashedURLs bool                  `json:",omitempty"` // always set, because a leaf of 0.9 would otherwise store the URLs of writes in plain text
}

// awaitsCluster reports whether h is that of a new member, which refuses its mirrors.
func (h *inheritedConfig) awaitsCluster() bool {
	return slices.ContainsFunc(h.Mirrors, func(m inheritedMirror) bool { return m.unheard })
}

// inheritedOf returns the parts that do not change between two reloads, for all leaves.
func (n *Node) inheritedOf(c *config.Config) *inheritedConfig {
	return &inheritedConfig{Policy: c.Cache.Policy, Keys: c.KeyStores(), Mirrors: n.inheritedMirrors(c),
		Nacoses: slices.DeleteFunc(placesOf(c), func(p nacos.Place) bool { return !p.Nacos })}
}

// newCopiesDown returns what answers the questions of this node's leaves.
func (n *Node) newCopiesDown() *copies.Parent {
	p := copies.NewParent(copies.ParentOptions{Cache: n.cache, Stamp: n.leaseDown().Stamp, Heritage: n.exportConfig})
	n.copiesDown.Store(p)
	n.onClose(p.Close)
	return p
}

func (n *Node) tellLeaves() {
	if p := n.copiesDown.Load(); p != nil {
		p.Reloaded()
	}
}

// hiddenConsul stands for those that a leaf may not read. The leaf must not tell clients that a key
// does not exist only because it knows of no Consul. No datacenter has such a name.
var hiddenConsul = datacenter.Registry{Name: "?", Datacenter: "?"}

// exportConfig returns the inherited configuration of a leaf, or nil if this node does not know it yet.
func (n *Node) exportConfig(rights *link.Rights) []byte {
	whole := n.inherited.Load()
	if whole == nil || whole.awaitsCluster() || n.lacksModule(*n.names.Load()...) {
		return nil
	}
	h := inheritedConfig{Policy: whole.Policy, Registries: n.cache.Bequeath(rights.Reads), HashedURLs: true}
	known := map[string]*cache.Inherited{}
	for i := range h.Registries {
		known[h.Registries[i].Name] = &h.Registries[i]
	}
	h.Datacenter, h.Home, h.Consuls = n.datacenters.known()
	if h.Home != "" && known[h.Home] == nil {
		h.Datacenter, h.Home = n.datacenters.current.Load().Local(), ""
	}
	for i, r := range h.Consuls {
		if known[r.Name] == nil {
			h.Consuls[i] = hiddenConsul
		}
	}
	for _, keys := range whole.Keys {
		if in := known[keys.Registry]; in != nil {
			keys.Prefixes = slices.DeleteFunc(slices.Clone(keys.Prefixes), func(prefix string) bool { return !in.Covers(consulkv.Name(prefix)) })
			h.Keys = append(h.Keys, keys)
		}
	}
	h.Nacoses = slices.DeleteFunc(slices.Clone(whole.Nacoses), func(p nacos.Place) bool { return known[p.Registry] == nil })
	h.Mirrors = slices.DeleteFunc(slices.Clone(whole.Mirrors), func(m inheritedMirror) bool { return known[m.Name] == nil })
	h.Filters = n.filtersForLeaf(whole.Filters, h.Registries, rights.Reads)
	text, _ := json.Marshal(h) // it has only types that can be encoded
	return text
}

// loginsOf returns those of a mirror. Any other registry has none.
func (h *inheritedConfig) loginsOf(name string) (none mirror.Logins) {
	if i := slices.IndexFunc(h.Mirrors, func(m inheritedMirror) bool { return m.Name == name }); i >= 0 {
		return h.Mirrors[i].Logins
	}
	return none
}

func (h *inheritedConfig) registries() (list []cache.Registry) {
	for _, in := range h.Registries {
		r := in.Registry()
		if i := slices.IndexFunc(h.Mirrors, func(m inheritedMirror) bool { return m.Name == in.Name }); i >= 0 {
			m := &h.Mirrors[i]
			r.Rules = upstream.Rules{Options: m.applyTo(mirror.Options{}), Logins: m.Logins}
		}
		list = append(list, r)
	}
	return list
}

// places returns where clients of Nacos find the registries of a leaf.
func (h *inheritedConfig) places(o nacos.Options) *nacos.Places {
	p := &nacos.Places{Leaf: true, Unknown: len(h.Registries) == 0}
	for _, in := range h.Registries {
		if in.Kind.Closed() {
			continue
		}
		place := nacos.Place{Registry: in.Name, Kind: in.Kind, Namespace: o.Namespace, Group: o.Group, OnDown: in.Registry().OnDown}
		if i := slices.IndexFunc(h.Nacoses, func(p nacos.Place) bool { return p.Registry == in.Name }); i >= 0 {
			place = h.Nacoses[i]
		}
		p.Registries = append(p.Registries, place)
	}
	return p
}

// known returns what a leaf must know of the datacenters.
func (d *datacenters) known() (configured, home string, registries []datacenter.Registry) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.configured, d.home, slices.Clone(d.registries)
}

// inherit gives a leaf the datacenters of its parent. The leaf's own consul.datacenter wins.
func (d *datacenters) inherit(h *inheritedConfig, configured string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.configured, d.home, d.registries = cmp.Or(configured, h.Datacenter), h.Home, h.Consuls
	d.publishLocked()
}
