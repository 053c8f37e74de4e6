package config

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/model/consulkv"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/consul"
	"github.com/edgecache/edgecache/registry/etcd"
	"github.com/edgecache/edgecache/registry/kubernetes"
	"github.com/edgecache/edgecache/registry/nacos"
	"github.com/edgecache/edgecache/registry/redis"
)

// The source evaluates these selectors, so only its answers show whether they select anything.
const (
	noName     = "the registry has returned no name for it"
	noInstance = "the registry has returned no instance for it"
	noKey      = "the registry has returned no key for it"
)

// addSelectors adds the options of a type that narrow what the registry returns.
func (p *namePatterns) addSelectors(r *Registry) {
	add := func(key, value, hint string, matches func(KnownName) bool) {
		if value != "" {
			p.Add("registries."+r.Name+"."+key, value, func(n KnownName) bool { return n.Registry == r.Name && n.Name != "" && matches(n) }).Hint = hint
		}
	}
	anyName := func(KnownName) bool { return true }
	asked := func(n KnownName) string { return strings.Replace(r.Ask, "{name}", n.Name, 1) }
	add("ask", unlessDefault(r.Ask, "{name}"), noName, anyName)
	switch o := r.Options.(type) {
	case *consul.Options:
		add("namespace", o.Namespace, noName, anyName)
		add("partition", o.Partition, noName, anyName)
		for _, key := range slices.Sorted(maps.Keys(o.NodeMeta)) {
			add("node_meta", key+": "+o.NodeMeta[key], noName, anyName)
		}
		add("tags", strings.Join(o.Tags, ", "), noInstance, func(n KnownName) bool { return len(n.instances()) > 0 })
		for _, prefix := range r.prefixes() {
			key := registry.Key{Registry: r.Name + keysSuffix, Name: consulkv.Name(prefix)}
			p.Add("registries."+r.Name+".kv", prefix, func(n KnownName) bool { return n.Key == key && n.hasKeys() }).Hint = noKey
		}
	case *etcd.Options:
		if o.Prefix == "" { // the layout has one
			add("layout", o.Layout, noName, anyName)
		}
		add("prefix", o.Prefix, noName, anyName)
	case *kubernetes.Options:
		for _, namespace := range o.Namespaces {
			add("namespaces", namespace, noName, func(n KnownName) bool { return strings.HasPrefix(asked(n), namespace+"/") })
		}
		add("selector", o.Selector, noName, anyName)
	case *nacos.Options:
		add("namespace", o.Namespace, noName, anyName)
		add("group", unlessDefault(o.Group, nacos.Defaults().Group, "*"), noName, anyName)
		for _, cluster := range o.Clusters {
			add("clusters", cluster, noInstance, func(n KnownName) bool { return n.hasInstanceIn(cluster) })
		}
	case *redis.Options:
		for _, prefix := range o.Prefix {
			add("prefix", prefix, noKey, func(n KnownName) bool {
				key, _ := registry.KeyOfName(asked(n))
				return strings.HasPrefix(key, prefix)
			})
		}
	}
}

func unlessDefault(value string, defaults ...string) string {
	if slices.Contains(defaults, value) {
		return ""
	}
	return value
}

func (n KnownName) instances() []registry.Instance {
	if n.Record == nil {
		return nil
	}
	return n.Record.Instances
}

// hasInstanceIn relies on the IDs of Nacos's instances, which end with any cluster but the default.
func (n KnownName) hasInstanceIn(cluster string) bool {
	return slices.ContainsFunc(n.instances(), func(in registry.Instance) bool {
		_, its, _ := strings.Cut(in.ID, "@")
		return cmp.Or(its, "DEFAULT") == cluster
	})
}

// hasKeys is for a prefix of Consul's store, which has a record even without keys.
func (n KnownName) hasKeys() bool {
	if n.Record == nil {
		return false
	}
	keys, err := consulkv.Parse(n.Record.Document)
	return err == nil && len(keys) > 0
}
