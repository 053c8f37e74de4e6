package load_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/load"
	"github.com/edgecache/edgecache/internal/testkit"
)

// serve runs a server with and one without TLS, since they are asked in
// different ways.
func serve(t *testing.T, answer http.HandlerFunc, test func(t *testing.T, o load.Options)) {
	t.Helper()
	for _, name := range []string{"plain", "TLS"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := httptest.NewUnstartedServer(answer)
			server.Config.ErrorLog = log.New(io.Discard, "", 0) // it reports each connection that is closed
			if name == "TLS" {
				server.StartTLS()
			} else {
				server.Start()
			}
			defer server.Close()
			test(t, load.Options{
				URL: server.URL + "/" + load.Placeholder, Names: []string{"a", "b<i>"}, Connections: 4, For: 100 * time.Millisecond, Timeout: testkit.Patience,
				TLS: &tls.Config{InsecureSkipVerify: true},
			})
		})
	}
}

func run(t *testing.T, ctx context.Context, o load.Options) *load.Result {
	t.Helper()
	r, err := load.Run(ctx, o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestEachRequestThatIsDueIsMade(t *testing.T) {
	serve(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, strings.Repeat("x", 70_000)) }, func(t *testing.T, o load.Options) {
		o.Rate = 500
		r := run(t, t.Context(), o)
		if r.All.Count != 50 || r.All.Failed != 0 || r.Unanswered != 0 {
			t.Errorf("%d requests, %v failed, %d unanswered; want 50", r.All.Count, r.All.Failures, r.Unanswered)
		}
	})
}

// TestAStallShowsInAllRequestsThatItDelays has a server that answers one
// request late. All that were due meanwhile on the only connection waited too.
func TestAStallShowsInAllRequestsThatItDelays(t *testing.T) {
	asked := map[bool]*atomic.Int64{false: {}, true: {}} // by whether there is TLS
	serve(t, func(w http.ResponseWriter, r *http.Request) {
		if asked[r.TLS != nil].Add(1) == 10 {
			<-time.After(80 * time.Millisecond)
		}
	}, func(t *testing.T, o load.Options) {
		o.Connections, o.Rate = 1, 1000
		r := run(t, t.Context(), o)
		if r.All.Count != 100 || r.All.Latency.Max < 80 || r.All.Latency.P50 < 10 {
			t.Errorf("%d requests, latencies %+v; half of 100 waited for 30 ms or more", r.All.Count, r.All.Latency)
		}
	})
}

// A server that is slower than the rate goes on after the last request was due. The
// answers must not count as if they had all come before.
func TestTheRateIsThatOfTheAnswers(t *testing.T) {
	serve(t, func(w http.ResponseWriter, r *http.Request) { <-time.After(5 * time.Millisecond) }, func(t *testing.T, o load.Options) {
		o.Connections, o.Rate = 1, 1000
		if r := run(t, t.Context(), o); r.All.Count != 100 || r.All.PerSecond > 200 {
			t.Errorf("%d answers at %g/s, want 100 at 200/s at most", r.All.Count, r.All.PerSecond)
		}
	})
}

// A witness notes when a server got each request of a connection, and when it
// was done with it.
type witness struct {
	mu         sync.Mutex // protects the fields below
	came, done []time.Time
}

func (w *witness) note(list *[]time.Time) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	*list = append(*list, time.Now())
	return len(*list)
}

// latencies returns how long each request took since it was due, in milliseconds:
// at least until the server was done with it, and at most until the next request
// came on the same connection. The first was due after began. No request comes before
// it is due, so the one that came soonest tells when the first was due at the latest.
func (w *witness) latencies(began time.Time, every time.Duration) (least, most []float64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	first := w.came[0]
	for i, at := range w.came {
		if due := at.Add(-time.Duration(i) * every); due.Before(first) {
			first = due
		}
	}
	for i, at := range w.done {
		since := time.Duration(i) * every
		least = append(least, at.Sub(first.Add(since)).Seconds()*1e3)
		if i+1 < len(w.came) {
			at = w.came[i+1]
		}
		most = append(most, at.Sub(began.Add(since)).Seconds()*1e3)
	}
	slices.Sort(least)
	slices.Sort(most)
	return least, most
}

