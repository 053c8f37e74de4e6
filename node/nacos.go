package node

import (
	"cmp"
	"os"
	"slices"

	httpnacos "github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/http/nacos/kept"
	"github.com/edgecache/edgecache/internal/model/ondown"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos"
)

// keptFolder is where the data directory has the configurations of Nacos.
const keptFolder = "nacos-configs"

// newNacos makes the server for clients of Nacos, if the configuration has one.
func (n *Node) newNacos(cfg *config.Config) error {
	o, dir := cfg.Nacos, cfg.InDataDir(keptFolder)
	if !o.KeepConfigs {
		if err := os.RemoveAll(dir); err != nil {
			n.log.Warn("nacos.keep_configs is off, but the cached configurations cannot be erased", "err", err)
		}
	}
	if o.Listen == "" {
		return nil
	}
	places, err := n.nacosPlaces(cfg, n.sources)
	if err != nil {
		return err
	}
	var store *kept.Store
	if o.KeepConfigs {
		store = kept.Open(dir, mirrorKey(cfg.Node.DataDir, n.log), places.Proxy.KeepFor, n.log)
		n.onClose(store.Close)
	}
	n.nacos = httpnacos.New(o, n.server.AccessControl("nacos", o.Listen, o.TLS.Cert != ""), places, store, n.log)
	n.onClose(n.nacos.Close)
	return nil
}

// tellNacos is called only once the cache is open, and the server for clients of Nacos is made before.
func (n *Node) tellNacos(inv *registry.Invalidation) {
	if n.nacos != nil {
		n.nacos.Invalidated(inv)
	}
}

// nacosPlaces returns where clients of Nacos find the registries, and who gets
// their other requests.
func (n *Node) nacosPlaces(c *config.Config, opened sources) (*httpnacos.Places, error) {
	p := &httpnacos.Places{Registries: placesOf(c)}
	r, err := c.ProxiedNacos()
	if r == nil || err != nil {
		return p, err
	}
	o := r.Options.(*nacos.Options)
	servers, err := o.Servers()
	if err != nil {
		return nil, err
	}
	var addresses []httpnacos.Address
	for _, s := range servers {
		addresses = append(addresses, httpnacos.Address(s))
	}
	secure, err := o.TLS.Load(nil) // the registry logs what becomes of the same files
	p.Proxy, p.Proxied = httpnacos.NewUpstream(addresses, secure, n.shared(opened, r.Name)), r.Name
	p.Proxy.Sharing, p.Proxy.KeepFor = sharingSecrets(c), *cmp.Or(r.StaleIfError, &c.Cache.StaleIfError)
	for _, other := range c.Registries {
		if of, ok := other.Options.(*nacos.Options); ok && slices.Equal(of.Address, o.Address) {
			p.Proxy.Registries = append(p.Proxy.Registries, other.Name)
		}
	}
	return p, err
}

func placesOf(c *config.Config) (places []httpnacos.Place) {
	for _, r := range c.Registries {
		if r.Kind.Closed() {
			continue
		}
		place := httpnacos.Place{Registry: r.Name, Kind: r.Kind, Namespace: c.Nacos.Namespace, Group: c.Nacos.Group, OnDown: ondown.Policy(r.OnDown)}
		if o, ok := r.Options.(*nacos.Options); ok {
			place.Namespace, place.Group, place.Nacos = o.Namespace, cmp.Or(o.Group, httpnacos.AllGroups), true
		}
		places = append(places, place)
	}
	return places
}
