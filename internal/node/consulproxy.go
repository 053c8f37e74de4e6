package node

import (
	"net/url"

	face "github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/internal/config"
	"github.com/edgecache/edgecache/registry/consul"
)

// newUpstream returns the Consul that consul.proxy means, or nil if that is off.
func newUpstream(cfg *config.Config) (*face.Upstream, error) {
	r, err := cfg.ProxiedConsul()
	if r == nil || err != nil {
		return nil, err
	}
	o := r.Options.(*consul.Options)
	u := &face.Upstream{Registry: r.Name, Address: o.Addresses(), TLS: o.TLS, Query: url.Values{}, Token: o.Secret, Name: askedFor(r.Ask),
		KeyStores: cfg.KeyStores()}
	for key, value := range map[string]string{"dc": o.Datacenter, "ns": o.Namespace, "partition": o.Partition} {
		if value != "" {
			u.Query.Set(key, value)
		}
	}
	return u, u.Open()
}

// useUpstream lets further requests go to this Consul, or to none if it is nil.
func (n *Node) useUpstream(u *face.Upstream) {
	if old := n.upstream.Swap(u); old != nil {
		old.Close()
	}
}
