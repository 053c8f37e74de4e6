//go:build linux

package promises_test

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit/relay"
	"github.com/edgecache/edgecache/registry"
)

const (
	lease = 5 * time.Second // the shortest that members take

	siteToken   = planted + "-site"   // of the leaf below the members, which may read all names
	branchToken = planted + "-branch" // of the leaf below that one, which may read what the readers may

	// Three members come before these nodes, and one that joins comes after them.
	siteIndex   = 3
	branchIndex = 4
)

func (n *node) isLeaf() bool { return n.links != nil }

func (r *run) leaves() []*node {
	return slices.DeleteFunc(slices.Clone(r.nodes), func(n *node) bool { return !n.isLeaf() })
}

// hang changes the configuration of a member into that of this node's place in the fleet.
func (n *node) hang(config object) {
	r, port := n.run, config["http"].(object)
	all, own := []string{"r"}, n.tokens()[0]["read"].([]string)
	if r.driver.kind == keys { // a leaf gets only whole prefixes
		all, own = append(all, keysRegistry), []string{"r/consul", keysRegistry}
	}
	if r.driver.kind == mirrored { // a leaf gets only whole mirrors
		own = all
	}
	takes := func(name, secret string, reads []string) {
		t := with(token(name, secret, reads...), object{"scopes": []string{"read", "invalidate"}})
		if n.revoked {
			t["sha256"] = token(name, secret+"-new")["sha256"]
		}
		port["tokens"], config["leaves"] = append(n.tokens(), t), object{"tokens": []string{name}}
	}
	if !n.isLeaf() {
		takes("site", siteToken, all)
		config["gossip"].(object)["lease"] = lease.String()
		return
	}
	secret := branchToken
	if n == r.nodes[siteIndex] {
		takes("branch", branchToken, own)
		secret, config["leaves"].(object)["listen"] = siteToken, n.process.Peer
	}
	n.process.WriteFile("token", secret)
	if n.proxy != nil {
		config["parent"] = object{"proxy": "http://" + proxyLogin + "@" + n.proxy.Address}
	}
	if r.driver.kind == mirrored {
		config["mirrors"] = []object{{"name": "r", "listen": n.mirror}}
	}
	if n.deserted {
		port["listen"] = r.address()
		delete(config, "dns")
		delete(config, "nacos")
	}
	for _, section := range []string{"cache", "registries", "feeds", "gossip"} {
		delete(config, section)
	}
}

func (r *run) members() []*node { return slices.DeleteFunc(slices.Clone(r.nodes), (*node).isLeaf) }

// parentName returns the name of a leaf's parent, or an error unless the leaf is
// connected and synced.
func (n *node) parentName() (parent string, err error) {
	var status registry.NodeStatus
	if err := n.manage(http.MethodGet, "/v1/status", nil, &status); err != nil {
		return "", err
	}
	if status.Parent == nil || !status.Parent.Connected || !status.Synced {
		return "", fmt.Errorf("%s is not in step: synced %t, parent %+v", n.name, status.Synced, status.Parent)
	}
	return status.Parent.Name, nil
}

// conceal demands that the last leaf has nothing of the name that its own token may
// not read, not even for its operator. Its parent holds that name.
func (r *run) conceal() {
	n := r.nodes[branchIndex]
	if r.driver.kind.Closed() {
		return
	}
	r.nodes[siteIndex].holdHidden()
	for _, path := range []string{fmt.Sprintf(n.lookup(), hiddenName), "/v1/entries", "/v1/services?limit=1000"} {
		res, _ := r.send(r.ctx, http.MethodGet, "http://"+n.admin+path, "", nil) // the lookup is meant to fail
		if res.status == http.StatusOK {
			r.inspect(n.name+", whose token may not read it, at "+path, res.body, true)
		}
	}
}

// invalidateFleet sends an invalidation to a node, and waits for all leaves. It binds
// them also if they are cut off or dead. Only a leaf that is synced must know of hard.
func (r *run) invalidateFleet(at *node, mode string, selectors object, covered []string) (took time.Duration) {
	began := now()
	var c client.Confirmation
	r.await(invalidated, "wait=fleet ends", func() error {
		c = client.Confirmation{}
		err := at.manage(http.MethodPost, "/v1/invalidate", with(selectors, object{"mode": mode, "wait": "fleet"}), &c)
		if err == nil && len(c.Pending) > 0 {
			err = fmt.Errorf("%s waits for %v", at.name, c.Pending)
		}
		return err
	})
	during := span{began, now()}
	for _, n := range slices.Backward(r.leaves()) { // an early confirmation shows only while the invalidation is on its way
		p := n.protocols()[0]
		answers, _ := p.read(n, r.sample(p, n, covered)) // after hard it may fail
		n.heard(p.name, answers...)
	}
	r.note("%s and %v confirm the %s invalidation of %s for the fleet", at.name, c.Confirmed, mode, text(selectors))
	all := []invalidation{{during, mode == "hard", covered, c.Confirmed}}
	for _, n := range r.leaves() {
		all = append(all, invalidation{during, false, covered, []string{n.name}})
	}
	r.glance(covered)
	for _, n := range r.leaves() {
		if _, err := n.parentName(); err == nil && mode == "hard" {
			all = append(all, invalidation{span{began, now()}, true, covered, []string{n.name}})
		}
	}
	r.record(func() { r.invalidations = append(r.invalidations, all...) })
	return during.to - during.from
}

