//go:build linux

package promises_test

import (
	"fmt"

	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// confirm holds wait=fleet to demand 3 while it waits for no lease, because all leaves are
// connected. The registry hangs, so only the invalidation can make their answers stale.
func (r *run) confirm() {
	member, all := r.nodes[r.random.IntN(siteIndex)], object{"all": true}
	r.await(invalidated, "wait=fleet ends with the confirmations of the leaves", func() error {
		if took := r.invalidateFleet(member, "soft", all, names); took >= lease {
			return fmt.Errorf("it takes %v", took)
		}
		return nil
	})
	r.settle(r.judged(nil)...)
	r.idle() // the checker calls no younger version older than an invalidation
	r.cut("hung", relay.Hung)
	r.change(names...)
	r.invalidateFleet(member, "soft", all, names)
	r.repair()
}

// forgetLeases holds wait=fleet to demand 3 while a leaf is cut off, with a lease that its
// parent has granted before a restart. That parent is first a member, and then a leaf.
func (r *run) forgetLeases() {
	site, branch, i := r.nodes[siteIndex], r.nodes[branchIndex], r.random.IntN(siteIndex)
	forget := func(leaf, parent *node) {
		r.idle()
		r.allow("", forever)
		r.note("the link of %s hangs", leaf.name)
		leaf.connect(relay.Hung)
		parent.kill()
		r.change(names...)
		parent.start()
		r.invalidateFleet(r.nodes[r.random.IntN(siteIndex)], "verify", object{"all": true}, names)
		leaf.connect(relay.Open)
		r.note("%s has its link again", leaf.name)
	}
	r.orphan(site, branch)
	r.steer(i)
	forget(site, r.nodes[i])
	r.recover()
	forget(branch, site)
}
