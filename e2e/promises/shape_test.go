//go:build linux

package promises_test

import (
	"fmt"
	"net/url"
	"time"
)

// mostNodes is how many nodes a case has after one has joined.
const mostNodes = 4

// A shape says which nodes a case has.
type shape struct {
	name     string
	nodes    int
	cluster  bool
	equal    bool // the nodes ask the registry the same in the same way, so each can answer for another
	leaves   bool // some of the nodes are leaves
	mixed    bool // some of the nodes run the last release
	unpaired bool // the plan has only a few cases of it, and not all pairs
	fits     func(d *driver) bool
	vary     func(n *node, i int) // sets what differs in a node
}

var shapes = []*shape{
	{name: "one", nodes: 1},
	{name: "alike", nodes: 3, cluster: true, equal: true},
	{name: "credentials", nodes: 3, cluster: true, fits: remote, vary: func(n *node, i int) { n.way = i }},
	{name: "settings", nodes: 3, cluster: true, vary: func(n *node, i int) {
		n.colour = []string{"blue-", "blue-", "green-", "green-"}[i]
		if i == 1 {
			n.watches, n.ttl = false, shortTTL
		}
	}},
	// No type of registry reads the values, the tools or the responses of another node.
	{name: "behind", nodes: 2, fits: func(d *driver) bool { return d.kind != value && d.kind != tools && d.kind != mirrored }, vary: func(n *node, i int) {
		if i == 1 {
			n.parent, n.ttl = n.run.nodes[0], shortTTL
		}
	}},
	{name: "mixed", nodes: 3, cluster: true, equal: true, mixed: true, vary: secondIsOld},
	fleet, slowFleet, proxiedFleet, balancedFleet, small,
	newFleet("old-member", true, parentIsOld), newFleet("old-leaf", true, siteIsOld),
}

// small is one node whose memory holds about half of the names. So it reads them from
// disk all the time, and must come back fresh.
var small = &shape{name: "small", nodes: 1, unpaired: true, fits: func(d *driver) bool { return d.padded }}

const (
	smallMemory = "1MiB" // the least that a node takes
	padding     = 150 << 10
)

// evicts waits until the nodes have read an entry from disk. Without that, the shape
// small would show nothing that one does not.
func (r *run) evicts() {
	r.await(bounded, "the node evicts entries, and reads them from disk", func() error {
		if n := r.nodes[0]; n.counters()[`edgecache_cache_disk_reads_total{result="found"}`] == 0 {
			return fmt.Errorf("%s has read none", n.name)
		}
		return nil
	})
}

func remote(d *driver) bool { return !d.local }

func secondIsOld(n *node, i int) { n.old = i == 1 }

// colours returns the prefixes under which the registry has each name.
func (r *run) colours() []string {
	if r.shape.name == "settings" {
		return []string{"blue-", "green-"}
	}
	return []string{""}
}

// secretOf returns the credentials of a way to the registry.
func secretOf(way int) string { return fmt.Sprint(planted, "-registry-", way) }

// registries returns that section of the node's configuration. Clients read the
// registry "r".
func (n *node) registries() []object {
	d, s := n.run.driver, n.run.server
	if d.kind == mirrored {
		return []object{n.mirrorEntry()}
	}
	entry := object{"name": "r", "type": d.registry, "kind": d.kind, "timeout": "2s", "retries": n.retries, "rate": 0}
	if d.registry != "mcp" { // its interval says how long an answer is fresh
		entry["ttl"] = n.ttl.String()
	}
	if n.run.has("unasked") {
		entry["warm"] = "all"
	} else if n.run.has("missed") {
		entry["warm"] = "watched"
	}
	if d.kind == keys {
		entry = with(entry, object{"kind": service, "kv": []string{n.prefix()}})
	}
	if n.parent != nil {
		return []object{with(entry, n.behind())}
	}
	if d.kind != keys {
		entry["ask"] = n.prefix() + "{name}"
	}
	entry = with(with(entry, object{"watch": n.watches}), s.entry(n.run.way(n.way)))
	if s.beside != nil {
		return []object{with(entry, object{"name": "first"}), with(s.beside, object{"name": "second"}), {"name": "r", "type": d.registry, "of": []string{"first", "second"}}}
	}
	return []object{entry}
}

// behind returns the keys with which the node reads its parent, in the protocol
// that is usual for the kind.
func (n *node) behind() object {
	parent := "http://" + n.parent.data
	switch d := n.run.driver; {
	case d.kind == mcp:
		return object{"type": "mcp", "address": parent, "token": readerToken, "interval": poll.String(), "rescan": rescan.String()}
	case d.kind == agent:
		var agents []object
		for _, name := range names {
			agents = append(agents, object{"name": name, "url": parent + "/a2a/" + url.PathEscape(name) + "/.well-known/agent-card.json"})
		}
		return object{"type": "a2a", "agents": agents}
	case d.kind == keys:
		return object{"type": "consul", "address": parent, "token": childToken}
	case d.registry == "consul":
		return object{"type": "consul", "address": parent, "token": readerToken}
	}
	return object{"type": "httpjson", "address": parent, "token": readerToken, "path": "/v1/services/{name}", "list": "/v1/services", "items": "/services"}
}

// prefix returns what the registry has before each name that the node's clients use.
func (n *node) prefix() string { return n.run.server.folder + n.colour }

// promise returns what the node owes. Behind another node, the delays add up.
func (n *node) promise() promise {
	if n.parent == nil {
		p := n.run.driver.promise(n.ttl, n.watches)
		if n.isLeaf() && n.run.shape == slowFleet {
			p.arrival, p.lists = p.arrival+slowArrival, p.lists+slowArrival
		}
		return p
	}
	p, own := n.parent.promise(), n.ttl
	if n.run.driver.kind == mcp {
		own, p.vanish = rescan, p.vanish+rescan // not every registry says when an entry changed
	}
	p.arrival, p.lists, p.freshFor = p.arrival+own, p.lists+own, max(p.freshFor+own, 2*time.Minute)
	return p
}

// hasMarkers reports whether names that are added to the registry come to the node.
func (n *node) hasMarkers() bool {
	return !n.run.driver.fixedNames && (n.parent == nil || n.run.driver.kind != agent)
}
