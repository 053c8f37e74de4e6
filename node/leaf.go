package node

import (
	"cmp"
	"slices"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
)

// parentFile, in the data directory, has the rights that a leaf last had.
const parentFile = "parent.json"

// newLeaf makes the connection to a parent, if the node is a leaf.
func (n *Node) newLeaf(cfg *config.Config) (err error) {
	if !cfg.IsLeaf() {
		return nil
	}
	n.policy = cfg.Parent.Unsynced
	o := link.LeafSetup{
		Self: n.self(), Options: cfg.Parent, File: cfg.InDataDir(parentFile), Process: cfg.InDataDir("process.json"),
		Tokens:  cfg.InDataDir(successorsFile),
		Handler: n.forParent(), Synced: n.synced, Report: n.leafReport, Logger: n.log,
	}
	o.Starves = func() bool { return n.follower.Starves() }
	if n.importer.learned.Load() { // A new leaf has nothing to go on with.
		o.CutOff = n.rollouts.CutOff
	}
	n.leaf, err = link.NewLeaf(o)
	n.importer.uplink.Store(n.leaf)
	return err
}

// forParent returns who gets the frames of this node's parent.
func (n *Node) forParent() link.Handler {
	return link.Split{Freezes: n.freezes.ForParent(), Lease: n.follower, Deployed: n.deployedUp, Copies: n.copiesUp}
}

// openLeaf begins to dial.
func (n *Node) openLeaf() {
	if n.leaf != nil {
		n.leaf.Open()
		n.onClose(func() { n.follower.Resign(); n.leaf.Close() })
	}
}

func (n *Node) leafSynced() bool { return n.follower.Synced() }

func (n *Node) parentStatus() *registry.ParentStatus {
	if n.leaf == nil {
		return nil
	}
	s, follower := n.leaf.Status(), n.follower.Status()
	s.DelayMS, s.Outbox = float64(follower.Delay.Microseconds())/1000, follower.Outbox
	s.Problem = outbound.Redact(s.Problem)
	return &s
}

func (n *Node) leafReport() link.Report {
	_, faults := n.ready()
	isKnown := func(f fault.Fault) bool { return slices.Contains(fault.RegistryKinds, f.Kind) } // to the members; a report may be cut short
	slices.SortStableFunc(faults, func(a, b fault.Fault) int { return cmp.Compare(truth(isKnown(a)), truth(isKnown(b))) })
	return link.Report{Synced: n.synced(), Problems: fault.Texts(faults), Faults: faults,
		DelayMS: n.parentStatus().DelayMS, Plugins: n.rollouts.LeafPlugins()}
}

// leafReady reports whether a leaf wants lookups, as far as its parent goes. One that has
// not learned its registries yet has nothing to answer with.
func (n *Node) leafReady() (ready bool, faults []fault.Fault) {
	s, synced := n.parentStatus(), n.synced()
	if !synced {
		faults = append(faults, fault.New(fault.Unsynced, "", "unsynced"))
	}
	switch {
	case !s.Connected:
		faults = append(faults, fault.New(fault.NoParent, "", "no parent: %s", s.Problem))
	case s.Problem != "":
		faults = append(faults, fault.New(fault.ParentDegraded, s.Name, "parent %s: %s", s.Name, s.Problem))
	}
	if problem := n.follower.Status().Problem; problem != "" {
		faults = append(faults, fault.New(fault.NotPassedOn, "", "%s", problem))
	}
	return n.importer.learned.Load() && (n.policy != registry.UnsyncedRefuse || synced), faults
}
