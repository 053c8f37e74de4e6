package consul

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/consulkv"
	"github.com/edgecache/edgecache/registry"
)

func TestAWriteInvalidatesThePrefixesOfOtherNodesToo(t *testing.T) {
	prefixes := []string{"", "app", "app/", "app/sh", "app/shop/", "app/shop/db/", "other/"}
	for _, row := range []struct {
		method, path, body string
		want               []string
	}{
		{"PUT", "/v1/kv/app/shop/pool", "", prefixes[:5]},
		{"PUT", "/v1/kv/other/a*b", "", []string{"", "other/"}},
		{"DELETE", "/v1/kv/app/shop?recurse", "", prefixes[:6]},
		{"DELETE", "/v1/kv/?recurse", "", prefixes},
		{"PUT", "/v1/kv/" + strings.Repeat("a/", 300), "", prefixes},
		{"PUT", "/v1/txn", `[{"KV":{"Verb":"get","Key":"app/a"}},{"KV":{"Verb":"set","Key":"other/a"}}]`, []string{"", "other/"}},
		{"GET", "/v1/kv/app/a", "", nil},
	} {
		req, err := http.NewRequest(row.method, row.path, strings.NewReader(row.body))
		if err != nil {
			t.Fatal(err)
		}
		changed := keysChangedBy(req, []KeyStore{{Registry: "c.kv", Prefixes: []string{"app/sh"}}})
		got := slices.DeleteFunc(slices.Clone(prefixes), func(prefix string) bool {
			return !slices.ContainsFunc(changed, func(s registry.Selector) bool {
				return s.Covers(registry.Key{Registry: "c.kv", Name: consulkv.Name(prefix)}, nil)
			})
		})
		if !slices.Equal(got, row.want) {
			t.Errorf("%s %.40s: %q, want %q", row.method, row.path, got, row.want)
		}
	}
}
