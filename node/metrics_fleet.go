package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/edgecache/edgecache/registry"
)

// fleetFamilies are the metrics of a node as a parent and as a leaf. They are 0 on a node
// that is neither.
func fleetFamilies() []family {
	ofParent := func(name string, k prometheus.ValueType, help string, value func(*Node) float64) family {
		return one(name, k, help, func(s *snapshot) float64 {
			if s.node.parent == nil {
				return 0
			}
			return value(s.node)
		})
	}
	ofLeaf := func(name string, k prometheus.ValueType, help string, value func(*Node, *registry.ParentStatus) float64) family {
		return one(name, k, help, func(s *snapshot) float64 {
			if s.node.leaf == nil {
				return 0
			}
			return value(s.node, s.node.parentStatus())
		})
	}
	return []family{
		ofParent("edgecache_leaves_connected", gauge, "Leaves connected directly to this node.", func(n *Node) float64 {
			return float64(n.parent.Status().Connected)
		}),
		ofParent("edgecache_leaves_unsynced", gauge, "Connected leaves that are not synced.", func(n *Node) float64 {
			s := n.parent.Status()
			return float64(s.Connected - s.Synced)
		}),
		ofParent("edgecache_leaves_lost", gauge, "Lost leaves or sites; sum it over the members.", func(n *Node) float64 {
			return float64(n.parent.Lost())
		}),
		ofParent("edgecache_leaves_limit", gauge, "The value of `leaves.max`; 0 without a port for leaves.", func(n *Node) float64 { return float64(n.parent.Status().Limit) }),
		ofParent("edgecache_leaves_refused_total", counter, "Connections of leaves that failed for a token, limit or certificate.", func(n *Node) float64 {
			refused, _ := n.parent.Failures()
			return float64(refused)
		}),
		ofParent("edgecache_leaves_dropped_total", counter, "Leaves dropped because they did not keep up.", func(n *Node) float64 {
			_, slow := n.parent.Failures()
			return float64(slow)
		}),
		ofLeaf("edgecache_parent_missing", gauge, "1 while this leaf has no connection.", func(_ *Node, s *registry.ParentStatus) float64 {
			return truth(!s.Connected)
		}),
		ofLeaf("edgecache_parent_connections_total", counter, "Connections that this leaf has had.", func(n *Node, _ *registry.ParentStatus) float64 {
			return float64(n.leaf.Connects())
		}),
		ofLeaf("edgecache_parent_lease_left_seconds", gauge, "Time until this leaf's lease expires.", func(n *Node, _ *registry.ParentStatus) float64 {
			return max(n.follower.Status().Left, 0).Seconds()
		}),
		ofLeaf("edgecache_parent_outbox", gauge, "This leaf's invalidations that no majority has yet.", func(n *Node, _ *registry.ParentStatus) float64 {
			return float64(n.follower.Status().Outbox)
		}),
		ofLeaf("edgecache_parent_refused_total", counter, "This leaf's invalidations that will never reach the members.", func(n *Node, _ *registry.ParentStatus) float64 {
			return float64(n.follower.Status().Refused)
		}),
		ofLeaf("edgecache_parent_raises_total", counter, "Times that this leaf invalidated everything, in place of missed invalidations.", func(n *Node, _ *registry.ParentStatus) float64 {
			return float64(n.follower.Status().Raises)
		}),
		ofLeaf("edgecache_parent_round_trip_seconds", gauge, "Round trip to the parent.", func(_ *Node, s *registry.ParentStatus) float64 {
			return s.RoundTripMS / 1000
		}),
	}
}
