package node

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"path"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

// cached are the outcomes of an answer from the cache, which depend on what it holds at the moment.
const cached = "(hit|miss|stale)"

// expectOutcomes checks that send adds exactly n outcomes, each of which fits want as "registry outcome".
func (f fleetNode) expectOutcomes(t *testing.T, what string, n uint64, want string, send func()) {
	t.Helper()
	before, fits := f.requests(), regexp.MustCompile("^"+want+"$")
	send()
	added, fitting := map[string]uint64{}, uint64(0)
	for source, counts := range f.requests() {
		for outcome, count := range counts {
			if more := count - before[source][outcome]; more > 0 {
				added[source+" "+outcome] = more
			}
		}
	}
	for key, more := range added {
		fitting += more
		if !fits.MatchString(key) {
			t.Errorf("%s on %s: the outcome is %q, want %q", what, f.options.Name, key, want)
		}
	}
	if fitting != n {
		t.Errorf("%s on %s: %d requests are counted as %v", what, f.options.Name, n, added)
	}
}

// expectEach sends a request several times. It has the form "PORT METHOD TARGET BODY",
// "udp NAME", "tcp NAME" or "grpc TYPE".
func (f fleetNode) expectEach(t *testing.T, request, want string, header ...string) {
	t.Helper()
	const times = 3
	port, rest, _ := strings.Cut(request, " ")
	f.expectOutcomes(t, request, times, want, func() {
		for range times {
			switch port {
			case "udp", "tcp":
				queryOnce(t, port, f.Addrs().DNS, rest)
			case "grpc":
				askNacosOnce(t, f.Addrs().Nacos, rest)
			case "nacos":
				exchange(f.Addrs().Nacos, rest)
			case "mirror":
				exchange(f.Status().Mirrors[0].Listen, rest, header...)
			default:
				exchange(f.Addrs().HTTP, rest, "Content-Type", "application/json")
			}
		}
	})
}

// queryOnce asks for an address. A resolver would repeat its query on a busy machine.
func queryOnce(t *testing.T, network, address, name string) {
	query := []byte{0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0}
	for label := range strings.SplitSeq(name, ".") {
		query = append(append(query, byte(len(label))), label...)
	}
	query = append(query, 0, 0, 1, 0, 1)
	if network == "tcp" {
		query = append(binary.BigEndian.AppendUint16(nil, uint16(len(query))), query...)
	}
	c, err := net.Dial(network, address)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(testkit.Patience))
	c.Write(query)
	if _, err := c.Read(make([]byte, 512)); err != nil {
		t.Fatal(err)
	}
}

