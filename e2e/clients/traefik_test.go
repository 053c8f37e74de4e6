package clients_test

import (
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/hashicorp/consul/api"

	"github.com/edgecache/edgecache/internal/testkit"
)

// TestTraefik sends requests through a real Traefik, which finds the services behind
// it through a node. Traefik asks in two ways.
func TestTraefik(t *testing.T) {
	program := testkit.Installed(t, "traefik", "bin/traefik")
	for way, watch := range map[string]string{"asks": "false", "watches": "true"} {
		t.Run("that "+way, func(t *testing.T) {
			t.Parallel()
			c := startConsul(t)
			n := startBefore(t, c, "services: []\n")
			address := freeAddress(t)
			pass := func(id string) {
				if err := c.client.Agent().PassTTL("service:"+id, ""); err != nil {
					t.Fatal(err)
				}
			}
			// Without checks, a Traefik that watches sees no second instance in Consul either.
			register := func(id string) {
				backend := serve(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, id) })
				c.register(t, &api.AgentServiceRegistration{ID: id, Name: "web", Address: "127.0.0.1", Port: port(t, backend),
					Tags: []string{"traefik.enable=true", "traefik.http.routers.web.rule=Path(`/who`)"}, Check: &api.AgentServiceCheck{TTL: "1h"}})
				pass(id)
			}
			register("one")
			testkit.Start(t, program, "--global.checknewversion=false", "--global.sendanonymoususage=false", "--entrypoints.web.address="+address,
				"--providers.providersthrottleduration=100ms", "--providers.consulcatalog.endpoint.address="+n.Data,
				"--providers.consulcatalog.exposedbydefault=false", "--providers.consulcatalog.refreshinterval=500ms", "--providers.consulcatalog.watch="+watch)
			reaches := func(when string, want ...string) {
				t.Helper()
				testkit.Eventually(t, when, func() error { return reached("http://"+address+"/who", want...) })
			}
			reaches("one instance", "one")
			register("two")
			reaches("a second instance", "one", "two")

			c.Kill()
			n.restart()
			testkit.Eventually(t, "Traefik asks the new process", func() error { return n.asked(3) })
			if err := reached("http://"+address+"/who", "one", "two"); err != nil {
				t.Errorf("with a node that has not seen Consul alive: %v", err)
			}
			c.Start()
			pass("two")
			if err := c.client.Agent().ServiceDeregister("one"); err != nil {
				t.Fatal(err)
			}
			reaches("after the first instance has gone", "two")
		})
	}
}

// reached returns nil if a URL is answered by each of the instances in turn, and by
// no other.
func reached(url string, want ...string) error {
	seen := map[string]bool{}
	for range 2 * len(want) {
		res, err := http.Get(url)
		if err != nil {
			return err
		}
		body, err := io.ReadAll(res.Body)
		_ = res.Body.Close()
		if err != nil {
			return err
		}
		if res.StatusCode != http.StatusOK {
			return fmt.Errorf("%s: %s", res.Status, body)
		}
		seen[string(body)] = true
	}
	for _, id := range want {
		if !seen[id] {
			return fmt.Errorf("%s does not answer, only %v", id, seen)
		}
	}
	if len(seen) != len(want) {
		return fmt.Errorf("answers of %v, want %v", seen, want)
	}
	return nil
}
