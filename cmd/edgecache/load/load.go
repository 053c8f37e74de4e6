// Package load sends requests to one server or several at a steady rate, and
// measures the answers.
//
// Each connection has a schedule of its own. The latency of an answer counts
// from when its request was due, not from when it was sent. So if the server
// stalls, the requests that had to wait for that show it too.
//
//   - request.go writes the requests, and names.go chooses the names.
//   - caller.go makes the requests of one connection, and answer.go reads the
//     answers. tally.go counts them.
//   - loop_linux.go drives many connections at once, and sockets.go is for TLS and
//     other systems.
//   - probes.go measures how long invalidations take to show on the nodes.
//   - result.go, compare.go, limit.go and the files of the plots say what came out.
package load

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// Options say what is sent, and how often.
type Options struct {
	URL           string   // of a lookup; Placeholder stands for the name
	Node          string   // base URL of the data port of a node, for batches and watches
	Nodes         []string // base URLs of data ports, which share Rate and Connections evenly; they replace URL and Node
	Admin         string   // base URL of the admin port, for invalidations
	Token         string   // for URL, Node and Admin; "": none
	TLS           *tls.Config
	Names         []string // the one that is wanted most comes first; not used if URL has no Placeholder
	Zipf          float64  // how much more often the first names are wanted; 0: all alike
	Seed          uint64
	Mix           Mix     // all lookups by default
	Rate          float64 // requests a second; 0: each connection sends the next request once it has an answer
	Invalidations float64 // a second, beside Rate
	Probes        float64 // further invalidations a second, which are followed to each node
	Connections   int
	Threads       int
	For           time.Duration
	Timeout       time.Duration // for one answer
	Every         time.Duration // between calls of Progress
	Progress      func(Period)  // may be nil
}

const (
	// MostConnections leaves some of a machine's ports to others.
	MostConnections = 50_000
	mostRate        = 10_000_000
	longestRun      = 30 * 24 * time.Hour
	mostZipf        = 10
	mostNodes       = 1000
	mostProbes      = 1000
	// nodeConnections is how many connections each node gets by default, at least.
	nodeConnections = 8
	// mostInvalidators is the greatest number of connections for invalidations.
	// One of them can send invalidatorRate a second, since each may wait for a
	// disk.
	mostInvalidators = 64
	invalidatorRate  = 25
)

// Check sets the defaults, and returns all mistakes. It does not need the names yet.
func (o *Options) Check() error {
	o.Connections, o.Threads = cmp.Or(o.Connections, max(64, nodeConnections*len(o.Nodes))), cmp.Or(o.Threads, 1)
	o.For, o.Timeout, o.Every = cmp.Or(o.For, 30*time.Second), cmp.Or(o.Timeout, 5*time.Second), cmp.Or(o.Every, time.Second)
	if o.Mix == (Mix{}) {
		o.Mix = Mix{Lookup: 1}
	}
	if len(o.Nodes) > 0 {
		o.Node, o.URL = o.Nodes[0], o.Nodes[0]+lookupPath
	}
	var errs []error
	expect := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	expect(o.Connections >= 1 && o.Connections <= MostConnections, "%d connections: 1 to %d expected", o.Connections, MostConnections)
	expect(len(o.Nodes) <= mostNodes, "%d nodes: at most %d expected", len(o.Nodes), mostNodes)
	expect(o.Connections < 1 || o.Connections >= len(o.Nodes), "%d connections: at least one for each of the %d nodes expected", o.Connections, len(o.Nodes))
	for i, node := range o.Nodes {
		expect(slices.Index(o.Nodes, node) == i, "%s is named twice: each node is expected once", node)
	}
	expect(o.Probes >= 0 && o.Probes <= mostProbes, "%g probes a second: 0 to %d expected", o.Probes, mostProbes)
	expect(o.Threads >= 1 && o.Threads <= max(1, o.Connections), "%d threads: 1 to the number of connections expected", o.Threads)
	expect(o.Rate >= 0 && o.Rate <= mostRate, "a rate of %g a second: 0 to %d expected", o.Rate, mostRate)
	expect(o.Invalidations >= 0 && o.Invalidations <= mostRate, "%g invalidations a second: 0 to %d expected", o.Invalidations, mostRate)
	expect(o.Zipf >= 0 && o.Zipf <= mostZipf, "zipf %g: 0 to %d expected", o.Zipf, mostZipf)
	expect(o.For > 0 && o.For <= longestRun, "for %s: more than 0s and at most %s expected", o.For, longestRun)
	expect(o.Timeout > 0, "a timeout of %s: more than 0s expected", o.Timeout)
	expect(o.Every > 0, "progress every %s: more than 0s expected", o.Every)
	expect(!strings.ContainsFunc(o.Token, func(r rune) bool { return r <= ' ' || r >= 0x7f }), "the token has characters that no header may have")
	return errors.Join(errs...)
}

// NeedsNames reports whether the requests have names.
func (o *Options) NeedsNames() bool {
	return strings.Contains(o.URL, Placeholder) || o.Mix[Batch]+o.Mix[Watch] > 0 || o.Invalidations > 0 || o.Probes > 0
}

