package consul_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/consul"
)

// A real Consul answers 404 both for an empty prefix and for one that it hides.
func TestKeysThatARealConsulHidesAreNotMissing(t *testing.T) {
	t.Parallel()
	agent := startGuarded(t)
	for token, want := range map[string]string{masterToken: "", "": "Permission denied", "unknown-token": "ACL not found"} {
		k, err := consul.NewKeys(consul.Options{Address: registry.Strings{agent.URL()}, Token: token})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = k.Close() })
		if _, err := k.Lookup(t.Context(), "app/...", nil); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("token %q: got %v, want %s", token, err, want)
		}
	}
}
