package node

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/redis/rueidis"

	"github.com/edgecache/edgecache/http/oidc/oidctest"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/consul/consultest"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

const (
	openPort = "http: {listen: \"127.0.0.1:0\", timeout: 1m}\n"
	asParent = "gossip: {peer_listen: \"127.0.0.1:0\"}\ncache: {ttl: 10m}\n"
)

// leafWith opens a leaf, and waits until it has the registries and a lease.
func (f fleetNode) leafWith(t *testing.T, more string) fleetNode {
	t.Helper()
	leaf := openFleetNode(t, "shop", fmt.Sprintf("%sparent: {address: [%q]}\n%s", openPort, f.Addrs().Peer, more))
	testkit.Until(t, "a synced leaf", func() bool { return leaf.synced() && leaf.inherited.Load() != nil })
	return leaf
}

// answerOf returns the status and the body. A request with a body is a POST.
func answerOf(t *testing.T, address, target, body string) string {
	t.Helper()
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	req, _ := http.NewRequestWithContext(t.Context(), method, "http://"+address+target, strings.NewReader(body))
	req.Close = true
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return fmt.Sprint(resp.StatusCode, " ", string(text))
}

func awaitMatch(t *testing.T, pattern string, read func() string) {
	t.Helper()
	testkit.Eventually(t, pattern, func() error {
		if got := read(); !regexp.MustCompile(pattern).MatchString(got) {
			return fmt.Errorf("got %s", got)
		}
		return nil
	})
}

func (f fleetNode) awaitAnswer(t *testing.T, target, pattern string) {
	t.Helper()
	awaitMatch(t, pattern, func() string { return answerOf(t, f.Addrs().HTTP, target, "") })
}

func (f fleetNode) awaitAudit(t *testing.T, pattern string) {
	t.Helper()
	awaitMatch(t, pattern, func() string {
		text, _ := os.ReadFile(filepath.Join(filepath.Dir(f.file), "audit.log"))
		return string(text)
	})
}

func TestALeafIsCutOffWhenItsOIDCTokenExpiresAndComesBackWithTheNext(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	issuer, dir := oidctest.New(t), t.TempDir()
	tokenFile, services := filepath.Join(dir, "token"), filepath.Join(dir, "services.yaml")
	testkit.WriteFile(t, services, "services: []\n")
	renew := func(lasts time.Duration) {
		const leeway = 30 * time.Second
		testkit.WriteFile(t, tokenFile+".new", issuer.Sign(t, map[string]any{"exp": time.Now().Add(lasts - leeway).Unix()}))
		if err := os.Rename(tokenFile+".new", tokenFile); err != nil {
			t.Fatal(err)
		}
	}
	member := openFleetNode(t, "core", fmt.Sprintf("%s%sregistries: [{name: r, type: file, path: %q}]\nleaves: {tokens: ['oidc:jo']}\n"+
		"oidc: {issuer: %q, ports: [http], roles: [{claim: sub, value: jo, scopes: [read, invalidate]}]}\n", openPort, asParent, services, issuer.URL))
	renew(2 * time.Second)
	leaf := openFleetNode(t, "shop", fmt.Sprintf("%sparent: {address: [%q], token_file: %q}\n", openPort, member.Addrs().Peer, tokenFile))
	testkit.Until(t, "a connection", func() bool {
		renew(2 * time.Second)
		return leaf.leaf.Connects() > 0
	})
	awaitMatch(t, "it refuses this leaf: .*expired", func() string { return leaf.Status().Parent.Problem })
	member.awaitAudit(t, `"what":"leaf-connect".*"via":"leaf".*expired`)

	if got := answerOf(t, leaf.Addrs().Admin, "/v1/invalidate", `{"services": [{"name": "web"}], "wait": "local"}`); got[0] != '2' || leaf.Status().Parent.Outbox != 1 {
		t.Errorf("%s, and the status has %+v", got, leaf.Status().Parent)
	}
	renew(time.Hour)
	testkit.Until(t, "an empty outbox", func() bool { return leaf.Status().Parent.Outbox == 0 })
	leaf.awaitAudit(t, `"what":"invalidate".*"via":"admin".*"web"`)
	member.awaitAudit(t, `"what":"invalidate","who":"oidc:jo".*"via":"leaf".*web.*"name":"shop"`)
}

