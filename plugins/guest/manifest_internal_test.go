package guest

import (
	"fmt"
	"strings"
	"testing"
)

func TestHeadersOfAManifest(t *testing.T) {
	for name, ok := range map[string]bool{"x-canary": true, "X-Canary": false, "": false, "a b": false, "a:": false, "a\u00e9": false, "a, b": false} {
		m := Manifest{Name: "x", Kind: KindFilter, ABI: "1.0", Needs: Needs{Headers: []string{name}}}
		m.Limits.complete(m.Kind)
		if err := m.validate(); (err == nil) != ok {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func TestAHandlersManifestHasOnlyItsOwnKeys(t *testing.T) {
	for keys, want := range map[string]string{
		`abi: "1.5", needs: {headers: [a]}, settings: [b], limits: {fuel: 9000000}`: "<nil>",
		`abi: "1.4"`:                      `abi: "1.5" expected`,
		`abi: "1.5", needs: {query: [a]}`: "only needs.headers expected",
		`abi: "1.5", may: [deny]`:         "of filters only",
		`abi: "1.5", http: ["*"]`:         "of adapters only",
	} {
		if _, err := ParseManifest([]byte("{name: x, kind: handler, " + keys + "}")); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", keys, err, want)
		}
	}
}
