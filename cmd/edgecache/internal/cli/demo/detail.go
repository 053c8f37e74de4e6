package demo

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/consul/consultest"
)

const (
	// The fleet leaves this service alone, as it does tourService.
	invalidatedService = "refunds"
	invalidatedPath    = "/v1/services/" + invalidatedService

	burstSize = 1000
)

// detailConfig is the part of the configuration that the detailed tour is about.
// Its times are short, so that the tour can show that they end, and it loads no name
// unasked, so that the tour can show a miss.
const detailConfig = `cache: {ttl: 2s, negative_ttl: 1s, verify: 50ms, recheck: {min: 250ms, max: 1s}}
registries:
  - {name: consul, type: consul, address: ["%s"], timeout: 1s, retries: 0, warm: watched}
`

// detail returns the tour that shows freshness, watches, a partition and other
// protocols, in front of a registry that speaks Consul's API.
func detail() script {
	consul := consultest.New(anyPort)
	return script{
		registry: consul, fleet: newFleet(consul), config: detailConfig, about: "speaks Consul's API",
		steps: []step{
			{"The first lookup is a miss: the registry is asked", (*tour).miss},
			{"The second lookup begins a watch, and from then on the answer comes from memory", (*tour).hits},
			{"A change arrives by watch", (*tour).change},
			{"An invalidation: the next lookup asks the registry again", (*tour).invalidation},
			{"All three nodes have it before the answer is given", (*tour).everywhere},
			{"A node is cut off: it says so, and is waited for no longer than it must", (*tour).cut},
			{"The registry is killed, and lookups go on", (*tour).outage},
			{"It is still dead, and programs that know Consul, DNS or Prometheus find their services", (*tour).others},
			{"The registry returns, with a change made meanwhile", (*tour).comeback},
		},
		suggest: []string{
			"edgecache watch --prefix '' --address {admin}",
			"edgecache top --address {admin}",
			"edgecache get " + tourService + ` --filter 'metadata.canary == "true"' --address {admin}`,
			"curl -i '{data}/v1/services/payments?zone=eu-1a&view=addresses'",
			`curl -X POST -H 'Content-Type: application/json' -d '{"all":true,"mode":"soft"}' {admin}/v1/invalidate`,
		},
	}
}

func (t *tour) miss(ctx context.Context) error {
	a, err := t.curl(ctx, tourPath)
	if err != nil {
		return err
	}
	return expect(a.status == 200 && a.has("fwd="), a, "a miss")
}

func (t *tour) hits(ctx context.Context) error {
	if _, err := t.get(ctx, tourPath); err != nil {
		return err
	}
	t.say("this is the third lookup")
	a, err := t.curl(ctx, tourPath)
	if err != nil {
		return err
	}
	if err := expect(a.status == 200 && a.has("hit"), a, "a hit"); err != nil {
		return err
	}
	if err := t.burst(ctx, "hit"); err != nil {
		return err
	}
	return t.edgecache(ctx, "get", tourService, "--zone", fleetZones[0])
}

func (t *tour) change(ctx context.Context) error {
	follow := t.follow(ctx, "watch", tourService)
	defer follow.stop()
	if err := follow.until(ctx, "synced"); err != nil {
		return err
	}
	began := time.Now()
	id := t.fleet.add(tourService)
	t.say("now %s is registered", id)
	if err := follow.until(ctx, "+"+id); err != nil {
		return err
	}
	t.say("seen %s after the registry was told; as events:", term.Short(time.Since(began)))
	t.say("curl -N '%s/v1/watch?service=%s'", t.data(), tourService)
	return nil
}

func (t *tour) invalidation(ctx context.Context) error {
	// This is another service than in the step before. A watch of that one may
	// not have ended yet, and could ask the registry first.
	for range 2 {
		if _, err := t.get(ctx, invalidatedPath); err != nil {
			return err
		}
	}
	// The node begins to watch the service, and reads it again for that. Wait
	// until this is over. Otherwise the read may come after the invalidation,
	// and the lookup below need not ask the registry.
	err := t.poll(ctx, func() (bool, error) {
		live := 0
		for _, n := range t.nodes {
			for _, r := range n.Registries() {
				live += r.Watch.Live
			}
		}
		return live >= 2, nil
	})
	if err != nil {
		return err
	}
	began := time.Now()
	if err := t.edgecache(ctx, "invalidate", invalidatedService); err != nil {
		return err
	}
	t.say("it waits for a majority of the nodes; the others hear of it at the same time, and step 5 waits for them")
	a, err := t.curl(ctx, invalidatedPath)
	if err != nil {
		return err
	}
	var answer struct {
		Stale bool
		AgeMS int64 `json:"age_ms"`
	}
	fresh := json.Unmarshal([]byte(a.body), &answer) == nil && a.status == 200 && !answer.Stale
	if fresh && !a.has("fwd=") && answer.AgeMS <= time.Since(began).Milliseconds() {
		t.say("this time the node's own refresh came first: the registry confirmed the answer %d ms ago", answer.AgeMS)
		return nil
	}
	if a.status == 200 && answer.Stale { // the owner of a new watch reports the service to the others at any time
		t.say("this time the answer was late, or other news of the service overtook it, so it is marked stale; the next one is not")
		return t.poll(ctx, func() (bool, error) {
			a, err := t.get(ctx, invalidatedPath)
			return strings.Contains(a.body, `"stale":false`), err
		})
	}
	return expect(fresh && a.has("fwd="), a, "a fresh answer that the registry was asked for")
}

