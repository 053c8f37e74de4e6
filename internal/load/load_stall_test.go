package load_test

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/load"
	"github.com/edgecache/edgecache/internal/testkit"
)

// The server holds its answers until a period has seen a request wait for 200 ms.
func TestAPeriodWithoutAnswersShowsTheWait(t *testing.T) {
	released := map[bool]chan struct{}{false: make(chan struct{}), true: make(chan struct{})} // by whether there is TLS
	serve(t, func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-released[r.TLS != nil]:
		case <-r.Context().Done():
		}
	}, func(t *testing.T, o load.Options) {
		release := sync.OnceFunc(func() { close(released[strings.HasPrefix(o.URL, "https")]) })
		var silent load.Period
		o.Once, o.For, o.Every, o.Progress = true, testkit.Patience, 20*time.Millisecond, func(p load.Period) {
			if p.Waiting >= 200 && silent.At == 0 {
				silent = p
				release()
			}
		}
		if r := run(t, t.Context(), o); silent.P50 < 200 || silent.P99 < 200 || silent.PerSecond != 0 || r.All.Failed != 0 {
			t.Errorf("the period %+v of %+v", silent, r.All)
		}
	})
}

// The server ends only the handshake before the test. So the second and third request wait for theirs, and
// the test would end with one unanswered if a handshake had a longer limit than the timeout.
func TestTheTimeoutIncludesTheHandshake(t *testing.T) {
	var handshakes atomic.Int64
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		if handshakes.Add(1) > 1 {
			<-t.Context().Done()
		}
		return nil, nil //nolint:nilnil // the server's own configuration
	}}
	server.StartTLS()
	t.Cleanup(server.Close)
	r := run(t, t.Context(), load.Options{URL: server.URL + "/" + load.Placeholder, Names: []string{"a", "b", "c"}, Once: true,
		Connections: 1, For: 9 * time.Second, Timeout: 20 * time.Millisecond, TLS: &tls.Config{InsecureSkipVerify: true}})
	if r.All.Failed != 3 || r.Unanswered != 0 || r.All.Failures[0].Reason != "no answer in time" {
		t.Errorf("%d unanswered; %+v", r.Unanswered, r.All)
	}
}

// The last of 100 requests is due after 0.1 s, and cannot be sent within 0.99 s.
func TestAServerThatIsSlowerThanTheRateFailsEachCheck(t *testing.T) {
	serve(t, func(http.ResponseWriter, *http.Request) { <-time.After(10 * time.Millisecond) }, func(t *testing.T, o load.Options) {
		o.Connections, o.Rate = 1, 1000
		r := run(t, t.Context(), o)
		if missed := load.Missed(r, nil); r.All.Count != 100 || r.BehindS < 0.89 || len(missed) != 1 || !strings.Contains(missed[0], "behind its schedule") {
			t.Errorf("%d answers, %g s behind: %q", r.All.Count, r.BehindS, missed)
		}
	})
}

// A stallingServer stands still for the last three quarters of every two seconds after its first request.
type stallingServer struct {
	mu    sync.Mutex // protects the fields below
	began time.Time
	held  []float64 // how long each request had to wait, in milliseconds
}

func (s *stallingServer) ServeHTTP(http.ResponseWriter, *http.Request) {
	const cycle = 2 * time.Second
	s.mu.Lock()
	if s.began.IsZero() {
		s.began = time.Now()
	}
	var wait time.Duration
	if into := time.Since(s.began) % cycle; into >= cycle/4 {
		wait = cycle - into
	}
	s.held = append(s.held, wait.Seconds()*1e3)
	s.mu.Unlock()
	<-time.After(wait)
}

// At an even rate, the stalls make the median 500 ms, p90 1 300 ms and p99 1 480 ms. A busy machine
// moves requests, so each tool is held to the waits that its server has noted, and only from below.
func TestKnownStallsShowAsTheyDoInVegeta(t *testing.T) {
	testkit.FurtherVersion(t, "vegeta")
	vegeta := testkit.Installed(t, "vegeta", "bin", "vegeta")
	for name, measure := range map[string]func(*testing.T, string) load.Latency{
		"edgecache": func(t *testing.T, url string) load.Latency {
			r := run(t, t.Context(), load.Options{URL: url, Rate: 100, For: 6 * time.Second, MaxConnections: 600, Timeout: testkit.Patience})
			if r.All.Count != 600 || r.All.Failed != 0 {
				t.Errorf("%+v, want 600 answers", r.All)
			}
			return r.All.Latency
		},
		"vegeta": func(t *testing.T, url string) load.Latency { return attack(t, vegeta, url) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			stalls := &stallingServer{}
			server := httptest.NewServer(stalls)
			got := measure(t, server.URL)
			server.Close()
			slices.Sort(stalls.held)
			for percentile, ms := range map[int]float64{50: got.P50, 90: got.P90, 99: got.P99} {
				held := stalls.held[len(stalls.held)*(percentile-1)/100] // vegeta only estimates its percentiles
				t.Logf("p%d: %.0f ms; the server held requests for %.0f ms", percentile, ms, stalls.held[len(stalls.held)*percentile/100-1])
				if ms < 0.95*held {
					t.Errorf("p%d is %g ms, want at least %g ms", percentile, ms, held)
				}
			}
		})
	}
}

// attack returns the latencies that vegeta measures at 100 requests a second.
func attack(t *testing.T, vegeta, url string) load.Latency {
	t.Helper()
	pipe := func(input []byte, args ...string) []byte {
		cmd := exec.CommandContext(t.Context(), vegeta, args...)
		cmd.Stdin = bytes.NewReader(input)
		output, err := cmd.Output()
		if err != nil {
			t.Fatalf("vegeta %q: %v", args, err)
		}
		return output
	}
	var report struct {
		Success   float64
		Latencies map[string]float64
	}
	text := pipe(pipe([]byte("GET "+url+"\n"), "attack", "-rate=100", "-duration=6s", "-timeout="+testkit.Patience.String()), "report", "-type=json")
	if err := json.Unmarshal(text, &report); err != nil || report.Success != 1 {
		t.Fatalf("%v: %s", err, text)
	}
	ns := report.Latencies
	return load.Latency{P50: ns["50th"] / 1e6, P90: ns["90th"] / 1e6, P99: ns["99th"] / 1e6}
}