// plan returns the requests that the options describe.
func (o *Options) plan() (*plan, error) {
	if o.NeedsNames() && len(o.Names) == 0 {
		return nil, errors.New("no names to ask for")
	}
	p := &plan{mix: o.Mix, texts: o.Names, total: o.Mix[Lookup] + o.Mix[Batch] + o.Mix[Watch]}
	var err error
	if p.lookup, err = parseTarget(o.URL, o.Token); err != nil {
		return nil, err
	}
	if o.Mix[Batch]+o.Mix[Watch] > 0 {
		if p.node, err = parseTarget(o.Node, o.Token); err != nil {
			return nil, err
		}
		if p.node.server != p.lookup.server {
			return nil, fmt.Errorf("batches and watches go to the server of the lookups, %s", p.lookup.address)
		}
	}
	if o.Invalidations > 0 || o.Probes > 0 {
		if p.admin, err = parseTarget(o.Admin, o.Token); err != nil {
			return nil, err
		}
	}
	if !o.NeedsNames() {
		p.texts, p.names = []string{""}, []name{{}}
	}
	for _, text := range o.Names {
		p.names = append(p.names, newName(text))
	}
	p.lookup.fixed = !strings.Contains(o.URL, Placeholder)
	p.picker = newPicker(len(p.names), o.Zipf)
	return p, nil
}

// plans returns a plan for each node. They differ only in where the requests go.
func (o *Options) plans() ([]*plan, error) {
	first, err := o.plan()
	if err != nil {
		return nil, err
	}
	plans := []*plan{first}
	for _, node := range o.Nodes[min(1, len(o.Nodes)):] {
		p := *first
		if p.lookup, err = parseTarget(node+lookupPath, o.Token); err != nil {
			return nil, err
		}
		p.node = p.lookup
		plans = append(plans, &p)
	}
	return plans, nil
}

// nodes returns what results call the node of each plan.
func (o *Options) nodes() []string {
	if len(o.Nodes) > 0 {
		return o.Nodes
	}
	return []string{cmp.Or(o.Node, o.URL)}
}

const (
	// connectLimit is how long connecting may take.
	connectLimit = 5 * time.Second
	// pause is the time between two tries to connect to a server that refuses.
	pause = 10 * time.Millisecond
	// idlePause replaces pause without a rate, where no request waits for the
	// connection. So a dead node takes little of the time that the others need.
	idlePause = 100 * time.Millisecond
)

// A driver makes the requests of some callers.
type driver interface {
	run(ctx context.Context, start time.Time, end time.Duration) error
	close()
}

// callers returns the callers of each thread, with their schedules. Each node
// has connections of its own, so a node that hangs delays no request to another.
func (o *Options) callers(plans []*plan) (threads [][]*caller, counters []*counter) {
	threads = make([][]*caller, o.Threads)
	for range threads {
		counters = append(counters, &counter{now: newPeriod(), nodes: make([]*tally, len(plans))})
	}
	add := func(only Kind, number, nodes int, rate float64) {
		for i := range number {
			node, thread := i%nodes, i%o.Threads
			c := &caller{plan: plans[node], only: only, counter: counters[thread], random: rand.New(rand.NewPCG(o.Seed, uint64(only)<<32|uint64(i)))}
			if rate > 0 {
				ofNode := (number - node + nodes - 1) / nodes
				c.schedule.every = time.Duration(float64(ofNode*nodes) / rate * float64(time.Second))
				c.schedule.first = time.Duration(float64(i) / rate * float64(time.Second))
			}
			if nodes > 1 {
				c.node = c.counter.of(node)
			}
			threads[thread] = append(threads[thread], c)
		}
	}
	add(Lookup, o.Connections, len(plans), o.Rate)
	if o.Invalidations > 0 {
		add(Invalidate, min(mostInvalidators, 1+int(o.Invalidations/invalidatorRate)), 1, o.Invalidations)
	}
	return threads, counters
}

// Run sends requests until the time is over or ctx ends. In both cases it
// returns what has come out so far.
func Run(ctx context.Context, o Options) (*Result, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	plans, err := o.plans()
	if err != nil {
		return nil, err
	}
	threads, counters := o.callers(plans)
	drivers := make([]driver, 0, len(threads))
	defer func() {
		for _, d := range drivers {
			d.close()
		}
	}()
	for _, callers := range threads {
		d, err := openDriver(ctx, callers, &o)
		if err != nil {
			return nil, err
		}
		drivers = append(drivers, d)
	}
	if err := unreached(slices.Concat(threads...), len(plans)); err != nil {
		return nil, err
	}
	return o.measure(ctx, plans[0], drivers, counters)
}

// unreached returns an error if the test makes no sense with the connections that
// could be opened. One of several nodes may be dead, since its figures say so.
func unreached(callers []*caller, nodes int) error {
	none := !slices.ContainsFunc(callers, func(c *caller) bool { return c.only == Lookup && c.unreached == nil })
	for _, c := range callers {
		if c.unreached != nil && (none || nodes == 1 || c.only == Invalidate) {
			return fmt.Errorf("connect to %s: %w", c.server().address, c.unreached)
		}
	}
	return nil
}

// measure runs the drivers, and collects what they count.
func (o *Options) measure(ctx context.Context, p *plan, drivers []driver, counters []*counter) (*Result, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var probes *probes
	if o.Probes > 0 {
		transport := outbound.Transport(outbound.TransportOptions{TLS: o.TLS})
		transport.Proxy = nil // the load takes no proxy either
		probes = openProbes(ctx, o, transport)
		defer probes.close()
	}
	var all, probing sync.WaitGroup
	errs := make([]error, len(drivers))
	start := time.Now()
	for i, d := range drivers {
		all.Go(func() {
			if errs[i] = d.run(ctx, start, o.For); errs[i] != nil {
				cancel() // the others would only measure a part
			}
		})
	}
	var propagation *Propagation
	if probes != nil {
		probing.Go(func() { propagation = probes.run(ctx) })
	}
	done := make(chan struct{})
	go func() {
		all.Wait()
		close(done)
	}()
	r := newRecorder(o, p, counters, start)
	r.watch(done)
	result := r.finish()
	probing.Wait()
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	result.Propagation = propagation
	return result, nil
}