func (t *tour) outage(ctx context.Context) error {
	t.registry.Stop()
	t.say("killed: %s refuses connections", t.registry.URL())
	began, asked, stale := time.Now(), 0, 0
	err := t.poll(ctx, func() (bool, error) {
		stale++
		// A node may still get a fresh answer from another one that asked the
		// registry later, so the answers of all nodes must be stale.
		for _, n := range t.nodes {
			asked++
			a, err := t.fetch(ctx, dataURL(n)+tourPath)
			if err != nil {
				return false, err
			}
			if err := expect(a.status == 200, a, "an answer from memory"); err != nil {
				return false, err
			}
			if !a.has("stale-if-error") {
				stale = 0
			}
		}
		if stale < 3 { // a fetch that was under way when the registry stopped may still succeed
			return false, nil
		}
		return t.down(ctx)
	})
	if err != nil {
		return err
	}
	t.say("%s later: %d lookups so far, all answered. What cannot be confirmed any more says so:", term.Short(time.Since(began)), asked)
	a, err := t.curl(ctx, tourPath)
	if err != nil {
		return err
	}
	if err := expect(a.status == 200 && a.has("stale-if-error"), a, "detail=stale-if-error"); err != nil {
		return err
	}
	if err := t.burst(ctx, "stale-if-error"); err != nil {
		return err
	}
	return t.edgecache(ctx, "status")
}

// down reports whether the node has noticed that its registry is down.
func (t *tour) down(ctx context.Context) (bool, error) {
	r, err := t.registryStatus(ctx)
	return r.State == "down", err
}

// registryStatus returns the status of the registry, as the node sees it.
func (t *tour) registryStatus(ctx context.Context) (registry.RegistryStatus, error) {
	var none registry.RegistryStatus
	c, err := client.New(client.Options{Address: t.admin()})
	if err != nil {
		return none, err
	}
	defer c.Close()
	all, err := c.Registries(ctx)
	if err != nil || len(all) != 1 {
		return none, err
	}
	return all[0], nil
}

func (t *tour) comeback(ctx context.Context) error {
	id := t.fleet.add(tourService)
	if err := t.registry.Start(); err != nil {
		return err
	}
	began := time.Now()
	t.say("it is back, and has learned of %s", id)
	err := t.poll(ctx, func() (bool, error) {
		a, err := t.get(ctx, tourPath)
		if err != nil {
			return false, err
		}
		fresh := strings.Contains(a.body, id) && strings.Contains(a.body, `"stale":false`)
		return fresh, expect(a.status == 200, a, "an answer")
	})
	if err != nil {
		return err
	}
	t.say("%s later the node knows, too:", term.Short(time.Since(began)))
	a, err := t.curl(ctx, tourPath)
	if err != nil {
		return err
	}
	if err := expect(strings.Contains(a.body, id) && !a.has("stale-if-error"), a, "a fresh answer with "+id); err != nil {
		return err
	}
	return t.edgecache(ctx, "get", tourService)
}

// burst makes many lookups over one connection, and prints how long they took.
// The Cache-Status of nearly all must contain word. A few may lack it, because
// the demo's times are so short that a machine that stops for a moment exceeds
// them.
func (t *tour) burst(ctx context.Context, word string) error {
	took, others := make([]time.Duration, burstSize), 0
	for i := range took {
		began := time.Now()
		a, err := t.get(ctx, tourPath)
		if err != nil {
			return err
		}
		took[i] = time.Since(began)
		if !a.has(word) {
			others++
		}
		if err := expect(a.status == 200 && others <= burstSize/10, a, word); err != nil {
			return err
		}
	}
	slices.Sort(took)
	all := "all"
	if others > 0 {
		all = fmt.Sprintf("%d", burstSize-others)
	}
	t.say("%d lookups one after the other: %s %s, median %s, 99%% within %s", burstSize, all, word,
		term.Short(took[burstSize/2]), term.Short(took[burstSize*99/100]))
	return nil
}
