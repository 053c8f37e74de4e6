//go:build linux

package promises_test

import (
	"time"

	"github.com/edgecache/edgecache/internal/testkit/relay"
)

const (
	slowRate  = 512_000 // bits a second
	slowDelay = 300 * time.Millisecond
	// A change may take an invalidation, a question and its answer, each behind other frames.
	slowArrival = 2 * 3 * slowDelay

	proxyLogin = "branch:" + planted + "-proxy"
)

// These shapes have three members that are alike, a leaf of theirs, and a leaf of that leaf.
var (
	fleet = newFleet("leaves", false, func(*node, int) {})

	slowFleet = newFleet("slow-leaves", false, func(n *node, i int) {
		if i == siteIndex {
			for _, link := range n.links {
				link.Slow(slowRate, slowDelay)
			}
		}
	})
	proxiedFleet = newFleet("proxied-leaves", false, func(n *node, _ int) {
		if n.isLeaf() {
			n.proxy = relay.StartProxy(n.run.t, n.run.address(), proxyLogin, n.process.Parents...)
		}
	})
	balancedFleet = newFleet("balanced-leaves", false, func(n *node, i int) {
		if i == siteIndex {
			n.process.Parents = []string{relay.Start(n.run.t, n.run.address(), n.process.Parents...).Address}
		}
	})
)

// parentIsOld lets the second member run the release, as the only parent that the first leaf knows.
func parentIsOld(n *node, i int) {
	if secondIsOld(n, i); i == siteIndex {
		n.process.Parents = []string{n.links[1].Address}
	}
}

func siteIsOld(n *node, i int) { n.old = i == siteIndex }

func newFleet(name string, mixed bool, vary func(n *node, i int)) *shape {
	return &shape{name: name, nodes: 5, cluster: true, equal: true, leaves: true, mixed: mixed, unpaired: true, vary: func(n *node, i int) {
		var parents []*node
		switch r := n.run; i {
		case siteIndex:
			parents = r.nodes[:siteIndex]
		case branchIndex:
			parents = r.nodes[siteIndex:]
		}
		for _, parent := range parents {
			n.links = append(n.links, relay.Uplink(n.run.t, n.run.address(), n.process, parent.process))
		}
		vary(n, i)
	}}
}

func withLeaves(_ *driver, s *shape) bool { return s.leaves }

func withNewLeaves(_ *driver, s *shape) bool { return s.leaves && !s.mixed }

// usesProxy demands that no leaf has gone past its proxy, which nothing on the loopback prevents.
func (r *run) usesProxy() {
	for _, n := range r.leaves() {
		if n.proxy != nil && n.proxy.Carried() == 0 {
			r.violate(recovers, "%s has a parent, but has sent nothing through its proxy", n.name)
		}
	}
}
