//go:build linux

package scorecard_test

import (
	"context"
	"flag"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

const defaultAgeing = 5 * time.Minute

var ageing = flag.Duration("age", defaultAgeing, "how long spare copies age before the idle minute; with less, that minute lacks their renewals")

const (
	namesInUse = 20
	firstLoad  = 1000 // names that a node loads at once
	changes    = 3    // of unused services
	stall      = 8 * time.Second
)

// processors has a slot for each row that is doing more than waiting. A node that lacks
// processor time sees timeouts, and those would change its counts.
var processors = make(chan struct{}, max(2, runtime.NumCPU()))

func withProcessor(do func()) {
	processors <- struct{}{}
	defer func() { <-processors }()
	do()
}

// A deployment is a registry with the nodes before it.
type deployment struct {
	registryType
	names    int
	members  int // 0: one node without a cluster
	warmRate int // 0: the default
	stalls   bool
	// idlesFirst puts the changes after the idle minute. Otherwise its renewals may find them, and write them to the disk.
	idlesFirst bool
}

// A trial is a deployment while it runs.
type trial struct {
	deployment
	source
	*resolver
	meter
	t        testing.TB
	services []service // the first are in use; of those, the first is removed, and the next two change
	links    []*relay.Relay
	nodes    []*process
	ports    []string // the data port of each node
}

func (d deployment) play(t testing.TB, p program) (s score) {
	r := &trial{deployment: d, resolver: newResolver(t, d.freshFor), t: t}
	defer p.judgeAnswers(t, &r.wrong)
	withProcessor(func() {
		r.startSource()
		r.startNodes(p)
		s.fill = r.lookUpAll(t.Context(), testkit.Patience, r.services[:namesInUse], r.ports...)
	})
	aged, stopClients := time.After(*ageing), r.startClients()
	defer stopClients()
	s.start = r.awaitLoad()
	change := func() {
		s.change = r.changeUnused()
		r.change(r.services[1])
	}
	if !d.idlesFirst {
		change()
	}
	if d.waitsForSweep() && !*quick {
		<-aged
	}
	if r.countIdle(&s); d.idlesFirst {
		change()
	}
	r.countOutage(&s)
	stopClients()

	// The lookups below put all names into use, which no client of this row does.
	s.usage = usage{r.most("status", "VmHWM") * kib, r.most("io", "write_bytes")}
	s.ofReads.said, s.ofNames.said = askForecast(r.nodes...)
	r.setLinks(relay.Dead)
	<-time.After(grace) // a crash may lose what a node has learned in its last moment
	withProcessor(func() {
		s.ofReads.got = r.lookUpAll(t.Context(), testkit.Patience, r.services[1:namesInUse], r.ports...)
		s.dead = r.lookUpEverything()
		s.ofNames.got = s.dead
		for _, n := range r.nodes {
			n.Kill()
		}
		r.launch()
		s.restarted = r.lookUpEverything()
	})
	s.wrong = r.wrong
	return s
}

// waitsForSweep reports whether the sweep has nothing to do until the first copies are due.
func (d deployment) waitsForSweep() bool { return d.swept && d.names <= firstLoad }

func (r *trial) startSource() {
	r.source = r.open(r.t, r.names)
	for s := range service(r.names - r.ownNames) {
		r.services = append(r.services, s)
	}
	r.put(firstVersion, r.services...)
}

func (r *trial) startNodes(p program) {
	var relays []string
	for _, address := range r.addresses {
		link := relay.Start(r.t, testkit.Address(r.t), address)
		link.Tap(r.tap)
		r.links, relays = append(r.links, link), append(relays, link.Address)
	}
	entry := r.entry(relays)
	entry["name"] = "r"
	if r.warmRate > 0 && p.name != withoutWarmRate {
		entry["warm_rate"] = r.warmRate
	}
	c := testkit.NewCluster(r.t, p.path)
	c.Standalone, c.Gossip = r.members == 0, object{"expect": r.members}
	for i := range max(1, r.members) {
		c.Add().Name = fmt.Sprint("edge-", i)
	}
	for _, member := range c.Nodes {
		n := configured(r.t, member, fmt.Sprintf("registries: [%s]\n", asJSON(entry)))
		r.nodes, r.ports = append(r.nodes, n), append(r.ports, n.address)
	}
	r.launch()
}

// launch starts all nodes before it waits for any, because members wait for each other.
func (r *trial) launch() {
	for _, n := range r.nodes {
		n.Start()
	}
	for _, n := range r.nodes {
		n.awaitReady()
	}
}

// startClients keeps the first names in use at each node.
func (r *trial) startClients() (stop func()) {
	ctx, cancel := context.WithCancel(r.t.Context())
	var clients sync.WaitGroup
	for _, node := range r.ports {
		clients.Go(func() {
			for pause := time.Duration(0); retry.Sleep(ctx, pause) == nil; pause = 10 * time.Second {
				r.lookUpAll(ctx, testkit.Patience, r.services[:namesInUse], node)
			}
		})
	}
	return func() {
		cancel()
		clients.Wait()
	}
}

// awaitLoad returns the cost until the calls have died down, or it is plain that they will not.
// It counts rounds and not time, so that a machine that stands still does not look quiet.
func (r *trial) awaitLoad() cost {
	const quietRounds = 8
	rounds := 60
	if r.warmRate > 0 {
		rounds += 2 * r.names / r.warmRate
	}
	var calls []int
	for i := range rounds {
		calls = append(calls, int(r.calls.Load()))
		if i >= quietRounds && calls[i]-calls[i-quietRounds] <= r.idleCalls/3 {
			break
		}
		<-time.After(time.Second)
	}
	return r.take()
}

func (r *trial) change(s service) {
	r.put(secondVersion, s)
	r.noteChange(s)
}

// changeUnused returns the median cost of some changes, since periodic calls may coincide with one.
func (r *trial) changeUnused() cost {
	var costs []cost
	for _, s := range r.services[namesInUse:][:changes] {
		r.change(s)
		<-time.After(shortened(4 * time.Second))
		costs = append(costs, r.take())
	}
	slices.SortFunc(costs, func(a, b cost) int { return a.bytes - b.bytes })
	return costs[changes/2]
}

// shortened halves a time for CI. The budgets stay, which leaves room for a busy machine.
func shortened(d time.Duration) time.Duration {
	if *quick {
		return d / 2
	}
	return d
}

func (r *trial) costOf(d time.Duration) cost {
	r.take()
	<-time.After(shortened(d))
	return r.take()
}

// idleWindow spans two renewals of the names in use. Those come together, so a minute would
// have two or three of them by chance.
const idleWindow = 54 * time.Second

func perMinute(count int) int { return int(float64(count) / idleWindow.Minutes()) }

func (r *trial) costPerMinute() cost {
	c := r.costOf(idleWindow)
	return cost{perMinute(c.calls), perMinute(c.bytes)}
}

func (r *trial) countIdle(s *score) {
	written := r.most("io", "write_bytes")
	s.idle = r.costPerMinute()
	s.idleUsage = usage{r.most("status", "VmRSS") * kib, perMinute(r.most("io", "write_bytes") - written)}
	s.figures = map[*figure]int{idleAnonymous: r.most("status", "RssAnon") * kib / mib}
	if r.stalls {
		for _, link := range r.links {
			link.Stall(stall)
		}
		s.stalled = r.costPerMinute()
	}
}

// countOutage lets the registry remove a service, hang, change another service, and return.
func (r *trial) countOutage(s *score) {
	ctx, leaving, changing := r.t.Context(), r.services[0], r.services[2]
	r.allowRemoval(leaving)
	r.remove(leaving)
	r.noteChange(leaving)
	<-time.After(grace)
	r.lookUp(ctx, r.ports[0], leaving)

	r.setLinks(relay.Hung)
	over := time.After(shortened(15 * time.Second))
	r.change(changing)
	s.slow = r.lookUpAll(ctx, 15*time.Second, r.services[1:][:maxLookups], r.ports...)
	<-over
	r.setLinks(relay.Open)
	s.recovery = r.costOf(30 * time.Second)
	s.recovered = r.lookUpAll(ctx, testkit.Patience, r.services[1:namesInUse], r.ports...)
}

func (r *trial) lookUpEverything() tally {
	defer r.lookUp(r.t.Context(), r.ports[0], r.services[0]) // it must not return
	return r.lookUpAll(r.t.Context(), testkit.Patience, r.services[1:], r.ports...)
}

func (r *trial) setLinks(state relay.State) {
	for _, link := range r.links {
		link.Set(state)
	}
}

// most returns the highest count of any node.
func (r *trial) most(file, field string) (n int) {
	for _, node := range r.nodes {
		n = max(n, node.Counter(file, field))
	}
	return n
}
