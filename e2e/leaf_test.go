package e2e_test

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit"
)

// A chain is a member, a leaf of it for a site, and a leaf of that leaf in a shop. The shop's token
// may read everything at the site, and little at the member.
type chain struct {
	t                  *testing.T
	consul             *consul
	member, site, shop *node
	memberPort         string
	dns, nacos         string // the shop's addresses
	values             string // the path of a file of the member
}

const consulSecret = "consul-secret-8d41"

// TestLeaves goes through its steps with one set of processes.
func TestLeaves(t *testing.T) {
	t.Parallel()
	c := startChain(t)
	for _, step := range []func(){c.servesEveryFace, c.refusesWrites, c.hearsOfChanges, c.followsAReload, c.changesItsParent, c.servesItsDiskAlone} {
		if step(); t.Failed() {
			return
		}
	}
}

func tokenEntry(name, more string) string {
	return fmt.Sprintf(`{name: %s, sha256: "%x", scopes: [read]%s}`, name, sha256.Sum256([]byte(name+"-token")), more)
}

func startChain(t *testing.T) *chain {
	ports := testkit.Ports(t, 5)
	c := &chain{t: t, consul: &consul{testkit.StartConsul(t, "-datacenter", "north"), t}, memberPort: ports[0],
		dns: "127.0.0.1:" + ports[3], nacos: "127.0.0.1:" + ports[4]}
	c.consul.register("web", "web-1", 8001)
	c.consul.register("payroll", "payroll-1", 8002)
	c.consul.put("/v1/kv/config/colour", object{"is": "green"})
	leaf := func(name, parent, more string) *node {
		config := configure(t, fmt.Sprintf("node: {name: %s}\nadmin: {listen: \"127.0.0.1:0\", without_tokens: open}\nparent: {address: [\"127.0.0.1:%s\"], token_file: token}\n%s", name, parent, more))
		testkit.WriteFile(t, filepath.Join(filepath.Dir(config), "token"), name+"-token\n")
		return startAt(t, program, config)
	}
	c.site = leaf("site", ports[0], fmt.Sprintf("http: {listen: \"127.0.0.1:0\", drain: 0s, tokens: [%s]}\nleaves: {listen: \"127.0.0.1:%s\", tokens: [shop]}\n", tokenEntry("shop", ""), ports[2]))
	c.shop = leaf("shop", ports[2], fmt.Sprintf(`http: {listen: "127.0.0.1:0", drain: 0s, timeout: 30s}
dns: {listen: %q}
nacos: {listen: %q}
filters: [{name: zone, plugin: "builtin:zone-affinity", config: {strict: true}, min_keep: 1}]
`, c.dns, c.nacos))
	for _, path := range []string{"/readyz", "/v1/services/web", "/v1/services"} {
		if a := c.shop.get(path); a.status != http.StatusServiceUnavailable {
			t.Errorf("%s on a leaf that knows no registries: %v", path, a)
		}
	}
	if answer := c.resolve("web.service.consul."); answer.Rcode != dns.RcodeServerFailure {
		t.Errorf("DNS on a leaf that knows no registries: %v", answer)
	}

	agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"name": "Hotel", "description": "Books rooms", "url": "http://10.0.0.7/a2a", "version": "1.0.0", "skills": [{"id": "book", "name": "Book a room", "description": "Books a room"}]}`)
	}))
	t.Cleanup(agent.Close)
	c.values = filepath.Join(t.TempDir(), "values.yaml")
	c.setValue(1)
	c.member = start(t, fmt.Sprintf(`node: {name: core}
http: {listen: "127.0.0.1:0", drain: 0s, tokens: [%s, %s]}
admin: {listen: "127.0.0.1:0", without_tokens: open}
gossip: {peer_listen: "127.0.0.1:%s", listen: "127.0.0.1:%s"}
leaves: {tokens: [site, shop]}
cache: {ttl: 10m}
registries:
  - {name: consul, type: consul, address: %q, token: %s, kv: [config/]}
  - {name: servers, type: mcp, address: %q}
  - {name: agents, type: a2a, agents: [{name: hotel, url: %q}]}
  - {name: values, type: file, kind: value, path: %q}
