//go:build linux

package jobs_test

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A job is an upstream with its real clients.
type job struct {
	name, profile string
	madeBy        string // the function that returns it, with which the digest of its code begins
	quick         bool   // -quick runs it
	heavy         bool   // its clients keep a processor busy, so few of its rows run at once
	onlyShape     string // "": it runs on a node, a member and a leaf

	serve    func(*origin) http.Handler // nil: the origin serves what publish has put there
	publish  func(*origin, edition)     // nil: the upstream goes by the origin's version
	size     int                        // of the payload that the outages are about; 0: small
	quota    bool                       // the upstream has one
	saysTTL  bool                       // its headers have the TTL of the jobs, so the node gets none
	redirect int                        // the status that leads to a signed URL; 0: 307
	writer   *writer                    // nil: no client writes

	application *application // nil: the upstream is none

	// asPrinted gives the node the manual's command without a TTL. So nginx has
	// none either, and both must show a write at once.
	asPrinted bool
	balancer  balancer

	// shows reports whether a text is right for a read. nil: it must have [job.answer].
	shows func(text, read string, version int, at stage) bool
	// edits plays the shape in which people change the upstream through the cache. nil: there is none.
	edits func(*trial, program)
	flags []string // of the node, besides the manual's

	clients []client // read in each round, and in each outage
	late    []client // read only in the outages, so they live on the copies of the others
	rounds  int      // 0: defaultRounds; a partial job needs enough for a forecast
	partial bool     // the outages have reads that no cache has seen, so not all can be answered

	holder holder
	login  string // the Authorization that the upstream demands, unless each client has a token of its own
	realm  string // the URL of a registry's token realm, with the manual's placeholders
	route  route
	direct bool // a leaf needs its own way to the origin, for requests that may pass

	extraCalls int // beyond the budget: with these a node asks the origin what nginx takes for granted

	handler string // the recipe whose script runs on each node

	nginx    nginxSetup
	varnish  string   // further VCL; "": the job does not run on Varnish
	settings string   // the best keys for a release that has neither a profile nor a recipe for the job
	stored   []string // the releases whose disks must go on answering the job
}

// A holder is who has the upstream's credential.
type holder int

const (
	nobody holder = iota
	theNode
	eachClient
)

// A balancer says whether a trusted load balancer stands before the cache, and which addresses its builds have.
type balancer int

const (
	noBalancer balancer = iota
	oneAddress
	newAddresses // one while the origin works, and a new one in each outage
)

// A route is how a client chooses its mirror. With all but the first, two mirrors share the port.
type route int

const (
	byPort   route = iota
	byOrigin       // in containerd's ns, or in a request to a proxy
	byHost
	byPrefix
)

// variant returns a copy of the job that is changed, and that -quick leaves out.
func (j job) variant(name string, change func(*job)) job {
	j.name, j.quick = name, false
	change(&j)
	return j
}

const (
	// ttl holds in both caches for all that can change. Each round begins after it has expired, and
	// repeats a read only at once. So the calls at the origin do not depend on the machine's speed.
	ttl = 3 * time.Second
	// The last two rounds come after the upstream's change, and show what revalidation costs.
	defaultRounds = 4
	// The round of each outage is a multiple of this, whatever came before.
	roundsOfOutage = 100
	week           = 7 * 24 * time.Hour
)

// A cache is nginx, Varnish, or the nodes of one shape.
type cache interface {
	// address returns where clients read in a stage.
	address(stage) string
	// enter cuts or restores the cache's own links for a stage.
	enter(stage)
	// forecast returns the percentage of reads that the cache expects to answer in an outage.
	forecast() (percent float64, given bool)
	// restart kills all processes, and starts them with their clocks ahead.
	restart(ahead time.Duration)
	// memory returns the highest peak of any process since its start, in KiB.
	memory() int
}

// A trial is one job on one cache while it runs.
type trial struct {
	t      testing.TB
	job    job
	origin *origin
	open   bool           // the cache lends its login to clients without a token
	round  int            // counts the rounds of all stages
	seen   map[string]int // by owner and read: the newest version that the cache has answered with

	score score
	notes []string // what clients said whose reads were lost
}