func (n *node) connect(state relay.State) {
	for _, link := range n.links {
		link.Set(state)
	}
}

// orphan lets the leaves call outdated answers fresh for one lease, and no longer.
func (r *run) orphan(leaves ...*node) {
	for _, n := range leaves {
		r.allow(n.name, lease)
	}
}

// cutLink lets the link between the members and their leaf hang for longer than a
// lease. The invalidation follows at once, so the leaves have most of their lease left.
func (r *run) cutLink() {
	site := r.nodes[siteIndex]
	r.idle() // the checker calls no younger version older than an invalidation
	r.orphan(r.leaves()...)
	r.note("the link of %s hangs", site.name)
	site.connect(relay.Hung)
	r.change(listName)
	r.change(names...)
	r.invalidateFleet(r.nodes[r.random.IntN(siteIndex)], "verify", object{"all": true}, names)
	r.rest(slack + pace)
	r.serve(names, r.leaves()...)
	r.complain(false, r.leaves()...)
	r.rereadCutOff(r.leaves()...)
	site.connect(relay.Open)
	r.note("%s has its link again", site.name)
}

// steer leaves the first leaf only its link to one member, and waits until it has that parent.
func (r *run) steer(member int) {
	site := r.nodes[siteIndex]
	for _, link := range slices.Delete(slices.Clone(site.links), member, member+1) {
		link.Set(relay.Dead)
	}
	r.meet(site, r.nodes[member])
}

// meet waits until a leaf is connected to a parent, which need not be synced.
func (r *run) meet(leaf, parent *node) {
	r.await(recovers, "a leaf finds the only parent that it can reach", func() error {
		var status struct{ Parent registry.ParentStatus }
		err := leaf.manage(http.MethodGet, "/v1/status", nil, &status)
		if err == nil && (!status.Parent.Connected || status.Parent.Name != parent.name) {
			err = fmt.Errorf("%s has the parent %+v, and not %s", leaf.name, status.Parent, parent.name)
		}
		return err
	})
}

// killParents kills the member that does most for the others, once it is the parent
// of the first leaf too. While the member starts again, that leaf is dead.
func (r *run) killParents() {
	member, site, branch := r.worker(), r.nodes[siteIndex], r.nodes[branchIndex]
	r.orphan(site, branch)
	if i := slices.Index(r.nodes, member); i < siteIndex {
		r.steer(i)
		r.await(recovers, "the leaf is synced", site.inStep)
		site.connect(relay.Open)
	}
	r.allow(member.name, forever)
	r.allow("", handover+lease)
	member.kill()
	r.handOver(r.judged(member))
	r.allow(site.name, forever)
	site.kill()
	r.change(names...)
	member.start()
	r.serve(names, branch)
	site.start()
}

// killLeaf kills the last leaf, which misses an invalidation and then starts without
// its parent.
func (r *run) killLeaf() {
	n := r.nodes[branchIndex]
	r.idle() // it writes its entries in the background
	r.orphan(n)
	n.connect(relay.Dead)
	r.compare(restart, []*node{n}, func() {
		n.kill()
		r.change(names...)
		r.invalidateFleet(r.nodes[siteIndex], "verify", object{"all": true}, names)
		n.start()
		r.serve(names, n)
	})
	r.complain(false, n)
	r.conceal()
	n.connect(relay.Open)
	r.note("%s has its link again", n.name)
}

// revoke changes the token of the first leaf on the members. No leaf may get what is
// written after that.
func (r *run) revoke() {
	set := func(revoked bool) {
		for _, n := range r.members() {
			n.revoked = revoked
			n.reload()
		}
	}
	r.idle()
	r.orphan(r.leaves()...)
	set(true)
	r.complain(false, r.nodes[siteIndex])
	allowed := r.version
	r.settle(slices.DeleteFunc(r.judged(nil), (*node).isLeaf)...)
	r.serve(names, r.leaves()...)
	r.record(func() {
		for _, a := range r.answers {
			if a.got.version > allowed && slices.ContainsFunc(r.leaves(), func(n *node) bool { return n.name == a.node }) {
				r.violations = append(r.violations, violation{current, a.to, a.node, a.asked, fmt.Sprintf("%s, although its token is withdrawn", a)})
			}
		}
	})
	set(false)
}
