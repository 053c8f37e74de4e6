package load

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/headers"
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

	List   *List       // replaces Names; its requests go to Nodes or below URL, or without these to their own servers
	Once   bool        // each name or request is sent once, in order; For then has no default
	Speed  float64     // replaces Rate for one pass over a log: its own times, so many times faster
	Method string      // of lookups, and of requests in List that have none; GET by default
	Header http.Header // of all requests but invalidations
	Body   []byte      // of lookups, and of requests in List that have none and are no reads

	MaxConnections int // at a rate, connections are added up to this number while all are busy

	byServer bool // Nodes are the servers that List names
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

func (o *Options) setDefaults() {
	switch {
	case o.List == nil || len(o.Nodes) > 0:
	case o.URL != "":
		o.Nodes = []string{o.URL}
	case !o.List.paths:
		o.Nodes, o.byServer = o.List.servers(), true
	}
	if o.Once {
		o.For = cmp.Or(o.For, longestRun)
	}
	o.Connections, o.Threads = cmp.Or(o.Connections, max(64, nodeConnections*len(o.Nodes))), cmp.Or(o.Threads, 1)
	o.For, o.Timeout, o.Every = cmp.Or(o.For, 30*time.Second), cmp.Or(o.Timeout, 5*time.Second), cmp.Or(o.Every, time.Second)
	if o.Mix == (Mix{}) {
		o.Mix = Mix{Lookup: 1}
	}
	if len(o.Nodes) > 0 {
		o.Node, o.URL = o.Nodes[0], o.lookupURL(o.Nodes[0])
	}
}

func (o *Options) lookupURL(node string) string {
	if o.List != nil {
		return node
	}
	return node + lookupPath
}

// Check sets the defaults, and returns all mistakes. It does not need the names yet.
func (o *Options) Check() error {
	o.setDefaults()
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
		expect(slices.Index(o.Nodes, node) == i, "%s is named twice: each node is expected once", ShownURL(node))
		expect(o.List == nil || !strings.ContainsAny(node, "?{"), "%s: a URL without a query and without %s expected, since the file has the paths", ShownURL(node), Placeholder)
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
	expect(o.MaxConnections <= MostConnections, "up to %d connections: at most %d expected", o.MaxConnections, MostConnections)
	expect(o.Method == "" || isMethod(o.Method), "%w", errMethod)
	expect(validHeader(o.Header), "%w", errHeader)
	expect(o.List == nil || len(o.Nodes) > 0, "the file has paths without a server: the URL that gets them expected, like http://127.0.0.1:7480")
	expect(o.List == nil && !o.Once || o.OnlyLookups(), "a file of requests, and one pass, go with no invalidations, probes, batches and watches")
	expect(o.Speed >= 0 && o.Speed <= mostRate, "a speed of %g: 0 to %d expected", o.Speed, mostRate)
	if o.Speed > 0 {
		expect(o.List != nil && o.List.SpanS > 0, "a speed needs an access log whose lines have times, in their order")
		expect(o.Once && o.Rate == 0, "a speed is for one pass, and replaces the rate")
	}
	return errors.Join(errs...)
}

// OnlyLookups reports whether the test has no request that only a node can answer.
func (o *Options) OnlyLookups() bool {
	return o.Mix[Batch]+o.Mix[Watch] == 0 && o.Invalidations == 0 && o.Probes == 0
}

// Lasts returns how long the test takes, or 0 if that depends on the server.
func (o *Options) Lasts() time.Duration {
	requests := float64(len(o.Names))
	if o.List != nil {
		requests = float64(o.List.Requests)
	}
	switch {
	case !o.Once:
		return o.For
	case o.Speed > 0:
		return min(o.For, nanoseconds(float64(o.List.span())/o.Speed))
	case o.Rate > 0:
		return min(o.For, nanoseconds(requests/o.Rate*float64(time.Second)))
	}
	return 0
}

// NeedsNames reports whether the requests have names.
func (o *Options) NeedsNames() bool {
	return strings.Contains(o.URL, Placeholder) || !o.OnlyLookups()
}

// plan returns the requests that the options describe.
func (o *Options) plan() (*plan, error) {
	if o.NeedsNames() && len(o.Names) == 0 {
		return nil, errors.New("no names to ask for")
	}
	p := &plan{mix: o.Mix, texts: o.Names, total: o.Mix[Lookup] + o.Mix[Batch] + o.Mix[Watch], method: cmp.Or(o.Method, "GET"), body: o.Body}
	if o.Once {
		p.replay, p.warmsURLs = newReplay(), o.warms() && o.List != nil
	}
	p.keepsHosts = o.KeepsHosts()
	var err error
	if p.lookup, err = parseTarget(o.URL, o.Token, o.header()); err != nil {
		return nil, err
	}
	if o.Mix[Batch]+o.Mix[Watch] > 0 {
		if p.node, err = parseTarget(o.Node, o.Token, o.header()); err != nil {
			return nil, err
		}
		if p.node.server != p.lookup.server {
			return nil, fmt.Errorf("batches and watches go to the server of the lookups, %s", p.lookup.address)
		}
	}
	if o.Invalidations > 0 || o.Probes > 0 {
		if p.admin, err = parseTarget(o.Admin, o.Token, nil); err != nil {
			return nil, err
		}
	}
	if !o.NeedsNames() {
		p.texts = []string{""}
	}
	for _, text := range p.texts {
		p.names = append(p.names, newName(text))
	}
	p.picker = newPicker(len(p.names), o.Zipf)
	return p, nil
}

// KeepsHosts reports whether the hosts in the file are sent as Host. Options.Header overrules them. The URLs of
// a single server move to another with their Host, but those of several would merge.
func (o *Options) KeepsHosts() bool {
	if o.List == nil || o.byServer || o.Header["Host"] != nil {
		return false
	}
	return o.List.hosts || o.List.Log && o.List.host != ""
}

// warms reports whether the test is one pass that says nothing of what clients read. A log does say
// that, unless the user sends the directive.
func (o *Options) warms() bool {
	return o.Once && (o.List == nil || !o.List.Log || o.hasWarmingDirective())
}

func (o *Options) hasWarmingDirective() bool {
	return strings.Contains(strings.Join(o.Header["Cache-Control"], ","), headers.Warming)
}

// header returns that of the reads, which tells a node to leave a warming pass out of its forecast.
func (o *Options) header() http.Header {
	if !o.warms() || o.hasWarmingDirective() {
		return o.Header
	}
	h := overlay(http.Header{}, o.Header)
	h.Set("Cache-Control", strings.Trim(strings.Join(h["Cache-Control"], ", ")+", "+headers.Warming, ", "))
	return h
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
		if p.lookup, err = parseTarget(o.lookupURL(node), o.Token, o.header()); err != nil {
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