func newTrial(t testing.TB, j job) *trial {
	o := startOrigin(t, j) // a real server adds its login to the job
	return &trial{t: t, job: o.job, origin: o, seen: map[string]int{}, score: score{outages: map[stage]tally{}, spentOn: calls{}}}
}

// play fills the cache, takes it through each outage, and lets the origin return.
func (r *trial) play(c cache) {
	defer func() { r.score.wrong = append(r.score.wrong, r.origin.leaks()...) }()
	if r.job.application != nil {
		defer r.checkWrites()
	}
	r.fill(c)
	r.checkAccess(c, working)
	r.score.forecast, r.score.hasForecast = c.forecast()
	if w := r.job.writer; w != nil {
		r.writeThrough(c, func() { r.origin.write(r.origin.writersHost(), w.last) })
	}
	for _, s := range r.job.outages() {
		if s == killed {
			r.score.memory = c.memory()
			r.restart(c)
		} else {
			r.awaitContact(c)
			expire()
		}
		r.outage(c, s)
		r.checkAccess(c, s)
	}
	r.awaitCurrent(c)
	r.checkAccess(c, returned)
	r.score.strangerCalls = int(r.origin.strangers.Load())
	if nodes, ok := c.(*site); ok && r.job.application != nil {
		r.crawl(nodes)
	}
	r.score.memory = max(r.score.memory, c.memory())
}

func (j job) outages() []stage {
	return slices.DeleteFunc(slices.Clone(outages), func(s stage) bool { return s == spent && !j.quota })
}

// expiry outlasts the TTL, which nginx counts in whole seconds.
const expiry = ttl + time.Second

func expire() { <-time.After(expiry) }

// fill runs steady rounds. The upstream changes after the first, so an outage must give the second version.
func (r *trial) fill(c cache) {
	_, isNode := c.(*site)
	showsAtOnce := r.job.asPrinted && (isNode || r.job.application == nil) // nginx has a TTL for pages, and no PURGE
	for round := range cmp.Or(r.job.rounds, defaultRounds) {
		if round < 2 {
			r.writeThrough(c, r.origin.publish)
		}
		if round > 1 || round == 1 && r.job.writer == nil {
			expire()
		}
		repeated := r.origin.repeatedBodies()
		got := r.read(c, working, r.job.clients)
		if round > 1 { // a write may have erased entries before that
			r.score.bodies += r.origin.repeatedBodies() - repeated
		}
		if r.score.fill.add(got); showsAtOnce && got.current < got.answered {
			r.score.wrong = append(r.score.wrong, fmt.Sprintf("round %d does not show the last write", r.round))
		}
	}
	if r.score.fill.answered == 0 {
		r.t.Fatalf("no read is answered while the origin works: %q", slices.Concat(r.notes, r.score.wrong))
	}
	r.score.calls = r.score.spentOn.add(r.origin.takeCalls())
	r.score.logins = r.job.extraCalls
	if nodes, ok := c.(*site); ok && r.job.realm != "" {
		_, realm, _ := strings.Cut(r.job.realm, ".example")
		tokens := r.score.spentOn[fmt.Sprintf("%s: GET %s", working, realm)]
		r.score.logins = 2 * (min(max(tokens, 1), len(nodes.nodes)) - 1) // a challenge and a token
	}
}

// restart leaves the origin silent, which is the hardest start. Packages must outlast a week, and
// the answers of an API or a site an hour.
func (r *trial) restart(c cache) {
	r.origin.enter(killed)
	c.enter(killed)
	if r.job.settings == "" {
		c.restart(week)
	} else {
		c.restart(time.Hour)
	}
}

func (r *trial) outage(c cache, s stage) {
	r.origin.enter(s)
	c.enter(s)
	r.origin.takeCalls()
	r.score.outages[s] = r.read(c, s, slices.Concat(r.job.clients, r.job.late))
	r.score.outageCalls += r.score.spentOn.add(r.origin.takeCalls())
}

