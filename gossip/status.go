package gossip

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/gossip/internal/keyring"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/releases"
	"github.com/edgecache/edgecache/registry"
)

// Members returns the members as this node sees them.
func (n *Node) Members(ctx context.Context) []registry.MemberStatus {
	out := make(chan []protocol.MemberView, 1)
	n.onDriver(func(d *driver) { out <- d.core.View() })
	select {
	case views := <-out:
		var list []registry.MemberStatus
		hellos, alive := n.allHellos()
		wrong := problems{}
		if found := n.problems.Load(); found != nil {
			wrong = *found
		}
		for _, v := range views {
			hello := hellos[v.ID]
			list = append(list, registry.MemberStatus{ID: v.ID.String(), Name: v.Name, State: stateOf(v, alive[v.ID]), Address: cmp.Or(v.Address, hello.Address),
				Zone: hello.Zone, Version: releases.Number(hello.Version), Synced: v.Synced, Lag: v.Lag,
				DelayMS: float64(v.Delay) / float64(protocol.Millisecond), Problem: wrong[v.ID]})
		}
		slices.SortFunc(list, func(a, b registry.MemberStatus) int {
			return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
		})
		return list
	case <-ctx.Done():
	case <-n.ctx.Done():
	}
	return nil
}

// allHellos returns the last hello of each node, and says which nodes memberlist
// has as alive.
func (n *Node) allHellos() (hellos map[protocol.NodeID]protocol.Hello, alive map[protocol.NodeID]bool) {
	hellos, alive = map[protocol.NodeID]protocol.Hello{}, map[protocol.NodeID]bool{}
	if m := n.memberlist.Load(); m != nil {
		for _, h := range m.nodes() {
			hellos[h.Node], alive[h.Node] = h, true
		}
	}
	maps.Copy(hellos, n.peers.allHellos())
	own := n.hello()
	hellos[own.Node], alive[own.Node] = own, true
	return hellos, alive
}

// stateOf describes what a member is doing, in one word. A member is suspect if
// it does not answer on streams but memberlist still has it as alive.
func stateOf(v protocol.MemberView, alive bool) string {
	s := v.State()
	if s == "failed" && alive {
		return "suspect"
	}
	return s
}

// Degraded returns the texts of [Node.Faults].
func (n *Node) Degraded() []string { return fault.Texts(n.Faults()) }

// Faults returns what is wrong with the cluster.
func (n *Node) Faults() (list []registry.Fault) {
	if n.members.expelled(n.self()) {
		return []registry.Fault{{Kind: fault.Expelled, Text: expelledText, Remedy: expelledRemedy}}
	}
	add := func(kind fault.Kind, texts ...string) {
		for _, text := range texts {
			if text != "" {
				list = append(list, registry.Fault{Kind: kind, Text: text})
			}
		}
	}
	if !n.Synced() {
		add(fault.Unsynced, "unsynced")
	} else if f := n.predecessors.Load(); f != nil {
		list = append(list, *f)
	}
	add(fault.ClusterDegraded, n.outsiderProblem(), n.refusals.ofThis())
	isOutdated := map[string]bool{}
	for _, old := range n.outdated.recent() {
		isOutdated[old.hello.Node.String()] = true
		list = append(list, fault.WithRemedy(fault.ClusterDegraded, "", old.String(), outdatedRemedy))
	}
	refused := n.unreached.refused()
	add(fault.ClusterDegraded, refused...)
	if len(refused) == 0 && len(isOutdated) == 0 && !n.peers.met(n.self()) && !n.joinsOnlyItself() {
		add(fault.Alone, "no other node answers at the addresses of gossip.join: "+strings.Join(n.opts.Join, ", "))
	}
	list = append(list, n.nonMemberFaults()...)
	add(fault.ClusterDegraded, n.knownKey())
	if n.keys.FileIsOutdated() {
		list = append(list, fault.WithRemedy(fault.KeysOutdated, "", "gossip.secret_file has old keys, and cannot be written",
			"put the present keys there, or the node may be locked out if it loses its disk"))
	}
	ctx, cancel := context.WithTimeout(n.ctx, time.Second)
	defer cancel()
	for _, m := range n.Members(ctx) {
		if (m.State == "failed" || m.State == "suspect") && !isOutdated[m.ID] {
			down := fault.New(fault.MemberDown, m.Name, "member %s does not answer", m.Name)
			down.Remedy = "start it, or repair the network to it; if it is gone for good, run `edgecache forget " + m.Name + "`"
			list = append(list, down)
		}
		if m.Problem != "" {
			list = append(list, fault.New(fault.MemberDegraded, m.Name, "member %s, %s: %s", m.Name, m.ID, m.Problem))
		}
	}
	return list
}

// outsiderProblem says what keeps this node out of a cluster, if it is not in the
// list of members, which would show that.
func (n *Node) outsiderProblem() string {
	if n.members.has(n.self()) {
		return ""
	}
	if found := n.problems.Load(); found != nil && n.expecting() == "" {
		return (*found)[n.self()]
	}
	return n.expecting()
}

// knownKey says which of this node's keys an expelled member knows, and what to
// do about it.
func (n *Node) knownKey() string {
	keys := n.keys.Keys()
	for i, id := range keyring.IDs(keys) {
		switch {
		case !n.members.expelled(id):
		case i == 0:
			return fmt.Sprintf("an expelled member knows the key in use, %s, so no new node can join: install another key and use it", keyring.Fingerprint(keys[i]))
		default:
			return fmt.Sprintf("an expelled member knows key %s: remove it", keyring.Fingerprint(keys[i]))
		}
	}
	return n.barredCertificate()
}
