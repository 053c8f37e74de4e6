package consul_test

import (
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

// Consul accepts all of these registrations.
func TestOddInstancesInRealConsulCostThemselvesAlone(t *testing.T) {
	t.Parallel()
	a := startAgent(t)
	src := open(t, a.options())
	for name, more := range map[string]map[string]any{
		"large-port":    {"Port": 808080},
		"negative-port": {"Port": -1},
		"empty-tagged":  {"Port": 80, "TaggedAddresses": map[string]any{"wan": map[string]any{"Address": "", "Port": 80}}},
		"brackets":      {"Port": 80, "Address": "[2001:db8::1]"},
		"two-addresses": {"Port": 80, "Address": "10.0.0.2, 10.0.0.3"},
		"odd-status":    {"Port": 80},
	} {
		r := registration{"Node": "odd", "Address": "10.9.9.9", "Service": map[string]any{"ID": name + "-odd", "Service": name, "Address": "10.0.0.2"}}
		for k, v := range more {
			r["Service"].(map[string]any)[k] = v
		}
		if name == "odd-status" {
			r["Check"] = map[string]any{"Name": "c", "CheckID": "c", "ServiceID": name + "-odd", "Status": "unknown"}
		}
		a.register(r)
		a.register(registration{"Node": "sound", "Address": "10.9.9.8", "Service": map[string]any{"ID": name, "Service": name, "Address": "10.0.0.1", "Port": 80}})
		rec := mustLookup(t, src, name)
		stays := name == "brackets" || name == "empty-tagged" || name == "odd-status"
		if want := map[bool]int{true: 2, false: 1}[stays]; len(rec.Instances) != want {
			t.Errorf("%s: %d instances expected, found %+v", name, want, rec.Instances)
		}
		if want := map[bool]int{true: 0, false: 1}[name == "brackets"]; len(rec.DataErrors) != want {
			t.Errorf("%s: data errors %q", name, fmt.Sprint(rec.DataErrors))
		}
		if i := len(rec.Instances) - 1; name == "brackets" && rec.Instances[0].Main().Address != "2001:db8::1" && rec.Instances[i].Main().Address != "2001:db8::1" {
			t.Errorf("brackets are left: %+v", rec.Instances)
		}
	}
	r := watch(t, src, registry.Revision{}, "large-port")
	defer r.close()
	r.kinds(registry.EventUpsert, registry.EventSynced)
	a.send("/v1/catalog/deregister", registration{"Node": "sound", "ServiceID": "large-port"})
	r.kinds(registry.EventUpsert, registry.EventSynced, registry.EventUnreadable)
}
