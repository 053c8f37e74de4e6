//go:build linux

package promises_test

import (
	"context"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// A run is a case while it runs. Only the test's own goroutine writes to the
// registry, starts nodes and waits.
type run struct {
	scenario
	*history
	t      *testing.T
	lab    *lab
	ctx    context.Context
	random *rand.Rand
	client *http.Client

	starved *bool // is set if the case ends because the machine had no time or no port for it

	server  *server
	relays  map[int][]*relay.Relay // of each way
	cluster *testkit.Cluster       // nil before the first node
	nodes   []*node
	readers sync.WaitGroup
	closers []func()

	version int // the last one written, of any name
	steps   int
	latest  map[key]int
	checked int // how many answers endIfViolated has judged

	privateURLs int               // how many a mirror was asked for
	private     map[string]string // the node that gave each private response; the history's lock protects it
}

func (l *lab) newRun(ctx context.Context, t *testing.T, s scenario, starved *bool) *run {
	name := fnv.New64a()
	name.Write([]byte(s.String()))
	return &run{scenario: s, history: newHistory(), t: t, lab: l, starved: starved, ctx: ctx, random: rand.New(rand.NewPCG(l.seed, name.Sum64())),
		client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 8}}, relays: map[int][]*relay.Relay{}, latest: map[key]int{}, private: map[string]string{}}
}

// play runs a case, and judges it also if it cannot be finished.
// It calls next once other cases may begin: beside all of them, a compiler gets too
// little of the processors to end within the node's limit.
func (l *lab) play(t *testing.T, s scenario, starved *bool, next func()) {
	if !s.driver.compiles && !s.driver.alone {
		next()
	}
	ctx, stop := context.WithCancel(t.Context())
	r := l.newRun(ctx, t, s, starved)
	defer r.finish(stop)
	if s.driver == budget.driver {
		r.spend()
		return
	}
	if s.driver.twin != nil {
		r.playTwin(next)
		return
	}
	r.server = s.driver.open(r)
	r.fill()
	for range s.shape.nodes {
		r.add().read()
	}
	next()
	r.recover()
	if s.shape == small {
		r.evicts()
	}
	for _, f := range s.faults {
		r.note("the fault %s begins", f.name)
		f.play(r)
		r.recover()
		l.count(func(c *counts) { c.faults++ })
	}
	r.rereadForFree() // it comes last, because a reload could mend what a fault has left broken
}

func (r *run) finish(stop func()) {
	_ = retry.Sleep(r.ctx, pace) // a stall is noted only when it has ended
	stop()
	r.readers.Wait()
	for _, end := range r.closers {
		end()
	}
	r.client.CloseIdleConnections()
	for _, n := range r.nodes {
		r.inspect("the log of "+n.name, []byte(n.process.Output()), false)
	}
	r.lab.report(r, r.judge(r.answers, r.lab.machine.since(r.began)))
}

func (r *run) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *run) note(format string, args ...any) {
	r.record(func() { r.notes = append(r.notes, note{now(), fmt.Sprintf(format, args...)}) })
}

func (r *run) violate(d demand, format string, args ...any) {
	r.record(func() {
		r.violations = append(r.violations, violation{demand: d, at: now(), text: fmt.Sprintf(format, args...)})
	})
}

// address returns one of the loopback that is the case's own until it ends.
func (r *run) address() string { return "127.0.0.1:" + r.lab.port(r.t) }

// way returns a way to the registry, and starts its relays at the first call.
func (r *run) way(i int) way {
	if r.relays[i] == nil {
		for _, address := range r.server.addresses {
			r.relays[i] = append(r.relays[i], relay.Start(r.t, r.address(), address))
		}
	}
	w := way{secret: secretOf(i)}
	for _, front := range r.relays[i] {
		w.addresses = append(w.addresses, front.Address)
	}
	return w
}

// connect sets the state of all ways to the registry and the broker, for these
// processes or for all.
func (r *run) connect(state relay.State, pids ...int) {
	for _, way := range r.relays {
		for _, front := range way {
			front.Set(state, pids...)
		}
	}
	if r.server.broker != nil {
		r.server.broker.Set(state, pids...)
	}
	if r.server.hide != nil {
		r.server.hide(state != relay.Open)
	}
}

// wrote notes that a key has got a version.
func (r *run) wrote(k key, version int, during span) {
	r.latest[k] = version
	r.record(func() { r.writes[k] = append(r.writes[k], write{during, version}) })
}

// put gives a name a version under each colour. The version of the list is a marker,
// a name that has the version in it.
func (r *run) put(name string, version int) {
	for _, colour := range r.colours() {
		k := key{colour, name}
		target := k.String()
		if name == listName {
			target = fmt.Sprint(colour, "m", version)
		}
		r.wrote(k, version, r.timed(func() { r.must(r.server.put(target, stamp{k, version}.address())) }))
	}
}

// change gives names a new version.
func (r *run) change(names ...string) {
	for _, name := range names {
		if name != listName || !r.driver.fixedNames {
			r.version++
			r.put(name, r.version)
		}
	}
}

// fill writes all names into an empty registry.
func (r *run) fill() {
	for _, colour := range r.colours() {
		r.wrote(key{colour, fixedList}, 0, span{r.began, r.began})
	}
	r.putSteady()
	r.change(listName)
	r.change(names...)
}

// putSteady writes the names whose version never changes.
func (r *run) putSteady() {
	for _, name := range r.steady() {
		r.put(name, 1)
	}
}

func (r *run) steady() []string {
	all := append([]string{hiddenName, badName}, r.odd()...)
	if r.has("unasked") {
		all = append(all, unaskedNames...)
	}
	return all
}

// odd returns the odd names, if an outage will ask for them.
func (r *run) odd() []string {
	if !r.has("dead") || r.driver.plainNames {
		return nil
	}
	return oddNames
}

// live goes on changing one name after another for some time.
func (r *run) live(d time.Duration) {
	for end := now() + d; now() < end; r.steps++ {
		r.change(names[r.steps%len(names)])
		r.rest(pace)
	}
}

// rest lets time pass without a write.
func (r *run) rest(d time.Duration) {
	r.must(retry.Sleep(r.ctx, d))
	r.endIfViolated()
}

// endIfViolated ends the case at its first violation. The test's own goroutine calls it,
// so no write is under way. A stall is noted only when it has ended, so the newest answers
// wait, and finish has the last word: if a stall explains the answer after all, the case
// begins anew.
func (r *run) endIfViolated() {
	machineStalls := r.lab.machine.since(r.began)
	var found []violation
	r.record(func() {
		from := r.checked
		for r.checked < len(r.answers) && r.answers[r.checked].to < now()-slack {
			r.checked++
		}
		found = r.judge(r.answers[from:r.checked], machineStalls)
	})
	if len(found) > 0 {
		*r.starved = true
		r.t.Skip("the case ends early: ", r.line(found[0]))
	}
}

// allow gives one node, or with "" all, a leeway until the result is called.
func (r *run) allow(node string, extra time.Duration) (end func()) {
	var i int
	r.record(func() { i, r.leeways = len(r.leeways), append(r.leeways, leeway{span{now(), forever}, node, extra}) })
	return func() { r.record(func() { r.leeways[i].to = now() }) }
}
