package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAReloadWarnsOfANewRegistryThatOnlyFails(t *testing.T) {
	t.Parallel()
	url := newCountedRegistry(t).url
	config, module := withAdapter(t, url, "")
	echoWithout(t, module)
	s := startServe(t, "--config", config)
	adapter := func(name, allowed string) string {
		return fmt.Sprintf("  - {name: %s, type: wasm, plugin: %s, config: {url: %q}, allow: [%q]}\n", name, module, url, allowed)
	}
	testkit.WriteFile(t, config, twoPorts+"registries:\n"+adapter("good", url)+adapter("denied", deadURL(t))+
		fmt.Sprintf("  - {name: absent, type: consul, address: %q}\n", deadURL(t)))
	out := expectRun(t, 0, "configuration reloaded", "reload", "--address", s.base)
	for name, warns := range map[string]bool{"good": false, "denied": true, "absent": true} {
		if strings.Contains(out, "warning: registry "+name) != warns {
			t.Errorf("a warning of %s expected: %v\n%s", name, warns, out)
		}
	}
}
