package e2e_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

const (
	shopPages    = 40 // they are fresh for an hour, so each must reach the instances once, and again after a deploy
	shopVisitors = 8
)

func TestASiteFromConsulFailsNoRequestAndLosesNoCopy(t *testing.T) {
	t.Parallel()
	s := &shop{t: t, consul: testkit.StartConsul(t), listen: testkit.Address(t), calls: map[string]int{}}
	blue := []*shopInstance{s.deploy(), s.deploy(), s.deploy()}
	s.startNode()
	s.awaitUp(blue...)
	s.visit("three instances", func() {})

	green := slices.Clone(blue)
	s.visit("a rolling deploy", func() {
		for i, old := range blue {
			green[i] = s.deploy()
			s.awaitUp(append(slices.Clone(green), old)...)
			s.tellConsul("deregister/"+old.address, "")
			s.awaitUp(green...)
			s.drain(old)
		}
		testkit.Until(t, "the pages are fetched anew", func() bool {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.calls["GET /page/0"] > 1
		})
	})
	s.mu.Lock()
	for page := range shopPages { // from here on, a further call is one too many
		s.calls[fmt.Sprint("GET /page/", page)] = 1
	}
	s.mu.Unlock()
	s.visit("a dead instance", func() { s.kill(green[0], green[1:]) })
	s.visit("a dead Consul", func() {
		s.consul.Kill()
		s.node.AwaitMetric(`edgecache_node_fault{kind="registry_down",subject="consul"}`, 1)
	})
	s.visit("a dead instance that Consul cannot report", func() { s.kill(green[1], green[2:]) })

	s.node.AwaitMetric("edgecache_cache_disk_pending", 0)
	<-time.After(4 * time.Second) // the store syncs its last writes in the background
	s.node.Kill()
	s.node.Start()
	s.node.AwaitOK("http://" + s.node.Admin + "/healthz") // it is ready only once it has given up on Consul
	s.visit("kill -9 of the node", func() {})
	s.visit("an instance that answers again", func() {
		green[1] = s.serve(green[1].address)
		s.awaitUp(green[1:]...)
	})

	green[1].Close()
	green[2].Close()
	for page := range shopPages {
		s.request(browser, "GET", fmt.Sprint("/page/", page))
	}
	for call, times := range s.calls {
		if once := strings.Contains(call, "/page/") || strings.HasPrefix(call, "POST"); once && times != 1 {
			t.Errorf("%s has reached the instances %d times", call, times)
		}
	}
	for _, in := range slices.Concat(blue, green) {
		if in.requests.Load() == 0 {
			t.Errorf("the instance %s has got no request", in.address)
		}
	}
}

// A shop is a site whose instances are registered in Consul.
type shop struct {
	t      *testing.T
	consul *testkit.Consul
	node   *testkit.Node
	listen string // of the mirror

	sent    atomic.Int64
	writing sync.RWMutex // visitors share it for each write

	mu    sync.Mutex     // protects calls
	calls map[string]int // of all instances, by method and path
}

type shopInstance struct {
	http.Server
	address  string
	requests atomic.Int64 // of visitors
}

// deploy starts an instance, and registers it with a health check.
func (s *shop) deploy() *shopInstance {
	in := s.serve(testkit.Address(s.t))
	host, port, _ := net.SplitHostPort(in.address) // it comes from testkit.Address
	s.tellConsul("register", fmt.Sprintf(`{"ID": %q, "Name": "web", "Address": %q, "Port": %s, "Check": {"HTTP": "http://%[1]s/", "Interval": "1s", "Timeout": "60s"}}`,
		in.address, host, port))
	return in
}

func (s *shop) serve(address string) *shopInstance {
	in := &shopInstance{address: address}
	in.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/" {
			return
		}
		in.requests.Add(1)
		s.mu.Lock()
		s.calls[r.Method+" "+r.URL.Path]++
		s.mu.Unlock()
		if w.Header().Set("Cache-Control", "no-store"); strings.HasPrefix(r.URL.Path, "/page/") {
			w.Header().Set("Cache-Control", "public, max-age=3600")
		}
		<-time.After(5 * time.Millisecond) // so that requests are under way when the instance dies
		io.WriteString(w, r.URL.Path)
	})
	l, err := net.Listen("tcp", address)
	s.must(err)
	go in.Serve(l)
	s.t.Cleanup(func() { in.Close() })
	return in
}