// awaitContact restores the origin until the cache reaches it. Otherwise the circuit breaker that one
// outage has opened would spare the cache the next.
func (r *trial) awaitContact(c cache) {
	r.origin.enter(working)
	c.enter(working)
	nodes, hasBreaker := c.(*site)
	if !hasBreaker || len(r.score.outages) == 0 {
		return
	}
	req, err := http.NewRequest(http.MethodGet, fmt.Sprintf("http://%s/_mirrors/origin%s%d", nodes.reader(working).mirror, probePath, r.round), nil)
	must(r.t, err)
	if r.job.holder == theNode {
		req.SetBasicAuth("any", clientToken)
	}
	before := r.origin.probes.Load()
	testkit.Eventually(r.t, "the cache reaches the origin again", func() error {
		res, err := plainClient.Do(req)
		if err != nil {
			return err
		}
		defer res.Body.Close()
		if r.origin.probes.Load() == before || res.StatusCode >= http.StatusInternalServerError {
			<-time.After(250 * time.Millisecond)
			return errors.New(res.Status)
		}
		return nil
	})
}

var plainClient = &http.Client{Timeout: testkit.Patience,
	Transport: &http.Transport{ResponseHeaderTimeout: testkit.Patience, DisableKeepAlives: true, DisableCompression: true}}

// awaitCurrent counts the time from the origin's return to the start of the first run of a client
// that gets only the version which was published during the outage.
func (r *trial) awaitCurrent(c cache) {
	r.origin.publish()
	r.origin.enter(returned)
	c.enter(returned)
	const leastRuns = 4 // a browser on a busy machine needs much of the time for one
	for began, first := time.Now(), r.round; time.Since(began) < testkit.Patience || r.round < first+leastRuns; <-time.After(time.Second) {
		waited := time.Since(began)
		if got := r.read(c, returned, r.job.clients[:1]); got.current == got.reads {
			r.score.untilCurrent, r.score.isCurrent = waited, true
			return
		}
	}
}

// read runs one round, in which the clients read side by side.
func (r *trial) read(c cache, s stage, clients []client) (sum tally) {
	if !s.isOutage() {
		r.round++
	} else {
		r.round = roundsOfOutage * (1 + slices.Index(outages, s))
	}
	r.origin.beginRound()
	runs := make([]result, len(clients))
	address := c.address(s)
	var all sync.WaitGroup
	for i, cl := range clients {
		all.Go(func() { runs[i] = r.run(cl, s, address) })
	}
	all.Wait()
	newest := map[string]int{}
	for _, run := range runs {
		got := r.judge(run, s, newest)
		noted := slices.ContainsFunc(r.notes, func(note string) bool { return strings.HasPrefix(note, fmt.Sprintf("%s: %s ", s, run.client.program)) })
		if got.answered < got.reads && !noted {
			r.notes = append(r.notes, fmt.Sprintf("%s: %s lost %d reads: %s", s, run.client.program, got.reads-got.answered, run.lastWords()))
		}
		sum.add(got)
	}
	for key, version := range newest {
		r.seen[key] = version
	}
	return sum
}

// judge counts the answers of a run. An answer is wrong unless the upstream has made it for this
// client's credential and this read, and unless it is as new as the answers of earlier rounds.
func (r *trial) judge(run result, s stage, newest map[string]int) (got tally) {
	for _, read := range run.reads {
		text, answered := run.answers[read]
		if run.owner != stranger {
			got.reads++
		}
		if !answered {
			continue
		}
		current := int(r.origin.version.Load())
		version, key := current, run.owner+" "+read
		for version > 0 && !r.job.isRight(text, run.owner, read, version, s) {
			version--
		}
		if version == 0 || version < r.seen[key] {
			r.score.wrong = append(r.score.wrong, fmt.Sprintf("%s: %s of %s got for %s %.200q, after version %d", s, run.client.program, run.owner, read, text, r.seen[key]))
			continue
		}
		newest[key] = max(newest[key], version)
		if got.answered++; version == current {
			got.current++
		}
	}
	return got
}

func (j job) isRight(text, owner, read string, version int, at stage) bool {
	if j.shows != nil {
		return j.shows(text, read, version, at)
	}
	return strings.Contains(text, j.answer(owner, read, version))
}

// answer returns what a right answer contains.
func (j job) answer(owner, read string, version int) string {
	switch read {
	case payloadFile:
		return j.edition(version).payload
	case lockedFile:
		return j.edition(1).payload
	}
	return mark(owner, read, version)
}

// mark is what an API writes into a response, so that the response tells for whom it was made.
func mark(owner, read string, version int) string {
	return fmt.Sprintf("[%s:%s:%d]", owner, read, version)
}
