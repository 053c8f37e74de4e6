package clients_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"

	edgecache "github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nacosclient"
)

// TestFreezeDrills lets a registry lose nine of ten instances, and undoes that with the command that status prints.
// No client is restarted.
func TestFreezeDrills(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T, []int) wrongRegistry{
		"Consul is restored from an old snapshot":      restoredConsul,
		"etcd loses its leases, and dies":              forgetfulEtcd,
		"the guide's adapter gets a tenth of the list": shortDepot,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var ports []int
			for range 10 {
				ports = append(ports, port(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
					w.Header().Set("Cache-Control", "no-store")
					fmt.Fprint(w, r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr).Port)
				})))
			}
			slices.Sort(ports)
			drill(t, start(t, ports), ports)
		})
	}
}

func drill(t *testing.T, r wrongRegistry, ports []int) {
	c := startDrilled(t, r)
	readers := c.readers(t)
	all := func(when string, want []int) {
		t.Helper()
		for who, read := range readers {
			c.Nodes[0].Await(fmt.Sprintf("%s has %d instances %s", who, len(want), when), func() error {
				got, err := read()
				if slices.Sort(got); err == nil && !slices.Equal(slices.Compact(got), want) {
					err = fmt.Errorf("it has %v, and not %v", got, want)
				}
				return err
			})
		}
	}
	all("at first", ports)
	time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute + time.Second))) // the history has full minutes
	r.goWrong()
	all("after the damage", ports[:1])
	r.die()

	operator, remedy := c.awaitRemedy(t)
	if out := shellOn(t, operator, remedy); !strings.Contains(out, "on 3 of 3 members and 1 of 1 leaves") {
		t.Errorf("%s prints %s", remedy, out)
	}
	all("during the freeze", ports)
	if r.isConsul {
		if list, _, err := newClient(t, c.Nodes[0].Data).Health().Service("web", "", true, &api.QueryOptions{RequireConsistent: true}); len(list) != 1 {
			t.Errorf("a consistent read gets %d instances, %v", len(list), err)
		}
	}
	c.Nodes[0].Restart()
	all("after kill -9", ports)
	shellOn(t, c.Nodes[1], "edgecache unfreeze --config "+testkit.NodeConfig)
	all("after the freeze", ports[:1])
}

// A wrongRegistry has the service web, until goWrong leaves only its first instance.
type wrongRegistry struct {
	config       string            // of the registry "main"
	files        map[string]string // which that names
	goWrong, die func()
	isConsul     bool
}

func output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

func restoredConsul(t *testing.T, ports []int) wrongRegistry {
	server := testkit.NewConsul(t, "-server", "-bootstrap", "-data-dir", "data", "-node", "real")
	server.Start()
	c, backup := newClient(t, server.HTTP), filepath.Join(t.TempDir(), "backup")
	snapshot := func(verb string) {
		output(t, exec.Command(testkit.Installed(t, "consul", "usr/bin/consul"), "snapshot", verb, "-http-addr", server.HTTP, backup))
	}
	for i, p := range ports {
		web := &api.AgentService{ID: fmt.Sprint("web-", i), Service: "web", Port: p}
		if _, err := c.Catalog().Register(&api.CatalogRegistration{Node: "external", Address: "127.0.0.1", Service: web}, nil); err != nil {
			t.Fatal(err)
		}
		if i == 0 {
			snapshot("save")
		}
	}
	return wrongRegistry{config: fmt.Sprintf("type: consul, address: %q", server.URL()), goWrong: func() { snapshot("restore") }, die: func() {}, isConsul: true}
}

