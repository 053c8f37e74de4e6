package load

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

// probes measure how long an invalidation takes to show on each node.
//
// A probe is an invalidation of a name that is used only once. A client on each
// node follows these names by a watch with view=names, which the node tells after
// it has applied the invalidation. So no other change can be taken for a probe,
// and all times are read from one clock.
type probes struct {
	o      *Options
	client *http.Client
	prefix string // of the names; the number of the probe follows
	stop   context.CancelFunc
	wg     sync.WaitGroup // of the watches

	mu       sync.Mutex // protects the fields below, and those of each probe
	pending  map[int]*probe
	sent     *tally   // the failures of the probes that were not acknowledged
	shown    []*tally // for each node, and then for all; a missed probe is unanswered
	problems []string // for each node
}

// A probe is an invalidation under way.
type probe struct {
	sent       time.Time
	took       []time.Duration // for each node; -1: it has not shown
	left       int             // nodes on which it has not shown
	everywhere chan struct{}   // closed once left is 0
}

// openProbes begins to watch the nodes. It returns once each watch is open or has
// failed, so that the first probe is not missed. Close must be called.
func openProbes(ctx context.Context, o *Options, transport http.RoundTripper) *probes {
	nodes := o.nodes()
	p := &probes{
		o: o, pending: map[int]*probe{}, sent: newTally(), problems: make([]string, len(nodes)),
		client: &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }},
		// A name that begins like a real one belongs to the same registry, and is
		// allowed to a token for the same prefix.
		prefix: o.Names[0] + "-probe-" + strings.ToLower(rand.Text()[:8]) + "-",
	}
	ctx, p.stop = context.WithCancel(ctx)
	for range len(nodes) + 1 {
		p.shown = append(p.shown, newTally())
	}
	var opening sync.WaitGroup
	opening.Add(len(nodes))
	for i, node := range nodes {
		p.wg.Go(func() { p.follow(ctx, i, node, sync.OnceFunc(opening.Done)) })
	}
	opening.Wait()
	return p
}

func (p *probes) close() {
	p.stop()
	p.wg.Wait()
	p.client.CloseIdleConnections()
}

// ask sends a request, and returns the body of an answer with a status 2xx.
func (p *probes) ask(ctx context.Context, method, address, resume string, body []byte) (io.ReadCloser, *reason) {
	req, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(body))
	if err != nil {
		return nil, &reason{text: "not a URL"}
	}
	req.Header.Set("User-Agent", "edgecache-load")
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	if resume != "" {
		req.Header.Set("Last-Event-ID", resume)
	}
	if p.o.Token != "" {
		req.Header.Set("Authorization", "Bearer "+p.o.Token)
	}
	resp, err := p.client.Do(req)
	if err != nil {
		return nil, new(reasonOf(cmp.Or(context.Cause(ctx), err)))
	}
	if resp.StatusCode/100 != 2 {
		_ = resp.Body.Close() // only the status matters
		return nil, &reason{status: resp.StatusCode}
	}
	return resp.Body, nil
}

// follow watches one node until ctx ends. A watch that was lost is resumed, as a
// client would do. It calls tried after the first try to open the watch.
func (p *probes) follow(ctx context.Context, i int, node string, tried func()) {
	address := node + "/v1/watch?view=names&prefix=" + url.QueryEscape(p.prefix)
	for resume := ""; ; {
		try, cancel := context.WithCancelCause(ctx)
		limit := time.AfterFunc(connectLimit, func() { cancel(context.DeadlineExceeded) })
		events, why := p.ask(try, "GET", address, resume, nil)
		limit.Stop()
		tried()
		if why == nil {
			resume, why = p.read(i, events, resume), &reason{text: "connection lost"}
			_ = events.Close() // nothing was written
		}
		cancel(nil)
		if ctx.Err() != nil {
			return
		}
		p.mu.Lock()
		p.problems[i] = "watch: " + why.String()
		p.mu.Unlock()
		if retry.Sleep(ctx, idlePause) != nil {
			return
		}
	}
}

