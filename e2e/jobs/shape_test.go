//go:build linux

package jobs_test

import (
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/releases"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// A shape is a way to run the cache.
type shape struct {
	name string
	play func(*trial)
}

// These are the releases whose disks a job reads. 0.4 had fewer recipes, shared no port, and stored less.
var (
	formerReleases = []string{testkit.Release09, testkit.Release08, testkit.Release07, testkit.Release06, testkit.Release05, testkit.Release04}
	since05        = []string{testkit.Release09, testkit.Release08, testkit.Release07, testkit.Release06, testkit.Release05}
	since06        = []string{testkit.Release09, testkit.Release08, testkit.Release07, testkit.Release06}
)

func shapes(j job, p program) []shape {
	all := []shape{
		{"node", func(r *trial) { r.play(newSite(r, p, 1).start()) }},
		{"member", func(r *trial) { r.play(newSite(r, p, j.members()).start()) }},
		{"leaf", func(r *trial) { r.play(newSite(r, p, 1).withLeaf().start()) }},
	}
	all = slices.DeleteFunc(all, func(s shape) bool { return j.onlyShape != "" && s.name != j.onlyShape })
	if j.edits != nil && p.commands != "" {
		all = append(all, shape{"edits", func(r *trial) { j.edits(r, p) }})
	}
	for _, commit := range j.stored {
		if withDisks() && p.commands != "" {
			all = append(all, shape{diskShapeName(commit), func(r *trial) { r.upgrade(commit, p) }})
		}
	}
	return all
}

func diskShapeName(commit string) string { return "disk-" + releases.Number(commit) }

// members returns the size of the cluster. A member keeps the copies that it gets from the others. So
// an upstream with a quota has a new member for each outage, and the rest one before and one after the crash.
func (j job) members() int {
	if j.quota {
		return 1 + len(outages)
	}
	return 3
}

// upgrade lets a release fill a disk as its own manual says. This program then serves from that disk:
// first with the same settings, and a week later by today's command.
func (r *trial) upgrade(commit string, p program) {
	path, err := testkit.BuildRelease(commit)
	must(r.t, err)
	former := releasedProgram(r.t, path, commit)
	former.plain, r.origin.lenient = true, true
	// The recipe for git chose the dumb protocol, which has no shallow clones, and whose copies do not fit the smart one.
	dumb := r.job.profile == "git" && former.recipes != ""
	if dumb {
		r.job.clients = r.job.clients[:1]
	}
	s := newSite(r, former, 1).start()
	r.origin.publish()
	r.origin.publish()
	r.score.fill, r.score.upgraded = r.read(s, working, r.job.clients), true
	s.nodes[0].AwaitMetric("edgecache_cache_disk_pending", 0)
	expire() // the store syncs its last writes in the background

	r.origin.enter(refused)
	s.program.path = p.path
	s.restart(0)
	r.outage(s, refused)
	if !dumb {
		if r.job.holder != eachClient || former.recipes == "" { // `credentials: private` has other cache keys than `separate`
			s.program = p
		}
		r.restart(s)
		r.outage(s, killed)
	}
	r.score.memory = s.memory()
}

// A site is the nodes of one shape.
type site struct {
	trial   *trial
	program program
	cluster *testkit.Cluster
	nodes   []*node      // the members, of which the first fills the cache
	leaf    *node        // nil: clients read at the members
	link    *relay.Relay // from the leaf to its parent
	tap     *recorder    // before the node that clients fill
	nowhere string       // an address at which nobody listens
}

type node struct {
	*testkit.Node
	mirror string // its address
}

// leafToken differs from the clients' token, so that a guarded mirror cannot live on it.
const leafToken = "a-token-of-the-leaf-that-is-long-enough"

func newSite(r *trial, p program, members int) *site {
	s := &site{trial: r, program: p, cluster: testkit.NewCluster(r.t, p.path), nowhere: testkit.Address(r.t)}
	s.cluster.Seeds, s.cluster.Standalone, s.cluster.Parent = 1, members == 1, testkit.Section{"token_file": "leaf.token"}
	for range members {
		s.nodes = append(s.nodes, s.newNode())
	}
	return s
}

func (s *site) newNode() *node {
	n := &node{s.cluster.Add(), testkit.Address(s.trial.t)}
	_, secret, _ := strings.Cut(s.trial.job.login, " ")
	n.Env = append(n.Env, "INDEX_LOGIN="+secret)
	n.WriteFile("api.token", secret)
	n.WriteFile("ci.token", clientToken)
	n.WriteFile("leaf.token", leafToken)
	return n
}

func (s *site) withLeaf() *site {
	s.leaf, s.cluster.Standalone = s.newNode(), false
	s.link = relay.Uplink(s.trial.t, testkit.Address(s.trial.t), s.leaf.Node, s.nodes[0].Node)
	return s
}

func (s *site) all() []*node {
	if s.leaf == nil {
		return s.nodes
	}
	return append(slices.Clone(s.nodes), s.leaf)
}

// reader returns the node that clients ask in a stage. After the origin's return they stay at the last one.
func (s *site) reader(at stage) *node {
	switch {
	case s.leaf != nil:
		return s.leaf
	case len(s.nodes) == 1 || at == working:
		return s.nodes[0]
	case at == killed || at == returned:
		return s.nodes[len(s.nodes)-1]
	case s.trial.job.quota:
		return s.nodes[1+slices.Index(outages, at)]
	}
	return s.nodes[1]
}

func (s *site) address(at stage) string {
	address := s.reader(at).mirror
	if at == working && !s.trial.job.partial {
		address = s.tap.address
		s.tap.forget() // a round begins
	}
	switch s.trial.job.route {
	case byHost:
		_, port, _ := net.SplitHostPort(address) // it comes from testkit.Address
		return "localhost:" + port
	case byPrefix:
		return address + "/_mirrors/origin"
	}
	return address
}

// enter cuts the leaf off whenever the origin cannot be reached. The origin's refusals reach it through its parent.
func (s *site) enter(at stage) {
	if s.leaf == nil {
		return
	}
	if s.link.Set(at.link()); at == working {
		s.leaf.AwaitMetric("edgecache_parent_missing", 0)
		s.leaf.AwaitMetric("edgecache_gossip_synced", 1)
	}
}

func (s *site) start() *site {
	s.tap = startRecorder(s.trial.t, s.reader(working).mirror)
	if s.trial.job.purges() {
		testkit.WriteFile(s.trial.t, filepath.Join(s.trial.origin.dir, "purge-at"), s.nodes[0].mirror)
	}
	s.restart(0)
	s.enter(working)
	return s
}

func (s *site) restart(ahead time.Duration) {
	for _, n := range s.all() {
		n.Kill()
	}
	withProcessor(working, func() {
		for _, n := range s.all() {
			s.configure(n)
			n.SetClock(jump(ahead))
			n.Program = s.program.path
			n.Start()
			checkClock(s.trial.t, n.AwaitOK("http://"+n.Admin+"/healthz"), jump(ahead))
		}
	})
	for _, n := range s.all() {
		n.AwaitOK("http://" + n.Admin + "/readyz")
		if len(s.nodes) > 1 {
			n.AwaitMetric(`edgecache_gossip_members{state="alive"}`, float64(len(s.nodes)))
			n.AwaitMetric("edgecache_gossip_synced", 1)
		}
	}
}

// configure adds to the manual's command only what a test needs: ports, a disk that may be full, and the cluster.
func (s *site) configure(n *node) {
	j := s.trial.job
	config := fmt.Sprintf("log: {access: %t}\nstore: {min_free: 0%%}\n", !j.partial)
	var tokens []string
	allow := func(name, token, scopes string) {
		tokens = append(tokens, fmt.Sprintf("{name: %s, sha256: %q, scopes: [%s]}", name, digest(token), scopes))
	}
	var mirror setup
	if n == s.leaf {
		mirror.guarded = j.holder == theNode
		config += fmt.Sprintf("mirrors:\n- name: origin\n  listen: %s\n", n.mirror)
		if j.direct {
			config += fmt.Sprintf("  address: %q\n", s.trial.origin.url)
		}
		if j.route != byPort {
			config += fmt.Sprintf("- {name: other, listen: %q}\n", n.mirror)
		}
	} else {
		if mirror = s.program.setup(s.trial, n.mirror, s.nowhere); mirror.registries != "" {
			config += "registries:\n" + mirror.registries
		}
		if s.leaf != nil {
			allow("leaf", leafToken, j.leafScopes())
		}
	}
	if j.handler != "" {
		script := testkit.InRepository(s.trial.t, filepath.Join("wasm-examples/recipes", j.handler, j.handler+".js"))
		config += fmt.Sprintf("filters: [{name: %s, plugin: %q}]\n", j.handler, script)
		if s.leaf != nil && n != s.leaf {
			config += "leaves: {tokens: [leaf]}\n" // a leaf can read what the handler hides
		}
	}
	if mirror.guarded {
		allow("ci", clientToken, "read")
	}
	proxies := ""
	if j.application != nil || j.balancer != noBalancer {
		proxies = fmt.Sprintf(", trusted_proxies: [%s/32]", trustedProxy)
	}
	n.Configure(config + fmt.Sprintf("http: {listen: %q, drain: 0s, tokens: [%s]%s}\n", n.Data, strings.Join(tokens, ", "), proxies))
	n.Args = slices.Concat([]string{"serve"}, mirror.flags, []string{"--config", testkit.NodeConfig})
}

// forecast first repeats the last round, if all rounds are alike. Other jobs have enough reads of their own.
func (s *site) forecast() (float64, bool) {
	s.tap.replay(80, s.trial.job.application != nil)
	ratio, err := s.reader(working).Metric(`edgecache_registry_coverage_ratio{registry="origin"}`)
	return 100 * ratio, err == nil
}

func (s *site) memory() (peak int) {
	for _, n := range s.all() {
		peak = max(peak, n.Counter("status", "VmHWM"))
	}
	return peak
}
