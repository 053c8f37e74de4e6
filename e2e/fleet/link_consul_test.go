//go:build linux

package fleet_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit"
)

const (
	services = 1000
	machines = 50
	entries  = "edgecache_cache_entries"
)

// A catalog is a real Consul with a fleet before it.
type catalog struct {
	*fleet
	consul *testkit.Consul
}

func newCatalog(t *testing.T, core *place, instances []instance) *catalog {
	consul := testkit.StartConsul(t, "-log-level", "warn", "-hcl", "connect {enabled = false}", "-hcl", "limits {http_max_conns_per_client = 10000}")
	c := &catalog{&fleet{t: t, authority: testkit.NewAuthority(t, "fleet"), registry: consul.URL()}, consul}
	for i := range machines {
		c.put("/v1/catalog/register", object{"Node": machineOf(i), "Address": fmt.Sprint("10.9.0.", 1+i)})
	}
	c.register(instances...)
	c.startMembers(core, func(*node) object {
		return object{"registries": []object{{"name": "r", "type": "consul", "address": c.registry, "warm": "all"}}}
	})
	return c
}

func (c *catalog) put(path string, body any) {
	text, _ := json.Marshal(body)                                                         // it has only texts and numbers
	req, _ := http.NewRequest(http.MethodPut, c.consul.URL()+path, bytes.NewReader(text)) // the URL is right
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		c.t.Fatal(err)
	}
	defer resp.Body.Close()
	if answer, err := io.ReadAll(resp.Body); err != nil || resp.StatusCode != http.StatusOK {
		c.t.Fatalf("Consul answers %s with %s: %s, %v", path, resp.Status, answer, err)
	}
}

func (c *catalog) register(instances ...instance) {
	const mostOperations = 64 // of one transaction
	for some := range slices.Chunk(instances, mostOperations) {
		var operations []object
		for _, in := range some {
			operations = append(operations, object{"Service": in})
		}
		c.put("/v1/txn", operations)
	}
}

func addressOf(i int) string { return fmt.Sprintf("10.9.%d.%d", 1+i/250, 1+i%250) }

func machineOf(i int) string { return fmt.Sprint("host-", i%machines) }

// An instance is an operation of Consul's transactions.
type instance struct {
	Verb, Node string
	Service    struct {
		Service, ID, Address string
		Port                 int
		Meta                 map[string]string
	}
}

func similarInstance(service string, i int) instance {
	in := instance{Verb: "set", Node: machineOf(i)}
	in.Service.Service, in.Service.ID, in.Service.Address, in.Service.Port = service, fmt.Sprintf("%s-%03d", service, i), addressOf(i), 80
	return in
}

func randomInstance(random *rand.ChaCha8, service string, i int) instance {
	in := similarInstance(service, i)
	in.Service.ID, in.Service.Meta = noise(random, 32), map[string]string{"build": noise(random, 40)}
	return in
}

func measureWarming(t *testing.T, core *place) {
	random, names, instances := rand.NewChaCha8([32]byte{}), []string{"consul"}, []instance(nil)
	for i := range services {
		names = append(names, fmt.Sprint("service-", i))
		for k := range 3 {
			instances = append(instances, randomInstance(random, names[i+1], 3*i+k))
		}
	}
	c := newCatalog(t, core, instances)
	c.fill(c.members, names, false)
	far, link := newFarPlace(t, core, linkRate, linkDelay)

	began, before := time.Now(), link.bytes.Load()
	leaf := c.addSyncedLeaf(far)
	asks, how := !leaf.inherits(), "by itself"
	if asks {
		how = "only because a client asks for them"
		began = time.Now()
	}
	c.fill(c.leaves, names, asks)
	figure("a new leaf holds %d services of 3 instances, %s, after %.1f s and %d KB", services, how, time.Since(began).Seconds(), (link.bytes.Load()-before)/1000)

	<-time.After(5 * time.Second)
	idle := link.during(func() { <-time.After(*idleFor) })
	figure("that leaf, idle for %v: %.0f bytes a second", *idleFor, float64(idle)/idleFor.Seconds())
}

// inherits reports whether a synced leaf loads names by itself, which that of a release may not.
func (n *node) inherits() bool {
	for end := time.Now().Add(10 * time.Second); n.metric(entries) == 0 && time.Now().Before(end); {
		<-time.After(100 * time.Millisecond)
	}
	return n.metric(entries) > 0
}

// fill waits until the nodes hold all names, and with asks has a client ask for them.
func (f *fleet) fill(nodes []*node, names []string, asks bool) {
	const batch = 100
	deadline := time.Now().Add(3 * testkit.Patience)
	for _, n := range nodes {
		for ; n.metric(entries) < len(names); <-time.After(100 * time.Millisecond) {
			if time.Now().After(deadline) {
				f.t.Fatalf("%s holds %d of %d names", n.Name, n.metric(entries), len(names))
			}
			if !asks {
				continue
			}
			for some := range slices.Chunk(names, batch) {
				body, _ := json.Marshal(object{"services": client.Names(some...)}) // it has only texts
				_ = n.manage("/v1/lookup", string(body), new(any))                 // the next round asks again
			}
		}
	}
}

// measureChanges counts from the write until one round trip after the leaf has the change.
func measureChanges(t *testing.T, core *place) {
	const instances, changes = 200, 5
	random, byService := rand.NewChaCha8([32]byte{}), map[string][]instance{}
	for i := range instances {
		byService["similar"] = append(byService["similar"], similarInstance("similar", i))
		byService["random"] = append(byService["random"], randomInstance(random, "random", i))
	}
	c := newCatalog(t, core, slices.Concat(byService["similar"], byService["random"]))
	far, link := newFarPlace(t, core, linkRate, linkDelay)
	leaf := c.addSyncedLeaf(far)
	for name := range byService {
		testkit.Eventually(t, "the leaf has the service", func() error { return leaf.hasPort(name, 80) })
	}
	for _, name := range []string{"similar", "random"} {
		var costs []int64
		for i := range 1 + changes {
			port := 8000 + i
			byService[name][i].Service.Port = port
			costs = append(costs, link.during(func() {
				c.register(byService[name][i])
				testkit.Eventually(t, "the leaf has the change", func() error { return leaf.hasPort(name, port) })
				<-time.After(2 * linkDelay)
			}))
		}
		costs = slices.Sorted(slices.Values(costs[1:])) // the first may meet the end of the download
		figure("one changed port among %d %s instances: median %d bytes, most %d of %d", instances, name, costs[changes/2], costs[changes-1], changes)
	}
}

func (n *node) hasPort(name string, port int) error {
	type listener struct{ Port int }
	var service struct{ Instances []listener }
	err := n.manage("/v1/services/"+name, "", &service)
	if err == nil && !slices.Contains(service.Instances, listener{port}) {
		err = fmt.Errorf("%s has no instance of %s with the port %d", n.Name, name, port)
	}
	return err
}
