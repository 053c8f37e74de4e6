package node

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/go-zookeeper/zk"
	"github.com/redis/rueidis"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/zookeeper"
	"github.com/edgecache/edgecache/registry/kubernetes/kubernetestest"
	"github.com/edgecache/edgecache/registry/mcp/mcptest"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

// Each registry here has the names web and payroll, and both records contain this address. The wide login
// may read both, the narrow one only web, and the mistyped one is unknown. The tokens have the form that Consul demands.
const (
	guardedAddress = "10.9.9.9"

	wideLogin     = "11111111-1111-1111-1111-111111111111"
	narrowLogin   = "22222222-2222-2222-2222-222222222222"
	mistypedLogin = "33333333-3333-3333-3333-333333333333"
)

// A guardedType is a running registry with these logins.
type guardedType struct {
	keys   string // of the registry, in which FILE stands for a file with the login, and USER for the login itself
	target string // of a lookup, in which NAME stands for web or payroll; "": that of a service
}

// narrow changes the login in each way, to the mistyped one and back, and then to the narrow one.
func (g guardedType) narrow(t *testing.T) {
	ways := []string{"reload", "restart"}
	if strings.Contains(g.keys, "FILE") {
		ways = append(ways, "file")
	}
	for _, way := range ways {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			file := testkit.Files(t, "login", wideLogin)
			configOf := func(login string) string {
				keys := strings.NewReplacer("FILE", file, "USER", login).Replace(g.keys)
				return openPort + "registries: [{name: r, " + keys + "}]\n"
			}
			n := openFleetNode(t, "edge", configOf(wideLogin))
			change := func(login string) {
				if way == "restart" {
					n.Close()
				}
				testkit.WriteFile(t, file, login)
				switch way {
				case "reload":
					n.reloadWith(t, configOf(login))
				case "restart":
					n = n.opened(t, configOf(login))
				case "file":
					if err := n.renewLogins(); err != nil { // the node does so every two seconds
						t.Fatal(err)
					}
				}
			}
			var last string
			has := func(name string) bool {
				target := strings.Replace(g.target, "NAME", name, 1)
				if target == "" {
					target = "/v1/services/" + name + "?"
				}
				last = answerOf(t, n.Addrs().HTTP, target+"&max_age=0s", "")
				last += answerOf(t, n.Addrs().HTTP, target, "")
				return strings.Contains(last, guardedAddress)
			}
			await := func(what string, payroll bool) {
				t.Helper()
				testkit.Eventually(t, what, func() error {
					if !has("web") || has("payroll") != payroll {
						return fmt.Errorf("the last answer is %s", last)
					}
					return nil
				})
			}
			await("the wide login reads all", true)

			change(mistypedLogin)
			for range 2 {
				if !has("web") || !has("payroll") {
					t.Fatalf("a mistyped login has ended an answer: %s", last)
				}
			}

			change(wideLogin)
			testkit.Until(t, "the wide login works again", func() bool { return has("payroll") && strings.HasPrefix(last, "200") })

			change(narrowLogin)
			await("the narrow login ends payroll", false)
			if has("payroll") {
				t.Errorf("payroll has returned: %s", last)
			}
			n = n.restarted(t)
			if has("payroll") {
				t.Errorf("payroll has returned from the disk: %s", last)
			}
		})
	}
}

func bearerOf(r *http.Request) string {
	return strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
}

// guardedAPI returns the URL of a server that refuses the narrow login each request whose URL has payroll in it.
func guardedAPI(t *testing.T, next http.HandlerFunc) string {
	return testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch login := bearerOf(r); {
		case login != wideLogin && login != narrowLogin:
			w.WriteHeader(http.StatusUnauthorized)
		case login == narrowLogin && strings.Contains(strings.ToLower(r.URL.String()), "payroll"):
			w.WriteHeader(http.StatusForbidden)
		default:
			w.Header().Set("Content-Type", "application/json")
			next(w, r)
		}
	})).URL
}

