package config

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/builtin"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/a2a"
	"github.com/edgecache/edgecache/registry/consul"
	"github.com/edgecache/edgecache/registry/etcd"
	"github.com/edgecache/edgecache/registry/file"
	"github.com/edgecache/edgecache/registry/httpjson"
	"github.com/edgecache/edgecache/registry/kubernetes"
	"github.com/edgecache/edgecache/registry/mcp"
	"github.com/edgecache/edgecache/registry/nacos"
	"github.com/edgecache/edgecache/registry/redis"
	"github.com/edgecache/edgecache/registry/tools"
)

// A registryType tells how to configure registries of one type.
type registryType struct {
	options func() any        // returns a pointer to Options with their defaults
	kinds   []registry.Kind   // those that it may have, beginning with the default; nil: all, and service is the default
	adjust  func(r *Registry) // sets the defaults that differ from those of other types; nil: none
}

// registryTypes returns the types that an entry of `registries` may have. A new
// type needs a line here, and a case in openAdapter of package node.
func registryTypes() map[string]registryType {
	return map[string]registryType{
		"a2a": {options: func() any { o := a2a.Defaults(); return &o }, kinds: []registry.Kind{registry.KindAgent}, adjust: func(r *Registry) {
			r.Warm, r.Timeout = registry.Strings{"all"}, 10*time.Second // agents are far away, and their cards may have one of four paths
		}},
		"consul": {options: func() any { return &consul.Options{} }},
		"etcd": {options: func() any { return &etcd.Options{} }, adjust: func(r *Registry) {
			r.Timeout = 10 * time.Second // a list of many services takes several calls
		}},
		"file":     {options: func() any { return fileDefaults() }},
		"http":     mirrorType(),
		"httpjson": {options: func() any { return &httpjson.Options{} }},
		"mcp":      {options: func() any { o := mcp.Defaults(); return &o }, kinds: []registry.Kind{registry.KindMCP}, adjust: warmAll},
		"merge":    {options: func() any { return &mergeOptions{} }}, // it unites other registries, and has no source to open
		"nacos": {options: func() any { o := nacos.Defaults(); return &o },
			kinds: []registry.Kind{registry.KindService, registry.KindMCP, registry.KindAgent}, adjust: func(r *Registry) {
				if r.Kind != registry.KindService {
					warmAll(r)
				}
			}},
		"redis": {options: func() any { o := redis.Defaults(); return &o },
			kinds: []registry.Kind{registry.KindValue, registry.KindService}, adjust: func(r *Registry) {
				r.Rate = 10_000 // a small part of what one Redis answers
				r.Options.(*redis.Options).List = r.Kind == registry.KindService
			}},
		"kubernetes": {options: func() any { return &kubernetes.Options{} }, adjust: func(r *Registry) {
			r.Timeout = 10 * time.Second // one call may list all services
		}},
		"tools": {options: func() any { o := tools.Defaults(); return &o }, kinds: []registry.Kind{registry.KindTools}, adjust: func(r *Registry) {
			// Each name is another server, so a rate for all of them would protect none.
			r.Warm, r.Timeout, r.Rate = registry.Strings{"all"}, 5*time.Second, 0
		}},
		"wasm": {options: func() any { o := adapter.Defaults(); return &o }},
	}
}

// warmAll lets a node hold everything that a registry lists, as the catalogues of
// agents and MCP servers need it.
func warmAll(r *Registry) { r.Warm = registry.Strings{"all"} }

func fileDefaults() *file.Options {
	return &file.Options{Format: file.FormatAuto, Poll: 30 * time.Second}
}

func mirrorType() registryType {
	return registryType{
		options: func() any { return &MirrorOptions{Options: mirror.Defaults()} }, kinds: []registry.Kind{registry.KindResponse},
		adjust: func(r *Registry) {
			// The origin gets no more calls than the clients would have made without the
			// mirror, so a rate would only slow them down.
			r.Warm, r.Watch, r.Timeout, r.Retries, r.Rate = nil, false, 30*time.Second, 0, 0
			r.RefreshAhead = new(registry.Share)
		},
	}
}

// RegistryKinds returns the types of registries, each with the kinds for which it
// has a mapping of its own. A type that serves any kind alike has only the default.
func RegistryKinds() map[string][]registry.Kind {
	kinds := map[string][]registry.Kind{}
	for name, t := range registryTypes() {
		if kinds[name] = t.kinds; t.kinds == nil {
			kinds[name] = []registry.Kind{registry.KindService}
		}
	}
	return kinds
}

// laterTypes are types that are planned, and that this version does not have.
var laterTypes = []string{"zookeeper", "dns"}

func unknownType(name string, types []string) string {
	if p, err := builtin.Find(name, "adapter"); err == nil {
		return fmt.Sprintf("%s is a built-in plugin; type: wasm, plugin: %s%[1]s expected", p.Name, builtin.Prefix)
	}
	if slices.Contains([]string{"mirror", "proxy", "origin"}, name) {
		return fmt.Sprintf("%q: a mirror of an HTTP API has type: http", name)
	}
	if slices.Contains(laterTypes, name) {
		return fmt.Sprintf("%s is not in this version; one of %s expected", name, strings.Join(types, ", "))
	}
	return fmt.Sprintf("%q: one of %s expected", name, strings.Join(types, ", "))
}
