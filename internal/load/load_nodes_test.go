package load_test

import (
	"context"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/load"
	"github.com/edgecache/edgecache/internal/testkit"
)

// another starts a server like the one of o, and returns the URLs of both, the new
// one first.
func another(t *testing.T, o *load.Options, answer http.HandlerFunc) (*httptest.Server, []string) {
	server := &httptest.Server{Listener: testkit.Listen(t, testkit.Address(t)), Config: &http.Server{Handler: answer, ErrorLog: log.New(io.Discard, "", 0)}}
	if strings.HasPrefix(o.URL, "https") {
		server.StartTLS()
	} else {
		server.Start()
	}
	t.Cleanup(server.Close)
	return server, []string{server.URL, strings.TrimSuffix(o.URL, "/"+load.Placeholder)}
}

func answerStale(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Cache-Status", "edgecache; hit; ttl=-1; detail=unsynced")
}

// One node has two connections and the other has one. The first dies after ten answers.
func TestNodesShareTheRateEvenly(t *testing.T) {
	serve(t, answerStale, func(t *testing.T, o load.Options) {
		var asked atomic.Int64
		_, o.Nodes = another(t, &o, func(http.ResponseWriter, *http.Request) {
			if asked.Add(1) > 10 {
				panic(http.ErrAbortHandler)
			}
		})
		o.Rate, o.Connections, o.Threads = 500, 3, 2
		r := run(t, t.Context(), o)
		dying, stale := r.Nodes[0], r.Nodes[1]
		if dying.Node != o.Nodes[0] || dying.Count != 25 || dying.Failed != 15 || dying.Stale != 0 || dying.LastAnswerS < 0 {
			t.Errorf("the node that died: %+v", dying)
		}
		if stale.Count != 25 || stale.Failed != 0 || stale.Stale != 25 || r.All.Count != 50 || r.All.Failed != 15 {
			t.Errorf("the other node: %+v\nall: %+v", stale, r.All)
		}
	})
}

func TestADeadNodeHasItsRow(t *testing.T) {
	serve(t, answerStale, func(t *testing.T, o load.Options) {
		dead, nodes := another(t, &o, nil)
		dead.Close()
		o.Rate, o.Nodes = 500, nodes
		r := run(t, t.Context(), o)
		if n := r.Nodes[0]; n.Failed != 25 || n.Failures[0].Reason != "connection refused" || n.LastAnswerS != -1 || n.PerSecond != 0 {
			t.Errorf("the dead node: %+v", n)
		}
		if timeout := o.Timeout.Seconds() * 1e3; r.Nodes[0].Latency.P50 < timeout || r.All.Latency.P90 < timeout {
			t.Errorf("the refused requests are not in the latencies: %+v", r.All.Latency)
		}
		if n := r.Nodes[1]; n.Count != 25 || n.Failed != 0 {
			t.Errorf("the other node: %+v", n)
		}
		o.Nodes[1] = dead.URL + "/other"
		if _, err := load.Run(t.Context(), o); err == nil || !strings.Contains(err.Error(), "connection refused") {
			t.Errorf("a test of dead nodes only: %v", err)
		}
	})
}

// The test is interrupted once the working node has answered all its requests,
// while the other one has not answered its first.
func TestANodeThatHangsDelaysNoOtherAndHidesNoLatency(t *testing.T) {
	serve(t, answerStale, func(t *testing.T, o load.Options) {
		_, o.Nodes = another(t, &o, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		ctx, cancel := context.WithCancel(t.Context())
		answers := uint64(0)
		o.Rate, o.Connections, o.Every, o.Progress = 500, 2, 20*time.Millisecond, func(p load.Period) {
			if answers += p.Stale; answers == 25 {
				cancel()
			}
		}
		r := run(t, ctx, o)
		hung, other := r.Nodes[0], r.Nodes[1]
		if other.Count != 25 || other.Unanswered != 0 || hung.Unanswered < 24 || r.Unanswered != int64(hung.Unanswered) || hung.PerSecond != 0 {
			t.Errorf("%d unanswered; %+v", r.Unanswered, r.Nodes)
		}
		if r.All.Count != 25 || r.All.Latency.P90 < 70 || hung.Latency.P50 < 40 {
			t.Errorf("the requests that waited are not in the latencies: all %+v, of the node %+v", r.All, hung.Latency)
		}
	})
}
