package node

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/a2a"
	"github.com/edgecache/edgecache/registry/consul"
	"github.com/edgecache/edgecache/registry/etcd"
	"github.com/edgecache/edgecache/registry/feed"
	"github.com/edgecache/edgecache/registry/file"
	"github.com/edgecache/edgecache/registry/httpjson"
	"github.com/edgecache/edgecache/registry/kubernetes"
	"github.com/edgecache/edgecache/registry/mcp"
	"github.com/edgecache/edgecache/registry/nacos"
	"github.com/edgecache/edgecache/registry/redis"
	"github.com/edgecache/edgecache/registry/tools"
)

// registryTypes returns the types that an entry of `registries` may have. A new
// type needs a line here, and a function below that opens it.
func registryTypes() map[string]registryType {
	return map[string]registryType{
		"a2a": {options: func() any { o := a2a.Defaults(); return &o }, open: openA2A, kinds: []registry.Kind{registry.KindAgent}, adjust: func(r *RegistryConfig) {
			r.Warm, r.Timeout = registry.Strings{"all"}, 10*time.Second // agents are far away, and their cards may have one of four paths
		}},
		"consul": {options: func() any { return &consul.Options{} }, open: openConsul},
		"etcd": {options: func() any { return &etcd.Options{} }, open: openEtcd, adjust: func(r *RegistryConfig) {
			r.Timeout = 10 * time.Second // a list of many services takes several calls
		}},
		"file":     {options: func() any { return fileDefaults() }, open: openFile},
		"http":     mirrorType(),
		"httpjson": {options: func() any { return &httpjson.Options{} }, open: openHTTPJSON},
		"mcp":      {options: func() any { o := mcp.Defaults(); return &o }, open: openMCP, kinds: []registry.Kind{registry.KindMCP}, adjust: all},
		"merge":    {options: func() any { return &mergeOptions{} }}, // it unites other registries, and has no source to open
		"nacos": {options: func() any { o := nacos.Defaults(); return &o }, open: openNacos,
			kinds: []registry.Kind{registry.KindService, registry.KindMCP, registry.KindAgent}, adjust: func(r *RegistryConfig) {
				if r.Kind != registry.KindService {
					all(r)
				}
			}},
		"redis": {options: func() any { o := redis.Defaults(); return &o }, open: openRedis,
			kinds: []registry.Kind{registry.KindValue, registry.KindService}, adjust: func(r *RegistryConfig) {
				r.Rate = 10_000 // a small part of what one Redis answers
				r.options.(*redis.Options).List = r.Kind == registry.KindService
			}},
		"kubernetes": {options: func() any { return &kubernetes.Options{} }, open: openKubernetes, adjust: func(r *RegistryConfig) {
			r.Timeout = 10 * time.Second // one call may list all services
		}},
		"tools": {options: func() any { o := tools.Defaults(); return &o }, open: openTools, kinds: []registry.Kind{registry.KindTools}, adjust: func(r *RegistryConfig) {
			// Each name is another server, so a rate for all of them would protect none.
			r.Warm, r.Timeout, r.Rate = registry.Strings{"all"}, 5*time.Second, 0
		}},
		"wasm": {options: func() any { o := adapter.Defaults(); return &o }, open: openWASM},
	}
}

// all lets a node hold everything that a registry lists, as the catalogues of
// agents and MCP servers need it.
func all(r *RegistryConfig) { r.Warm = registry.Strings{"all"} }

// A registryType tells how to configure and open registries of one type.
type registryType struct {
	options func() any                                        // returns a pointer to Options with their defaults
	open    func(r *RegistryConfig, p parts) (Adapter, error) // nil: there is nothing to open
	kinds   []registry.Kind                                   // those that it may have, beginning with the default; nil: all, and service is the default
	adjust  func(r *RegistryConfig)                           // sets the defaults that differ from those of other types; nil: none
}

// A Adapter is an open registry.
type Adapter interface {
	registry.Source
	Identity() string
	Close() error
}

// parts are what sources get from the program.
type parts struct {
	log     *slog.Logger
	trace   registry.Trace
	inject  func(context.Context, http.Header)
	plugins *plugins.Host
	dir     string                 // the registry's own directory, which does not exist yet; "": the node has no disk
	engine  func() registry.Engine // for sources that look up what another registry has; it must not be called before the node is open
	alone   string                 // of a feed: what follows its name where nodes remember their places; "": all nodes of the cluster share one
	store   feed.Store             // of a feed: where it writes; nil: it does not
}