func mustDo(t *testing.T) func(any, error) {
	return func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestANarrowerLoginAtConsul(t *testing.T) {
	testkit.Integration(t, "consul")
	t.Parallel()
	acl := fmt.Sprintf(`{"acl": {"enabled": true, "default_policy": "deny", "tokens": {"master": %q, "agent": %[1]q}}}`, wideLogin)
	consul := testkit.NewConsul(t, "-dev", "-node", "real", "-config-file", testkit.Files(t, "acl.json", acl))
	consul.Token = wideLogin
	consul.Start()
	put := func(path, body string) {
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodPut, consul.URL()+path+"?token="+wideLogin, strings.NewReader(body))
		req.Close = true
		resp, err := http.DefaultClient.Do(req)
		mustDo(t)(resp, err)
		defer resp.Body.Close()
		if said, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
			t.Fatalf("%s: %s", path, said)
		}
	}
	for _, name := range []string{"web", "payroll"} {
		put("/v1/catalog/register", fmt.Sprintf(`{"Node": "n", "Address": %q, "Service": {"Service": %q, "Port": 80}}`, guardedAddress, name))
		put("/v1/kv/"+name+"/address", guardedAddress)
	}
	const rules = `node_prefix "" { policy = "read" } service "web" { policy = "read" } key_prefix "web/" { policy = "read" }`
	put("/v1/acl/policy", fmt.Sprintf(`{"Name": "web", "Rules": %q}`, rules))
	put("/v1/acl/token", fmt.Sprintf(`{"SecretID": %q, "Policies": [{"Name": "web"}]}`, narrowLogin))
	keys := fmt.Sprintf("type: consul, address: %q, token_file: FILE", consul.URL())
	t.Run("services", guardedType{keys: keys}.narrow)
	t.Run("keys", guardedType{keys + ", kv: [web/, payroll/], ttl: 100ms, stale_while_revalidate: 0s", "/v1/kv/NAME/address?raw"}.narrow)
}

func TestANarrowerLoginAtEtcd(t *testing.T) {
	program := testkit.Installed(t, "etcd", "usr/bin/etcd")
	t.Parallel()
	address, peer := "http://"+testkit.Address(t), "http://"+testkit.Address(t)
	server := testkit.Start(t, program, "--name", "one", "--data-dir", "data", "--initial-cluster", "one="+peer, "--bcrypt-cost", "4",
		"--listen-client-urls", address, "--advertise-client-urls", address, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer)
	server.AwaitOK(address + "/health")
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{address}, Logger: zap.NewNop()})
	must, ctx := mustDo(t), t.Context()
	must(c, err)
	defer c.Close()
	for _, name := range []string{"web", "payroll"} {
		must(c.Put(ctx, "/micro/registry/"+name+"/a", fmt.Sprintf(`{"name": %q, "nodes": [{"id": "a", "address": "%s:80"}]}`, name, guardedAddress)))
	}
	for user, prefix := range map[string]string{"root": "/", wideLogin: "/micro/registry/", narrowLogin: "/micro/registry/web"} {
		must(c.RoleAdd(ctx, user))
		must(c.RoleGrantPermission(ctx, user, prefix, clientv3.GetPrefixRangeEnd(prefix), clientv3.PermissionType(clientv3.PermRead)))
		must(c.UserAdd(ctx, user, "open-sesame"))
		must(c.UserGrantRole(ctx, user, user))
	}
	must(c.AuthEnable(ctx))
	guardedType{keys: fmt.Sprintf("type: etcd, address: %q, layout: go-micro, username: USER, password: open-sesame", address)}.narrow(t)
}

func TestANarrowerLoginAtRedis(t *testing.T) {
	program := testkit.Installed(t, "redis", "redis-server")
	t.Parallel()
	port := testkit.Ports(t, 1)[0]
	var c rueidis.Client
	testkit.Start(t, program, "--bind", "127.0.0.1", "--port", port, "--save", "").Await("Redis answers", func() (err error) {
		c, err = rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{"127.0.0.1:" + port}, DisableCache: true, ForceSingleClient: true})
		return err
	})
	defer c.Close()
	for _, command := range [][]string{
		{"MSET", "web", guardedAddress, "payroll", guardedAddress},
		{"ACL", "SETUSER", wideLogin, "on", ">open-sesame", "+@all", "~*"},
		{"ACL", "SETUSER", narrowLogin, "on", ">open-sesame", "+@all", "~web"},
	} {
		mustDo(t)(nil, c.Do(t.Context(), c.B().Arbitrary(command...).Build()).Error())
	}
	guardedType{keys: fmt.Sprintf(`type: redis, address: "127.0.0.1:%s", username: USER, password: open-sesame`, port), target: "/v1/values/NAME?"}.narrow(t)
}

