package nacos_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// lagging is a registry that pushes nothing, and whose lookups a test answers.
type lagging struct {
	lookup atomic.Pointer[func() (*registry.Record, error)]
}

func (*lagging) Can() registry.Capabilities { return registry.Capabilities{} }

func (l *lagging) Lookup(context.Context, string, *registry.Record) (*registry.Record, error) {
	return (*l.lookup.Load())()
}

func (l *lagging) answers(lookup func() (*registry.Record, error)) { l.lookup.Store(&lookup) }

func dead() (*registry.Record, error) { return nil, errors.New("dead") }

// web copies the instances, because the cache changes a record while it checks it.
func web(instances ...registry.Instance) *registry.Record {
	instances = slices.Clone(instances)
	for i := range instances {
		instances[i].Endpoints = slices.Clone(instances[i].Endpoints)
	}
	return &registry.Record{Key: registry.Key{Name: "web"}, Instances: instances, Wishes: registry.NoWishes}
}

// startLagging returns a node that holds the record web, and passes writes on to a Nacos
// that accepts them.
func startLagging(t *testing.T, kind registry.Kind, held func() *registry.Record) (*node, *lagging) {
	source, p := &lagging{}, place("r", "", "DEFAULT_GROUP")
	p.Kind, p.Nacos = kind, true
	source.answers(func() (*registry.Record, error) { return held(), nil })
	n := start(t, setup{places: []nacos.Place{p}, sources: map[string]registry.Source{"r": source}, grace: time.Hour,
		proxy: startNacos(t, nacostest.Options{Major: 3})})
	n.serves()
	return n, source
}

// serves returns the instances, weights and versions of web, or "nothing".
func (n *node) serves() string {
	a, err := n.cache.Lookup(patiently(n.t), &registry.Query{Registry: "r", Name: "web", MaxAge: -1})
	if err != nil {
		return "nothing"
	}
	return contentOf(a.Record)
}

func contentOf(rec *registry.Record) (text string) {
	for _, in := range rec.Instances {
		text += fmt.Sprint(in.Main().Address, " ", in.Weight, ", ")
	}
	for _, v := range rec.Versions {
		text += v.Version + ", "
	}
	return text
}

func instance(number int, weight float64) object {
	return object{"ip": fmt.Sprint("192.0.2.", number), "port": 80, "weight": weight, "enabled": true}
}

func deregistration(number int) object {
	return object{"serviceName": "web", "type": "deregisterInstance", "instance": instance(number, 1)}
}

func batch(instances ...object) object { return object{"serviceName": "web", "instances": instances} }

