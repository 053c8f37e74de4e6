package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/node/config"
)

func TestExplainAndInvalidateNameTheHandlerOfAURL(t *testing.T) {
	admin := runNode(t, twoPorts+fmt.Sprintf(`registries:
  - {name: shop, type: http, address: %[1]q, listen: "127.0.0.1:0"}
  - {name: stock, type: http, address: %[1]q, listen: "127.0.0.1:0"}
filters: [{name: join, plugin: ../../plugins/testdata/handler/waits.wasm, registries: [shop], services: ["product/*"]}]
`, deadURL(t)), func(c *config.Config) { c.Node.DataDir = "" })
	if _, _, errs := command(t, admin, "get", "/item"); !strings.Contains(errs, "add --explain") {
		t.Errorf("get of a URL: %s", errs)
	}
	for target, handled := range map[string]bool{"/product/1": true, "/%70roduct/1?a=b": true, "/item": false, "/product/1 --registry stock": false} {
		for _, line := range []string{"get --explain " + target, "invalidate --url " + target} {
			code, out, errs := command(t, admin, strings.Fields(line)...)
			if code != 0 || strings.Contains(out+errs, "a handler answers this URL (join)") != handled {
				t.Errorf("%s: exit code %d\n%s%s", line, code, out, errs)
			}
		}
	}
}