func TestANarrowerLoginAtZooKeeper(t *testing.T) {
	testkit.Integration(t, "zookeeper")
	t.Parallel()
	server := zookeeper.New(t, testkit.Address(t))
	server.Start()
	c := server.Connect()
	for _, name := range []string{"web", "payroll"} {
		mustDo(t)(nil, c.Put("/services/"+name+"/a", fmt.Sprintf(`{"address": %q, "port": 80}`, guardedAddress)))
	}
	wide, narrow := zk.DigestACL(zk.PermRead, wideLogin, "open-sesame"), zk.DigestACL(zk.PermRead, narrowLogin, "open-sesame")
	for node, acl := range map[string][]zk.ACL{"/services": slices.Concat(wide, narrow), "/services/web": slices.Concat(wide, narrow), "/services/payroll": wide} {
		mustDo(t)(c.SetACL(node, acl, -1))
	}
	guardedType{keys: fmt.Sprintf(`type: wasm, plugin: "builtin:zookeeper", allow: "tcp://%s", config: {servers: %[1]q, user: USER}, secrets: {password: {file: %s, reveal: true}}`,
		server.Address, testkit.Files(t, "password", "open-sesame"))}.narrow(t)
}

func TestANarrowerLoginAtNacos(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	for _, transport := range []string{"grpc", "http"} {
		t.Run(transport, func(t *testing.T) {
			server, err := nacostest.Start(nacostest.Options{Major: 3, User: wideLogin, Guest: narrowLogin, Closed: "payroll", Password: "open-sesame"})
			mustDo(t)(server, err)
			t.Cleanup(server.Close)
			for _, name := range []string{"web", "payroll"} {
				server.Put(nacostest.Service{Group: "DEFAULT_GROUP", Name: name}, nacostest.Host{IP: guardedAddress, Port: 80, Weight: 1, Healthy: true, Enabled: true})
			}
			guardedType{keys: fmt.Sprintf("type: nacos, address: %q, transport: %s, username: USER, password: open-sesame", server.Address(), transport)}.narrow(t)
		})
	}
}