func TestWhatAWriteHasDeletedOrReplacedIsNotServedInAnOutage(t *testing.T) {
	t.Parallel()
	asks := func(kind string, requests ...object) func(*node) {
		return func(n *node) {
			c := n.dial("")
			for _, request := range requests {
				c.gets(kind, request, "")
			}
		}
	}
	sends := func(request string) func(*node) {
		return func(n *node) {
			method, target, _ := strings.Cut(request, " ")
			if status, body := n.send(method, "/nacos"+target, ""); status != 200 {
				n.t.Fatal(status, body)
			}
		}
	}
	weighs := func(weight uint32) []registry.Instance {
		in := at(1)
		in.Weight = weight
		return []registry.Instance{in, at(2)}
	}
	const first = " /v2/ns/instance?serviceName=web&ip=192.0.2.1&port=80"
	second, disabled := []registry.Instance{at(2)}, object{"ip": "192.0.2.1", "port": 80, "enabled": false}
	for name, c := range map[string]struct {
		kind  registry.Kind
		write func(*node)
		left  []registry.Instance
	}{
		"a deregistration":     {registry.KindService, asks("InstanceRequest", deregistration(1)), second},
		"a disabled instance":  {registry.KindService, asks("InstanceRequest", object{"serviceName": "web", "instance": disabled}), second},
		"a smaller batch":      {registry.KindService, asks("BatchInstanceRequest", batch(instance(1, 1), instance(2, 1)), batch(instance(2, 1))), second},
		"an empty batch":       {registry.KindService, asks("BatchInstanceRequest", batch(instance(1, 1), instance(2, 1)), batch()), nil},
		"another weight":       {registry.KindService, asks("InstanceRequest", object{"serviceName": "web", "instance": instance(1, 0)}), weighs(0)},
		"a DELETE":             {registry.KindService, sends("DELETE" + first), second},
		"a POST with a weight": {registry.KindService, sends("POST" + first + "&weight=2"), weighs(200)},
		"the address of an agent": {registry.KindAgent, asks("AgentEndpointRequest",
			object{"agentName": "web", "type": "deregisterEndpoint", "endpoint": object{"address": "192.0.2.1", "port": 80}}), second},
		"the address of an MCP server": {registry.KindMCP, asks("McpServerEndpointRequest",
			object{"mcpName": "web", "type": "deregisterEndpoint", "address": "192.0.2.1", "port": 80}), second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			old := func() *registry.Record {
				rec := web(at(1), at(2))
				if c.kind != registry.KindService {
					rec.Instances[0].Endpoints[0] = registry.Endpoint{URL: "http://192.0.2.1/a"}
				}
				return rec
			}
			n, source := startLagging(t, c.kind, old)
			source.answers(func() (*registry.Record, error) {
				if n.invalidations.Load() < 2 { // Nacos carries a write out later than it accepts it
					return old(), nil
				}
				return web(c.left...), nil
			})
			c.write(n)
			source.answers(dead)
			if got, want := n.serves(), contentOf(web(c.left...)); got != want {
				t.Errorf("the node serves %q, want %q", got, want)
			}
		})
	}
}

func TestADeletedMCPServerIsGone(t *testing.T) {
	t.Parallel()
	for _, query := range []string{"mcpName=web", "mcpId=seven", "mcpName=web&version=1.0.0"} {
		t.Run(query, func(t *testing.T) {
			t.Parallel()
			p := place("r", "", "")
			p.Kind, p.Nacos = registry.KindMCP, true
			n := start(t, setup{places: []nacos.Place{p}, proxy: startNacos(t, nacostest.Options{Major: 3}), grace: time.Hour,
				fill: func(fakes map[string]*registrytest.Fake) {
					fakes["r"].Caps.Watch, fakes["r"].Caps.WatchList = false, false
					fakes["r"].PutRecord(serverOf(t, "web", inner+ownFields+`{"id":"seven"}`))
				}})
			testkit.Until(t, "the node has the server", func() bool { return strings.HasPrefix(n.admin("?mcpId=seven"), "200") })
			n.fakes["r"].Vanish("web")
			n.send("DELETE", "/nacos/v3/admin/ai/mcp?"+query, "")
			n.fakes["r"].SetError(errors.New("dead"))
			if got := n.serves(); got != "nothing" {
				t.Errorf("the node serves %q", got)
			}
		})
	}
}

func TestAWriteCountsIfNacosDiesBeforeItShows(t *testing.T) {
	t.Parallel()
	for _, method := range []string{"DELETE", "PUT"} {
		n, source := startLagging(t, registry.KindService, func() *registry.Record { return web(at(1), at(2)) })
		n.Move(&nacos.Places{Registries: n.places, Proxy: upstream(startNacos(t, nacostest.Options{Major: 3})).Within(0), Proxied: "r"})
		source.answers(dead)
		n.send(method, "/nacos/v2/ns/instance?serviceName=web&ip=192.0.2.1&port=80", "")
		testkit.Until(t, "the instance is gone after "+method, func() bool { return n.serves() == "nothing" })
	}
}

