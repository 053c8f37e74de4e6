package clients_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"
	"github.com/hashicorp/consul/api/v2/watch"
	watch1 "github.com/hashicorp/consul/api/watch"
	"github.com/hashicorp/go-hclog"
)

const twoInstances = `services:
  - name: web
    instances:
      - {id: web-1, address: 10.0.0.1, port: 80, tags: [v1, eu], health: passing}
      - {id: web-2, address: 10.0.0.2, port: 80, tags: [v2], health: critical}
`

// TestConsul uses a node as an agent, with Consul's own client.
func TestConsul(t *testing.T) {
	c := newClient(t, start(t, twoInstances).Data)
	list, meta, err := c.Health().ServiceMultipleTags("web", []string{"v1", "eu"}, true, &api.QueryOptions{AllowStale: true, Filter: `Service.Port == 80`})
	if err != nil || len(list) != 1 || list[0].Service.ID != "web-1" || list[0].Checks.AggregatedStatus() != api.HealthPassing || meta.LastIndex == 0 || !meta.KnownLeader {
		t.Errorf("got %+v, %+v, %v", list, meta, err)
	}
	if names, _, err := c.Catalog().Services(nil); err != nil || len(names["web"]) != 3 {
		t.Errorf("got %v, %v", names, err)
	}
	if self, err := c.Agent().Self(); err != nil || self["Config"]["Datacenter"] != "dc1" {
		t.Errorf("got %v, %v", self, err)
	}
	if leader, err := c.Status().Leader(); err != nil || leader == "" {
		t.Errorf("got %q, %v", leader, err)
	}
}

// A plan is a watch of either version of Consul's client.
type plan interface {
	Run(address string) error
	Stop()
}

// plans make a plan that calls handle with each result.
var plans = map[string]func(params map[string]any, handle func(uint64, any)) (plan, error){
	"api": func(params map[string]any, handle func(uint64, any)) (plan, error) {
		p, err := watch1.Parse(params)
		if err == nil {
			p.Handler, p.Logger = handle, hclog.NewNullLogger()
		}
		return p, err
	},
	"api/v2": func(params map[string]any, handle func(uint64, any)) (plan, error) {
		p, err := watch.Parse(params)
		if err == nil {
			p.Handler, p.Logger = handle, hclog.NewNullLogger()
		}
		return p, err
	},
}

// TestConsulWatches changes services under the watches of Consul's own client, also
// while the node is dead.
func TestConsulWatches(t *testing.T) {
	t.Parallel()
	n := start(t, twoInstances)
	watches := map[string]chan string{}
	for version, parse := range plans {
		for _, params := range []map[string]any{
			{"type": "services"},
			{"type": "nodes"},
			{"type": "service", "service": "web"},
			{"type": "service", "service": "web", "tag": []any{"new"}, "passingonly": true},
			{"type": "checks", "service": "web"},
			{"type": "checks", "state": "passing"},
		} {
			name, err := json.Marshal(params)
			if err != nil {
				t.Fatal(err)
			}
			seen := make(chan string, 100)
			p, err := parse(params, func(_ uint64, result any) {
				text, _ := json.Marshal(result) // has only what came as JSON
				seen <- string(text)
			})
			if err != nil {
				t.Fatal(err)
			}
			done := make(chan error, 1)
			go func() { done <- p.Run(n.Data) }()
			t.Cleanup(func() {
				p.Stop()
				if err := <-done; err != nil {
					t.Errorf("%s %s: %v", version, name, err)
				}
			})
			watches[version+" "+string(name)] = seen
		}
	}
	show := func(when, want string) {
		t.Helper()
		for name, seen := range watches {
			for end, found := time.After(deadline), false; !found; {
				select {
				case text := <-seen:
					found = strings.Contains(text, want)
				case <-end:
					t.Fatalf("%s: %s does not show %s", when, name, want)
				}
			}
		}
	}
	const third = "      - {id: web-3, address: 10.0.0.3, node: host-3, port: 80, tags: [new, host-3], health: passing}\n"
	n.put(t, twoInstances+third)
	show("after a change", "host-3")
	n.Kill()
	n.put(t, twoInstances+strings.ReplaceAll(third, "3", "4"))
	n.restart()
	show("after a change that came while the node was dead", "host-4")
}
