package clients_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/consul/api"

	"github.com/edgecache/edgecache/internal/testkit"
)

// The ways in which a Prometheus can find its targets through a node, and who can.
// A real Consul lists itself as a service, which has no metrics, so only services
// with a tag are wanted.
var discoveries = []struct{ name, program, config string }{
	{"prometheus", "usr/bin/prometheus", `http_sd_configs: [{url: "http://%s/sd/prometheus?tag=metrics", refresh_interval: 1s}]
    relabel_configs: [{source_labels: [__meta_edgecache_service], target_label: service}]`},
	{"prometheus-consul", "bin/prometheus", `consul_sd_configs: [{server: "%s", tags: [metrics], refresh_interval: 1s}]
    relabel_configs: [{source_labels: [__meta_consul_service], target_label: service}]`},
}

// TestPrometheus lets real Prometheuses find their targets through a node. Whatever
// dies, they must lose none.
func TestPrometheus(t *testing.T) {
	t.Parallel()
	c := startConsul(t)
	n := startBefore(t, c, "services: []\n")
	var all []*prometheus
	for _, d := range discoveries {
		all = append(all, startPrometheus(t, testkit.Installed(t, d.name, d.program), fmt.Sprintf(d.config, n.Data)))
	}
	want := map[string]string{} // addresses by service
	scraped := func(when string) {
		t.Helper()
		for _, p := range all {
			testkit.Eventually(t, when, func() error { return p.scrapes(want) })
		}
	}
	register := func(name, address string) {
		want[name] = address
		c.register(t, &api.AgentServiceRegistration{Name: name, Address: "127.0.0.1", Port: port(t, address), Tags: []string{"metrics"}})
	}
	metrics := func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "up_and_well 1") }

	register("edgecache", n.Admin)
	register("web", serve(t, metrics))
	scraped("with two services")
	register("more", serve(t, metrics))
	scraped("with a new service")

	c.Kill()
	want["file"] = serve(t, metrics)
	service := func(name string) string {
		return fmt.Sprintf("{name: %s, instances: [{id: %[1]s-1, address: 127.0.0.1, port: %d, tags: [metrics]}]}", name, port(t, want[name]))
	}
	n.put(t, fmt.Sprintf("services: [%s]\n", service("file")))
	scraped("with a service from elsewhere while Consul is dead")

	n.restart()
	testkit.Eventually(t, "the new process is asked for targets", func() error { return n.asked(5) })
	scraped("with a node that has not seen Consul alive")
	want["other"] = serve(t, metrics)
	n.put(t, fmt.Sprintf("services: [%s, %s]\n", service("file"), service("other")))
	scraped("with another service from elsewhere, although the new process cannot ask Consul")

	c.Start()
	register("late", serve(t, metrics))
	scraped("with a new service after all are back")
}

// TestPrometheusKeepsExemplars lets a real Prometheus scrape a node whose lookups are
// traced.
func TestPrometheusKeepsExemplars(t *testing.T) {
	t.Parallel()
	program := testkit.Installed(t, "prometheus", "usr/bin/prometheus")
	n := start(t, "services: []\n")
	n.Args = append(n.Args, "--set", "tracing.sample=100%", "--set", "tracing.endpoint=http://"+freeAddress(t)) // nobody listens there: only the names of the traces matter
	n.restart()
	p := startPrometheus(t, program, fmt.Sprintf("static_configs: [{targets: [%q]}]", n.Admin))
	testkit.Eventually(t, "Prometheus has an exemplar", func() error {
		for _, url := range []string{"http://" + n.Data + "/v1/services/web", "http://" + p.address + "/api/v1/query_exemplars?query=edgecache_http_request_seconds_bucket&start=0&end=9999999999"} {
			res, err := http.Get(url)
			if err != nil {
				return err
			}
			text, err := io.ReadAll(res.Body)
			res.Body.Close()
			if err != nil || strings.Contains(string(text), `"trace_id"`) {
				return err
			}
		}
		return errors.New("none yet")
	})
}

// A prometheus is a running Prometheus.
type prometheus struct {
	t       *testing.T
	address string
	seen    map[string]target // the targets that it has scraped so far
}

// startPrometheus starts a Prometheus that has one way to find targets.
func startPrometheus(t *testing.T, program, discovery string) *prometheus {
	t.Helper()
	config := filepath.Join(t.TempDir(), "prometheus.yml")
	text := "global: {scrape_interval: 1s, scrape_timeout: 1s}\nscrape_configs:\n  - job_name: services\n    " + discovery + "\n"
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	p := &prometheus{t: t, address: freeAddress(t)}
	testkit.Start(t, program, "--config.file", config, "--storage.tsdb.path", t.TempDir(), "--web.listen-address", p.address, "--enable-feature", "exemplar-storage")
	return p
}

type target struct{ address, health string }

// targets returns the targets by service.
func (p *prometheus) targets() (map[string]target, error) {
	res, err := http.Get("http://" + p.address + "/api/v1/targets?state=active")
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	var body struct {
		Data struct {
			ActiveTargets []struct {
				Labels struct{ Service, Instance string }
				Health string
			}
		}
	}
	if err := json.NewDecoder(res.Body).Decode(&body); err != nil {
		return nil, err
	}
	found := map[string]target{}
	for _, t := range body.Data.ActiveTargets {
		found[t.Labels.Service] = target{t.Labels.Instance, t.Health}
	}
	return found, nil
}

// scrapes returns nil if these are the targets, and all can be reached. It fails the
// test if one is gone that has been there.
func (p *prometheus) scrapes(want map[string]string) error {
	p.t.Helper()
	found, err := p.targets()
	if err != nil {
		return err
	}
	for name, target := range p.seen {
		if found[name].address != target.address {
			p.t.Fatalf("%s at %s is no target any more: %v", name, target.address, found)
		}
	}
	wanted := map[string]target{}
	for name, address := range want {
		wanted[name] = target{address, "up"}
	}
	if !maps.Equal(found, wanted) {
		return fmt.Errorf("got %v, want %v", found, wanted)
	}
	p.seen = found
	return nil
}
