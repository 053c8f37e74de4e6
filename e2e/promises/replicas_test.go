//go:build linux

package promises_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// replication has no leaf, because a leaf is no replica.
var replication = scenario{
	driver: &driver{name: "replication/races", kind: mirrored, twin: playReplication, defaultTimers: true},
	shape:  &shape{name: "members", nodes: 3, cluster: true},
}

const (
	// peerDelay holds back all bytes between members, so that a copy and a purge often cross on their ways.
	peerDelay = 150 * time.Millisecond
	// raceWindow is the time in which the pages of a race are read, and the longest time from that to their ends.
	raceWindow   = 2 * time.Second
	pagesOfARace = 120

	firstBody = "first version of "
)

var mediumBody = sync.OnceValue(func() string {
	noise := make([]byte, 20<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // it cannot fail
	return string(noise)
})

// An ending is what becomes of a page's first version.
type ending struct {
	name     string
	status   int    // of the origin from then on; 0: the page stays
	selector string // of the purge; "": only the status tells a member
}

var endings = []ending{
	{"kept", 0, ""},
	{"purged by URL", http.StatusOK, "urls"},
	{"purged by tag", http.StatusOK, "tags"},
	{"removed", http.StatusNotFound, ""},
	{"forbidden", http.StatusForbidden, ""},
}

// A racedPage is read at one member, and ends at any member while it may be on the way to its replicas.
type racedPage struct {
	ending
	path           string // also its tag
	reader, told   *node
	readAt, endsIn time.Duration
	counts         bool // a member has served it, and its end, if any, was acknowledged
}

// A memberFault begins in the middle of one race, and ends in the middle of the next.
type memberFault struct {
	name       string
	begin, end func(*node)
}

func memberFaults() []memberFault {
	send := func(s syscall.Signal) func(*node) { return func(n *node) { n.process.Signal(s) } }
	return []memberFault{
		{"left alone", func(*node) {}, func(*node) {}},
		{"killed", (*node).kill, (*node).start},
		{"frozen", send(syscall.SIGSTOP), send(syscall.SIGCONT)},
		{"restarted", send(syscall.SIGTERM), func(n *node) {
			testkit.Until(n.run.t, n.name+" has ended", func() bool { return !n.process.Running() })
			n.process.Kill()
			n.start()
		}},
		{"replaced", (*node).kill, func(n *node) {
			n.run.must(os.RemoveAll(filepath.Join(n.process.Dir, "data")))
			n.start()
		}},
	}
}

type replicationRun struct {
	*twinRun
	statuses sync.Map // by path, of the pages that have ended
	pages    []*racedPage
}

// playReplication demands that no copy brings back what was purged or withdrawn, and that all else outlasts the loss of a member.
func playReplication(tr *twinRun) {
	r := &replicationRun{twinRun: tr}
	r.start()
	for _, f := range rounds(tr, memberFaults()) {
		victim, from := pick(r.random, r.nodes...), len(r.pages)
		r.step("purges race with copies, and %s is %s", victim.name, f.name)
		r.delayPeers(peerDelay)
		r.race(victim, r.nodes, f.begin)
		r.race(victim, r.judged(victim), f.end)
		r.delayPeers(0)
		r.awaitCopies()
		r.outage(r.pages[from:])
	}
	r.awaitCopies()
	r.stopped = pick(r.random, r.nodes...)
	r.stopped.kill()
	r.outage(r.pages)
	for _, p := range r.pages {
		if p.counts {
			r.tally[p.name]++
		}
	}
	if len(r.tally) < len(endings) {
		r.t.Errorf("some ending was never acknowledged, so the case shows too little: %v", r.tally)
	}
}

func (r *replicationRun) start() {
	r.server = serve(r.run, func(*http.Request, map[string]string) any { return http.HandlerFunc(r.servePage) }, nil)
	fronts := []string{r.address(), r.address(), r.address()}
	r.startNodes(func(n *node) object {
		n.front = relay.Front(r.t, fronts[len(r.nodes)-1], n.process)
		return object{
			"registries": []object{{"name": "r", "type": "http", "listen": n.mirror, "address": r.way(0).url()}},
			"gossip":     object{"join": fronts, "expect": len(fronts)},
		}
	})
	r.next()
}

func (r *replicationRun) servePage(w http.ResponseWriter, req *http.Request) {
	path := req.URL.Path
	if status, ended := r.statuses.Load(path); ended {
		http.Error(w, "a later answer", status.(int))
		return
	}
	body := firstBody + path
	if strings.Contains(path, "large") {
		body += strings.Repeat(" ", 128<<10)
	}
	if strings.Contains(path, "medium") { // a file, unless it packs
		body += " " + mediumBody()
	}
	if strings.Contains(path, "ttl") {
		w.Header().Set("Cache-Control", "max-age=3600")
	}
	w.Header().Set("Etag", `"1"`)
	w.Header().Set("Surrogate-Key", path)
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	_, _ = io.WriteString(w, body) // the member may be gone
}

func (r *replicationRun) delayPeers(d time.Duration) {
	for _, n := range r.nodes {
		n.front.Slow(0, d)
	}
}

func (r *replicationRun) awaitCopies() {
	r.awaitCluster()
	for _, n := range r.nodes {
		r.await(recovers, n.name+" has its copies", func() error { return n.manage(http.MethodGet, "/readyz?copied=true", nil, nil) })
	}
}

// race reads new pages and ends them, while something happens to the victim. What only the victim
// knows may be lost, so it is told of no end, and is not the reader of a page that must stay.
func (r *replicationRun) race(victim *node, readers []*node, happen func(*node)) {
	var clients sync.WaitGroup
	defer clients.Wait()
	moment := func() time.Duration { return time.Duration(r.random.Int64N(int64(raceWindow))) }
	for i := range pagesOfARace {
		p := &racedPage{ending: endings[i%len(endings)], reader: pick(r.random, readers...), told: pick(r.random, r.judged(victim)...), readAt: moment(), endsIn: moment(),
			path: fmt.Sprintf("/%s-%s-%d", pick(r.random, "ttl", "plain"), pick(r.random, "small", "medium", "large"), len(r.pages))}
		if p.status == 0 {
			p.reader = p.told
		}
		r.pages = append(r.pages, p)
		clients.Go(func() { p.counts = r.readAndEnd(p) })
	}
	r.rest(raceWindow/2 + moment()/2)
	happen(victim)
}

func (r *replicationRun) readAndEnd(p *racedPage) (counts bool) {
	if retry.Sleep(r.ctx, p.readAt) != nil {
		return false
	}
	if _, first := p.get(p.reader, "", 2*raceWindow); !first || p.status == 0 {
		return first
	}
	if retry.Sleep(r.ctx, p.endsIn) != nil {
		return false
	}
	r.statuses.Store(p.path, p.status)
	if p.selector == "" {
		status, _ := p.get(p.told, "no-cache", *patience)
		return status == p.status
	}
	var c client.Confirmation
	err := p.told.manage(http.MethodPost, "/v1/invalidate", object{p.selector: []string{p.path}, "registry": "r", "mode": "hard", "wait": "quorum"}, &c)
	return err == nil && len(c.Confirmed) > len(r.nodes)/2
}

// get returns the status 0 if the node does not answer, and reports whether it has sent the first version.
func (p *racedPage) get(n *node, cacheControl string, timeout time.Duration) (status int, first bool) {
	ctx, cancel := context.WithTimeout(n.ctx, timeout)
	defer cancel()
	req, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.mirror+p.path, nil) // the URL is valid
	if cacheControl != "" {
		req.Header.Set("Cache-Control", cacheControl)
	}
	res, err := n.run.client.Do(req)
	if err != nil {
		return 0, false
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	return res.StatusCode, err == nil && strings.TrimSpace(strings.TrimSuffix(string(body), mediumBody())) == firstBody+p.path
}

// outage asks each running member for the pages while the origin is dead.
func (r *replicationRun) outage(pages []*racedPage) {
	// A member that is synced may lack the purges of the last four seconds, and one that was away is
	// asked about removed pages within some seconds.
	for began := now(); now()-began < handover+min(r.stalledSince(began), *patience); {
		r.rest(pace)
	}
	r.step("the origin is dead")
	r.connect(relay.Dead)
	defer r.repair()
	for _, p := range pages {
		switch {
		case !p.counts:
		case p.status != 0:
			together(r.running(), func(n *node) {
				if _, first := p.get(n, "", *patience); first {
					r.breach(staysGone, fmt.Sprintf("%s serves %s, which was read at %s, and %v later %s at %s", n.name, p.path, p.reader.name, p.endsIn.Round(time.Millisecond), p.name, p.told.name))
				}
			})
		case r.stopped != nil: // an earlier read would make the copies that the cluster has to make itself
			r.await(served, "a page outlasts a member", func() error {
				if status, first := p.get(pick(r.random, r.running()...), "", *patience); !first {
					return fmt.Errorf("%s, which was read at %s, gets %d", p.path, p.reader.name, status)
				}
				return nil
			})
		}
	}
}