// read notes the probes in the events of a watch, until that ends. It returns the
// id with which the watch can be resumed.
func (p *probes) read(node int, events io.Reader, resume string) string {
	id := resume
	for lines := bufio.NewScanner(events); lines.Scan(); {
		var change struct{ Name, Mode string }
		switch field, value, _ := strings.Cut(lines.Text(), ": "); {
		case field == "": // the event is complete
			resume = id
		case field == "id":
			id = value
		case field == "data" && json.Unmarshal([]byte(value), &change) == nil && change.Mode != "":
			if number, ours := strings.CutPrefix(change.Name, p.prefix); ours {
				if n, err := strconv.Atoi(number); err == nil {
					p.show(n, node, time.Now())
				}
			}
		}
	}
	return resume
}

// show notes that a probe has shown on a node.
func (p *probes) show(n, node int, at time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if b := p.pending[n]; b != nil && b.took[node] < 0 {
		b.took[node] = at.Sub(b.sent)
		if b.left--; b.left == 0 {
			close(b.everywhere)
		}
	}
}

// run sends the probes, and waits until each has shown everywhere or timed out. No
// probe waits for another, so a stall shows in all that fall into it.
func (p *probes) run(ctx context.Context) *Propagation {
	var all sync.WaitGroup
	start := time.Now()
	for n := 0; ; n++ {
		due := (float64(n) + 0.5) / p.o.Probes // by then the load has begun
		if due >= p.o.For.Seconds() || retry.Sleep(ctx, time.Duration(due*float64(time.Second))-time.Since(start)) != nil {
			break
		}
		all.Go(func() { p.send(ctx, n) })
	}
	all.Wait()
	return p.result()
}

// send makes one probe, and counts it.
func (p *probes) send(ctx context.Context, n int) {
	nodes := len(p.problems)
	b := &probe{sent: time.Now(), took: slices.Repeat([]time.Duration{-1}, nodes), left: nodes, everywhere: make(chan struct{})}
	p.mu.Lock()
	p.pending[n] = b
	p.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, p.o.Timeout)
	defer cancel()
	answer, why := p.ask(ctx, "POST", p.o.Admin+"/v1/invalidate", "", fmt.Appendf(nil, `{"services":[{"name":%s}]}`, newName(p.prefix+strconv.Itoa(n)).json))
	if why == nil {
		_, _ = io.Copy(io.Discard, answer) // only so that the connection is used again
		_ = answer.Close()
		select {
		case <-b.everywhere:
		case <-ctx.Done():
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.pending, n)
	switch {
	case errors.Is(ctx.Err(), context.Canceled): // the user did not want to wait for it
	case why != nil:
		p.sent.fail(*why, 1, example{text: p.prefix + "0"})
	default:
		p.countLocked(b)
	}
}

func (p *probes) countLocked(b *probe) {
	slowest := slices.Max(b.took)
	if b.left > 0 {
		slowest = -1
	}
	for i, took := range append(b.took, slowest) {
		if took < 0 || took > p.o.Timeout {
			took = p.o.Timeout
			p.shown[i].unanswered++
		}
		p.shown[i].took(took, 1)
	}
}

func (p *probes) result() *Propagation {
	p.mu.Lock()
	defer p.mu.Unlock()
	shown := func(t *tally) Shown { return Shown{Latency: newLatency(t.latency), Missed: uint64(t.unanswered)} }
	all := p.shown[len(p.shown)-1]
	r := &Propagation{
		Probes: uint64(all.latency.TotalCount()), Failures: p.sent.figures(0).Failures,
		TimeoutMS: milliseconds(int64(p.o.Timeout)), All: shown(all),
	}
	for i, node := range p.o.nodes() {
		r.Nodes = append(r.Nodes, NodeShown{Node: node, Shown: shown(p.shown[i]), Problem: p.problems[i]})
	}
	return r
}
