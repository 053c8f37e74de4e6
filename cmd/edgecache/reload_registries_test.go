package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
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

func TestAReloadWarnsOfARegistryThatFailsAtItsNewAddress(t *testing.T) {
	t.Parallel()
	source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `[{"name": "web", "instances": []}]`) }))
	t.Cleanup(source.Close)
	at := func(address string) string {
		return twoPorts + fmt.Sprintf("registries: [{name: apps, type: httpjson, address: %q, list: /all, poll: 1h}]\n", address)
	}
	config := testkit.Files(t, "edgecache.yaml", at(source.URL))
	s := startServe(t, "--config", config)
	expectRun(t, 0, "web", "get", "web", "--address", s.base)
	for _, address := range []string{deadURL(t), source.URL} {
		testkit.WriteFile(t, config, at(address))
		out := expectRun(t, 0, "configuration reloaded", "reload", "--address", s.base)
		if strings.Contains(out, "warning: registry apps") != (address != source.URL) {
			t.Errorf("at %s, with the registry at %s:\n%s", address, source.URL, out)
		}
	}
}
