package node

import (
	"fmt"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// Status returns the state of the node, for operators.
func (n *Node) Status() registry.NodeStatus {
	ready, degraded := n.ready()
	if degraded == nil {
		degraded = []string{}
	}
	s := registry.NodeStatus{
		Node: n.options.Name, Version: n.version, UptimeMS: time.Since(n.started).Milliseconds(),
		Ready: ready, Degraded: degraded, Synced: n.synced(), ConfigNeeds: n.reloads.edits.need(n.source.Needs),
		Memory: n.cache.Memory(), Lookups: n.cache.Lookups(), Feeds: n.feeds.status(), Mirrors: n.mirrors.status(),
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
	s.Outages = n.outages(&s)
	return s
}

// Registries returns the state of each registry, for operators.
func (n *Node) Registries() []registry.RegistryStatus { return n.cache.Registries() }

// Plugins returns the state of each plugin, for operators.
func (n *Node) Plugins() []registry.PluginStatus { return n.plugins.Status() }

// ready reports whether the node wants to get lookups, for /readyz, the status and the
// metric alike. It also returns what is wrong with the node. A fault of a registry or
// of the disk does not make the node unready.
func (n *Node) ready() (ready bool, degraded []string) {
	if ready, degraded = n.cache.Ready(); !ready {
		degraded = append(degraded, n.whyLoading())
	}
	degraded = append(degraded, n.feeds.degraded()...)
	degraded = append(degraded, n.mirrorProblems()...)
	degraded = append(degraded, n.plugins.Degraded()...)
	ready, degraded = ready && len(n.rollouts.Lags()) == 0, append(degraded, n.rollouts.Degraded()...)
	if n.verifier != nil {
		if fault := n.verifier.Fault(); fault != "" {
			degraded = append(degraded, "oidc: "+fault)
		}
	}
	if n.disk != nil {
		degraded = append(degraded, n.disk.Degraded()...)
	}
	degraded = append(degraded, n.audit.Degraded()...)
	degraded = append(degraded, n.ending.list()...)
	degraded = append(degraded, n.reloads.degraded()...)
	if n.gossip != nil {
		degraded = append(degraded, n.gossip.Degraded()...)
		ready = ready && (n.policy != registry.UnsyncedRefuse || n.gossip.Synced())
	}
	if n.leaf != nil {
		wants, faults := n.leafReady()
		ready, degraded = ready && wants, append(degraded, faults...)
	}
	for i := range degraded {
		degraded[i] = outbound.Redact(degraded[i])
	}
	return ready && !n.draining.Load(), degraded
}

// whyLoading describes the first load, which a registry's rate can stretch over minutes.
func (n *Node) whyLoading() string {
	why := "loading: the node fetches the names to keep warm and those in use before its start, within each registry's rate, and is ready after that"
	if limit := n.options.ReadyAfter; limit > 0 {
		why += fmt.Sprintf(", or %s after its start (node.ready_after)", limit)
	}
	return why
}
