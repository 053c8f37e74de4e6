package node

import (
	"cmp"
	"errors"
	"io"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/dns"
	"github.com/edgecache/edgecache/fleet/copies"
	"github.com/edgecache/edgecache/fleet/deployed"
	"github.com/edgecache/edgecache/fleet/lease"
	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/gossip"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/http/oidc"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/model/unmatched"
	"github.com/edgecache/edgecache/mirror/server"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/node/freeze"
	"github.com/edgecache/edgecache/node/tokens"
	"github.com/edgecache/edgecache/node/trial"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/rollout"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/store"
)

// Options are what a node needs beside its configuration.
type Options struct {
	Source  config.Source // where a reload reads the configuration
	Version string
	Log     io.Writer      // nil: the log is discarded
	Compile guest.Compiler // compiles plugins in another process; nil: they are compiled in this one
	// OnCompile is called before each compilation, and done after it; nil: nobody is told.
	OnCompile func(plugin string) (done func())
	// Budget is told cache.memory at the start and after each reload; nil: nobody is.
	Budget func(cacheMemory uint64)
	// Faults are reported beside those of the parts, so that a test can follow each kind through the views.
	Faults []registry.Fault

	pause func(time.Duration) error // waits for a server of plugins, unless the node is told to stop; nil: New does not wait
}

// A Node is one edgecache with all its parts.
type Node struct {
	source   config.Source
	version  string
	compile  guest.Compiler
	budget   func(cacheMemory uint64)
	given    []registry.Fault // see Options.Faults
	pause    func(time.Duration) error
	closers  []func() error // of the parts that were made, in that order
	handler  *logHandler
	log      *slog.Logger
	tracing  *tracing
	disk     *store.Store  // nil: the node has no disk
	gossip   *gossip.Node  // nil: the node is not in a cluster
	leaf     *link.Leaf    // nil: the node has no parent
	parent   *link.Parent  // nil: the node has no port for leaves, or is not open
	lease    *lease.Member // nil: the node is not in a cluster
	follower *lease.Leaf   // nil: the node has no parent
	cache    *cache.Cache
	feeds    feeds
	topics   []openFeed // the feeds to follow once the node is open
	plugins  *plugins.Host
	verifier *oidc.Verifier // nil: there is no issuer
	server   *httpd.Server
	dns      *dns.Server   // nil: it is off
	nacos    *nacos.Server // nil: it is off
	mirrors  mirrors
	mirrored []server.Setup // the mirrors to serve once the node is open

	compiling compilations
	forecasts forecasts
	fastPaths []registry.FastPath

	metrics    *metrics
	audit      *audit.Log // nil: it is off
	heard      heard
	ending     endingCertificates
	started    time.Time
	options    config.NodeOptions
	policy     registry.Unsynced
	upstream   atomic.Pointer[consul.Upstream] // answers what clients of Consul want beyond lookups; nil: nobody does
	traffic    *traffic.Ledger
	names      atomic.Pointer[[]string] // of the registries, in the order of the configuration
	draining   atomic.Bool
	adminAddr  atomic.Value // a string, once the port is open; remedies are written before that too
	reloads    reloads
	patterns   namePatterns
	running    runningSources
	waivers    unmatched.Patterns[string] // of consul.allow_stale, which no reload changes
	handedOver handOverProgress
	leaving    func() // makes the process end after the node has left the cluster; nil: that is not possible
	left       atomic.Bool

	freezes           *freeze.Keeper
	freezesOnCollapse atomic.Bool

	rotations  *tokens.Keeper
	copiesWait copiesWait

	trials       *trial.Trials
	restart      *trial.Start // nil: the node is no member
	rollouts     *rollout.Member
	managed      atomic.Pointer[map[string]managedPlugin] // by name; changes under reloading
	deployedUp   *deployed.Leaf                           // nil: the node has no parent
	deployedDown *deployed.Parent

	undownloaded []guest.Source // at the start; their plugins run their last copies

	datacenters *datacenters

	inherited  atomic.Pointer[inheritedConfig] // nil: the node is a leaf that has not had a parent
	needs      filterNeeds
	importer   *importer                     // nil: the node has no parent
	copiesUp   *copies.Leaf                  // likewise
	copiesDown atomic.Pointer[copies.Parent] // nil: the node has no port for leaves, or is not open

	reloading    sync.Mutex // held during a reload, so that there is one at a time; protects the fields below
	config       *config.Config
	sources      sources       // the cache closes those of registries, and mirrors those of a leaf
	planned      *handlerPlan  // of the last change
	peerHandlers []handlerFact // see [lackedFacts]
	vouched      []string      // see [afterVouching]
}

