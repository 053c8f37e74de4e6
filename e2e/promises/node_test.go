//go:build linux

package promises_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
	"github.com/edgecache/edgecache/registry"
)

const (
	planted     = "planted5ecret" // is part of every secret
	readerToken = planted + "-reader"
	guestToken  = planted + "-guest"  // which a fault withdraws
	tenantToken = planted + "-tenant" // which a fault narrows
	childToken  = planted + "-child"  // may read all names, as a node must that caches the keys of another
	clusterKey  = planted + "-key-of-the-cluster"
)

// A node is a process of edgecache.
type node struct {
	run     *run
	name    string
	process *testkit.Node

	data, admin, dns, nacos, mirror string       // its addresses
	front                           *relay.Relay // through which the other members reach it; nil: no fault needs one

	old     bool // it runs a release, whose answers are not judged
	way     int  // to the registry
	colour  string
	ttl     time.Duration
	watches bool
	parent  *node // which it reads in place of the registry
	retries int
	strict  bool   // the guest's token is withdrawn, and the tenant's is narrowed
	filter  object // nil: none

	links    []*relay.Relay // of a leaf: to each of its parents
	proxy    *relay.Relay   // before these links; nil: none
	deserted bool           // of a leaf: no client reaches it
	revoked  bool           // the token of its leaves is withdrawn

	ctx      context.Context // ends its readers
	token    string          // with which it is read
	followed string          // the name for which blocking requests wait
	near     func(ctx context.Context, name string) ([]byte, client.Freshness, error)

	mu     sync.Mutex                  // protects the fields below
	views  map[string]map[string]stamp // what the readers of streams were last told, by protocol and name
	newest map[string]int              // the highest version of the followed name that each stream has ever told
}

// add starts the next node of the shape.
func (r *run) add() *node {
	n := r.newNode()
	r.record(func() { r.promises[n.name] = n.promise() })
	n.configure()
	n.start()
	return n
}

// newNode returns the next node of the shape, which has no configuration yet.
func (r *run) newNode() *node {
	i := len(r.nodes)
	if i == 0 {
		r.cluster = testkit.NewCluster(r.t, r.lab.program)
		r.cluster.Seeds, r.cluster.Standalone = 1, !r.shape.cluster
		r.cluster.Gossip, r.cluster.Parent = object{"secret_file": "secret"}, object{"token_file": "token"}
	}
	p := r.cluster.AddAt(r.address(), r.address(), r.address(), r.address())
	n := &node{run: r, name: p.Name, process: p, ttl: r.ttl, watches: true, views: map[string]map[string]stamp{},
		newest: map[string]int{}, ctx: r.ctx, token: readerToken, followed: lastName,
		data: p.Data, admin: p.Admin, dns: r.address(), nacos: r.nacosAddress()}
	if r.driver.kind == mirrored {
		n.mirror = r.address()
	}
	if r.shape.vary != nil {
		r.shape.vary(n, i)
	}
	if r.has("tcp") {
		n.front = relay.Front(r.t, r.address(), p)
	}
	if n.old {
		p.Program = r.lab.release(r.t)
	}
	r.nodes = append(r.nodes, n)
	n.setKey(clusterKey)
	return n
}

func (n *node) setKey(key string) { n.process.WriteFile("secret", key) }

func token(name, secret string, reads ...string) object {
	return object{"name": name, "sha256": fmt.Sprintf("%x", sha256.Sum256([]byte(secret))), "scopes": []string{"read"}, "read": reads}
}

func (n *node) tokens() []object {
	in, all := "r/", []object{}
	if n.run.driver.kind == keys {
		in, all = keysRegistry+"/"+n.prefix(), append(all, token("child", childToken, "r/consul", keysRegistry))
	}
	if n.run.driver.kind == mirrored {
		all = append(all, token("child", childToken, "r"))
	}
	usual := []string{in + "n0*", in + "m*", in + badName, "r/consul"}
	all = append(all, token("reader", readerToken, usual...))
	if n.strict {
		return append(all, token("tenant", tenantToken, in+names[0], in+badName))
	}
	return append(all, token("tenant", tenantToken, usual...), token("guest", guestToken, usual...))
}

// anonymous returns the faces that need no token.
func (r *run) anonymous() []string {
	if r.shape.name == "behind" {
		return []string{"a2a"} // a registry of that type sends no token
	}
	return []string{}
}

