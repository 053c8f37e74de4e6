//go:build linux

package promises_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

var (
	twinRounds   = flag.Int("twin.rounds", 1, "how often a twin run meets each of its faults")
	twinDefaults = flag.Bool("twin.defaults", false, "shorten no timer of the section cache in any twin run")
)

// twins send the same operations and faults to a source directly, and through nodes.
// Each has a case for each of twinShapes, such as twin/redis/one.
var twins = []*driver{
	{name: "twin/http", kind: mirrored, twin: playHTTPTwin},
	{name: "twin/nacos", twin: playNacosTwin, only: "cluster", costly: true, alone: true, installs: []string{"nacos", "nacos-client", "nacos-sdks", "dubbo"}},
	{name: "twin/nacos-light", twin: playNacosTwin, only: "one", alone: true, installs: []string{"nacos", "nacos-client", "nacos-sdks node"}},
	{name: "twin/redis", twin: playRedisTwin, installs: []string{"redis", "redis newest"}},
	{name: "twin/consul", twin: playConsulTwin, installs: []string{"consul"}},

	{name: "twin/http-transitions", kind: mirrored, twin: playHTTPTransitions, defaultTimers: true, only: "one"},
	{name: "twin/http-transitions", kind: mirrored, twin: playHTTPTransitions, defaultTimers: true, only: "cluster", costly: true},
	{name: "twin/http-addresses", kind: mirrored, twin: playHTTPAddresses, defaultTimers: true, only: "one", costly: true},
	{name: "twin/consul-transitions", twin: playConsulTransitions, defaultTimers: true, only: "one", installs: []string{"consul"}},
	{name: "twin/consul-transitions", twin: playConsulTransitions, defaultTimers: true, only: "cluster", costly: true, installs: []string{"consul"}},
	{name: "twin/consul-addresses", twin: playConsulAddresses, defaultTimers: true, only: "one", costly: true, installs: []string{"consul"}},
	{name: "twin/redis-shards", twin: playRedisClusterTwin, defaultTimers: true, costly: true, installs: []string{"redis", "redis newest"}},

	// These have the nodes of a twin run, and compare with what the test knows of each user.
	{name: "guard/sound", kind: mirrored, twin: playGuards, compiles: true},
	{name: "guard/planted", kind: mirrored, twin: playPlantedGuards, compiles: true, only: "one"},
	{name: "guard/doors", kind: mirrored, twin: playDoors, compiles: true},
	{name: "guard/doors-planted", kind: mirrored, twin: playPlantedDoors, compiles: true, only: "one"},
	{name: "site/private", kind: mirrored, twin: playSite},
	{name: "streams/http2", kind: mirrored, twin: playStreams, only: "one"},
	{name: "streams/relay", kind: mirrored, twin: playRelay, only: "one"},
	{name: "freeze/restarts", twin: playFreezeRestarts, only: "cluster"},
	{name: "freeze/full-disks", twin: playFreezeDisks},
}

var twinShapes = []*shape{
	{name: "one", nodes: 1},
	{name: "cluster", nodes: siteIndex + 1, cluster: true, leaves: true, vary: fleet.vary}, // three members and a leaf
}

func twinCases() (cases []scenario) {
	for _, d := range twins {
		for _, s := range twinShapes {
			if d.only == "" || d.only == s.name {
				cases = append(cases, scenario{driver: d, shape: s})
			}
		}
	}
	return append(cases, replication)
}

// A twinRun is the case of a twin while it runs. Any goroutine may compare.
type twinRun struct {
	*run
	next    func() // lets other cases begin beside one that begins alone
	stopped *node  // the member that is down; nil: none

	mu       sync.Mutex     // protects the fields below
	tally    map[string]int // of the comparisons, by the name of their allowed difference
	breaches []violation
	spoiled  bool // a stall has left open whether a write was made
}

// playTwin reports the breaches only at the end, because the first would end the case
// and hide the others.
func (r *run) playTwin(next func()) {
	tr := &twinRun{run: r, next: next, tally: map[string]int{}}
	r.client = newTwinClient()
	defer tr.conclude()
	r.driver.twin(tr)
}

func (r *twinRun) conclude() {
	var counted []string
	for _, name := range slices.Sorted(maps.Keys(r.tally)) {
		counted = append(counted, fmt.Sprint(name, " ", r.tally[name]))
	}
	r.t.Log("answers: ", strings.Join(counted, ", "))
	r.record(func() { r.violations = append(r.violations, r.breaches...) })
}

// startNodes starts the nodes of the shape. sections returns a node's part of the
// configuration that is about the source. All else has its default. With short timers, a node
// needs only a second to try a failed source again, or to believe an empty answer. Clients
// send the node's token, if it has one.
func (r *twinRun) startNodes(sections func(n *node) object) {
	for range r.shape.nodes {
		n := r.newNode()
		config := object{"store": object{"min_free": "0%"}}
		if n.token = ""; r.shape.cluster { // leaves need a token, and with it the port demands one of everybody
			n.token = readerToken
			config["http"] = object{"tokens": []object{twinToken("client", readerToken, "read", "write"), twinToken("site", siteToken, "read", "invalidate")}}
		}
		if n.isLeaf() {
			n.process.WriteFile("token", siteToken)
		} else if r.shortTimers() {
			config["cache"] = object{"recheck": object{"min": "250ms", "max": r.longestRecheck().String()}, "empty": object{"grace": "1s"}}
		}
		if r.shape.cluster && !n.isLeaf() {
			config["leaves"] = object{"tokens": []string{"site"}}
		}
		n.process.Save(with(config, sections(n)))
		n.start()
	}
	r.awaitCluster()
}

