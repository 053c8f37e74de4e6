//go:build linux

package promises_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// flush waits until the nodes have written what they hold, so that a crash loses nothing.
func (r *run) flush(nodes ...*node) {
	r.rest(3 * shortTTL)
	for _, n := range nodes {
		r.await(served, "a node writes its entries to disk", func() error {
			counters := n.counters()
			if waiting := counters["edgecache_cache_disk_pending"] + counters["edgecache_store_queued"]; waiting > 0 {
				return fmt.Errorf("%v changes of %s wait", waiting, n.name)
			}
			return nil
		})
	}
}

// serveUnasked cuts each leaf off from its parent. It must serve names for which no client
// has ever asked, and the overviews, also after a crash.
func (r *run) serveUnasked() {
	leaves := r.leaves()
	for _, n := range leaves {
		r.await(served, "a leaf inherits warm", func() error {
			held := map[string]bool{}
			for key := range n.entries() {
				held[key.Name] = true
			}
			if slices.ContainsFunc(unaskedNames, func(name string) bool { return !held[name] }) {
				return fmt.Errorf("%s holds %v, and not all of %v", n.name, held, unaskedNames)
			}
			return nil
		})
	}
	r.flush(leaves...)
	for _, n := range leaves {
		r.allow(n.name, forever)
		r.note("the link of %s is dead", n.name)
		n.connect(relay.Dead)
	}
	for _, n := range leaves {
		r.serveByName(n, unaskedNames[0])
		r.survey(n, false)
		n.kill()
		n.start()
		r.serveByName(n, unaskedNames[1])
		r.survey(n, false)
	}
	r.serve(names, leaves...)
	for _, n := range leaves {
		n.connect(relay.Open)
		r.note("%s has its link again", n.name)
	}
}

// serveByName waits until the node gives a name in each protocol that asks for one name at a time.
func (r *run) serveByName(n *node, name string) {
	for _, p := range slices.DeleteFunc(n.protocols(), func(p *protocol) bool { return p.many || p.single }) {
		r.await(served, "a leaf serves what it has inherited", func() error {
			if n.version(p, name) == 0 {
				return fmt.Errorf("%s gives no %s by %s", n.name, name, p.name)
			}
			return nil
		})
	}
}

// missHard switches the last leaf off while one name gets a hard invalidation. When the leaf
// returns, its parent has restarted and is cut off. The leaf must lose that name, and no other.
// The parent has a new disk and no clients, so it cannot give back what the leaf discards.
func (r *run) missHard() {
	site, branch := r.nodes[siteIndex], r.nodes[branchIndex]
	covered, spared := names[:1], names[1:]
	r.flush(branch)
	r.allow("", forever)
	branch.kill()
	site.kill()
	site.wipe()
	site.deserted = true
	site.configure()
	site.start()
	r.await(recovers, "the leaf is synced", site.inStep)
	r.change(covered...)
	r.invalidateFleet(r.nodes[r.random.IntN(siteIndex)], "hard", object{"services": client.Names(covered...)}, covered)
	r.flush(site)
	site.kill()
	site.connect(relay.Dead)
	site.start()
	branch.start()
	r.meet(branch, site)
	r.serveOnly(branch, spared)
	r.serve(spared, branch)
	r.serveOnly(branch, spared)
	site.kill()
	site.deserted = false
	site.configure()
	site.connect(relay.Open)
	site.start()
}

// serveOnly waits until the node serves these names, and no outdated version of another.
func (r *run) serveOnly(n *node, wanted []string) {
	r.await(served, "a leaf loses the invalidated name, and no other", func() error {
		var got []string
		for _, a := range n.verdicts() {
			replaced := !slices.Contains(wanted, a.asked.name) && a.got.version == r.latest[a.asked]
			if a.got.version != 0 && !replaced {
				got = append(got, a.asked.name)
			}
		}
		if slices.Sort(got); !slices.Equal(got, wanted) {
			return fmt.Errorf("%s serves %v", n.name, got)
		}
		return nil
	})
}

func (n *node) wipe() {
	n.run.note("%s loses its disk", n.name)
	n.run.must(os.RemoveAll(filepath.Join(n.process.Dir, "data")))
}

// rebuild starts all members with empty disks, after an invalidation that the leaves have
// missed. The registry is dead, so the leaves have only their older answers.
func (r *run) rebuild() {
	site, leaves := r.nodes[siteIndex], r.leaves()
	r.idle()
	site.connect(relay.Hung)
	r.cut("dead", relay.Dead)
	r.change(names...)
	r.invalidateFleet(r.nodes[r.random.IntN(siteIndex)], "verify", object{"all": true}, names)
	for _, n := range r.members() {
		n.kill()
		n.wipe()
	}
	for _, n := range r.members() {
		n.start()
	}
	site.connect(relay.Open)
	for _, n := range leaves {
		r.await(recovers, "a leaf follows the rebuilt members", n.inStep)
	}
	r.serve(names, leaves...)
	r.repair()
}

// leaveUnsynced gives the first leaf a parent that has lost the other members, because it has
// another key. The leaf must move to one of the others, while that parent stays in reach.
func (r *run) leaveUnsynced() {
	site, i := r.nodes[siteIndex], r.random.IntN(siteIndex)
	member := r.nodes[i]
	restartWith := func(key string) {
		member.kill()
		member.setKey(key)
		member.start()
	}
	r.allow("", forever)
	restartWith(clusterKey + "-another")
	r.steer(i)
	r.complain(false, site)
	site.connect(relay.Open)
	r.await(recovers, "a leaf leaves an unsynced member", func() error {
		parent, err := site.parentName()
		if parent == member.name {
			err = fmt.Errorf("its parent is %s", parent)
		}
		return err
	})
	r.settle(r.leaves()...)
	restartWith(clusterKey)
}
