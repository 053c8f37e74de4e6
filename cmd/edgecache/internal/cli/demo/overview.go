package demo

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/term"
)

const overviewConfig = `registries:
  - name: inventory
    type: wasm
    plugin: builtin:json-over-http
    allow: ["%[1]s"]
    warm: all
    config:
      url: %[1]s
      list: "{url}/apps"
      lookup: "{url}/apps/{name}"
      fields: {host_port: /addr, zone: /az, health: /up}
      health_values: {"true": passing, "false": critical}
filters:
  - {name: zone, plugin: builtin:zone-affinity, config: {strict: true}}
`

const addressesPath = tourPath + "?view=addresses"

// overview returns the tour that shows each main part once, in about two screens.
func overview() script {
	fleet := newFleet(nil)
	return script{
		registry: &inventory{fleet: fleet, address: anyPort}, fleet: fleet, config: overviewConfig, about: "has a JSON format of its own",
		steps: []step{
			{"The nodes form a cluster and gossip (memberlist)", (*tour).members},
			{"A WASM adapter reads the registry (wazero), and lookups come from memory (fasthttp)", (*tour).adapter},
			{"A WASM filter gives each client the instances of its own zone", (*tour).filter},
			{"An invalidation reaches all nodes", (*tour).invalidate},
			{"The registry dies, and the nodes restart: they answer from disk (Pebble)", (*tour).restart},
			{"The registry is back: a load test", (*tour).load},
		},
		suggest: []string{
			"curl -i {data}/v1/services/payments",
			"edgecache top --address {admin}",
			"edgecache demo --detail    # watches, a network partition, Consul's API and DNS",
			"edgecache serve --origin URL --listen 127.0.0.1:7480    # after Ctrl-C: a mirror caches any HTTP API",
		},
	}
}

func (t *tour) members(ctx context.Context) error { return t.edgecache(ctx, "members") }

func (t *tour) adapter(ctx context.Context) error {
	url := t.registry.URL() + "/apps/" + tourService
	fmt.Fprintf(t.out, "  $ curl %s\n", url)
	a, err := t.fetch(ctx, url)
	if err != nil {
		return err
	}
	fmt.Fprint(t.out, indent(term.Clip(a.body, 96)))
	// The nodes read all names at their start. A lookup must not get ahead of that.
	err = t.poll(ctx, func() (bool, error) { return t.nodes[0].Status().Ready, nil })
	if err != nil {
		return err
	}
	a, err = t.addresses(ctx, t.data(), "", "Cache-Status", "Edgecache-Registry")
	if err != nil {
		return err
	}
	return expect(a.has("hit"), a, "a hit")
}

func (t *tour) filter(ctx context.Context) error {
	for _, zone := range fleetZones[:2] {
		if _, err := t.addresses(ctx, t.data(), zone); err != nil {
			return err
		}
	}
	return nil
}

func (t *tour) invalidate(ctx context.Context) error {
	for _, n := range t.nodes { // so that each has something to forget
		if _, err := t.fetch(ctx, dataURL(n)+addressesPath); err != nil {
			return err
		}
	}
	t.fleet.add(tourService)
	all := t.fleet.service(tourService)
	t.say("%s is registered, but this registry announces no changes", addressOf(all[len(all)-1]))
	if err := t.edgecache(ctx, "invalidate", tourService, "--wait", "all", "--timeout", "50s"); err != nil {
		return err
	}
	// A node whose fetch takes long gives its old answer as stale meanwhile.
	for _, n := range t.nodes {
		err := t.poll(ctx, func() (bool, error) {
			a, err := t.fetch(ctx, dataURL(n)+tourPath)
			return strings.Contains(a.body, `"stale":false`), err
		})
		if err != nil {
			return err
		}
	}
	last := t.nodes[len(t.nodes)-1]
	t.say("%s has the new instance too:", last.Status().Node)
	_, err := t.addresses(ctx, dataURL(last), "")
	return err
}

// restart restarts all nodes, because one alone could get the answer from the
// memory of another.
func (t *tour) restart(ctx context.Context) error {
	t.registry.Stop()
	t.http.CloseIdleConnections()
	if err := t.stop(); err != nil {
		return err
	}
	if err := t.start(); err != nil {
		return err
	}
	if err := t.gather(ctx); err != nil {
		return err
	}
	a, err := t.addresses(ctx, t.data(), "", "Cache-Status", "Age")
	if err != nil {
		return err
	}
	return expect(a.has("disk"), a, "an answer from disk")
}

func (t *tour) load(ctx context.Context) error {
	if err := t.registry.Start(); err != nil {
		return err
	}
	// After a long restart, the back-offs of the breaker and the watch can add up to a
	// minute. The load test needs neither once answers are fresh.
	back := time.Now()
	err := t.poll(ctx, func() (bool, error) {
		a, err := t.get(ctx, tourPath)
		settled := t.nodes[0].Registries()[0].State == "up" || time.Since(back) > 5*time.Second
		return strings.Contains(a.body, `"stale":false`) && settled, err
	})
	if err != nil {
		return err
	}
	return t.edgecache(ctx, "load", "--rate", "2000", "--for", "4s", "--data", t.nodes[0].Addrs().HTTP)
}

// addresses shows what a client in a zone gets from the node at base, with the
// named headers. The zone may be "". It returns an error unless the answer has
// just the registry's instances in that zone.
func (t *tour) addresses(ctx context.Context, base, zone string, shown ...string) (reply, error) {
	flags, headers := "", []string(nil)
	if len(shown) > 0 {
		flags = "-i "
	}
	if zone != "" {
		headers = []string{"Edgecache-Zone: " + zone}
		flags += "-H '" + headers[0] + "' "
	}
	fmt.Fprintf(t.out, "  $ curl %s'%s'\n", flags, base+addressesPath)
	a, err := t.fetch(ctx, base+addressesPath, headers...)
	if err != nil {
		return a, err
	}
	for _, name := range shown {
		fmt.Fprintf(t.out, "  %s: %s\n", name, a.header.Get(name))
	}
	got := strings.Fields(a.body)
	fmt.Fprint(t.out, indent(strings.Join(got, "\n")))
	var want []string
	for _, in := range t.fleet.service(tourService) {
		if zone == "" || in.Meta["zone"] == zone {
			want = append(want, addressOf(in))
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	return a, expect(a.status == 200 && slices.Equal(got, want), a, strings.Join(want, ", "))
}