func TestANarrowerLoginAtKubernetes(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	server := kubernetestest.Start()
	t.Cleanup(server.Close)
	for _, namespace := range []string{"web", "payroll"} {
		server.Put("endpointslices", namespace, "app", kubernetestest.Object{
			"metadata":    map[string]any{"labels": map[string]string{"kubernetes.io/service-name": "app"}},
			"addressType": "IPv4", "ports": []any{map[string]any{"port": 80}}, "endpoints": []any{map[string]any{"addresses": []string{guardedAddress}}},
		})
	}
	behind, _ := url.Parse(server.Address())
	api := guardedAPI(t, func(w http.ResponseWriter, r *http.Request) {
		if bearerOf(r) == narrowLogin && !strings.Contains(r.URL.Path, "/namespaces/") {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		proxy := httputil.NewSingleHostReverseProxy(behind)
		proxy.Transport = &http.Transport{DisableKeepAlives: true}
		proxy.ErrorHandler = func(http.ResponseWriter, *http.Request, error) {} // a watch ends with its node
		proxy.ServeHTTP(w, r)
	})
	const target = "/v1/services/NAME%2Fapp?"
	t.Run("token_file", guardedType{fmt.Sprintf("type: kubernetes, address: %q, token_file: FILE", api), target}.narrow)
	t.Run("namespaces", guardedType{fmt.Sprintf("type: kubernetes, address: %q, token_file: FILE, namespaces: [web, payroll]", api), target}.narrow)
}

func TestANarrowerLoginAtAnMCPRegistry(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	servers := map[string]*mcptest.Server{wideLogin: {}, narrowLogin: {}}
	for _, shown := range [][2]string{{wideLogin, "web"}, {wideLogin, "payroll"}, {narrowLogin, "web"}} {
		servers[shown[0]].Put(mcptest.Entry{Name: "com.example/" + shown[1], Version: "1.0.0", Server: map[string]any{"description": guardedAddress}})
	}
	api := guardedAPI(t, func(w http.ResponseWriter, r *http.Request) { servers[bearerOf(r)].ServeHTTP(w, r) })
	keys := fmt.Sprintf("type: mcp, address: %q, token_file: FILE", api)
	const target = "/v1/services/com.example%2FNAME?kind=mcp&view=document"
	t.Run("watched", guardedType{keys, target}.narrow)
	t.Run("not watched", guardedType{keys + ", watch: false", target}.narrow)
}

func TestANarrowerLoginAtAnAdapter(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	api := guardedAPI(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"instances": [{"addr": "%s:80"}]}`, guardedAddress)
	})
	guardedType{keys: fmt.Sprintf(`type: wasm, plugin: "builtin:json-over-http", allow: %q, secrets: {login: {file: FILE}}, config: {url: %[1]q, lookup: "{url}/{name}",
  headers: {Authorization: "Bearer ${secret.login}"}, instances: /instances, fields: {host_port: /addr}}`, api)}.narrow(t)
}

func TestANarrowerLoginAtEureka(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	application := func(name string) string {
		return fmt.Sprintf(`{"name": %q, "instance": [{"instanceId": "a", "ipAddr": %q, "status": "UP", "port": {"$": 80, "@enabled": "true"}}]}`, name, guardedAddress)
	}
	api := guardedAPI(t, func(w http.ResponseWriter, r *http.Request) { // Eureka itself has no rights for single names, but a gateway may
		switch name := path.Base(r.URL.Path); {
		case name == "WEB" || name == "PAYROLL":
			fmt.Fprintf(w, `{"application": %s}`, application(name))
		case name == "apps" && bearerOf(r) == wideLogin:
			fmt.Fprintf(w, `{"applications": {"apps__hashcode": "UP_2_", "application": [%s, %s]}}`, application("WEB"), application("PAYROLL"))
		default:
			w.WriteHeader(http.StatusForbidden)
		}
	})
	guardedType{keys: fmt.Sprintf(`type: wasm, plugin: "builtin:eureka", allow: %q, secrets: {login: {file: FILE}}, config: {url: "%[1]s/eureka", authorization: "Bearer ${secret.login}"}`, api)}.narrow(t)
}

// Agents and servers of tools each have a login of their own, so web answers whatever the login of payroll is.
func TestANarrowerLoginAtOneOfSeveralServers(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	web := testkit.Files(t, "web", wideLogin)
	agents := guardedAPI(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"name": "agent", "description": "an agent", "version": "1", "protocolVersion": "0.3.0", "url": "http://%s/a2a", "skills": []}`, guardedAddress)
	})
	t.Run("a2a", guardedType{
		fmt.Sprintf(`type: a2a, agents: [{name: web, url: "%s/web/card.json", token_file: %s}, {name: payroll, url: "%[1]s/payroll/card.json", token_file: FILE}]`, agents, web),
		"/v1/services/NAME?kind=agent",
	}.narrow)
	tools := guardedAPI(t, func(w http.ResponseWriter, r *http.Request) {
		var asked struct {
			ID     json.RawMessage
			Method string
		}
		_ = json.NewDecoder(r.Body).Decode(&asked) // what has no id is only accepted
		switch {
		case asked.ID == nil:
			w.WriteHeader(http.StatusAccepted)
		case asked.Method == "initialize":
			fmt.Fprintf(w, `{"jsonrpc": "2.0", "id": %s, "result": {"protocolVersion": "2025-06-18", "capabilities": {"tools": {}}, "serverInfo": {"name": "s", "version": "1"}}}`, asked.ID)
		case asked.Method == "tools/list":
			fmt.Fprintf(w, `{"jsonrpc": "2.0", "id": %s, "result": {"tools": [{"name": "t", "description": %q, "inputSchema": {"type": "object"}}]}}`, asked.ID, guardedAddress)
		default:
			fmt.Fprintf(w, `{"jsonrpc": "2.0", "id": %s, "error": {"code": -32601, "message": "no such method"}}`, asked.ID)
		}
	})
	t.Run("tools", guardedType{
		fmt.Sprintf(`type: tools, share_private: true, servers: [{name: web, url: "%s/web", token_file: %s}, {name: payroll, url: "%[1]s/payroll", token_file: FILE}]`, tools, web),
		"/v1/services/NAME?kind=tools&view=document",
	}.narrow)
}
