//go:build linux

package promises_test

import (
	"net/http"
	"slices"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// A fault is something that happens to a case. play ends the fault too, and the
// leeways that it has not ended last until all is well again.
type fault struct {
	name  string
	fits  func(d *driver, s *shape) bool // nil: always
	moves bool                           // it moves watches and feeds between the nodes of a cluster
	play  func(r *run)
}

var faults = []*fault{
	{name: "dead", play: (*run).dead},
	{name: "hung", fits: func(d *driver, _ *shape) bool { return !d.local }, play: (*run).hung},
	{name: "refused", fits: func(d *driver, s *shape) bool { return d.login && !(d.loginLists && s.leaves) }, play: (*run).refused},
	{name: "idle", play: (*run).idle},
	{name: "mute", fits: func(d *driver, _ *shape) bool { return d.declines }, play: (*run).mute},
	{name: "empty", play: (*run).empty},
	{name: "restored", play: (*run).restored},
	{name: "bad", fits: func(d *driver, _ *shape) bool { return !d.kind.Closed() }, play: (*run).bad},
	{name: "lost", fits: func(d *driver, s *shape) bool { return !d.local && s.cluster }, moves: true, play: (*run).lost},
	{name: "broker", fits: func(d *driver, _ *shape) bool { return d.feed != "" }, moves: true, play: (*run).noBroker},
	{name: "join", fits: inCluster, moves: true, play: (*run).join},
	{name: "kill", moves: true, play: (*run).kill},
	{name: "tcp", fits: inCluster, moves: true, play: (*run).noStreams},
	{name: "reload", fits: func(d *driver, _ *shape) bool { return d.kind != mirrored }, play: (*run).reload},
	{name: "soft", play: func(r *run) { r.invalidateAndRestart("soft") }},
	{name: "verify", play: func(r *run) { r.invalidateAndRestart("verify") }},
	{name: "hard", play: func(r *run) { r.invalidateAndRestart("hard") }},
	{name: "link", fits: withLeaves, play: (*run).cutLink},
	{name: "parent", fits: withNewLeaves, play: (*run).killParents},
	{name: "leaf", fits: withLeaves, play: (*run).killLeaf},
	{name: "revoked", fits: withLeaves, play: (*run).revoke},
	{name: "confirmed", fits: withNewLeaves, play: (*run).confirm},
	{name: "forgotten", fits: withNewLeaves, play: (*run).forgetLeases},
	{name: "unsynced", fits: withNewLeaves, play: (*run).leaveUnsynced},
	{name: "rebuilt", fits: withNewLeaves, play: (*run).rebuild},
	{name: "missed", fits: func(d *driver, s *shape) bool { return withNewLeaves(d, s) && d.kind == service }, play: (*run).missHard},
	{name: "unasked", fits: func(d *driver, s *shape) bool { return withNewLeaves(d, s) && d.kind == service && !d.unlisted }, play: (*run).serveUnasked},
	{name: "withdrawn", fits: func(d *driver, s *shape) bool { return d.content && s.equal && !s.mixed }, play: (*run).withdraw},
}

func inCluster(_ *driver, s *shape) bool { return s.cluster }

// lasting is how long a fault goes on at least: until an age that does not grow, or
// an answer that stays fresh, is beyond all doubt.
const lasting = shortTTL + 2*slack

// cut takes the registry from all nodes. Its content goes on changing, so that the
// history shows how old their answers are.
func (r *run) cut(how string, state relay.State) {
	r.allow("", forever)
	r.note("the registry is %s", how)
	r.connect(state)
}

func (r *run) repair() {
	r.connect(relay.Open)
	r.note("the registry is back")
}

func (r *run) dead() {
	testify := r.witness()
	r.cut("dead", relay.Dead)
	r.endure(false)
	testify()
	r.repair()
}

// hung has no witness, each of whose questions would wait for the registry.
func (r *run) hung() {
	r.cut("hung", relay.Hung)
	r.endure(true)
	r.repair()
}

func (r *run) endure(insist bool) {
	r.change(listName)
	r.change(names...)
	r.rest(lasting)
	r.serve(names, r.judged(nil)...)
	r.complain(insist, r.judged(nil)...)
	if r.driver.kind == mirrored {
		r.askPrivate() // it is no copy for an outage either
	}
}

func (r *run) refused() {
	r.server.refuse(true)
	r.cut("refusing the credentials", relay.Dead) // servers let open connections go on
	r.connect(relay.Open)
	r.endure(false)
	r.server.refuse(false)
	r.note("the registry accepts the credentials")
}

func (r *run) idle() {
	r.rest(3 * shortTTL)
	r.agree(r.judged(nil)...)
}

// mute lasts until a watch that has never said anything would count as failed. That
// is after two polls, each of which may take a minute.
func (r *run) mute() { r.rest(2*(poll+time.Minute) + slack) }

// wipe restarts the registry without its data, while the nodes cannot reach it.
func (r *run) wipe() {
	r.cut("dead, and loses its data", relay.Dead)
	began := now()
	r.server.reset()
	for k := range r.latest {
		r.wrote(k, 0, span{began, now()})
	}
}

func (r *run) empty() {
	r.wipe()
	r.repair()
	r.rest(lasting)
	r.fill()
}

// restored brings the registry back with older versions and lower revisions.
func (r *run) restored() {
	backup := map[string]int{}
	for _, name := range names {
		backup[name] = r.latest[key{r.colours()[0], name}]
	}
	r.settle(r.judged(nil)...)
	r.wipe()
	r.putSteady()
	r.change(listName)
	for _, name := range names {
		r.put(name, backup[name])
	}
	r.repair()
	r.agree(r.judged(nil)...)
}

const spoiled = "no address"

// bad spoils a name for which clients ask together with the others, and one of which
// they must not hear.
func (r *run) bad() {
	if r.driver.fragile {
		r.allow("", fallback)
	}
	r.note("the records of %q and %q cannot be read", badName, hiddenName)
	for _, colour := range r.colours() {
		r.must(r.server.put(colour+badName, spoiled))
		r.must(r.server.put(colour+hiddenName, spoiled))
	}
	ask := func() {
		for _, n := range r.judged(nil) {
			answers, _ := readBatch(n, append([]string{badName}, names...)) // the bad one may fail
			n.heard("batch", answers...)
			n.holdHidden()
		}
	}
	for range 3 {
		ask()
		r.live(poll)
	}
	n := r.anyNode()
	r.serve(names, r.judged(nil)...)
	r.survey(n, false)
	r.settle(r.judged(nil)...)
	r.survey(n, true)
	r.look(r.judged(nil)...)
	r.put(badName, 1)
	r.put(hiddenName, 1)
	r.note("the records are mended")
	for range 3 {
		r.live(poll)
		ask()
	}
}

// worker returns the node that does most for the others, since its loss costs most.
// Of a node behind another, that is the parent.
func (r *run) worker() *node {
	nodes := r.judged(nil)
	if !r.shape.cluster || r.driver.local {
		return nodes[0]
	}
	if i := slices.IndexFunc(nodes, (*node).follows); i >= 0 {
		return nodes[i]
	}
	if len(r.relays) > 1 {
		return nodes[r.random.IntN(len(nodes))]
	}
	var pids []int
	for _, n := range nodes {
		pids = append(pids, n.process.Pid())
	}
	return nodes[r.relays[0][len(r.relays[0])-1].Busiest(pids)]
}

// handOver waits until the nodes do without another, and then holds them to the
// usual delays again.
func (r *run) handOver(nodes []*node) {
	end := r.allow("", handover)
	r.settle(nodes...)
	r.live(2 * time.Second)
	r.settle(nodes...)
	end()
}

// lost takes the registry and the broker from one node.
func (r *run) lost() {
	n := r.worker()
	informed := r.judged(nil)
	if !r.shape.equal || r.driver.ownCopy {
		r.allow(n.name, forever)
		informed = r.judged(n)
	}
	r.allow("", handover)
	r.note("%s loses the registry", n.name)
	r.connect(relay.Dead, n.process.Pid())
	r.handOver(informed)
	r.serve(names, n)
	r.complain(true, n)
	r.repair()
}

// noBroker leaves the registry alone, so nodes can fall back on asking it.
func (r *run) noBroker() {
	r.allow("", handover+fallback)
	r.note("the broker is dead")
	r.server.broker.Set(relay.Dead)
	r.settle(r.judged(nil)...)
	r.complain(false, slices.DeleteFunc(r.judged(nil), (*node).isLeaf)...) // a leaf has no feed
	r.repair()
}

// join has no leeway, because work is handed over without a gap. The new node has
// no clients at first, whose questions could make it begin its work.
func (r *run) join() {
	n := r.add()
	r.await(recovers, "the cluster is in step", n.inStep)
	r.live(2 * time.Second)
	r.settle(r.judged(n)...)
	n.read()
}

func (r *run) kill() {
	n := r.worker()
	r.allow(n.name, forever)
	if r.shape.cluster {
		r.allow("", handover)
		n.kill()
		r.handOver(r.judged(n))
	} else {
		r.allow("", forever)
		n.kill()
		r.live(lasting)
		r.serve(names, r.judged(n)...)
	}
	n.start()
}

// noStreams takes from one node the streams to and from the others. Its gossip over
// UDP goes on.
func (r *run) noStreams() {
	n := r.worker()
	r.allow("", handover)
	r.cutStreams(n)
	r.handOver(r.judged(n))
	r.serve(names, n)
	r.complain(false, n)
	r.connectMembers(relay.Open)
	r.note("%s has its streams again", n.name)
}

func (r *run) cutStreams(n *node) {
	r.note("%s loses its streams", n.name)
	for _, other := range r.members() {
		if other == n {
			other.front.Set(relay.Hung)
		} else {
			other.front.Set(relay.Hung, n.process.Pid())
		}
	}
}

// connectMembers sets the state of all streams between members.
func (r *run) connectMembers(state relay.State) {
	for _, n := range r.members() {
		n.front.Set(state)
	}
}

// invalidate sends an invalidation to the cluster, or to a parent and then to its
// child, and reads at once.
func (r *run) invalidate(mode string, selectors object, covered []string) {
	if r.shape.leaves {
		r.invalidateFleet(r.anyNode(), mode, selectors, covered)
		return
	}
	targets := r.judged(nil)
	if r.shape.cluster {
		targets = targets[r.random.IntN(len(targets)):][:1]
	}
	began := now()
	for _, n := range targets {
		var c client.Confirmation
		r.must(n.manage(http.MethodPost, "/v1/invalidate", with(selectors, object{"mode": mode, "wait": "all"}), &c))
		r.record(func() {
			r.invalidations = append(r.invalidations, invalidation{span{began, now()}, mode == "hard", covered, c.Confirmed})
		})
		r.note("%v confirm the %s invalidation of %s", c.Confirmed, mode, text(selectors))
	}
	r.glance(covered)
}

// glance reads a name from each node in each protocol, whatever comes of it.
func (r *run) glance(wanted []string) {
	for _, n := range r.judged(nil) {
		for _, p := range n.protocols() {
			answers, _ := p.read(n, r.sample(p, n, wanted))
			n.heard(p.name, answers...)
		}
	}
}

// invalidateAndRestart invalidates some names in an outage, which must stay so when
// all nodes reload and crash. Then it invalidates everything while the registry works.
func (r *run) invalidateAndRestart(mode string) {
	covered, spared := names[:4], names[4:]
	selectors := object{"services": client.Names(covered[1:]...), "prefixes": covered[:1]}
	if r.driver.kind == keys { // one entry has all keys of a prefix
		var entries []string
		for _, n := range r.nodes {
			entries = append(entries, n.entry(covered[0]))
		}
		covered, spared, selectors = names, nil, object{"services": client.Names(entries...)}
	}
	if r.driver.kind == mirrored { // a name is followed by its variant
		selectors = object{"prefixes": covered}
	}
	r.invalidate("verify", object{"all": true}, names) // the registry repeats its answers, which are then fresh for a second only
	r.agree(r.judged(nil)...)
	r.cut("dead", relay.Dead)
	r.change(names...)
	r.rest(slack + pace)
	r.invalidate(mode, selectors, covered)
	r.rereadCutOff(r.nodes...)
	r.rest(poll + pace) // the nodes ask again meanwhile
	r.compare(restart, r.nodes, func() {
		for _, n := range r.nodes {
			n.kill()
		}
		for _, n := range r.nodes {
			n.start()
		}
	})
	r.rest(shortTTL)
	r.glance(covered)
	if mode != "hard" {
		spared = names
	}
	if spared != nil {
		r.serve(spared, r.judged(nil)...)
	}
	r.repair()
	r.recover()
	r.rest(slack + pace)
	r.change(names...)
	r.invalidate(mode, object{"all": true}, names)
}
