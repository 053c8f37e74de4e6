package adapter

import (
	"testing"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// With another identity, an adapter loses the values that it has kept on disk.
// These values are those of release 0.2.
func TestIdentitiesAreThoseOfTheRelease(t *testing.T) {
	full := Options{
		Config: map[string]any{"url": "https://a.test", "n": 1}, Allow: registry.Strings{"https://a.test"},
		Secrets: map[string]Secret{"key": {File: "secret"}}, TLS: TLS{CA: "ca.pem"}, Documents: true,
	}
	for _, c := range []struct {
		name, want string
		options    Options
	}{{"wasm", "wasm:3ac465bea3be25e2018d7992bcba35ab", Options{}}, {"wasm, tls", "wasm:efc4cb10a2b82c912f4e08d9fbe5180e", full}} {
		if got := c.options.identity(&guest.Module{SHA256: "ab"}); got != c.want {
			t.Errorf("%s: the identity is %q, want %q", c.name, got, c.want)
		}
	}
}