`, tokenEntry("site", ""), tokenEntry("shop", ", read: [consul/web]"), ports[0], ports[1],
		c.consul.URL(), consulSecret, newMCPRegistry(t, 2).URL(), agent.URL, c.values))
	c.shop.awaits("a fresh answer", "/v1/services/web", func(a *answer) bool { return a.ids() == "web-1" && !a.Stale })
	return c
}

func (c *chain) setValue(round int) {
	testkit.WriteFile(c.t, c.values, fmt.Sprintf("services: [{name: user, document: {round: %d}}]\n", round))
}

func (c *chain) resolve(name string) (answer *dns.Msg) {
	c.t.Helper()
	testkit.Eventually(c.t, "DNS answers", func() (err error) {
		answer, _, err = (&dns.Client{Net: "tcp"}).Exchange(new(dns.Msg).SetQuestion(name, dns.TypeA), c.dns)
		return err
	})
	return answer
}

// says repeats a request until its answer has a status and a text.
func (c *chain) says(method, url, body string, status int, text string) {
	c.t.Helper()
	testkit.Eventually(c.t, method+" "+url, func() error {
		a, err := try(method, url, body)
		if a != nil && (a.status != status || !bytes.Contains(a.body, []byte(text))) {
			return fmt.Errorf("want %d with %q, got %v", status, text, a)
		}
		if a != nil { // not every protocol has the fields of an answer
			return nil
		}
		return err
	})
}

func (c *chain) servesEveryFace() {
	for path, text := range map[string]string{
		"/v1/services":                           `"payroll"`,
		"/v1/services/web?max_age=0":             `"web-1"`,
		"/v1/values/user":                        `"round":1`,
		"/v1/health/service/web?dc=north":        `"web-1"`,
		"/v1/catalog/services":                   `"payroll"`,
		"/v1/catalog/datacenters":                `["north"]`,
		"/v1/kv/config/colour?raw":               `green`,
		"/sd/prometheus":                         `10.0.0.1:8002`,
		latestOf("example/server-0"):             `"version":"1.0.0"`,
		"/v0.1/servers":                          `example/server-0`,
		"/a2a/hotel/.well-known/agent-card.json": `Books rooms`,
		"/.well-known/ai-catalog.json":           `hotel`,
		"/v1/skills/search?q=room":               `hotel`,
		"/v1/services/example/server-0?kind=mcp": `"servers"`,
	} {
		c.says(http.MethodGet, c.shop.data+path, "", http.StatusOK, text)
	}
	c.says(http.MethodGet, c.shop.data+"/v1/services/nothing", "", http.StatusNotFound, "")
	if a := c.shop.get("/v1/services/web"); !strings.Contains(a.header.Get("Edgecache-Filter"), "zone=") {
		c.t.Errorf("the leaf's own filter has not run: %v", a.header)
	}
	c.says(http.MethodPost, c.shop.data+"/v1/lookup", `{"services": [{"name": "web"}, {"name": "payroll"}]}`, http.StatusOK, `"payroll-1"`)
	c.says(http.MethodPost, c.shop.data+"/mcp", `{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "find_agent", "arguments": {"query": "room"}}}`, http.StatusOK, "hotel")
	c.says(http.MethodGet, "http://"+c.nacos+"/nacos/v3/admin/ai/mcp/list", "", http.StatusOK, "example/server-0")
	if answer := c.resolve("web.service.north.consul."); len(answer.Answer) != 1 {
		c.t.Errorf("DNS: %v", answer)
	}
}

func (c *chain) refusesWrites() {
	c.says(http.MethodPut, c.shop.data+"/v1/values/user", `{}`, http.StatusMethodNotAllowed, "send the write to a member")
	c.says(http.MethodPut, c.shop.data+"/v1/kv/config/colour", `{}`, http.StatusForbidden, "a leaf only reads")
	c.says(http.MethodPost, "http://"+c.nacos+"/nacos/v1/ns/instance?serviceName=web&ip=10.0.0.9&port=80", "", http.StatusForbidden, "a leaf takes no registrations")
}

// hearsOfChanges relies on pushes, because no TTL ends during the test.
func (c *chain) hearsOfChanges() {
	t := c.t
	near, err := client.OpenNear[struct{ Round int }](strings.TrimPrefix(c.shop.data, "http://"), client.NearOptions{Registry: "values"})
	if err != nil {
		t.Fatal(err)
	}
	defer near.Close()
	for round := 1; round <= 2; round++ {
		c.setValue(round)
		testkit.Eventually(t, "the near cache has the value", func() error {
			if v, _, err := near.Get(t.Context(), "user"); err != nil || v.Round != round {
				return fmt.Errorf("%+v, %v", v, err)
			}
			return nil
		})
	}
	index := c.shop.get("/v1/health/service/web").header.Get("X-Consul-Index")
	blocked := c.shop.waiter("/v1/health/service/web?wait=1m&index=" + index)
	stream := follow(t, c.shop.data+"/v1/watch?prefix=&registry=consul", "")
	defer stream.close()
	stream.until("upsert", "web")
	c.consul.register("web", "web-2", 8003)
	if a := <-blocked; !bytes.Contains(a.body, []byte("web-2")) {
		t.Errorf("the blocking query: %v", a)
	}
	c.consul.register("late", "late-1", 8004)
	stream.until("upsert", "late")
	index = c.shop.get("/v1/kv/config/colour?raw").header.Get("X-Consul-Index")
	blocked = c.shop.waiter("/v1/kv/config/colour?raw&wait=1m&index=" + index)
	c.consul.put("/v1/kv/config/colour", object{"is": "blue"})
	if a := <-blocked; !bytes.Contains(a.body, []byte("blue")) {
		t.Errorf("the blocking query of a key: %v", a)
	}
}

// edit changes a node's configuration, and reloads it.
func (c *chain) edit(n *node, change func(string) string) {
	c.t.Helper()
	text, err := os.ReadFile(n.config)
	if err != nil {
		c.t.Fatal(err)
	}
	testkit.WriteFile(c.t, n.config, change(string(text)))
	if a := n.ask(http.MethodPost, "/v1/config/reload", ""); a.status/100 != 2 {
		c.t.Fatal(a)
	}
}

func (c *chain) followsAReload() {
	c.edit(c.member, func(text string) string { return strings.Replace(text, "name: values,", "name: users,", 1) })
	c.says(http.MethodGet, c.shop.data+"/v1/values/user?registry=users", "", http.StatusOK, `"round":2`)
	c.says(http.MethodGet, c.shop.data+"/v1/values/user?registry=values", "", http.StatusNotFound, "no-such-registry")
}

func (c *chain) changesItsParent() {
	if a := c.shop.ask(http.MethodPost, "/v1/refresh", `{"services": [{"name": "payroll"}]}`); !bytes.Contains(a.body, []byte("payroll")) {
		c.t.Errorf("a refresh: %v", a)
	}
	c.site.Kill()
	c.edit(c.shop, func(text string) string {
		before, after, _ := strings.Cut(text, `address: ["127.0.0.1:`)
		return before + `address: ["127.0.0.1:` + c.memberPort + after[strings.IndexByte(after, '"'):]
	})
	c.says(http.MethodGet, c.shop.data+"/v1/services/payroll", "", http.StatusNotFound, "")
	c.shop.awaits("the one name of the token", "/v1/services", func(a *answer) bool { return rows(a) == "web/consul" && !a.Stale })
	c.shop.awaits("a fresh answer", "/v1/services/web", func(a *answer) bool { return a.ids() == "web-1 web-2" && !a.Stale })
	c.says(http.MethodGet, c.shop.data+"/v1/kv/config/colour?raw", "", http.StatusForbidden, "")
	testkit.Eventually(c.t, "the disk has only that name", func() error {
		if a := c.shop.ask(http.MethodGet, "/v1/entries", ""); !bytes.Contains(a.body, []byte(`"web"`)) || bytes.Count(a.body, []byte(`"name"`)) != 1 {
			return fmt.Errorf("%v", a)
		}
		return nil
	})
	for _, path := range []string{"/v1/report", "/v1/status", "/v1/registries", "/v1/entries/search", "/metrics"} {
		if a := c.shop.ask(http.MethodGet, path, ""); a.status != http.StatusOK || bytes.Contains(a.body, []byte("payroll")) {
			c.t.Errorf("%s after the rules have lost a name: %v", path, a)
		}
	}
}

func (c *chain) servesItsDiskAlone() {
	t := c.t
	c.member.Kill()
	cut := time.Now()
	c.shop.Kill()
	c.shop = c.shop.again()
	least := time.Since(cut).Milliseconds()
	if a := c.shop.get("/v1/services/web"); a.status != http.StatusOK || !a.Stale || !a.detail("disk") || a.AgeMS < least {
		t.Errorf("after kill -9: %v", a)
	}
	c.says(http.MethodGet, c.shop.data+"/v1/health/service/web?dc=north", "", http.StatusOK, "web-1")
	c.says(http.MethodGet, c.shop.data+"/readyz", "", http.StatusOK, "no parent")
	c.shop.stop()
	for _, n := range []*node{c.site, c.shop} {
		err := filepath.WalkDir(n.dataDir(), func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			text, err := os.ReadFile(path)
			if text = append(text, n.Output()...); bytes.Contains(text, []byte(consulSecret)) || bytes.Contains(text, []byte(c.consul.HTTP)) {
				t.Errorf("%s or the log has Consul's token or address", path)
			}
			return err
		})
		if err != nil {
			t.Error(err)
		}
	}
}