// configure writes the node's file.
func (n *node) configure() {
	r := n.run
	port := object{"timeout": "3s", "tokens": n.tokens(), "anonymous": r.anonymous()}
	config := object{
		"node": object{"ready_after": "2s"}, "store": object{"min_free": "0%"},
		"http": port, "dns": object{"listen": n.dns}, "nacos": object{"listen": n.nacos},
		"cache": object{"ttl": n.ttl.String(), "negative_ttl": "1s", "recheck": object{"min": "250ms", "max": "1s"},
			"empty": object{"confirm": 2, "grace": "1s"}},
		"registries": n.registries(),
	}
	if r.shape == small {
		config["cache"].(object)["memory"] = smallMemory
	}
	if n.filter != nil {
		config["filters"] = []object{n.filter}
	}
	if r.driver.handled {
		filters, _ := config["filters"].([]object)
		config["filters"] = append(filters, n.handlerEntry())
	}
	if r.server.feed != nil && n.parent == nil {
		config["feeds"] = []object{with(r.server.feed, object{"name": "changes", "type": r.driver.feed, "registry": "r"})}
	}
	if r.shape.cluster {
		gossip := object{}
		if n == r.nodes[0] {
			gossip["join"] = []string{}
		}
		config["gossip"] = gossip
	}
	if r.shape.leaves {
		n.hang(config)
	}
	n.process.Save(config)
}

func (n *node) start() {
	n.run.note("%s starts", n.name)
	n.process.Start()
	if n.run.driver.compiles {
		n.awaitCompiler()
	}
	n.run.await(recovers, n.name+" serves", func() error {
		if !n.process.Running() {
			if strings.Contains(n.process.Output(), "address already in use") {
				*n.run.starved = true
				n.run.t.Skipf("another program has taken a port of %s, so the case begins anew", n.name)
			}
			n.run.t.Fatalf("%s has ended", n.name)
		}
		return n.manage(http.MethodGet, "/healthz", nil, nil)
	})
}

// awaitCompiler gives a node more time to start. Compiling a large module takes seconds of
// a processor, which all cases share.
func (n *node) awaitCompiler() {
	for began := now(); now()-began < 5**patience; n.run.rest(pace) {
		if !n.process.Running() || n.manage(http.MethodGet, "/healthz", nil, nil) == nil {
			return
		}
	}
}

func (n *node) kill() {
	n.run.note("%s is killed", n.name)
	n.process.Kill()
}

func (n *node) reload() { n.reloadBy("/v1/config/reload") }

// forceReload is for a change that takes answers from clients on purpose, which the trial of plugins would refuse.
func (n *node) forceReload() { n.reloadBy("/v1/config/reload?force=true") }

func (n *node) reloadBy(path string) {
	n.run.note("%s reloads", n.name)
	n.configure()
	n.run.must(n.manage(http.MethodPost, path, nil, nil))
}

// manage asks the admin port.
func (n *node) manage(method, path string, body, into any) error {
	return n.run.call(method, "http://"+n.admin+path, body, into)
}

// holdHidden makes the node hold the name that readers must not see.
func (n *node) holdHidden() {
	if n.run.driver.kind == mirrored {
		n.mirrorHidden()
		return
	}
	_ = n.manage(http.MethodGet, fmt.Sprintf(n.lookup(), hiddenName), nil, nil) // a child does not get it
}

// degraded returns the faults that the node reports.
func (n *node) degraded() ([]string, error) {
	var ready client.Readiness
	err := n.manage(http.MethodGet, "/readyz", nil, &ready)
	return ready.Degraded, err
}

// counters returns the node's metrics, by their names with the labels.
func (n *node) counters() map[string]float64 {
	res, err := n.run.send(n.run.ctx, http.MethodGet, "http://"+n.admin+"/metrics", "", nil)
	n.run.must(err)
	all := map[string]float64{}
	for line := range strings.Lines(string(res.body)) {
		var name string
		var value float64
		if _, err := fmt.Sscan(line, &name, &value); err == nil { // other lines are comments
			all[name] = value
		}
	}
	return all
}

// inStep returns an error unless the node knows all others as alive and synced.
func (n *node) inStep() error {
	if n.isLeaf() {
		_, err := n.parentName()
		return err
	}
	var list struct{ Members []registry.MemberStatus }
	if err := n.manage(http.MethodGet, "/v1/members", nil, &list); err != nil {
		return err
	}
	good := 0
	for _, m := range list.Members {
		if m.State == "alive" && m.Synced {
			good++
		}
	}
	if good != len(n.run.members()) {
		return fmt.Errorf("%s has the members %+v", n.name, list.Members)
	}
	return nil
}

// follows reports whether the node reads a feed for the others.
func (n *node) follows() bool {
	var status registry.NodeStatus
	n.run.must(n.manage(http.MethodGet, "/v1/status", nil, &status))
	return len(status.Feeds) > 0 && status.Feeds[0].State == "following"
}
