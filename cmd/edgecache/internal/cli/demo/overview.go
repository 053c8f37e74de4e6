package demo

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/node"
)

const overviewConfig = `registries:
  - {name: shop, type: http, address: "%[1]s/shop", listen: "127.0.0.1:0", ttl: 1h,
     handlers: [{plugin: ./join.js, paths: [/product]}]}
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
  - {name: zone, plugin: builtin:zone-affinity, registries: [inventory], config: {strict: true}, min_keep: 1}
`

const joinScript = `/* edgecache {name: join, kind: handler} */
export const cacheable = true;
export default { async fetch() {
  const [item, stock] = await Promise.all([fetch("/item"), fetch("/stock")]);
  return Response.json({ ...(await item.json()), stock: await stock.json() });
} };
`

const addressesPath = tourPath + "?view=addresses"

// overview returns the tour that shows each main part once, in about two screens.
func overview() script {
	fleet := newFleet(nil)
	upstream := &inventory{fleet: fleet, address: anyPort}
	upstream.stock.Store(12)
	return script{
		registry: upstream, fleet: fleet, stock: &upstream.stock, wrong: &upstream.wrong, config: overviewConfig, files: map[string]string{"join.js": joinScript},
		about: "has a JSON format of its own. It also plays a shop's API",
		steps: []step{
			{"A mirror caches the shop's API, and answers from memory (fasthttp)", (*tour).mirror},
			{"A handler in JavaScript joins two responses, inside a WebAssembly sandbox (wazero)", (*tour).handler},
			{"The nodes form a cluster (memberlist), so an invalidation reaches all of them", (*tour).invalidate},
			{"A WASM adapter reads the registry, and a WASM filter gives each client its own zone", (*tour).adapter},
			{"The registry is up, and wrong: a freeze serves its services as they were", (*tour).freeze},
			{"Both upstreams die, and the nodes restart: they answer from disk (Pebble)", (*tour).restart},
			{"The upstreams are back: a load test", (*tour).load},
		},
		suggest: []string{
			"edgecache status --address {admin}",
			"edgecache demo --detail    # watches, a network partition, Consul's API and DNS",
			"edgecache serve --origin URL    # after Ctrl-C: cache your own API",
		},
	}
}

func mirrorURL(n *node.Node) string { return "http://" + n.Status().Mirrors[0].Listen }

// read shows the answer of a node's mirror, with the named headers.
func (t *tour) read(ctx context.Context, n *node.Node, path string, shown ...string) (reply, error) {
	url, flags := mirrorURL(n)+path, ""
	if len(shown) > 0 {
		flags = "-i "
	}
	fmt.Fprintf(t.out, "  $ curl %s%s\n", flags, url)
	a, err := t.fetch(ctx, url)
	if err != nil {
		return a, err
	}
	for _, name := range shown {
		fmt.Fprintf(t.out, "  %s: %s\n", name, a.header.Get(name))
	}
	fmt.Fprint(t.out, indent(a.body))
	return a, nil
}

func (t *tour) mirror(ctx context.Context) error {
	if err := t.awaitReady(ctx); err != nil {
		return err
	}
	if _, err := t.read(ctx, t.nodes[0], "/item"); err != nil {
		return err
	}
	a, err := t.read(ctx, t.nodes[0], "/item", "Cache-Status")
	if err != nil {
		return err
	}
	return expect(a.has("hit"), a, "a hit")
}

// awaitReady waits until each node has read all names, and has learned that the others have its handler.
func (t *tour) awaitReady(ctx context.Context) error {
	return t.poll(ctx, func() (bool, error) {
		return !slices.ContainsFunc(t.nodes, func(n *node.Node) bool { return !n.Status().Ready }), nil
	})
}

// product shows a node's answer for /product, which must have the present stock.
func (t *tour) product(ctx context.Context, n *node.Node, shown ...string) error {
	a, err := t.read(ctx, n, "/product", shown...)
	if err != nil {
		return err
	}
	want := fmt.Sprintf(`{"name":"lamp","stock":%d}`, t.stock.Load())
	return expect(a.body == want, a, want)
}

func (t *tour) handler(ctx context.Context) error {
	fmt.Fprintf(t.out, "  $ cat %s\n%s", filepath.Join(t.dir, "join.js"), indent(joinScript))
	return t.product(ctx, t.nodes[0])
}

func (t *tour) invalidate(ctx context.Context) error {
	if err := t.edgecache(ctx, "members"); err != nil {
		return err
	}
	last := t.nodes[len(t.nodes)-1]
	if _, err := t.fetch(ctx, mirrorURL(last)+"/product"); err != nil { // so that it has a result to forget
		return err
	}
	t.stock.Add(-1)
	t.say("a lamp is sold: %s takes the invalidation, and %s has the new stock", nodeNames[0], last.Status().Node)
	if err := t.edgecache(ctx, "invalidate", "--url", "/stock", "--mode", "hard", "--wait", "all", "--timeout", "50s"); err != nil {
		return err
	}
	return t.product(ctx, last)
}

func (t *tour) adapter(ctx context.Context) error {
	url := t.registry.URL() + "/apps/" + tourService
	fmt.Fprintf(t.out, "  $ curl %s\n", url)
	a, err := t.fetch(ctx, url)
	if err != nil {
		return err
	}
	fmt.Fprint(t.out, indent(term.Clip(a.body, 96)))
	for _, zone := range fleetZones[:2] {
		if _, err := t.addresses(ctx, zone); err != nil {
			return err
		}
	}
	return nil
}

// restart restarts all nodes, because one alone could get the answer from the
// memory of another.
func (t *tour) restart(ctx context.Context) error {
	if _, err := t.fetch(ctx, mirrorURL(t.nodes[0])+"/product"); err != nil { // the invalidation has erased this node's stock
		return err
	}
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
	if err := t.product(ctx, t.nodes[0], "Age"); err != nil {
		return err
	}
	a, err := t.addresses(ctx, fleetZones[0], "Cache-Status")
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
		settled := t.nodes[0].Registries()[1].State == "up" || time.Since(back) > 5*time.Second
		return strings.Contains(a.body, `"stale":false`) && settled, err
	})
	if err != nil {
		return err
	}
	// A busy machine may answer late and miss the rate, which must not end the tour.
	return t.edgecache(ctx, "load", "--rate", "2000", "--for", "4s", "--timeout", "1m", "--fail", "failed>1%", "--fail", "rate<10", "--data", t.nodes[0].Addrs().HTTP)
}

// addresses shows what a client in a zone gets, with the named headers. It returns an
// error unless the answer has just the registry's instances in that zone.
func (t *tour) addresses(ctx context.Context, zone string, shown ...string) (reply, error) {
	url, header, flags := t.data()+addressesPath, "Edgecache-Zone: "+zone, ""
	if len(shown) > 0 {
		flags = "-i "
	}
	fmt.Fprintf(t.out, "  $ curl %s-H '%s' '%s'\n", flags, header, url)
	a, err := t.fetch(ctx, url, header)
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
		if in.Meta["zone"] == zone {
			want = append(want, addressOf(in))
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	return a, expect(a.status == 200 && slices.Equal(got, want), a, strings.Join(want, ", "))
}