func (s *shop) tellConsul(what, body string) {
	req, err := http.NewRequest(http.MethodPut, s.consul.URL()+"/v1/agent/service/"+what, strings.NewReader(body))
	s.must(err)
	resp, err := browser.Do(req)
	s.must(err)
	if resp.Body.Close(); resp.StatusCode != http.StatusOK {
		s.t.Fatalf("Consul answers %s with %s", what, resp.Status)
	}
}

var commandForConsul = regexp.MustCompile(`edgecache (serve --origin service://.*) '(.*)'`)

// startNode adds to the manual's command only the ports and the disk.
func (s *shop) startNode() {
	page, err := os.ReadFile(testkit.InRepository(s.t, "docs/connect/balancing.md"))
	s.must(err)
	printed := commandForConsul.FindStringSubmatch(string(page))
	if printed == nil {
		s.t.Fatal("the manual has no command for a service")
	}
	s.node = testkit.NewNode(s.t, program, testkit.Address(s.t), testkit.Address(s.t))
	s.node.Configure("store: {min_free: 0%}\n")
	s.node.Args = append(strings.Fields(printed[1]), printed[2],
		"--set", "registries.consul.address="+s.consul.URL(), "--listen", s.listen, "--config", testkit.NodeConfig)
	s.node.Start()
	s.node.AwaitReady()
}

// awaitUp waits until the node sends requests to these instances, and to no others.
func (s *shop) awaitUp(instances ...*shopInstance) {
	var want []string
	for _, in := range instances {
		want = append(want, "http://"+in.address)
	}
	slices.Sort(want)
	s.node.Await(fmt.Sprint("the instances ", want), func() error {
		<-time.After(100 * time.Millisecond) // each status costs the node some time
		resp, err := browser.Get("http://" + s.node.Admin + "/v1/status")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		var status struct {
			Mirrors []struct {
				Servers []struct{ Address, State string }
			}
		}
		if err := json.NewDecoder(resp.Body).Decode(&status); err != nil {
			return err
		}
		var up []string
		for _, server := range status.Mirrors[0].Servers {
			if server.State == "up" {
				up = append(up, server.Address)
			}
		}
		if slices.Sort(up); !slices.Equal(up, want) {
			return fmt.Errorf("the node has %+v", status.Mirrors[0].Servers)
		}
		return nil
	})
}

// drain ends an instance after the writes that the node has already chosen it for.
func (s *shop) drain(in *shopInstance) {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.must(in.Shutdown(s.t.Context()))
}

// kill breaks the connections of an instance amid its reads. Writes pause until the node has noticed,
// because no proxy may repeat one that the instance may have got.
func (s *shop) kill(in *shopInstance, others []*shopInstance) {
	s.writing.Lock()
	defer s.writing.Unlock()
	in.Close()
	s.awaitUp(others...)
}

// visit has visitors read pages, look at their carts and send orders: before, while and after something happens.
func (s *shop) visit(stage string, happen func()) {
	ctx, leave := context.WithCancel(s.t.Context())
	var visitors sync.WaitGroup
	defer visitors.Wait()
	defer leave()
	for range shopVisitors {
		visitors.Go(func() {
			own := &http.Client{Transport: &http.Transport{}, Timeout: testkit.Patience}
			defer own.CloseIdleConnections()
			for ctx.Err() == nil {
				round := s.sent.Add(1)
				s.request(own, "GET", fmt.Sprint("/page/", round%shopPages))
				s.request(own, "GET", "/cart")
				if s.writing.TryRLock() {
					s.request(own, "POST", fmt.Sprint("/order/", round))
					s.writing.RUnlock()
				}
				<-time.After(20 * time.Millisecond)
			}
		})
	}
	goOn := func() {
		enough := s.sent.Load() + 3*shopPages
		testkit.Until(s.t, "further visits", func() bool { return s.sent.Load() >= enough })
	}
	before := s.sent.Load()
	goOn()
	happen()
	if goOn(); s.t.Failed() {
		s.t.Fatalf("requests have failed in the stage %q", stage)
	}
	s.t.Logf("%s: %d visits", stage, s.sent.Load()-before)
}

func (s *shop) request(client *http.Client, method, path string) {
	req, _ := http.NewRequest(method, "http://"+s.listen+path, nil) // the URL is valid
	resp, err := client.Do(req)
	if err != nil {
		s.t.Error(err)
		return
	}
	defer resp.Body.Close()
	if body, err := io.ReadAll(resp.Body); err != nil || resp.StatusCode != http.StatusOK || string(body) != path {
		s.t.Errorf("%s %s: %s %q, %v", method, path, resp.Status, body, err)
	}
}

func (s *shop) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}