// New makes all parts of a node. Before [Node.Open] is called, only the store and
// the plugins run. The caller must close the node.
func New(cfg *config.Config, o Options) (*Node, error) {
	handler := newLogHandler(cmp.Or(o.Log, io.Discard), cfg.Log)
	n := &Node{
		source: o.Source, version: o.Version, compile: o.Compile, budget: o.Budget, given: o.Faults, pause: o.pause, handler: handler, log: slog.New(shortHandler{handler}),
		started: time.Now(), options: cfg.Node, config: cfg, policy: cfg.Gossip.Unsynced, traffic: traffic.NewLedger(), planned: &handlerPlan{},
	}
	n.compiling.tell = o.OnCompile
	n.tellBudget(cfg)
	n.audit = newAudit(cfg, n.log)
	for _, step := range []func(*config.Config) error{n.newBase, n.newEngine, n.newLeaf, n.loadRotations, n.newKeeper, n.newServers} {
		if err := step(cfg); err != nil {
			return nil, errors.Join(err, n.Close())
		}
	}
	n.announcePlugins()
	n.metrics = newMetrics(n)
	return n, nil
}

func (n *Node) tellBudget(cfg *config.Config) {
	if n.budget != nil {
		n.budget(uint64(cfg.Cache.Memory))
	}
}

// newBase makes the parts that registries and the cache use.
func (n *Node) newBase(cfg *config.Config) (err error) {
	if n.tracing, err = newTracing(cfg.Tracing, cfg.Node.Name, n.version, n.log); err != nil {
		return err
	}
	n.onClose(n.tracing.close)
	if n.disk, err = openDisk(cfg, n.log); err != nil {
		return err
	}
	if n.disk != nil {
		n.closers = append(n.closers, n.disk.Close)
	}
	n.fastPaths = TryFastPaths(cfg, n.soundDir(cfg))
	if err := n.loadRollouts(cfg); err != nil {
		return err
	}
	err = n.startWithRetries(cfg, guest.KindFilter, func(cfg *config.Config) (err error) {
		o := n.pluginOptions(cfg)
		o.Download.Once = true  // a plugin that has a last copy starts at once
		o.AwaitsApproval = true // see [Node.newTrials]
		n.plugins, err = plugins.NewHost(cfg.Filters, o)
		return err
	})
	if err != nil {
		return err
	}
	n.onClose(n.plugins.Close)
	n.spareFileModules(cfg)
	return checkHandlers(cfg, n.plugins.Handlers())
}

// newEngine makes the cache, and the parts that feed it with records and changes.
func (n *Node) newEngine(cfg *config.Config) error {
	n.mirrors.lineages.read(n.options.DataDir)
	var opened sources
	err := n.startWithRetries(cfg, guest.KindAdapter, func(cfg *config.Config) (err error) {
		opened, err = n.openSources(cfg)
		return err
	})
	if err != nil {
		return err
	}
	n.plugins.Prune()
	n.undownloaded = n.plugins.EndStart()
	n.peerHandlers = n.readPeerHandlers(cfg)
	regs, inherited := n.registries(cfg, opened), n.inheritedOf(cfg)
	n.mirrored = n.mirrorSetups(cfg, opened)
	if n.follower = n.newFollower(cfg); n.follower != nil {
		regs, inherited = n.readInherited(cfg)
		n.copiesUp = copies.NewLeaf(copies.LeafOptions{Inherit: n.inherit, Position: n.follower.Position})
	}
	n.inherited.Store(inherited)
	n.needs.waived.Store(&cfg.Leaves.OptionalFilters)
	if n.gossip, err = n.newGossip(cfg); err == nil {
		n.newFreezes(cfg)
		n.cache, err = cache.New(n.cacheOptions(cfg, regs))
	}
	if err != nil {
		return errors.Join(err, opened.close(nil)) // once there is a cache, it closes them
	}
	n.setSources(opened)
	n.newTrials()
	n.openFreezes()
	n.closers = append(n.closers, n.cache.Close)
	n.onClose(n.endAudit)
	if n.gossip != nil {
		n.closers = append(n.closers, n.gossip.Close)
	}
	n.onClose(n.freezes.Close)
	n.onClose(n.rollouts.Close)
	n.feeds.tell = n.tellOfFeeds
	n.onClose(func() { n.feeds.replace(nil) })
	n.topics, err = n.openFeeds(cfg, regs)
	return err
}