func forgetfulEtcd(t *testing.T, ports []int) wrongRegistry {
	url, peer := "http://"+freeAddress(t), "http://"+freeAddress(t)
	server := testkit.Start(t, testkit.Installed(t, "etcd", "usr/bin/etcd"), "--name", "one", "--initial-cluster", "one="+peer,
		"--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer)
	server.AwaitOK(url + "/health")
	post := func(path string, body map[string]any) {
		text, _ := json.Marshal(body) // these types cannot fail
		res, err := http.Post(url+"/v3/"+path, "application/json", bytes.NewReader(text))
		if err != nil || res.Body.Close() != nil || res.StatusCode != http.StatusOK {
			t.Fatalf("%s: %v, %v", path, res, err)
		}
	}
	post("lease/grant", map[string]any{"ID": 1, "TTL": 3600})
	for i, p := range ports {
		post("kv/put", map[string]any{"key": fmt.Append(nil, "/micro/registry/web/web-", i), "lease": min(i, 1),
			"value": fmt.Appendf(nil, `{"name": "web", "nodes": [{"id": "web-%d", "address": "127.0.0.1:%d"}]}`, i, p)})
	}
	return wrongRegistry{config: fmt.Sprintf("type: etcd, layout: go-micro, address: %q", url),
		goWrong: func() { post("lease/revoke", map[string]any{"ID": 1}) }, die: server.Kill}
}

// shortDepot runs the registry and the adapter that the guide has.
func shortDepot(t *testing.T, ports []int) wrongRegistry {
	guide, err := os.ReadFile(testkit.InRepository(t, "docs/guide/11-plugins.md"))
	if err != nil {
		t.Fatal(err)
	}
	block := func(language string) string {
		return string(regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindSubmatch(guide)[1])
	}
	address := freeAddress(t)
	server := testkit.NewProcess(t, "python3", "-c", block("python"), strconv.Itoa(port(t, address)))
	list := func(ports []int) {
		var hosts string
		for _, p := range ports {
			hosts += fmt.Sprintf("web 127.0.0.1 %d eu\nworker-%[1]d 127.0.0.1 %[1]d eu\n", p)
		}
		testkit.WriteFile(t, filepath.Join(server.Dir, "hosts.txt"), hosts)
	}
	list(ports)
	server.Start()
	return wrongRegistry{
		config:  fmt.Sprintf(`type: wasm, plugin: ./depot.js, config: {url: %q}, allow: [%[1]q], secrets: {TOKEN: {file: ./depot.token}}`, "http://"+address),
		files:   map[string]string{"depot.js": block("js"), "depot.token": "sesame"},
		goWrong: func() { list(ports[:1]) }, die: func() {},
	}
}

// A drilled cluster has three members, and a leaf of the first. Clients ask those two.
type drilled struct {
	*testkit.Cluster
	dns, nacos, mirror string
}

func startDrilled(t *testing.T, r wrongRegistry) *drilled {
	nacos, err := testkit.FreePortWith(1000)
	if err != nil {
		t.Fatal(err)
	}
	c := &drilled{Cluster: testkit.NewCluster(t, binary), dns: freeAddress(t), nacos: fmt.Sprint("127.0.0.1:", nacos), mirror: freeAddress(t)}
	c.Seeds = 1
	for i := range 4 {
		n, mirror := c.Add(), freeAddress(t)
		config := "store: {min_free: 0%}\n"
		if i == 0 {
			mirror = c.mirror
			config += fmt.Sprintf("dns: {listen: %q}\nnacos: {listen: %q}\n", c.dns, c.nacos)
		}
		if i == 3 {
			n.Parents = []string{c.Nodes[0].Peer}
		} else {
			config += fmt.Sprintf("registries:\n  - {name: main, %s}\n  - {name: site, type: http, address: \"service://web\", listen: %q}\n", r.config, mirror)
		}
		for name, text := range r.files {
			n.WriteFile(name, text)
		}
		n.Configure(config)
		n.Start()
	}
	for _, n := range c.Nodes {
		n.AwaitOK("http://" + n.Data + "/readyz?synced=true")
	}
	return c
}

// awaitRemedy returns the first member whose status has a command. Services that vanish count only after empty.grace.
func (c *drilled) awaitRemedy(t *testing.T) (member *testkit.Node, remedy string) {
	testkit.Eventually(t, "status names the command", func() (err error) {
		for _, member = range c.Nodes[:3] {
			status := shellOn(t, member, "edgecache status --config "+testkit.NodeConfig+" || true")
			if remedy = regexp.MustCompile("edgecache freeze [^`]*").FindString(status); remedy != "" {
				return nil
			}
			err = errors.Join(err, errors.New(status))
		}
		time.Sleep(time.Second)
		return err
	})
	return member, remedy
}

// shellOn runs a line on the machine of a node.
func shellOn(t *testing.T, n *testkit.Node, line string) string {
	cmd := exec.Command("sh", "-c", line)
	cmd.Dir, cmd.Env = n.Dir, append(os.Environ(), "PATH="+filepath.Dir(binary)+":"+os.Getenv("PATH"))
	return output(t, cmd)
}

// A portReader returns the ports of the instances of web that a client has now.
type portReader func() ([]int, error)

func (c *drilled) readers(t *testing.T) map[string]portReader {
	return map[string]portReader{
		"Consul's client": watchWithConsul(t, c.Nodes[0].Data), "Nacos's client": subscribeWithNacos(t, c.nacos), "DNS": c.resolve, "the mirror": c.balance,
		"a near cache": openNear(t, c.Nodes[0].Data), "a near cache of the leaf": openNear(t, c.Nodes[3].Data),
	}
}

func watchWithConsul(t *testing.T, address string) portReader {
	var last atomic.Pointer[[]int]
	last.Store(&[]int{})
	p, err := plans["api"](map[string]any{"type": "service", "service": "web", "passingonly": true}, func(_ uint64, result any) {
		var ports []int
		for _, e := range result.([]*api.ServiceEntry) {
			ports = append(ports, e.Service.Port)
		}
		last.Store(&ports)
	})
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = p.Run(address) }() // without an answer, the drill fails
	t.Cleanup(p.Stop)
	return func() ([]int, error) { return slices.Clone(*last.Load()), nil }
}

func subscribeWithNacos(t *testing.T, address string) portReader {
	naming, listener := nacosclient.Start(t, nacosclient.Newest).Naming(t, nacosclient.Properties{"serverAddr": address}), nacosclient.Listener{Name: "web"}
	testkit.Eventually(t, "Nacos's client subscribes", func() error { return naming.Call(nil, "subscribe", "web", listener) })
	return func() (ports []int, err error) {
		var heard nacosclient.Instances
		err = naming.Heard(&heard, listener)
		for _, in := range heard {
			ports = append(ports, in.Port)
		}
		return ports, err
	}
}

func openNear(t *testing.T, address string) portReader {
	near, err := edgecache.OpenNear[edgecache.Service](address, edgecache.NearOptions{Registry: "main"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { near.Close() })
	return func() (ports []int, err error) {
		web, _, err := near.Get(t.Context(), "web")
		for _, in := range web.Instances {
			ports = append(ports, int(in.Port))
		}
		return ports, err
	}
}

func (c *drilled) resolve() (ports []int, err error) {
	r := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", c.dns)
	}}
	_, records, err := r.LookupSRV(context.Background(), "", "", "web.service.consul.")
	for _, record := range records {
		ports = append(ports, int(record.Port))
	}
	return ports, err
}

func (c *drilled) balance() (ports []int, err error) {
	for range 100 {
		res, err := http.Post("http://"+c.mirror+"/", "text/plain", nil)
		if err != nil {
			return nil, err
		}
		body, _ := io.ReadAll(res.Body) // a part is no port
		res.Body.Close()
		p, _ := strconv.Atoi(string(body))
		ports = append(ports, p)
	}
	return ports, nil
}