func TestPercentilesAreThoseOfAnExactRecorder(t *testing.T) {
	const every = time.Millisecond
	witnesses := map[bool]*witness{false: {}, true: {}} // by whether there is TLS
	serve(t, func(_ http.ResponseWriter, r *http.Request) {
		w := witnesses[r.TLS != nil]
		if w.note(&w.came) == 100 {
			<-time.After(300 * time.Millisecond)
		}
		w.note(&w.done)
	}, func(t *testing.T, o load.Options) {
		o.Connections, o.Rate, o.For = 1, float64(time.Second/every), time.Second
		began := time.Now()
		r := run(t, t.Context(), o)
		least, most := witnesses[strings.HasPrefix(o.URL, "https")].latencies(began, every)
		for percentile, got := range map[int]float64{90: r.All.Latency.P90, 99: r.All.Latency.P99} {
			i := len(least) * percentile / 100
			if got < 0.95*least[i] || got > 1.05*most[i] {
				t.Errorf("p%d is %g ms, want %g to %g ms within 5 %%", percentile, got, least[i], most[i])
			}
		}
	})
}

func TestFailuresHaveReasonsAndNames(t *testing.T) {
	serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/a":
			w.WriteHeader(404)
		default:
			panic(http.ErrAbortHandler)
		}
	}, func(t *testing.T, o load.Options) {
		o.Rate = 500
		r := run(t, t.Context(), o)
		reasons := map[string]string{}
		for _, f := range r.All.Failures {
			reasons[f.Reason] = f.Name
		}
		if r.All.Count != 50 || r.All.Failed != 50 || reasons["status 404"] != "a" || reasons["connection closed before the answer"] != "b<i>" || len(reasons) != 2 {
			t.Errorf("%d of %d failed, %d unanswered: %v", r.All.Failed, r.All.Count, r.Unanswered, r.All.Failures)
		}
	})
}

// The run ends with its last name and not by the clock, so a slow machine only makes it longer.
// The second name is sent only if giving up the first has freed the connection.
func TestAnswersThatNeverComeAreGivenUp(t *testing.T) {
	serve(t, func(w http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, func(t *testing.T, o load.Options) {
		o.Once, o.Connections, o.For, o.Timeout = true, 1, testkit.Patience, 50*time.Millisecond
		r := run(t, t.Context(), o)
		if r.All.Failed != 2 || r.Unanswered != 0 {
			t.Errorf("%d requests were given up, and %d were left unanswered; want 2 and 0", r.All.Failed, r.Unanswered)
		}
		if len(r.All.Failures) != 1 || r.All.Failures[0].Reason != "no answer in time" || r.All.Latency.P50 < 50 || r.All.PerSecond != 0 {
			t.Errorf("%+v", r.All)
		}
	})
}

func TestAnInterruptedTestHasAResult(t *testing.T) {
	serve(t, func(w http.ResponseWriter, r *http.Request) {}, func(t *testing.T, o load.Options) {
		ctx, cancel := context.WithCancel(t.Context())
		o.For, o.Every, o.Progress = time.Hour, 20*time.Millisecond, func(p load.Period) {
			if p.PerSecond > 0 {
				cancel()
			}
		}
		if r := run(t, ctx, o); r.All.Count == 0 || r.Seconds > 60 || len(r.Periods) == 0 {
			t.Errorf("%d requests in %g s, %d periods", r.All.Count, r.Seconds, len(r.Periods))
		}
	})
}

func TestConnectionsThatTheServerClosesAreReplaced(t *testing.T) {
	serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close")
		fmt.Fprint(w, "x")
	}, func(t *testing.T, o load.Options) {
		o.Rate, o.Threads = 500, 2
		if r := run(t, t.Context(), o); r.All.Count != 50 || r.All.Failed != 0 {
			t.Errorf("%d requests, failed: %v", r.All.Count, r.All.Failures)
		}
	})
}