// newServers makes the parts that answer clients.
func (n *Node) newServers(cfg *config.Config) error {
	through, err := n.newUpstream(cfg, n.sources)
	if err != nil {
		return err
	}
	n.useUpstream(through)
	n.onClose(func() { n.useUpstream(nil) })
	n.datacenters = newDatacenters(cfg, n.log)
	n.datacenters.changed = n.tellLeaves
	n.onClose(n.datacenters.close)
	if n.verifier, err = n.newVerifier(cfg); err != nil {
		return err
	}
	if n.verifier != nil {
		n.onClose(n.verifier.Close)
	}
	data, admin := portsAtStart(cfg)
	if n.server, err = httpd.New(data, admin, n.deps()); err != nil {
		return err
	}
	n.closers = append(n.closers, n.server.Close)
	n.mirrors.standardSockets = cfg.HTTP.StandardSockets
	n.mirrors.results = server.NewResults(n.cache, cfg.Cache.Memory)
	n.onClose(n.mirrors.close)
	if n.dns, err = n.newDNS(cfg); err != nil {
		return err
	}
	if n.dns != nil {
		n.closers = append(n.closers, n.dns.Close)
	}
	if err = n.newNacos(cfg); err != nil {
		return err
	}
	n.announceRegistries(n.inherited.Load())
	return nil
}

// onClose makes Close call a function that cannot fail.
func (n *Node) onClose(f func()) {
	n.closers = append(n.closers, func() error { f(); return nil })
}

// Open starts the cache and then the listeners.
func (n *Node) Open() error {
	named := n.datacenters.follow(n.config)
	if isUnheard(n.peerHandlers) { // before the disk gets members or copies, with which it would not count as new
		n.savePeerHandlers(n.peerHandlers)
	}
	if n.copiesUp != nil {
		n.copiesUp.Open(n.cache)
	}
	if err := n.cache.Open(); err != nil {
		return err
	}
	n.openLease()
	if err := n.openParent(n.config); err != nil {
		return err
	}
	n.openRollouts()
	if n.gossip != nil {
		if err := n.gossip.Open(n.cache); err != nil {
			return err
		}
	}
	n.followFreezes()
	n.rotations.Open()
	n.onClose(n.rotations.Close)
	n.withdrawSecrets(n.config, n.config)
	n.patterns.configure(n.config)
	n.followCertificates()
	n.openLeaf()
	n.rollouts.Follow()
	n.startFeeds(n.topics)
	n.openTrials()
	if n.verifier != nil {
		n.verifier.Open()
	}
	select {
	case <-named:
	case <-time.After(datacenterTimeout):
	}
	n.awaitPlugins()
	if n.dns != nil {
		if err := explainListen(n.dns.Open()); err != nil {
			return err
		}
	}
	if n.nacos != nil {
		if err := explainListen(n.nacos.Open()); err != nil {
			return err
		}
	}
	n.recoverWrites()
	n.followPeerHandlers()
	n.followFaults()
	n.followAddresses()
	n.followServices()
	n.mirrors.configured(n.config, n.log)
	if err := n.serveMirrors(n.mirrored, func() error { return nil }); err != nil {
		return err
	}
	n.audit.Add(audit.Entry{What: "start", Via: "node", Detail: "edgecache " + n.version})
	if err := explainListen(n.server.Open()); err != nil {
		return err
	}
	n.adminAddr.Store(n.server.AdminAddr())
	n.audit.Open() // not before, because another node that has these ports may write to the same file
	n.reloading.Lock()
	n.noteGuardedPorts(n.config)
	n.reloading.Unlock()
	n.followDownloads(n.undownloaded)
	n.followTokenFiles()
	return nil
}

// Close closes all parts, the last one first, and waits for them.
func (n *Node) Close() error {
	var errs []error
	for _, closer := range slices.Backward(n.closers) {
		errs = append(errs, closer())
	}
	n.closers = nil
	return errors.Join(errs...)
}

// Addrs are the addresses at which an open node listens. What is off has none.
type Addrs struct{ HTTP, Admin, DNS, Nacos, Peer string }

// Addrs returns the addresses with the ports that the system has chosen.
func (n *Node) Addrs() Addrs {
	a := Addrs{HTTP: n.server.Addr(), Admin: n.server.AdminAddr()}
	if n.dns != nil {
		a.DNS = n.dns.Addr()
	}
	if n.nacos != nil {
		a.Nacos = n.nacos.Addr()
	}
	if n.gossip != nil {
		a.Peer = n.gossip.Address()
	} else if n.parent != nil {
		a.Peer = n.parent.Addr()
	}
	return a
}
