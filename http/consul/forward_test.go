package consul_test

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/face/facetest"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// through starts a node that lets answer take the place of Consul. If that is
// nil, the node only reads.
func through(t *testing.T, answer http.HandlerFunc, change func(*httpd.Options)) *facetest.Node {
	t.Helper()
	if answer == nil {
		return inFrontOf(t, change)
	}
	server := httptest.NewServer(answer)
	t.Cleanup(server.Close)
	return inFrontOf(t, change, server.URL+"/base/")
}

// inFrontOf starts a node that lets the Consul at these addresses answer. change
// may be nil.
func inFrontOf(t *testing.T, change func(*httpd.Options), addresses ...string) *facetest.Node {
	t.Helper()
	o := consul.Options{Datacenter: "dc1", Node: "edge-1"}
	if len(addresses) > 0 {
		u := &consul.Upstream{Registry: "service", Address: addresses, Name: func(s string) (string, bool) { return s, true }}
		if err := u.Open(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(u.Close)
		o.Upstream = func() *consul.Upstream { return u }
	}
	return facetest.Serve(t, []face.Face{consul.New(o)}, func(_ *cache.Options, ho *httpd.Options, _ *registry.Answerer) {
		if change != nil {
			change(ho)
		}
	})
}

// send returns the status and the body for a request like "PUT /path". headers
// have the form "Name: value".
func send(t *testing.T, n *facetest.Node, request, body string, headers ...string) (int, string) {
	t.Helper()
	method, path, _ := strings.Cut(request, " ")
	req, err := http.NewRequestWithContext(t.Context(), method, n.URL+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range headers {
		if name, value, ok := strings.Cut(h, ": "); ok {
			req.Header.Add(name, value)
		}
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DisableCompression: true}}
	resp, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	said, err := io.ReadAll(resp.Body)
	if err != nil {
		return resp.StatusCode, "cut short"
	}
	return resp.StatusCode, string(said)
}

// repeat answers with the request as it came.
func repeat(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	w.Header().Set("Access-Control-Allow-Origin", "*")
	w.Header().Set("Connection", "X-Mine")
	w.Header().Set("X-Mine", "1")
	_, _ = fmt.Fprintf(w, "%s %s %s|%s|%s|%s|%s", r.Method, r.RequestURI, body, r.Header.Get("X-Consul-Token"), r.Header.Get("Authorization"),
		r.Header.Get("X-Hop"), r.Header.Get("X-Custom"))
}

func TestRequestsGoThroughAsTheyCame(t *testing.T) {
	n := through(t, repeat, nil)
	for _, row := range []struct{ request, body, want string }{
		{"PUT /v1/kv/a%2Fb/c?cas=1&token=x", "value", "PUT /base/v1/kv/a%2Fb/c?cas=1&token=x value|mine|Bearer his||yes"},
		{"GET /v1/kv/a?recurse", "", "GET /base/v1/kv/a?recurse |mine|Bearer his||yes"},
		{"DELETE /v1/kv/a", "", "DELETE /base/v1/kv/a |mine|Bearer his||yes"},
		{"GET /v1/health/service/web?consistent", "", "GET /base/v1/health/service/web?consistent |mine|Bearer his||yes"},
		{"GET /v1/catalog/services?dc=eu", "", "GET /base/v1/catalog/services?dc=eu |mine|Bearer his||yes"},
	} {
		status, said := send(t, n, row.request, row.body, "X-Consul-Token: mine", "Authorization: Bearer his", "Connection: X-Hop", "X-Hop: 1", "X-Custom: yes")
		if status != 200 || said != row.want {
			t.Errorf("%s: %d %s, want %s", row.request, status, said, row.want)
		}
	}
	r := n.Get(t, "/v1/agent/services")
	if r.Header.Get("Access-Control-Allow-Origin") != "" || r.Header.Get("X-Mine") != "" {
		t.Errorf("Consul speaks for the node: %v", r.Header)
	}
}

func TestWhatDoesNotGoThrough(t *testing.T) {
	open, off := through(t, repeat, nil), through(t, nil, nil)
	for _, row := range []struct {
		node          *facetest.Node
		request, with string
		status        int
		want          string
	}{
		{open, "PUT /v1/kv/a", "Origin: https://page.example", 403, "a web page sent this request"},
		{open, "GET /v1/kv/a", "Sec-Fetch-Site: cross-site", 403, "a web page sent this request"},
		{open, "OPTIONS /v1/kv/a", "Origin: https://page.example", 403, "a web page sent this request"},
		{open, "PUT /v1/kv/a/%2e%2e/b", "", 400, "a path without .. expected"},
		{open, "PUT /v1/services/web", "", 405, "PUT is not served here"},
		{open, "PUT /v1/health/service/web", "", 405, "PUT is not served here"},
		{open, "POST /v1/invalidate", "", 404, "are on the admin port"},
		{off, "GET /v1/service/web", "", 404, "did you mean /v1/services/NAME?"},
		{open, "POST /v1/nothing", "", 404, "there is nothing at this path"},
		{off, "PUT /v1/kv/a", "", 403, "Endpoint is blocked by agent configuration: this node only reads; to let it pass this on to Consul, set consul.proxy"},
		{off, "PUT /v1/agent/service/register", "", 403, "set consul.proxy"},
		{off, "GET /v1/session/list", "", 404, "set consul.proxy"},
	} {
		if status, said := send(t, row.node, row.request, "", row.with); status != row.status || !strings.Contains(said, row.want) {
			t.Errorf("%s: %d %s, want %d %s", row.request, status, said, row.status, row.want)
		}
	}
}

// An impatient call notes how long a face wants to wait, and waits for a moment only.
type impatient struct {
	face.Call
	wanted *atomic.Int64
}

func (c impatient) Await(to registry.Subscribe, wait time.Duration, look func() (bool, error)) error {
	c.wanted.Store(int64(wait))
	return c.Call.Await(to, time.Millisecond, look)
}

// TestWhoFollowsAKeyWaits asks for keys as fabio does, which sends the index of the last
// answer, and takes a missing key for a valid answer.
func TestWhoFollowsAKeyWaits(t *testing.T) {
	var waited atomic.Int64
	f := consul.New(consul.Defaults())
	rest := f.Rest.Serve
	f.Rest.Serve = func(c face.Call) error { return rest(impatient{c, &waited}) }
	n := facetest.Serve(t, []face.Face{f}, nil)
	for parameters, least := range map[string]time.Duration{
		"recurse=": 0, "recurse=&consistent=&index=1&wait=1m": time.Minute, "index=532&wait=1m": time.Second,
	} {
		r := n.Get(t, "/v1/kv/fabio/config?"+parameters)
		if wait := time.Duration(waited.Swap(0)); r.Status != 404 || r.Header.Get("X-Consul-Index") != "1" || wait < least || wait > 2*least {
			t.Errorf("%s: %d %v with a wait of %v", parameters, r.Status, r.Header, wait)
		}
	}
	if status, said := send(t, n, "GET /v1/kv/a?index=x", ""); status != 400 {
		t.Errorf("a wrong index: %d %s", status, said)
	}
}

// TestOnlyCallersWithATokenWaitForAKey protects the places for those who wait.
func TestOnlyCallersWithATokenWaitForAKey(t *testing.T) {
	for _, anonymous := range []bool{false, true} {
		n := through(t, nil, func(o *httpd.Options) {
			sum := sha256.Sum256([]byte("may read"))
			o.Tokens = []httpd.Token{{Name: "reader", SHA256: hex.EncodeToString(sum[:]), Scopes: []string{"read"}}}
			if anonymous {
				o.Anonymous = []string{"consul"}
			}
		})
		stranger := 401
		if anonymous {
			stranger = 404
		}
		const request = "GET /v1/kv/a?index=1&wait=1ms"
		if status, said := send(t, n, request, ""); status != stranger {
			t.Errorf("anonymous %v: without a token: %d %s, want %d", anonymous, status, said, stranger)
		}
		if status, said := send(t, n, request, "", "X-Consul-Token: may read"); status != 404 {
			t.Errorf("anonymous %v: with a token: %d %s", anonymous, status, said)
		}
	}
}

func TestAPortsOwnTokenDoesNotGoThrough(t *testing.T) {
	n := through(t, repeat, func(o *httpd.Options) {
		o.Anonymous = []string{"consul"}
		for _, scope := range []string{"read", "write"} {
			sum := sha256.Sum256([]byte("may " + scope))
			o.Tokens = append(o.Tokens, httpd.Token{Name: scope, SHA256: hex.EncodeToString(sum[:]), Scopes: []string{scope, "read"}})
		}
		sum := sha256.Sum256([]byte("may read web"))
		o.Tokens = append(o.Tokens, httpd.Token{Name: "web", SHA256: hex.EncodeToString(sum[:]), Scopes: []string{"admin"}, Read: []string{"consul/web"}})
	})
	for _, row := range []struct {
		request, with string
		status        int
		want          string
	}{
		{"GET /v1/kv/a", "", 401, "a valid token is needed"},
		{"GET /v1/kv/a", "X-Consul-Token: his", 401, "a valid token is needed"},
		{"GET /v1/kv/a", "X-Consul-Token: his\nAuthorization: Bearer may read", 200, "|his|||"},
		{"PUT /v1/kv/a", "X-Consul-Token: his\nAuthorization: Bearer may read", 403, "does not have the scope write"},
		{"PUT /v1/kv/a", "X-Consul-Token: his\nAuthorization: Bearer may write", 200, "|his|||"},
		{"GET /v1/kv/a", "Authorization: Bearer may read web", 403, "token web may read only some names"}, // Consul would answer for all
		{"PUT /v1/kv/a", "X-Consul-Token: may write", 200, "|may write|||"},                               // one token for both
		{"PUT /v1/kv/a", "X-Consul-Token: may write\nAuthorization: Basic aTpi", 200, "|may write|||"},
	} {
		if status, said := send(t, n, row.request, "", strings.Split(row.with, "\n")...); status != row.status || !strings.Contains(said, row.want) {
			t.Errorf("%s with %s: %d %s, want %d %s", row.request, row.with, status, said, row.status, row.want)
		}
	}
}

func TestAnAnswerGoesThroughPieceByPiece(t *testing.T) {
	t.Parallel()
	more, ended := make(chan bool), make(chan bool)
	n := through(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "first")
		_ = http.NewResponseController(w).Flush()
		select {
		case goOn := <-more:
			if !goOn {
				panic(http.ErrAbortHandler)
			}
		case <-r.Context().Done(): // the test has failed
			return
		}
		_, _ = io.WriteString(w, " second")
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
		close(ended)
	}, nil)
	for _, version := range []string{"1.1", "1.0"} {
		conn, err := net.Dial("tcp", strings.TrimPrefix(n.URL, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		_, _ = fmt.Fprintf(conn, "GET /v1/agent/monitor HTTP/%s\r\nHost: localhost\r\n\r\n", version)
		_ = conn.SetReadDeadline(time.Now().Add(testkit.Patience))
		got := ""
		read := func(until string) {
			for buf := make([]byte, 1000); !strings.Contains(got, until); {
				count, err := conn.Read(buf)
				if got += string(buf[:count]); err != nil {
					t.Fatalf("HTTP/%s: %q, %v", version, got, err)
				}
			}
		}
		read("first")
		if version == "1.0" {
			more <- true
			read(" second")
			_ = conn.Close()
			<-ended // the client is gone, so Consul need not go on
			continue
		}
		more <- false
		rest, _ := io.ReadAll(conn)
		if strings.Contains(string(rest), "0\r\n\r\n") {
			t.Errorf("an answer that was cut short seems complete: %q", rest)
		}
		_ = conn.Close()
	}
}

// The catalog has the agent's name, not that of the node.
func TestTheAgentBehindTheNodeDescribesItself(t *testing.T) {
	for said, want := range map[string]string{
		`{"Config":{"Datacenter":"dc1","NodeName":"real"}}`: "real",
		`{"Config":{"Datacenter":"eu","NodeName":"real"}}`:  "edge-1", // clients would ask for eu, and always get to Consul
		"Permission denied": "edge-1",
	} {
		n := through(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/base/v1/agent/self" || r.Header.Get("Accept-Encoding") != "" {
				t.Errorf("got %s with %v", r.URL, r.Header)
			}
			_, _ = io.WriteString(w, said)
		}, nil)
		if status, got := send(t, n, "GET /v1/agent/self", "", "Accept-Encoding: gzip"); status != 200 || !strings.Contains(got, `"NodeName":"`+want) {
			t.Errorf("%s: %d %s, want %s", said, status, got, want)
		}
	}
}