func openA2A(r *RegistryConfig, p parts) (Adapter, error) {
	o := *r.options.(*a2a.Options)
	o.Name, o.Documents, o.Timeout = r.Name, r.Documents, r.Timeout
	o.Logger, o.Trace, o.Inject = p.log, p.trace, p.inject
	return a2a.New(o)
}

func openConsul(r *RegistryConfig, p parts) (Adapter, error) {
	o := *r.options.(*consul.Options)
	o.Name, o.Documents, o.Timeout, o.Rate = r.Name, r.Documents, r.Timeout, r.Rate
	o.Logger, o.Trace, o.Inject = p.log, p.trace, p.inject
	if r.Kind == registry.KindKeys {
		return consul.NewKeys(o)
	}
	return consul.New(o)
}

func openEtcd(r *RegistryConfig, p parts) (Adapter, error) {
	o := *r.options.(*etcd.Options)
	o.Name, o.Documents, o.Timeout, o.Logger, o.Trace = r.Name, r.Documents, r.Timeout, p.log, p.trace
	o.Whole = slices.Contains(r.Warm, "all")
	return etcd.New(o)
}

func fileDefaults() *file.Options {
	return &file.Options{Format: file.FormatAuto, Poll: 30 * time.Second}
}

func openFile(r *RegistryConfig, p parts) (Adapter, error) {
	o := *r.options.(*file.Options)
	o.Name, o.Documents, o.Logger, o.Trace = r.Name, r.Documents, p.log, p.trace
	return file.New(o)
}

func openHTTPJSON(r *RegistryConfig, p parts) (Adapter, error) {
	o := *r.options.(*httpjson.Options)
	o.Name, o.Kind, o.Documents, o.Timeout = r.Name, r.Kind, r.Documents, r.Timeout
	o.Logger, o.Trace, o.Inject = p.log, p.trace, p.inject
	return httpjson.New(o)
}

func openKubernetes(r *RegistryConfig, p parts) (Adapter, error) {
	o := *r.options.(*kubernetes.Options)
	o.Name, o.Documents, o.Logger, o.Trace, o.Inject = r.Name, r.Documents, p.log, p.trace, p.inject
	return kubernetes.New(o)
}

func openMCP(r *RegistryConfig, p parts) (Adapter, error) {
	o := *r.options.(*mcp.Options)
	o.Name, o.Directory, o.Logger, o.Trace, o.Inject = r.Name, p.dir, p.log, p.trace, p.inject
	return mcp.New(o)
}

func openNacos(r *RegistryConfig, p parts) (Adapter, error) {
	o := *r.options.(*nacos.Options)
	o.Name, o.Kind, o.Documents, o.Timeout = r.Name, r.Kind, r.Documents, r.Timeout
	o.Logger, o.Trace, o.Inject = p.log, p.trace, p.inject
	if r.Kind == registry.KindService {
		return nacos.New(o)
	}
	return nacos.NewCatalog(o)
}

func openRedis(r *RegistryConfig, p parts) (Adapter, error) {
	o := *r.options.(*redis.Options)
	o.Name, o.Kind, o.Documents, o.Timeout, o.Logger = r.Name, r.Kind, r.Documents, r.Timeout, p.log
	o.List = o.List || slices.ContainsFunc(r.Warm, func(w string) bool { return w == "all" || strings.ContainsAny(w, "*?") })
	return redis.New(o)
}

func openTools(r *RegistryConfig, p parts) (Adapter, error) {
	o := *r.options.(*tools.Options)
	o.Name, o.Services, o.Timeout, o.Engine, o.Inject = r.Name, r.Services, r.Timeout, p.engine, p.inject
	return tools.New(o)
}

// validateFrom returns an error if the registry whose servers a registry of type
// tools asks does not exist, or lists something else.
func validateFrom(r *RegistryConfig, byName map[string]*RegistryConfig) error {
	o, ok := r.options.(*tools.Options)
	if !ok || o.From == "" {
		return nil
	}
	switch from := byName[o.From]; {
	case from == nil:
		return fmt.Errorf("from: there is no registry %q", o.From)
	case from.Type != "" && from.Kind != registry.KindMCP:
		return fmt.Errorf("from: %q serves kind %s; a registry of kind mcp expected", o.From, from.Kind)
	}
	return nil
}

func openWASM(r *RegistryConfig, p parts) (Adapter, error) {
	return p.plugins.OpenAdapter(wasmOptions(r, p))
}

func wasmOptions(r *RegistryConfig, p parts) adapter.Options {
	o := *r.options.(*adapter.Options)
	o.Name, o.Documents, o.Timeout, o.Logger, o.Trace = r.Name, r.Documents, r.Timeout, p.log, p.trace
	return o
}
