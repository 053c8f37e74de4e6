// Package docker_test runs the adapter against a real engine, and against one in memory.
package docker_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/dockerd"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type object = dockerd.Object

const serviceLabel = "com.docker.compose.service"

func newHost(t *testing.T) *plugins.Host {
	t.Helper()
	h, err := plugins.NewHost(nil, plugins.HostOptions{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.Close)
	return h
}

// open runs the adapter with the grants of its README. The caller closes it.
func open(t testing.TB, h *plugins.Host, socket string, poll time.Duration, config object) *adapter.Adapter {
	t.Helper()
	o := adapter.Defaults()
	o.Name, o.Plugin, o.Config, o.Poll, o.Timeout = "docker", "builtin:docker", config, poll, testkit.Patience
	o.Via = map[string]string{"http://docker": socket}
	o.Allow = registry.Strings{"GET http://docker/containers/json", "GET http://docker/events"}
	a, err := h.OpenAdapter(o)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func describe(rec *registry.Record) string {
	var all []string
	for _, in := range rec.Instances {
		all = append(all, fmt.Sprintf("%s:%d %s", in.Main().Address, in.Main().Port, in.Health))
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

// follow watches all names until the test ends. shows waits until a name has these
// instances, or is "gone".
func follow(t *testing.T, a *adapter.Adapter) (shows func(name, want string)) {
	var seen sync.Map
	var running sync.WaitGroup
	running.Go(func() {
		err := a.Watch(t.Context(), registry.Revision{}, nil, func(e registry.Event) {
			switch e.Kind {
			case registry.EventUpsert:
				seen.Store(e.Name, describe(e.Record))
			case registry.EventDelete:
				seen.Store(e.Name, "gone")
			}
		})
		if !errors.Is(err, context.Canceled) {
			t.Errorf("the watch has ended: %v", err)
		}
	})
	t.Cleanup(func() {
		running.Wait()
		_ = a.Close()
	})
	return func(name, want string) {
		t.Helper()
		testkit.Eventually(t, name+" has "+want, func() error {
			if got, _ := seen.Load(name); got != want {
				return fmt.Errorf("it has %v", got)
			}
			return nil
		})
	}
}

func TestConformance(t *testing.T) {
	const poll = 100 * time.Millisecond
	h := newHost(t)
	registrytest.Run(t, registrytest.Harness{OwnIDs: true, Alive: 2 * poll, Open: func(t testing.TB) registrytest.Upstream {
		e := newEngine(t)
		a := open(t, h, e.socket, poll, nil)
		fail := func(how string) func() { return func() { e.fail(how) } }
		return registrytest.Upstream{
			Source: a, Put: e.put, PutEmpty: func(name string) { e.put(name) }, Remove: e.remove, Reset: e.reset,
			Break: fail("break"), Garble: fail("garble"), Truncate: fail("truncate"), Hang: fail("hang"), Repair: fail(""),
			Close: func() {
				if err := a.Close(); err != nil {
					t.Error(err)
				}
				e.close()
			},
		}
	}})
}

func TestAThousandContainersFit(t *testing.T) {
	testkit.WithoutRace(t)
	e := newEngine(t)
	t.Cleanup(e.close)
	at := func(n int) registry.Instance {
		return registry.Instance{ID: fmt.Sprint(n), Endpoints: []registry.Endpoint{{Address: fmt.Sprintf("10.0.%d.%d", n/250, n%250+1), Port: 80}}}
	}
	e.labels = 40 // which makes 4 KB for each container
	var many []registry.Instance
	for n := range 500 {
		e.put(fmt.Sprint("single-", n), at(n))
		many = append(many, at(500+n))
	}
	e.put("many", many...)
	e.reset()
	a := open(t, newHost(t), e.socket, time.Hour, nil)
	shows := follow(t, a)
	shows("single-499", "10.0.1.250:80 passing")
	e.put("single-7", at(1))
	shows("single-7", "10.0.0.2:80 passing")
	if names, err := a.List(t.Context()); err != nil || len(names) != 501 {
		t.Errorf("%d names, %v", len(names), err)
	}
	if rec, err := a.Lookup(t.Context(), "many", nil); err != nil || len(rec.Instances) != 500 {
		t.Errorf("the large service: %v", err)
	}
}

func TestTheLifeOfAContainerInARealEngine(t *testing.T) {
	testkit.Integration(t, "docker")
	e, h := dockerd.Start(t), newHost(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	call := func(request string, body object) { t.Helper(); must(e.Call(request, body, nil)) }
	call("POST /networks/create", object{"Name": "back", "IPAM": object{"Config": []object{{"Subnet": "10.9.0.0/24"}}}})
	shows := follow(t, open(t, h, e.Socket, time.Hour, nil))
	must(e.Run("web-1", object{
		"Labels":       object{serviceLabel: "web"},
		"ExposedPorts": object{"80/tcp": object{}, "443/tcp": object{}, "53/udp": object{}},
		"HostConfig":   object{"PortBindings": object{"443/tcp": []object{{"HostPort": "8443"}}}},
	}))
	shows("web", "172.17.0.2:80 passing")

	published := open(t, newHost(t), e.Socket, time.Hour, object{"published": true, "host": "engine.test"})
	defer published.Close()
	if rec, err := published.Lookup(t.Context(), "web", nil); err != nil || describe(rec) != "engine.test:8443 passing" {
		t.Errorf("by its published port: %+v, %v", rec, err)
	}
	call("POST /networks/back/connect", object{"Container": "web-1"})
	shows("web", "10.9.0.2:80 passing")
	call("POST /networks/back/disconnect", object{"Container": "web-1"})
	shows("web", "172.17.0.2:80 passing")
	call("POST /containers/web-1/pause", nil)
	shows("web", "172.17.0.2:80 maintenance")
	call("POST /containers/web-1/unpause", nil)
	shows("web", "172.17.0.2:80 passing")
	call("POST /containers/web-1/kill", nil)
	shows("web", "")
	call("DELETE /containers/web-1?force=1", nil)
	shows("web", "gone")

	must(e.Run("db-1", object{
		"Labels":      object{serviceLabel: "db"},
		"Healthcheck": object{"Test": []string{"CMD", "/busybox", "test", "!", "-e", "/ill"}, "Interval": 300 * time.Millisecond, "Retries": 1},
	}))
	shows("db", "172.17.0.2:0 passing")
	var touch struct{ ID string }
	must(e.Call("POST /containers/db-1/exec", object{"Cmd": []string{"/busybox", "touch", "/ill"}}, &touch))
	call("POST /exec/"+touch.ID+"/start", object{"Detach": true})
	shows("db", "172.17.0.2:0 critical")
}