// Nomad asks once and keeps what it reads, so the node must not take the place of an
// agent that is down.
func TestTheAgentBehindTheNodeIsDown(t *testing.T) {
	const self, real = "GET /v1/agent/self", `{"Config":{"Datacenter":"dc1","NodeName":"real"}}`
	down := atomic.Bool{}
	n := through(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case down.Load():
			http.Error(w, "No cluster leader", http.StatusInternalServerError)
		case strings.HasSuffix(r.URL.Path, "/self"):
			_, _ = io.WriteString(w, real)
		default:
			_, _ = io.WriteString(w, `"10.0.0.1:8300"`)
		}
	}, nil)
	for _, row := range []struct {
		down          bool
		request, with string
		status        int
		want          string
	}{
		{true, self, "X-Consul-Token: mine", 500, "Consul does not answer: status 500: No cluster leader"},
		{false, self, "X-Consul-Token: mine", 200, real},
		{true, self, "X-Consul-Token: mine", 200, real}, // as it was
		{true, self, "X-Consul-Token: other", 500, "Consul does not answer"},
		{true, self + "?token=mine", "", 500, "Consul does not answer"},
		{false, "GET /v1/status/leader", "", 200, "10.0.0.1:8300"},
		{true, "GET /v1/status/leader", "", 200, "127.0.0.1:8300"}, // lookups go on
	} {
		down.Store(row.down)
		if status, got := send(t, n, row.request, "", row.with); status != row.status || !strings.Contains(got, row.want) {
			t.Errorf("%s with %q, down %t: %d %s, want %d %s", row.request, row.with, row.down, status, got, row.status, row.want)
		}
	}
}

