package node

import (
	"context"
	"errors"
	"io"
	"net/netip"
	"path/filepath"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/dns"
	"github.com/edgecache/edgecache/fleet/copies"
	"github.com/edgecache/edgecache/fleet/lease"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/a2a"
	"github.com/edgecache/edgecache/http/catalog"
	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/mcp"
	"github.com/edgecache/edgecache/http/prometheus"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/registry"
)

// newDNS returns the DNS server, or nil if the configuration has none.
func (n *Node) newDNS(cfg *config.Config) (*dns.Server, error) {
	o := cfg.DNS
	if o.Listen == "" {
		return nil, nil //nolint:nilnil // there is none
	}
	o.Datacenters, o.Timeout, o.Zone, o.Logger = n.datacenters.current.Load, cfg.HTTP.Timeout, n.server.ZoneOf, n.log
	o.Answerer = n.answerer()
	o.Read = func(client netip.Addr, service registry.Key) { n.server.Read("dns", client, service) }
	o.Traffic = n.traffic
	return dns.New(o)
}

func (n *Node) answerer() *registry.Answerer {
	return &registry.Answerer{Engine: n.cache, Filters: n.filters, Found: n.trials.Note}
}

func (n *Node) cacheOptions(cfg *config.Config, regs []cache.Registry) cache.Options {
	o := cfg.Cache
	o.Registries, o.Node, o.ReadyAfter = regs, cfg.Node.Name, cfg.Node.ReadyAfter
	o.Logger, o.Trace = n.log, n.tracing.trace
	o.Respell = n.mirrors.respell
	o.Refusal = n.mirrors.refusal
	o.Resume = n.mirrors.resume
	o.Invalidated = n.invalidated
	if h := n.freezes.History; h != nil {
		o.Replaced, o.SpotChecks = h.Replaced, h.IsOn
	}
	if h := n.inherited.Load(); h != nil {
		o.Policy = h.Policy
	}
	if n.disk != nil {
		o.Store, o.Journal, o.Clock = n.disk, n.disk, n.disk.Clock()
		o.BodyDir = filepath.Join(cfg.Node.DataDir, "bodies")
	}
	if n.gossip != nil {
		o.Members, o.Unsynced = n.gossip, cfg.Gossip.Unsynced
	}
	if n.copiesUp != nil {
		o.Parent, o.Unsynced = leafCluster{n.follower, n.copiesUp}, cfg.Parent.Unsynced
		o.RoundTrip = n.importer.roundTrip
	}
	return o
}

// leafCluster is what the cache of a leaf has in place of a cluster.
type leafCluster struct {
	*leaseLeaf
	*copies.Leaf
}

type leaseLeaf = lease.Leaf

// deps returns the functions of the node that the server calls.
func (n *Node) deps() httpd.Deps {
	d := httpd.Deps{
		Answerer: n.answerer(),
		Control:  n.cache,
		Node:     n.options.Name, Version: n.version, Zone: n.options.Zone, Durable: n.disk != nil,
		RegistryNames: func() []string { return *n.names.Load() },
		Serving:       n.mirrorsServing,
		Status:        n.Status,
		Traffic:       n.traffic,
		Calls:         n.cache.Calls,
		Members:       n.Members,
		Fleet:         n.Fleet,
		Registries:    n.cache.Registries,
		Coverage:      n.Coverage,
		Plugins:       n.plugins.Status,
		PluginLog:     n.pluginLog,
		PluginFixture: n.plugins.Fixture,
		ReloadPlugin:  func(name string) error { return n.reloadPlugin(name, false) },
		ForcePlugin:   n.forcePlugin,
		Rollouts:      n.rollouts,
		Freezes:       n.freezes,
		Ready:         n.ready,
		Copied:        n.copied,
		CopiesQueued:  func() int { return n.cache.Replication().Queued },
		CopiedOnce:    n.copiedOnce,
		Reload:        func(ctx context.Context) ([]string, error) { return n.reloadAll(ctx, false) },
		ForceReload:   n.forceReload,
		Metrics:       func(w io.Writer, accept string) (string, error) { return n.metrics.write(w, accept) },
		Faces:         []face.Face{a2a.Face(), catalog.Face(), mcp.New(n.version), mcp.Endpoint(n.version), prometheus.Face(), consul.New(n.consulFace())},
		Trace:         n.tracing.trace,
		Logger:        n.log,
	}
	d.SaveToken = tokenSaver(n.config.Node.DataDir)
	if n.audit != nil {
		d.Audit = n.audit.Add
	}
	if n.verifier != nil {
		d.Verify, d.Reverify = n.verifier.Verify, n.verifier.Reverify
	}
	d.Tokens, d.InForce, d.Ended, d.TokenStep = n.tokens, n.rotations.InForce, n.rotations.Ended, n.rotations.Do
	if n.gossip != nil {
		d.Forget, d.Expel, d.Keyring, d.Rotate = n.forget, n.gossip.Expel, n.gossip.Keyring, n.gossip.Rotate
		d.Join, d.MemberPluginLog = n.gossip.Join, n.memberPluginLog
	} else if n.config.IsLeaf() {
		referToMembers(&d)
	}
	return d
}

// referToMembers makes a leaf refuse the requests that manage the cluster.
func referToMembers(d *httpd.Deps) {
	err := errors.New("this node is a leaf, which manages neither members nor keys: ask a member")
	d.Forget = func(context.Context, string) error { return err }
	d.Expel, d.Join = d.Forget, d.Forget
	d.Keyring = func(context.Context) (registry.KeyringReport, error) { return registry.KeyringReport{}, err }
	d.Rotate = func(context.Context, registry.KeyringStep, string) (registry.KeyringReport, error) {
		return registry.KeyringReport{}, err
	}
}

func (n *Node) consulFace() consul.Options {
	o := n.config.Consul
	o.Node, o.Version, o.Upstream = n.options.Name, n.version, n.upstream.Load
	o.Datacenters, o.Leaf = n.datacenters.current.Load, n.config.IsLeaf()
	n.waivers = n.config.WaiverPatterns()
	o.Waivers = n.waivers
	o.KeyStores = func() []consul.KeyStore {
		if h := n.inherited.Load(); h != nil {
			return h.Keys
		}
		return nil
	}
	return o
}

// pluginOptions returns the options of the plugin host. If the node has a data
// directory, compiled modules and the values of plugins are kept there.
func (n *Node) pluginOptions(cfg *config.Config) plugins.HostOptions {
	o := plugins.HostOptions{Options: cfg.Plugins, Logger: n.log, Compile: n.compile, OnCompile: n.compiling.begin}
	if cfg.Node.DataDir != "" {
		o.Dir, o.Values = cfg.PluginDir(), filepath.Join(cfg.Node.DataDir, "plugin-values")
	}
	return o
}