const defaultRecheckMin, defaultRecheckMax = time.Second, 30 * time.Second

func (r *twinRun) shortTimers() bool { return !r.driver.defaultTimers && !*twinDefaults }

func (r *twinRun) longestRecheck() time.Duration {
	if r.shortTimers() {
		return time.Second
	}
	return defaultRecheckMax
}

// lag is how long a slow Consul or Redis takes for each answer. A call on a new connection
// takes several, which must fit into a registry's default timeout.
const lag = 250 * time.Millisecond

func twinToken(name, secret string, scopes ...string) object {
	return object{"name": name, "sha256": token(name, secret)["sha256"], "scopes": scopes}
}

func (r *twinRun) awaitCluster() {
	if r.shape.cluster {
		for _, n := range r.nodes {
			r.await(recovers, "the cluster is in step", n.inStep)
		}
	}
}

// running returns the nodes that clients can ask.
func (r *twinRun) running() []*node { return r.judged(r.stopped) }

// members returns the running nodes that are no leaves.
func (r *twinRun) members() []*node { return slices.DeleteFunc(r.running(), (*node).isLeaf) }

// rounds returns the faults in the order in which the run meets them.
func rounds[F any](r *twinRun, faults []F) (all []F) {
	for range *twinRounds {
		for _, i := range r.random.Perm(len(faults)) {
			all = append(all, faults[i])
		}
	}
	return all
}

// withoutAMember kills a member, calls meanwhile, and starts the member again. write makes
// one write through a node. The cluster may wait for the missing member once, and so
// the quickest of some writes must be far quicker than that wait.
func (r *twinRun) withoutAMember(write func(n *node), meanwhile func()) {
	if !r.shape.cluster {
		return
	}
	const writes, fencing = 5, 4 * time.Second
	r.stopped = pick(r.random, r.members()...)
	r.stopped.kill()
	n, quickest := pick(r.random, r.members()...), forever
	for range writes {
		began := now()
		write(n)
		quickest = min(quickest, now()-began-r.stalledSince(began))
	}
	if quickest > fencing*3/4 {
		r.breach(noWorse, fmt.Sprintf("while %s is down, the quickest of %d writes through %s takes %v", r.stopped.name, writes, n.name, quickest))
	}
	for _, leaf := range r.leaves() {
		r.await(recovers, "the leaf has a parent", leaf.inStep)
	}
	meanwhile()
	r.client.CloseIdleConnections()
	r.stopped.start()
	r.stopped = nil
	r.awaitCluster()
}

// stalledSince returns the time that a node may have lost because the machine was busy.
func (r *twinRun) stalledSince(t time.Duration) time.Duration {
	return stallWeight * within(r.lab.machine.since(t), span{t, now()})
}

// compare holds an operation to the promise. ask sends it both ways, and is called again
// while the difference is one that must pass. compare reports whether the run can go on
// with what the operation was about.
func (r *twinRun) compare(ask func() twinPair) bool {
	began := now()
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, pace) {
		asked := now()
		p := ask()
		allowed, broken := p.judge()
		if allowed != nil && !allowed.passes {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.tally[allowed.name]++
			return true
		}
		// To a node on a machine that stands still, the source and the members seem to fail.
		excused := (p.got.stale || p.got.failed()) && r.stalledSince(asked-handover) > slack
		if excused && p.once {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.spoiled = true
			return false
		}
		waits := allowed != nil || excused
		if !waits || asked-began-r.stalledSince(began)/stallWeight > r.patience() {
			r.breach(broken, p.String())
			return false
		}
		if retry.Sleep(r.ctx, pause) != nil {
			return false
		}
	}
}

// patience is short once the case has failed anyway.
func (r *twinRun) patience() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.breaches) > 0 {
		return min(*patience, handover)
	}
	return *patience
}

func (r *twinRun) breach(d demand, text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.spoiled {
		r.breaches = append(r.breaches, violation{demand: d, at: now(), text: fmt.Sprintf("seed %d: %s", r.lab.seed, text)})
	}
}

// step notes what comes next. Only the test's own goroutine calls it, while no other compares.
func (r *twinRun) step(format string, args ...any) {
	if r.spoiled {
		*r.starved = true
		r.t.Skip("the machine stood still during a write, so the case begins anew")
	}
	r.note(format, args...)
}

// together calls do for all items at once.
func together[T any](items []T, do func(T)) {
	var all sync.WaitGroup
	for _, item := range items {
		all.Go(func() { do(item) })
	}
	all.Wait()
}

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

// fork returns the random numbers of one goroutine, so that a seed repeats its operations
// however the goroutines are scheduled.
func (r *twinRun) fork() *rand.Rand {
	return rand.New(rand.NewPCG(r.random.Uint64(), r.random.Uint64()))
}

func word(random *rand.Rand) string {
	letters := make([]byte, 3+random.IntN(5))
	for i := range letters {
		letters[i] = byte('a' + random.IntN(26))
	}
	return string(letters)
}