func TestANewVersionReplacesTheCopy(t *testing.T) {
	t.Parallel()
	n, source := startLagging(t, registry.KindAgent, func() *registry.Record { return web(at(1)) })
	source.answers(func() (*registry.Record, error) {
		rec := web(at(1))
		rec.Versions = []registry.Version{{Version: "2"}}
		return rec, nil
	})
	n.dial("").gets("ReleaseAgentCardRequest", object{"agentName": "web", "agentCard": object{"version": "2"}}, "")
	testkit.Until(t, "the invalidation", func() bool { return n.invalidations.Load() > 0 })
	if got := n.serves(); got != "192.0.2.1 100, 2, " {
		t.Errorf("the node serves %q", got)
	}
}

func TestAConnectionDoesNotWaitForEachOfManyDeregistrations(t *testing.T) {
	t.Parallel()
	n, source := startLagging(t, registry.KindService, func() *registry.Record { return web(at(1)) })
	shows := make(chan struct{})
	source.answers(func() (*registry.Record, error) {
		<-shows
		return web(), nil
	})
	c := n.dial("")
	var acknowledged atomic.Bool
	var writes sync.WaitGroup
	defer writes.Wait()
	defer close(shows)
	for range 20 {
		writes.Go(func() {
			if _, err := c.Ask("InstanceRequest", deregistration(1)); err == nil {
				acknowledged.Store(true)
			}
		})
	}
	testkit.Until(t, "one is acknowledged before Nacos shows it", acknowledged.Load)
}

func TestAWriteThatReplacesNothingCostsNoCopy(t *testing.T) {
	t.Parallel()
	n, source := startLagging(t, registry.KindService, func() *registry.Record { return web(at(1)) })
	source.answers(dead)
	n.dial("").gets("BatchInstanceRequest", batch(instance(1, 1), instance(2, 3)), "")
	n.send("POST", "/nacos/v2/ns/instance?serviceName=web&ip=192.0.2.1&port=80&metadata={}", "")
	if got, want := n.serves(), contentOf(web(at(1))); got != want || n.invalidations.Load() > 0 {
		t.Errorf("after %d invalidations the node serves %q, want %q", n.invalidations.Load(), got, want)
	}
}

func TestAFirstReleaseEndsTheAbsence(t *testing.T) {
	t.Parallel()
	source, p := &lagging{}, place("r", "", "")
	p.Kind = registry.KindMCP
	source.answers(func() (*registry.Record, error) { return nil, registry.ErrNotFound })
	n := start(t, setup{places: []nacos.Place{p}, sources: map[string]registry.Source{"r": source}, proxy: startNacos(t, nacostest.Options{Major: 3})})
	n.serves()
	source.answers(func() (*registry.Record, error) {
		if n.invalidations.Load() < 2 {
			return nil, registry.ErrNotFound
		}
		rec := web(at(1))
		rec.Versions = []registry.Version{{Version: "1"}}
		return rec, nil
	})
	const release = `serverSpecification={"name":"web","versionDetail":{"version":"1"}}`
	if n.send("POST", "/nacos/v3/admin/ai/mcp", release); n.serves() != "192.0.2.1 100, 1, " {
		t.Errorf("the node serves %q", n.serves())
	}
	if status, body := n.send("PUT", "/nacos/v3/admin/ai/mcp", release); status != 403 || !strings.Contains(body, "share_secrets") {
		t.Errorf("a version that lacks its secrets is sent back: %d %s", status, body)
	}
}

func TestAnUnansweredWriteIsSentOnceAndInvalidates(t *testing.T) {
	t.Parallel()
	n, source := startLagging(t, registry.KindService, func() *registry.Record { return web(at(1)) })
	var got atomic.Int32
	aborts := func(http.ResponseWriter, *http.Request) {
		got.Add(1)
		panic(http.ErrAbortHandler)
	}
	n.passTo(aborts, aborts)
	source.answers(dead)
	if status, _ := n.send("DELETE", "/nacos/v2/ns/instance?serviceName=web&ip=192.0.2.1&port=80", ""); status != 502 || got.Load() != 1 {
		t.Errorf("status %d after %d requests", status, got.Load())
	}
	testkit.Until(t, "the invalidation", func() bool { return n.invalidations.Load() > 0 })
	if n.serves() == "nothing" {
		t.Error("the copy is lost")
	}
}
