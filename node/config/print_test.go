package config

import (
	"strings"
	"testing"
)

func TestTheHeadersOfAnAgentAreMasked(t *testing.T) {
	cfg, _, err := Source{File: "edgecache.yaml"}.Parse([]byte(
		`registries: [{name: r, type: a2a, agents: ["http://127.0.0.1:1", {url: "http://127.0.0.1:2", headers: {X-Key: s3cret}}]}]`))
	if err != nil {
		t.Fatal(err)
	}
	if text, err := cfg.Effective(); err != nil || !strings.Contains(text, "X-Key") || strings.Contains(text, "s3cret") {
		t.Errorf("%v\n%s", err, text)
	}
}

func TestSecretsInAddressesAndInSettingsOfPluginsAreMasked(t *testing.T) {
	cfg, _, err := Source{File: "edgecache.yaml"}.Parse([]byte(`
registries:
  - {name: t, type: tools, servers: [{name: s, url: "http://127.0.0.1:1/s3cret/mcp"}]}
  - name: w
    type: wasm
    plugin: builtin:npm
    config: {api_key: s3cret, login: {user: shown, password: s3cret}, urls: ["http://u:s3cret@127.0.0.1:1"]}
feeds: [{name: f, type: nats, stream: S, address: ["app:s3cret@127.0.0.1:1", "s3cret@localhost"]}]`))
	if err != nil {
		t.Fatal(err)
	}
	if text, err := cfg.Effective(); err != nil || !strings.Contains(text, "user: shown") || strings.Contains(text, "s3cret") {
		t.Errorf("%v\n%s", err, text)
	}
}
