package node

import (
	"fmt"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// Status returns the state of the node, for operators.
func (n *Node) Status() registry.NodeStatus {
	ready, faults := n.ready()
	s := registry.NodeStatus{
		Node: n.options.Name, Version: n.version, UptimeMS: time.Since(n.started).Milliseconds(),
		Ready: ready, Degraded: append([]string{}, fault.Texts(faults)...), Faults: faults,
		Synced: n.synced() && !n.freezes.IsBehind(), Freezes: n.freezes.Freezes(), ConfigNeeds: n.reloads.edits.need(n.source.Needs),
		Memory: n.cache.Memory(), Lookups: n.cache.Lookups(), Feeds: n.feeds.status(), Mirrors: n.withServers(n.mirrors.status(n.traffic)),
		Requests: n.requests(), FastPaths: n.fastPaths, Compiling: n.compiling.status(), Copies: n.copiesStatus(),
	}
	if !s.Synced {
		s.Unsynced = n.whyUnsynced()
	}
	if n.disk != nil {
		disk := n.disk.Status()
		s.Store = &disk
	}
	s.Parent = n.parentStatus()
	s.Unmatched = n.unmatched()
	if n.parent != nil {
		leaves := n.parent.Status()
		s.Leaves = &leaves
	}
	if n.nacos != nil {
		clients := n.nacos.Stats().NacosStatus
		s.Nacos = &clients
	}
	s.Outages = append(n.outages(&s), n.filterOutages(faults)...)
	fault.SetFlags(&s, n.flags())
	return s
}

// requests returns the requests of clients by registry and outcome.
func (n *Node) requests() map[string]map[string]uint64 {
	all := map[string]map[string]uint64{}
	for _, source := range n.traffic.Sources() {
		all[source] = n.traffic.Counts(source).ByName()
	}
	return all
}

// Registries returns the state of each registry, for operators.
func (n *Node) Registries() []registry.RegistryStatus { return n.cache.Registries() }

// Plugins returns the state of each plugin, for operators.
func (n *Node) Plugins() []registry.PluginStatus { return n.plugins.Status() }

// ready reports whether the node wants to get lookups, for /readyz, the status and the
// metric alike. It also returns what is wrong with the node. A fault of a registry or
// of the disk does not make the node unready.
func (n *Node) ready() (ready bool, faults []fault.Fault) {
	ready, faults = n.cache.Loaded(), n.cache.Faults()
	if !ready {
		faults = append(faults, fault.Fault{Kind: fault.Loading, Text: n.whyLoading()})
	}
	tried, losses := n.restart.Ready()
	ready = ready && tried && len(n.rollouts.Lags()) == 0
	faults = slices.Concat(faults, losses, n.addressFaults(faults), n.feeds.faults(), n.mirrorFaults(), n.serviceFaults(), n.handlerFaults(), n.filterFaults(), n.plugins.Faults(), n.rollouts.Faults())
	if n.dns != nil {
		faults = append(faults, n.dns.Faults()...)
	}
	if n.verifier != nil {
		if why := n.verifier.Fault(); why != "" {
			faults = append(faults, fault.New(fault.OIDCFailing, "", "oidc: %s", why))
		}
	}
	if n.disk != nil {
		faults = append(faults, n.disk.Faults()...)
	}
	faults = slices.Concat(faults, n.audit.Faults(), n.certificateFaults(), n.reloads.faults(), n.freezes.Faults(), n.given)
	if n.gossip != nil {
		faults = append(faults, n.gossip.Faults()...)
		ready = ready && (n.policy != registry.UnsyncedRefuse || n.gossip.Synced()) && !n.isJoining() && !n.awaitsCertificate()
	}
	if n.leaf != nil {
		wants, ofLeaf := n.leafReady()
		ready, faults = ready && wants, append(faults, ofLeaf...)
	}
	if n.synced() && n.freezes.IsBehind() {
		faults = append(faults, fault.New(fault.Unsynced, "", "unsynced"))
	}
	for i, f := range faults {
		f = fault.Flagged(f, n.flags())
		faults[i].Text, faults[i].Remedy = outbound.Redact(f.Text), outbound.Redact(f.Remedy)
	}
	return ready && !n.draining.Load(), faults
}

// isJoining reports whether a new member keeps clients away from the mirrors that it refuses. That ends with
// node.ready_after, because its other registries work, and the next founder may start only once this one is ready.
func (n *Node) isJoining() bool {
	limit := n.options.ReadyAfter
	return n.inherited.Load().awaitsCluster() && (limit == 0 || time.Since(n.started) < limit)
}

// whyLoading describes the first load, which a registry's rate can stretch over minutes.
func (n *Node) whyLoading() string {
	why := "loading: the node fetches the names to keep warm and those in use before its start, within each registry's rate, and is ready after that"
	if limit := n.options.ReadyAfter; limit > 0 {
		why += fmt.Sprintf(", or %s after its start (node.ready_after)", limit)
	}
	return why
}