func TestALeafPushesToClientsOfNacos(t *testing.T) {
	t.Parallel()
	services := filepath.Join(t.TempDir(), "services.yaml")
	put := func(address string) {
		testkit.WriteFile(t, services, fmt.Sprintf("services: [{name: web, instances: [{address: %s, port: 80}]}]\n", address))
	}
	put("192.0.2.1")
	member := openFleetNode(t, "core", fmt.Sprintf("%s%sregistries: [{name: r, type: file, path: %q}]\n", openPort, asParent, services))
	leaf := member.leafWith(t, "nacos: {listen: \"127.0.0.1:0\"}\n")
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	client, err := nacostest.Dial(ctx, leaf.Addrs().Nacos, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ask := func(kind string, request map[string]any) func() string {
		return func() string {
			body, err := client.Ask(kind, request)
			return fmt.Sprint(string(body), err)
		}
	}
	awaitMatch(t, `"serviceNames":\["web"\]`, ask("ServiceListRequest", map[string]any{"pageNo": 1, "pageSize": 10, "groupName": "DEFAULT_GROUP"}))
	awaitMatch(t, `192\.0\.2\.1`, ask("SubscribeServiceRequest", map[string]any{"serviceName": "web", "subscribe": true}))
	awaitMatch(t, "a leaf takes no registrations", ask("InstanceRequest", map[string]any{"serviceName": "web", "type": "registerInstance"}))
	put("192.0.2.22")
	for pushed := ""; !strings.Contains(pushed, "192.0.2.22"); {
		p, err := client.Next()
		if err != nil {
			t.Fatal(err)
		}
		pushed = string(p.Body)
	}
}

func TestALeafFindsTools(t *testing.T) {
	t.Parallel()
	server := mcp.NewServer(&mcp.Implementation{Name: "weather", Version: "1"}, nil)
	server.AddTool(&mcp.Tool{Name: "forecast", Description: "Tells tomorrow's rain", InputSchema: json.RawMessage(`{"type":"object"}`)},
		func(context.Context, *mcp.CallToolRequest) (*mcp.CallToolResult, error) {
			return &mcp.CallToolResult{}, nil
		})
	weather := httptest.NewServer(mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return server }, &mcp.StreamableHTTPOptions{Stateless: true}))
	t.Cleanup(weather.Close)
	member := openFleetNode(t, "core", fmt.Sprintf("%s%sregistries: [{name: tools, type: tools, servers: [{name: weather, url: %q}]}]\n", openPort, asParent, weather.URL))
	member.awaitAnswer(t, "/v1/tools", "forecast")
	leaf := member.leafWith(t, "")
	began := time.Now()
	// A leaf holds no list of tools before the first request, which waits a second for them.
	if got := answerOf(t, leaf.Addrs().HTTP, "/v1/tools?search=rain", ""); !strings.Contains(got, "forecast") && time.Since(began) < time.Second {
		t.Errorf("the first answer is %s", got)
	}
	leaf.awaitAnswer(t, "/v1/tools/search?q=rain", `^200 .*forecast`)
	awaitMatch(t, `^200 .*forecast`, func() string {
		return answerOf(t, leaf.Addrs().HTTP, "/mcp", `{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "find_tool", "arguments": {"query": "rain"}}}`)
	})
}

func TestALeafFollowsTheValuesOfRedis(t *testing.T) {
	t.Parallel()
	port := testkit.Ports(t, 1)[0]
	var redis rueidis.Client
	testkit.Start(t, testkit.Installed(t, "redis", "redis-server"), "--bind", "127.0.0.1", "--port", port, "--save", "").Await("Redis answers", func() (err error) {
		redis, err = rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{"127.0.0.1:" + port}, DisableCache: true})
		return err
	})
	t.Cleanup(redis.Close)
	member := openFleetNode(t, "core", fmt.Sprintf("%s%sregistries: [{name: users, type: redis, address: \"127.0.0.1:%s\", prefix: \"user:\"}]\n", openPort, asParent, port))
	leaf := member.leafWith(t, "")
	for _, step := range [][2]string{
		{"PING", `^404 `},
		{"SET user:1 Ann", `^200 Ann$`},
		{"SET user:1 \xff\x00\xfe", `^200 .\x00.$`},
		{"DEL user:1", `^404 `},
		{"HSET user:1 name Bea", `^200 .*"Bea"`},
		{"PEXPIRE user:1 100", `^404 `},
	} {
		if err := redis.Do(t.Context(), redis.B().Arbitrary(strings.Split(step[0], " ")...).Build()).Error(); err != nil {
			t.Fatal(err)
		}
		leaf.awaitAnswer(t, "/v1/values/user:1", step[1])
	}
}

func TestTheIndexOfALeafsCatalogMovesWithAPortInConsul(t *testing.T) {
	t.Parallel()
	consul := consultest.New("127.0.0.1:0")
	if err := consul.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(consul.Stop)
	consul.Put(consultest.Instance{ID: "db", Name: "db", Port: 1})
	parent := openFleetNode(t, "hq", fmt.Sprintf("%s%sregistries: [{name: c, type: consul, address: %q}]\n", openPort, asParent, consul.URL()))
	leaf := parent.leafWith(t, "")
	leaf.awaitAnswer(t, "/v1/catalog/services", `^200 .*"db"`)
	index := func() string {
		client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
		resp, err := client.Get("http://" + leaf.Addrs().HTTP + "/v1/catalog/services")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		return resp.Header.Get("X-Consul-Index")
	}
	for port := uint16(2); port <= 3; port++ {
		was := index()
		consul.Put(consultest.Instance{ID: "db", Name: "db", Port: port})
		testkit.Until(t, "another index", func() bool { return index() > was })
	}
}

func TestALeafInvalidatesOnlyWhatItsTokenMayRead(t *testing.T) {
	t.Parallel()
	services := testkit.Files(t, "services.yaml", "services: []\n")
	member := openFleetNode(t, "core", fmt.Sprintf(`http: {listen: "127.0.0.1:0", drain: 0s, tokens: [{name: leaf, sha256: %x, scopes: [read, invalidate], read: ["r/shop-*"]}]}
%sregistries: [{name: r, type: file, path: %q}]
`, sha256.Sum256([]byte("of-the-leaf")), asParent, services))
	leaf := openFleetNode(t, "shop", fmt.Sprintf("%sparent: {address: [%q], token_file: %q}\n", openPort, member.Addrs().Peer, testkit.Files(t, "token", "of-the-leaf")))
	testkit.Until(t, "a synced leaf", leaf.synced)
	if got := answerOf(t, leaf.Addrs().Admin, "/v1/invalidate", `{"services": [{"name": "payroll"}], "wait": "quorum"}`); !strings.Contains(got, "its rules allow none") {
		t.Errorf("another name: %s", got)
	}
	if got := answerOf(t, leaf.Addrs().Admin, "/v1/invalidate", `{"all": true, "wait": "quorum"}`); got[0] != '2' {
		t.Errorf("all: %s", got)
	}
	member.awaitAudit(t, `"what":"invalidate","who":"leaf".*prefix ..shop-.. in ..r`)
}
