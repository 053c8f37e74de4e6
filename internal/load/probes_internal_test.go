package load

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

// A fleet is an admin port and nodes whose host names say how they behave.
type fleet struct {
	mu     sync.Mutex // protects the fields below
	probes []string   // the names that were invalidated
	times  []time.Time
}

func (f *fleet) RoundTrip(r *http.Request) (*http.Response, error) {
	switch r.URL.Host {
	case "dead":
		return nil, syscall.ECONNREFUSED
	case "hung":
		<-r.Context().Done()
		return nil, r.Context().Err()
	case "admin":
		var body struct{ Services []struct{ Name string } }
		if err := json.NewDecoder(r.Body).Decode(&body); err != nil || strings.HasSuffix(body.Services[0].Name, "-10") {
			return &http.Response{StatusCode: 503, Body: http.NoBody}, nil
		}
		f.mu.Lock()
		f.probes, f.times = append(f.probes, body.Services[0].Name), append(f.times, time.Now())
		f.mu.Unlock()
		time.Sleep(300 * time.Millisecond) // nodes show it before it is acknowledged
		return &http.Response{StatusCode: 200, Body: http.NoBody}, nil
	}
	events, out := io.Pipe()
	go f.watch(r, out)
	return &http.Response{StatusCode: 200, Body: events}, nil
}

func (f *fleet) watch(r *http.Request, out *io.PipeWriter) {
	defer out.Close()
	node := r.URL.Host
	delay := map[string]time.Duration{"near": 10 * time.Millisecond, "far": 200 * time.Millisecond}[node]
	next, _ := strconv.Atoi(r.Header.Get("Last-Event-ID"))
	for retry.Sleep(r.Context(), time.Millisecond) == nil {
		f.mu.Lock()
		probes, times := f.probes, f.times
		f.mu.Unlock()
		for ; next < len(probes) && time.Since(times[next]) >= delay; next++ {
			mode := "verify"
			if node == "deaf" && next >= 8 {
				mode = "" // a change, but no invalidation
			}
			fmt.Fprintf(out, "event: change\nid: %d\ndata: {\"name\":%q,\"mode\":%q}\n\n", next+1, probes[next], mode)
			if node == "shaky" {
				return
			}
		}
	}
}

// probe makes eleven probes, of which the admin port refuses the last.
func (f *fleet) probe(ctx context.Context, nodes ...string) *Propagation {
	o := &Options{Admin: "http://admin", Names: []string{"web"}, Probes: 10, For: 1100 * time.Millisecond, Timeout: time.Second}
	for _, node := range nodes {
		o.Nodes = append(o.Nodes, "http://"+node)
	}
	p := openProbes(ctx, o, f)
	defer p.close()
	return p.run(ctx)
}

func TestProbesAreTimedToEachNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := (&fleet{}).probe(t.Context(), "near", "far", "deaf", "shaky")
		if p.Probes != 10 || len(p.Failures) != 1 || p.Failures[0].Reason != "status 503" {
			t.Errorf("%d probes, failures %v", p.Probes, p.Failures)
		}
		for i, want := range []struct {
			p50, max float64
			missed   uint64
		}{{10, 10, 0}, {200, 200, 0}, {0, 1000, 2}} {
			if n := p.Nodes[i]; math.Abs(n.Latency.P50-want.p50) > 2 || math.Abs(n.Latency.Max-want.max) > 2 || n.Missed != want.missed || n.Problem != "" {
				t.Errorf("%+v, want %+v", n, want)
			}
		}
		if n := p.Nodes[3]; n.Missed != 0 || n.Problem != "watch: connection lost" {
			t.Errorf("a watch that is resumed: %+v", n)
		}
		if math.Abs(p.All.Latency.P50-200) > 2 || p.All.Latency.P90 < 1000 || p.All.Missed != 2 {
			t.Errorf("all nodes: %+v", p.All)
		}
		for text, missed := range map[string]bool{
			"propagation.p50>300ms": false, "propagation.p50>100ms": true, "propagation.p99>1m": true, "propagation.missed>20%": true, "propagation.missed>30%": false, "propagation.missed>1": true,
		} {
			if l, err := ParseLimit(text); err != nil || (l.Missed(&Result{Propagation: p}) != "") != missed || l.Missed(&Result{}) == "" {
				t.Errorf("%s: %q, %v", text, l.Missed(&Result{Propagation: p}), err)
			}
		}
	})
}

func TestANodeWithoutAWatchMissesAllProbes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := (&fleet{}).probe(t.Context(), "near", "dead", "hung")
		for i, problem := range []string{"", "watch: connection refused", "watch: no answer in time"} {
			if n := p.Nodes[i]; n.Problem != problem || n.Missed != 10*uint64(min(i, 1)) {
				t.Errorf("%+v", n)
			}
		}
		if p.All.Missed != 10 || p.All.Latency.P50 < p.TimeoutMS {
			t.Errorf("all nodes: %+v", p.All)
		}
	})
}

func TestProbesUnderWayAreNotMissedByAnInterruption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(500*time.Millisecond, cancel)
		if p := (&fleet{}).probe(ctx, "far"); p.Probes != 2 || p.All.Missed != 0 || len(p.Failures) != 0 {
			t.Errorf("%+v", p)
		}
	})
}