func askNacosOnce(t *testing.T, address, kind string) {
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	client, err := nacostest.Dial(ctx, address, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	client.Ask(kind, map[string]any{"serviceName": "web", "subscribe": true})
}

const allPorts = "dns: {listen: \"127.0.0.1:0\"}\nnacos: {listen: \"127.0.0.1:0\"}\n"

func TestEachRequestHasOneOutcome(t *testing.T) {
	t.Parallel()
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/broken" {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		w.Header().Set("Cache-Control", "max-age=3600")
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"name": "hotel", "version": "1", "url": "http://127.0.0.1:1/", "skills": []}`)
	}))
	services := testkit.Files(t, "s.yaml", "services: [{name: web, instances: [{address: 192.0.2.1, port: 80}]}]")
	servers := testkit.Files(t, "server.json", `{"name": "com.example/maps", "description": "Maps", "version": "1.0.0"}`)
	member := openFleetNode(t, "core", openPort+asParent+allPorts+fmt.Sprintf(`registries:
  - {name: s, type: file, path: %q}
  - {name: m, type: file, kind: mcp, path: %q}
  - {name: a, type: a2a, timeout: 1m, agents: [{name: hotel, url: %[3]q}]}
  - {name: v, type: httpjson, kind: value, timeout: 1m, address: %[3]q, path: "/{name}"}
  - {name: api, type: http, timeout: 1m, address: %[3]q, listen: "127.0.0.1:0", rules: [{path: /live, pass: true}]}
`, services, servers, origin.URL))
	leaf := member.leafWith(t, allPorts+fmt.Sprintf("mirrors: [{name: api, listen: \"127.0.0.1:0\", address: %q}]\n", origin.URL))
	for _, f := range []fleetNode{member, leaf} {
		for _, target := range []string{"/v1/catalog/services", "/v1/services/web", "/v0/servers", "/v1/values/key", "/v1/services/hotel"} {
			f.awaitAnswer(t, target, "^200 .*(web|maps|hotel)")
		}
		awaitMatch(t, "^200", func() string { return answerOf(t, f.Status().Mirrors[0].Listen, "/a", "") })
		for _, row := range []struct{ request, want string }{
			{request: "http GET /v1/services/web", want: "s " + cached},
			{request: "http GET /v1/registries/s/services/none", want: "s negative"},
			{request: "http GET /v1/registries/s/services", want: "s " + cached},
			{request: "http GET /v1/services/web?colour=red", want: " refused"},
			{request: "http GET /nothing", want: " refused"},
			{request: `http POST /v1/lookup {"services": [{"name": "web"}, {"name": "web"}]}`, want: "s " + cached},
			{request: "http GET /v1/values/key", want: "v " + cached},
			{request: "http GET /v1/values/broken", want: "v error"},
			{request: "http PUT /v1/values/key new", want: "v? refused"},
			{request: "http GET /v1/health/service/web", want: "s " + cached},
			{request: "http GET /v1/health/service/none", want: "s negative"},
			{request: "http GET /v1/catalog/services", want: "s? " + cached},
			{request: "http GET /v1/status/leader", want: " local"},
			{request: "http GET /sd/prometheus", want: "s? " + cached},
			{request: "http GET /v0/servers", want: "m? " + cached},
			{request: "http GET /v0/servers/com.example%2Fmaps/versions/latest", want: "m " + cached},
			{request: `http POST /mcp {"jsonrpc": "2.0", "id": 1, "method": "tools/list"}`, want: " local"},
			{request: "http GET /a2a/hotel/.well-known/agent-card.json", want: "a " + cached},
			{request: "udp web.service.consul", want: "s " + cached},
			{request: "tcp web.service.consul", want: "s " + cached},
			{request: "udp none.service.consul", want: "s negative"},
			{request: "udp example.com", want: " refused"},
			{request: "nacos GET /nacos/v1/ns/instance/list?serviceName=web", want: "s " + cached},
			{request: "nacos GET /nacos/v1/nothing", want: " refused"},
			{request: "grpc SubscribeServiceRequest", want: "s " + cached},
			{request: "grpc InstanceRequest", want: " refused"},
			{request: "mirror GET /a", want: "api (hit|stale|revalidated|miss)"},
			{request: "mirror GET /live", want: "api pass"},
			{request: "mirror GET /broken", want: "api error"},
			{request: "mirror PUT /b new", want: "api write"},
			{request: "mirror TRACE /a", want: "api refused"},
		} {
			f.expectEach(t, row.request, row.want)
		}
		f.expectOutcomes(t, "a health check", 0, "", func() { exchange(f.Addrs().HTTP, "GET /readyz") })
	}
}

func TestClientsThatWaitTogetherHaveOneOutcomeEach(t *testing.T) {
	t.Parallel()
	services := testkit.Files(t, "s.yaml", "services: [{name: web, instances: [{address: a, port: 1}]}]")
	f := openFleetNode(t, "core", fmt.Sprintf("%sregistries: [{name: s, type: file, path: %q}]\n", openPort, services))
	f.awaitAnswer(t, "/v1/services/web", "^200")
	_, header := exchange(f.Addrs().HTTP, "GET /v1/services/web")
	client := &http.Client{Transport: &http.Transport{}} // only connections that are kept alive wait together
	defer client.CloseIdleConnections()
	wait := func(limit string) {
		resp, err := client.Get("http://" + f.Addrs().HTTP + "/v1/services/web?wait=" + limit + "&index=" + header.Get("Edgecache-Index"))
		if err != nil {
			t.Error(err)
			return
		}
		resp.Body.Close()
	}
	const clients = 4
	f.expectOutcomes(t, "a wait in vain", 1, "s "+cached, func() { wait("20ms") })
	f.expectOutcomes(t, "a wait for a change", clients, "s .*", func() {
		var waiting sync.WaitGroup
		for range clients {
			waiting.Go(func() { wait("2m") })
		}
		testkit.Until(t, "all wait", func() bool { return f.server.Stats().Waiters >= clients })
		testkit.WriteFile(t, services, "services: [{name: web, instances: [{address: other, port: 1}]}]")
		waiting.Wait()
	})
}

func TestProxiedRequestsHaveOneOutcome(t *testing.T) {
	t.Parallel()
	server := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.Contains(r.RequestURI, "cut"):
			panic(http.ErrAbortHandler)
		case !strings.Contains(r.RequestURI, "fine"):
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	f := openFleetNode(t, "core", openPort+fmt.Sprintf(`consul: {proxy: on}
nacos: {listen: "127.0.0.1:0", proxy: on}
registries: [{name: c, type: consul, address: %q}, {name: n, type: nacos, transport: http, address: %[1]q}]
`, server.URL))
	for _, row := range []struct{ request, want string }{
		{request: "http GET /v1/kv/fine", want: "c pass"},
		{request: "http GET /v1/kv/forbidden", want: "c pass"},
		{request: "http PUT /v1/kv/fine new", want: "c write"},
		{request: "http GET /v1/kv/cut", want: "c error"},
		{request: "nacos GET /nacos/v1/cs/configs?dataId=fine", want: "n pass"},
		{request: "nacos POST /nacos/v1/cs/configs?dataId=fine", want: "n write"},
		{request: "nacos GET /nacos/v1/cs/configs?dataId=cut", want: "n error"},
	} {
		f.expectEach(t, row.request, row.want)
	}
	for _, r := range f.Registries() {
		if r.LastOK == nil { // the server refuses all of the cache's own calls
			t.Errorf("the health of %s knows no proxied request", r.Name)
		}
	}
}

func TestTheBusiestAreOnlyForTokensThatMayReadAll(t *testing.T) {
	t.Parallel()
	f := openFleetNode(t, "core", openPort)
	f.head = strings.Replace(f.head, "admin: {", fmt.Sprintf("admin: {tokens: [{name: all, sha256: %x, scopes: [read]}, {name: some, sha256: %x, scopes: [read], read: [api/b]}], ",
		sha256.Sum256([]byte("all")), sha256.Sum256([]byte("some"))), 1)
	f.reloadWith(t, fmt.Sprintf("%sregistries: [{name: api, type: http, address: %q, listen: \"127.0.0.1:0\"}]\n", openPort, newStoreOrigin(t).URL))
	f.expectEach(t, "mirror GET /a?key=hunter2", "api .*")
	got, _ := exchange(f.Addrs().Admin, "GET /v1/busiest", "Authorization", "Bearer all")
	if !strings.Contains(got, `"name":"/a?key=***","reads":3`) || !strings.Contains(got, `"address":"127.0.0.1","way":"mirror","reads":3`) {
		t.Errorf("got %s", got)
	}
	got, _ = exchange(f.Addrs().Admin, "GET /v1/busiest", "Authorization", "Bearer some")
	if !strings.HasPrefix(got, "403 ") {
		t.Errorf("a token with rules got %s", got)
	}
}

func TestPassedRequestsShowAnOutageAndHarmNobody(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	arrived := make(chan struct{})
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch path.Dir(r.URL.Path) {
		case "/cut":
			panic(http.ErrAbortHandler)
		case "/forbidden":
			w.WriteHeader(http.StatusForbidden)
		case "/slow":
			arrived <- struct{}{}
			<-r.Context().Done()
		}
	}))
	f := openFleetNode(t, "core", fmt.Sprintf("%sregistries: [{name: api, type: http, timeout: 1m, address: %q, listen: \"127.0.0.1:0\"}]\n", openPort, origin.URL))
	expectState := func(after, want string) {
		t.Helper()
		if r := f.Registries()[0]; r.State != want || r.Breaker != "closed" {
			t.Errorf("after %s: %+v, want %s with a closed breaker", after, r, want)
		}
	}
	for i := range uint64(3) {
		c := dialMirror(t, f.Status().Mirrors[0].Listen)
		fmt.Fprintf(c, "GET /slow/%d HTTP/1.1\r\nHost: localhost\r\nAuthorization: own\r\n\r\n", i)
		<-arrived
		c.Close()
		testkit.Until(t, "an aborted request", func() bool { return f.requests()["api"]["aborted"] == i+1 })
	}
	expectState("clients have left", "up")
	for _, step := range []struct{ target, outcome, state string }{
		{target: "/forbidden/1", outcome: "pass", state: "up"},
		{target: "/cut/1", outcome: "error", state: "degraded"},
		{target: "/fine", outcome: "pass", state: "up"},
		{target: "/cut/1", outcome: "error", state: "degraded"},
		{target: "/cut/2", outcome: "error", state: "degraded"},
		{target: "/cut/3", outcome: "error", state: "down"},
	} {
		f.expectEach(t, "mirror GET "+step.target, "api "+step.outcome, "Authorization", "own")
		expectState(step.target, step.state)
	}
	if metrics := f.scrape(t); !strings.Contains(metrics, `edgecache_registry_up{registry="api"} 0`) || f.Registries()[0].Failures != 12 {
		t.Errorf("the metrics show no outage, or failures are missing in %+v", f.Registries()[0])
	}
	f.mustAnswer(t, "200", "GET /fine")
	expectState("another client's fetch", "up")
}
