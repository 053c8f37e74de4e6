package deploy_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func addresses(t *testing.T, count int) (list []string) {
	t.Helper()
	for _, port := range testkit.Ports(t, count) {
		list = append(list, "127.0.0.1:"+port)
	}
	return list
}

func write(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// serveRegistry serves a registry that has every service. end ends it and its connections.
func serveRegistry(t *testing.T, address string) (end func()) {
	t.Helper()
	l := testkit.Listen(t, address)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"name": %q, "instances": [{"id": "one", "address": "10.0.0.1", "port": 80}]}`, r.URL.Path[1:])
	})}
	go func() { _ = server.Serve(l) }() // returns an error, because the server is closed
	end = func() { _ = server.Close() }
	t.Cleanup(end)
	return end
}

// A real Prometheus watches a real node by the rules of this project, but with
// shorter times.
func TestAnAlertFiresWhileARegistryIsDead(t *testing.T) {
	prometheus := filepath.Join(registrytest.Installed(t, "prometheus"), "usr/bin/prometheus")
	dir, at := t.TempDir(), addresses(t, 4)
	data, admin, registry, watcher := at[0], at[1], at[2], at[3]
	endRegistry := serveRegistry(t, registry)
	node := testkit.NewNode(t, testkit.Program(t), data, admin)
	node.Configure(fmt.Sprintf(`store: {min_free: 0%%}
cache: {ttl: 1s, recheck: {max: 1s}}
registries: [{name: versions, type: httpjson, address: "http://%s", path: "/{name}"}]
`, registry))
	node.Start()

	rules, err := os.ReadFile("monitoring/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(dir, "alerts.yaml"), regexp.MustCompile(`(?m)^( +for:) .*$`).ReplaceAllString(string(rules), "$1 1s"))
	testkit.Start(t, prometheus, "--storage.tsdb.path", filepath.Join(dir, "tsdb"), "--web.listen-address", watcher,
		"--config.file", write(t, filepath.Join(dir, "prometheus.yml"), fmt.Sprintf(`global: {scrape_interval: 1s, scrape_timeout: 1s, evaluation_interval: 1s}
rule_files: [alerts.yaml]
scrape_configs: [{job_name: edgecache, static_configs: [{targets: [%q]}]}]
`, admin)))

	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	until := func(up, alert string) {
		t.Helper()
		testkit.Eventually(t, fmt.Sprintf("the registry is %q and the alert is %q", up, alert), func() error {
			for i := range 10 { // the node only asks the registry if somebody asks the node
				if res, err := client.Get(fmt.Sprintf("http://%s/v1/services/web-%d", data, i)); err == nil {
					_ = res.Body.Close()
				}
			}
			return errors.Join(sees(client, watcher, up), fires(client, watcher, alert))
		})
	}
	until("1", "")
	endRegistry()
	until("0", "EdgecacheRegistryDown")
	serveRegistry(t, registry)
	until("1", "")
	node.Kill()
	until("", "EdgecacheDown")
}

func TestPrometheusScrapesWithTheFolderOfInit(t *testing.T) {
	t.Parallel()
	prometheus := filepath.Join(registrytest.Installed(t, "prometheus"), "usr/bin/prometheus")
	dir, at := t.TempDir(), addresses(t, 5)
	node := testkit.NewNode(t, testkit.Program(t), at[1], at[0])
	_, admin, _ := net.SplitHostPort(at[0])
	port, _ := strconv.Atoi(admin)
	if out, err := exec.Command(node.Program, "init", "127.0.0.1", "--dir", filepath.Join(dir, "cluster"), "--port", strconv.Itoa(port-1)).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	// Only the admin port stays as init has written it, since the ports beside it may be taken.
	node.Args = []string{"serve", "--config", filepath.Join(dir, "cluster/127.0.0.1/edgecache.yaml"), "--set", "http.listen=" + at[1],
		"--set", "gossip.peer_listen=" + at[2], "--set", "gossip.advertise=" + at[2], "--set", "gossip.join=" + at[2], "--set", "gossip.listen=" + at[3]}
	node.Start()
	job, err := os.ReadFile(filepath.Join(dir, "cluster/operator/prometheus/scrape.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	testkit.Start(t, prometheus, "--storage.tsdb.path", filepath.Join(dir, "tsdb"), "--web.listen-address", at[4],
		"--config.file", write(t, filepath.Join(dir, "cluster/operator/prometheus/whole.yaml"), "global: {scrape_interval: 1s}\nrule_files: [alerts.yaml]\n"+string(job)))
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	testkit.Eventually(t, "Prometheus has the node's metrics", func() error { return sees(client, at[4], "1") })
	var rules struct{ Groups []struct{ Name string } }
	if err := ask(client, at[4], "rules", &rules); err != nil || len(rules.Groups) == 0 {
		t.Errorf("Prometheus has the rules %v: %v", rules, err)
	}
}

func ask(client *http.Client, address, path string, data any) error {
	res, err := client.Get("http://" + address + "/api/v1/" + path)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	return json.NewDecoder(res.Body).Decode(&struct{ Data any }{data})
}

// sees returns nil if Prometheus has this value for the state of the registry. "":
// it has none.
func sees(client *http.Client, address, want string) error {
	var data struct {
		Result []struct{ Value [2]any }
	}
	if err := ask(client, address, "query?query="+url.QueryEscape("edgecache_registry_up"), &data); err != nil {
		return err
	}
	got := ""
	for _, series := range data.Result {
		got += fmt.Sprint(series.Value[1])
	}
	if got != want {
		return fmt.Errorf("edgecache_registry_up is %q, want %q", got, want)
	}
	return nil
}

// fires returns nil if this alert fires, and no other. "": none does.
func fires(client *http.Client, address, want string) error {
	var data struct {
		Alerts []struct {
			Labels struct{ Alertname string }
			State  string
		}
	}
	if err := ask(client, address, "alerts", &data); err != nil {
		return err
	}
	got := ""
	for _, alert := range data.Alerts {
		if alert.State == "firing" {
			got += alert.Labels.Alertname
		}
	}
	if got != want {
		return fmt.Errorf("%q fires, want %q", got, want)
	}
	return nil
}
