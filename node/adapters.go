package node

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/upstream"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/a2a"
	"github.com/edgecache/edgecache/registry/consul"
	"github.com/edgecache/edgecache/registry/etcd"
	"github.com/edgecache/edgecache/registry/feed"
	"github.com/edgecache/edgecache/registry/feed/kafka"
	"github.com/edgecache/edgecache/registry/feed/nats"
	"github.com/edgecache/edgecache/registry/file"
	"github.com/edgecache/edgecache/registry/httpjson"
	"github.com/edgecache/edgecache/registry/kubernetes"
	"github.com/edgecache/edgecache/registry/mcp"
	"github.com/edgecache/edgecache/registry/nacos"
	"github.com/edgecache/edgecache/registry/redis"
	"github.com/edgecache/edgecache/registry/tools"
)

// An Adapter is an open registry.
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

	earlier   []string          // of a mirror: see mirror.Options.Earlier
	directory *mirror.Directory // of a mirror

	neighbors func() int // of a Consul: see consul.Options.Neighbors

	pingFailed func() // see [cache.Cache.PingFailed]; nil: the source is only checked
	connected  func() // see [cache.Cache.Connected]; nil likewise
}

// openAdapter opens the adapter of a registry. A merge has none.
func openAdapter(r *config.Registry, p parts) (Adapter, error) {
	switch given := r.Options.(type) {
	case *a2a.Options:
		o := *given
		o.Name, o.Documents, o.Timeout = r.Name, r.Documents, r.CallLimit()
		o.Logger, o.Trace, o.Inject = p.log, p.trace, p.inject
		return a2a.New(o)
	case *consul.Options:
		o := *given
		o.Name, o.Documents, o.Timeout = r.Name, r.Documents, r.CallLimit()
		o.Logger, o.Trace, o.Inject, o.Neighbors = p.log, p.trace, p.inject, p.neighbors
		if r.Kind == registry.KindKeys {
			return consul.NewKeys(o)
		}
		return consul.New(o)
	case *etcd.Options:
		o := *given
		o.Name, o.Documents, o.Timeout, o.Logger, o.Trace = r.Name, r.Documents, r.CallLimit(), p.log, p.trace
		o.Whole = slices.Contains(r.Warm, "all")
		return etcd.New(o)
	case *file.Options:
		o := *given
		o.Name, o.Documents, o.Logger, o.Trace = r.Name, r.Documents, p.log, p.trace
		return file.New(o)
	case *config.MirrorOptions:
		o := *r.Mirror()
		o.Earlier, o.Directory = p.earlier, p.directory
		o.Logger, o.Trace, o.Inject = p.log, p.trace, p.inject
		return upstream.New(o)
	case *httpjson.Options:
		o := *given
		o.Name, o.Kind, o.Documents, o.Timeout = r.Name, r.Kind, r.Documents, r.CallLimit()
		o.Logger, o.Trace, o.Inject = p.log, p.trace, p.inject
		return httpjson.New(o)
	case *kubernetes.Options:
		o := *given
		o.Name, o.Documents, o.Logger, o.Trace, o.Inject = r.Name, r.Documents, p.log, p.trace, p.inject
		return kubernetes.New(o)
	case *mcp.Options:
		o := *given
		o.Name, o.Directory, o.Logger, o.Trace, o.Inject = r.Name, p.dir, p.log, p.trace, p.inject
		return mcp.New(o)
	case *nacos.Options:
		o := *given
		o.Name, o.Kind, o.Documents, o.Timeout = r.Name, r.Kind, r.Documents, r.CallLimit()
		o.Logger, o.Trace, o.Inject = p.log, p.trace, p.inject
		o.PingFailed, o.Connected = p.pingFailed, p.connected
		if r.Kind == registry.KindService {
			return nacos.New(o)
		}
		return nacos.NewCatalog(o)
	case *redis.Options:
		o := *given
		o.Name, o.Kind, o.Documents, o.Timeout, o.Logger = r.Name, r.Kind, r.Documents, r.Timeout, p.log
		o.List = o.List || slices.ContainsFunc(r.Warm, func(w string) bool { return w == "all" || strings.ContainsAny(w, "*?") })
		o.PingFailed, o.Connected = p.pingFailed, p.connected
		return redis.New(o)
	case *tools.Options:
		o := *given
		o.Name, o.Services, o.Timeout, o.Engine, o.Inject = r.Name, r.Services, r.CallLimit(), p.engine, p.inject
		return tools.New(o)
	case *adapter.Options:
		return p.plugins.OpenAdapter(wasmOptions(r, p))
	}
	return nil, fmt.Errorf("type %s has no adapter", r.Type)
}

// openTopic opens the topic of a feed. It makes no connection.
func openTopic(f *config.Feed, m *feed.Mapper, p parts) (registry.Feed, error) {
	switch given := f.Options.(type) {
	case *kafka.Options:
		o := *given
		o.Name, o.Store = f.Name+p.alone, p.store
		return kafka.New(o, m)
	case *nats.Options:
		o := *given
		o.Mapper, o.DefaultGroup = m, f.Name+p.alone
		return nats.New(o)
	}
	return nil, fmt.Errorf("type %s has no adapter", f.Type)
}

func wasmOptions(r *config.Registry, p parts) adapter.Options {
	o := *r.Options.(*adapter.Options)
	o.Name, o.Kind, o.Documents, o.Timeout, o.Logger, o.Trace = r.Name, r.Kind, r.Documents, r.CallLimit(), p.log, p.trace
	return o
}