// An agent has room for few connections of one client, but a machine may have many
// tasks that watch a key.
func TestMoreRequestsWaitThanConsulTakes(t *testing.T) {
	const most = 60
	arrived, end := make(chan bool, most), make(chan bool)
	n := through(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("index") {
			arrived <- true
			select {
			case <-end:
			case <-r.Context().Done():
			}
		}
		repeat(w, r)
	}, nil)
	var waiting sync.WaitGroup
	for range most {
		waiting.Go(func() {
			resp, err := http.Get(n.URL + "/v1/kv/a?index=7")
			if err != nil || resp.StatusCode != http.StatusOK {
				t.Errorf("got %v, %v", resp, err)
				return
			}
			_ = resp.Body.Close()
		})
	}
	for range most {
		<-arrived
	}
	if status, said := send(t, n, "GET /v1/kv/a?index=7&raw&wait=1ms", ""); status != 200 || !strings.HasPrefix(said, "GET /base/v1/kv/a?raw= ") {
		t.Errorf("one more: %d %s", status, said)
	}
	if status, said := send(t, n, "GET /v1/agent/monitor", ""); status != 429 {
		t.Errorf("a stream: %d %s", status, said)
	}
	close(end)
	waiting.Wait()
}

// Terraform reads a machine after it has registered it, and forgets one that is null.
func TestConsulKnowsMachinesWithoutServices(t *testing.T) {
	open, off := through(t, repeat, nil), through(t, nil, nil)
	for _, n := range []*facetest.Node{open, off} {
		n.Set(registry.KindService, "web", func() *registry.Record {
			return &registry.Record{Key: registry.Key{Name: "web"}, Wishes: registry.NoWishes, Instances: []registry.Instance{
				{ID: "a", Node: "known", Endpoints: []registry.Endpoint{{Address: "10.0.0.1", Port: 80}}},
			}}
		})
	}
	for _, row := range []struct {
		node          *facetest.Node
		request, want string
	}{
		{open, "GET /v1/catalog/node/known", `{"Node":{"ID":"","Node":"known"`},
		{open, "GET /v1/catalog/node/ext", "GET /base/v1/catalog/node/ext |"},
		{open, "GET /v1/catalog/node/ext?index=299&wait=1s", "GET /base/v1/catalog/node/ext?index=299&wait=1s |"},
		{open, "GET /v1/catalog/node/ext?index=902267016209584&wait=1ms", "GET /base/v1/catalog/node/ext?wait=1ms |"}, // Consul would wait
		{off, "GET /v1/catalog/node/ext", "null"},
	} {
		if status, said := send(t, row.node, row.request, ""); status != 200 || !strings.HasPrefix(said, row.want) {
			t.Errorf("%s: %d %s, want %s", row.request, status, said, row.want)
		}
	}
}

// Services of an agent are known to that agent alone, so another one must not get
// requests about them.
func TestRequestsGoToTheFirstConsulThatIsThere(t *testing.T) {
	down, up := "http://"+testkit.Address(t), httptest.NewServer(http.HandlerFunc(repeat))
	defer up.Close()
	n := inFrontOf(t, nil, down, up.URL)
	if status, said := send(t, n, "PUT /v1/kv/a", "value"); status != 200 || !strings.Contains(said, "value") {
		t.Errorf("got %d %s", status, said)
	}
	if status, said := send(t, n, "GET /v1/agent/services", ""); status != 500 || !strings.Contains(said, "Consul does not answer: "+down) {
		t.Errorf("got %d %s", status, said)
	}
}
