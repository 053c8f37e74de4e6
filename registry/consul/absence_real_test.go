package consul_test

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

const (
	masterToken = "11111111-1111-1111-1111-111111111111"
	anonymous   = "00000000-0000-0000-0000-000000000002"

	readNodes    = `node_prefix "" { policy = "read" }`
	readServices = `service_prefix "" { policy = "read" }`
)

// A guarded is an agent that hides everything that no policy allows.
type guarded struct {
	*agent
	policy string // its id
}

func startGuarded(t testing.TB) *guarded {
	t.Helper()
	config := filepath.Join(t.TempDir(), "acl.json")
	text := `{"acl": {"enabled": true, "default_policy": "deny", "tokens": {"master": "` + masterToken + `", "agent": "` + masterToken + `"}}}`
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	g := &guarded{agent: newAgent(t, "-dev", "-node", "real", "-config-file", config)}
	g.Token = masterToken
	g.Start()
	var made struct{ ID string }
	if err := json.Unmarshal(g.send("/v1/acl/policy", map[string]string{"Name": "edge", "Rules": readNodes + readServices}), &made); err != nil {
		t.Fatal(err)
	}
	g.policy = made.ID
	return g
}

// allow replaces the rules of the policy.
func (g *guarded) allow(rules string) {
	g.send("/v1/acl/policy/"+g.policy, map[string]string{"ID": g.policy, "Name": "edge", "Rules": rules})
}

// grant gives the policy to a token, and returns the token's secret.
func (g *guarded) grant(accessor string) string {
	path, body := "/v1/acl/token", map[string]any{"Policies": []map[string]string{{"ID": g.policy}}}
	if accessor != "" {
		path, body["AccessorID"] = path+"/"+accessor, accessor
	}
	var made struct{ SecretID string }
	if err := json.Unmarshal(g.send(path, body), &made); err != nil {
		g.t.Fatal(err)
	}
	return made.SecretID
}

func (g *guarded) put(port int) {
	g.register(registration{"Node": "ext", "Address": "10.9.9.9", "Service": map[string]any{"ID": "web-1", "Service": "web", "Port": port}})
}

func TestServiceThatRealConsulHidesIsNotAbsent(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	g.put(80)
	g.register(registration{"Node": "ext", "Address": "10.9.9.9", "Service": map[string]any{"Service": "other"}})
	// The server caches tokens, so it may take a moment until it hides as it
	// should.
	settled := func(src registry.Source, why string) {
		t.Helper()
		var err error
		testkit.Until(t, why, func() bool {
			_, err = lookup(t, src, "web", nil)
			return (err == nil) == (why == "")
		})
		if why != "" {
			fails(t, err, why)
		}
	}
	for name, accessor := range map[string]string{"with a token": "", "anonymous": anonymous} {
		t.Run(name, func(t *testing.T) {
			o := g.options()
			if secret := g.grant(accessor); accessor == "" {
				o.Token = secret
			}
			src := open(t, o)
			settled(src, "")
			r := watch(t, src, registry.Revision{}, "web")
			defer r.close()
			r.kinds(registry.EventUpsert, registry.EventSynced)

			g.allow(readServices) // the token loses node:read, and then the service changes
			settled(src, "the service is listed, but its instances are hidden")
			g.put(81)
			r.kinds(registry.EventUpsert, registry.EventSynced, registry.EventUnreadable)

			g.allow("")
			settled(src, "no service is listed, not even Consul's own")
			g.put(82)
			fails(t, r.failure(), "no service is listed")

			g.allow(readServices + readNodes)
			settled(src, "")
		})
	}
}

func TestReaderWithAllRightsSeesADeregistrationInRealConsul(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	g.put(80)
	g.register(registration{"Node": "ext", "Address": "10.9.9.9", "Service": map[string]any{"Service": "other"}})
	o := g.options()
	o.Token = masterToken
	src := open(t, o)
	r := watch(t, src, registry.Revision{}, "web")
	defer r.close()
	r.kinds(registry.EventUpsert, registry.EventSynced)
	g.send("/v1/catalog/deregister", registration{"Node": "ext", "ServiceID": "web-1"})
	if e := r.kinds(registry.EventUpsert, registry.EventSynced, registry.EventDelete)[2]; !e.Deliberate {
		t.Errorf("not deliberate: %+v", e)
	}
	if _, err := lookup(t, src, "web", nil); !errors.Is(err, registry.ErrNotFound) {
		t.Errorf("ErrNotFound expected, found %v", err)
	}
}