func TestAServerThatIsNotThereIsAnError(t *testing.T) {
	dead := testkit.Address(t)
	for _, url := range []string{"http://" + dead, "https://" + dead} {
		if r, err := load.Run(t.Context(), load.Options{URL: url}); err == nil || !strings.Contains(err.Error(), "connection refused") {
			t.Errorf("%s: %v, %v", url, r, err)
		}
	}
}

func TestAllMistakesAreNamedAtOnce(t *testing.T) {
	o := load.Options{Connections: -1, Rate: -1, Zipf: 11, For: -1, Token: "a\r\nb"}
	err := o.Check()
	if err == nil || strings.Count(err.Error(), "\n") < 4 || strings.Contains(err.Error(), "a\r") {
		t.Errorf("Check = %v", err)
	}
}

// The server holds its first request until it has had all others.
func TestASlowAnswerDelaysNoOtherRequest(t *testing.T) {
	for name, connections := range map[string][2]int{"a free connection": {2, 0}, "an added one": {1, 2}} {
		t.Run(name, func(t *testing.T) {
			asked := map[bool]*atomic.Int64{false: {}, true: {}} // by whether there is TLS
			all := map[bool]chan struct{}{false: make(chan struct{}), true: make(chan struct{})}
			serve(t, func(_ http.ResponseWriter, r *http.Request) {
				switch asked[r.TLS != nil].Add(1) {
				case 1:
					select {
					case <-all[r.TLS != nil]:
					case <-r.Context().Done():
					}
				case 50:
					close(all[r.TLS != nil])
				}
			}, func(t *testing.T, o load.Options) {
				o.Rate, o.Connections, o.MaxConnections = 500, connections[0], connections[1]
				if r := run(t, t.Context(), o); r.All.Count != 50 || r.All.Failed != 0 || r.Connections+r.Added != 2 {
					t.Errorf("%d requests on %d more connections, failed: %v", r.All.Count, r.Added, r.All.Failures)
				}
			})
		})
	}
}

// The first connection is busy until the added ones are in their handshakes. Those hang until it
// has answered all other requests.
func TestOnlySomeHandshakesAreUnderWay(t *testing.T) {
	const requests, bound = 100, 8
	var handshakes, answers atomic.Int64
	full, fill := context.WithTimeout(t.Context(), testkit.Patience)
	defer fill()
	hanging, release := context.WithTimeout(t.Context(), testkit.Patience)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		if <-full.Done(); answers.Add(1) == requests-bound {
			release()
		}
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		n := handshakes.Add(1)
		if n > bound {
			fill()
		}
		if n > 1 {
			<-hanging.Done()
		}
		return nil, nil //nolint:nilnil // the server's own configuration
	}}
	server.StartTLS()
	defer server.Close()
	defer release()
	r := run(t, t.Context(), load.Options{URL: server.URL, Rate: 10 * requests, For: 100 * time.Millisecond, Connections: 1, MaxConnections: requests,
		Timeout: testkit.Patience, TLS: &tls.Config{InsecureSkipVerify: true}})
	if r.Added != bound || r.All.Count != requests || r.All.Failed != 0 {
		t.Errorf("%d requests on %d more connections, failed: %v", r.All.Count, r.Added, r.All.Failures)
	}
}

func TestOnePassSendsEachNameOnce(t *testing.T) {
	var asked sync.Map
	serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Length", "5") // of a body that a HEAD does not get
		if _, again := asked.LoadOrStore(r.Host+r.URL.Path, true); again {
			w.WriteHeader(500)
		}
	}, func(t *testing.T, o load.Options) {
		o.Once, o.For, o.Threads, o.Method, o.Names = true, 0, 2, "HEAD", strings.Split("abcdefghijklmnopqrstuvwxyz", "")
		if r := run(t, t.Context(), o); r.All.Count != 26 || r.All.Failed != 0 || !r.Pass.Complete {
			t.Errorf("%+v, %+v", r.All, r.Pass)
		}
	})
}
