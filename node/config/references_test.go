package config

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/consul"
	"github.com/edgecache/edgecache/registry/feed/nats"
	"github.com/edgecache/edgecache/registry/httpjson"
	"github.com/edgecache/edgecache/registry/redis"
)

func TestEverySecretMayReferToAVariableOrAFile(t *testing.T) {
	file := filepath.ToSlash(testkit.Files(t, "key", "made-up-in-a-file\n"))
	cfg, warnings := parse(t, strings.ReplaceAll(`
registries:
  - {name: a, type: consul, token: "${env.KEY}"}
  - {name: b, type: consul, token: "${file.FILE}"}
  - {name: c, type: httpjson, address: "http://jo:${env.KEY}@127.0.0.1:1", path: "/{name}", headers: {X-Key: "${env.KEY} ${file.FILE}"}}
  - {name: d, type: redis, address: "127.0.0.1:1", password: "a${b}${env.KEY}", sentinel: {master: m, password: "${env.KEY}"}}
feeds:
  - {name: e, type: nats, stream: s, token: "${env.KEY}"}
filters:
  - {name: f, plugin: "builtin:zone-affinity", config: {api_key: "${env.KEY}", label: "a ${env.KEY}", DATABASE_URL: "${env.KEY}", more: ["${file.FILE}"]}}
`, "FILE", file), []string{"KEY=made/up@1"}, nil)
	b, c, d := cfg.Registries[1].Options.(*consul.Options), cfg.Registries[2].Options.(*httpjson.Options), cfg.Registries[3].Options.(*redis.Options)
	for i, pair := range [][2]any{
		{cfg.Registries[0].Options.(*consul.Options).Token, "made/up@1"},
		{b.Token + b.TokenFile, file}, // so it is read at each use
		{c.Address[0], "http://jo:made%2Fup%401@127.0.0.1:1"},
		{c.Headers["X-Key"], "made/up@1 made-up-in-a-file"},
		{d.Password, "a${b}made/up@1"},
		{d.Sentinel.Password, "made/up@1"},
		{cfg.Feeds[0].Options.(*nats.Options).Token, "made/up@1"},
		{cfg.Filters[0].Config["api_key"], "made/up@1"},
		{cfg.Filters[0].Config["label"], "a ${env.KEY}"},
		{cfg.Filters[0].Config["DATABASE_URL"], "made/up@1"},
		{cfg.Filters[0].Config["more"].([]any)[0], "made-up-in-a-file"},
	} {
		if pair[0] != pair[1] {
			t.Errorf("%d: %q, want %q", i, pair[0], pair[1])
		}
	}
	shown, err := cfg.Effective()
	if said := shown + strings.Join(warnings, "\n"); err != nil || strings.Contains(said, "made") {
		t.Errorf("a secret is shown: %v\n%s", err, said)
	}
}

func TestAReferenceThatLeadsNowhereIsAMistake(t *testing.T) {
	for text, want := range map[string]string{
		`registries: [{name: a, type: consul, token: "${env.UNSET}"}]`:                         "registries[0].token: the environment has no variable UNSET",
		`registries: [{name: a, type: consul, token: "${file./absent}"}]`:                      "/absent",
		`registries: [{name: a, type: consul, address: "http://jo:${env.UNSET}@127.0.0.1:1"}]`: "registries[0].address: the environment has no variable UNSET",
		`filters: [{name: f, plugin: "builtin:zone-affinity", config: {key: "${env.UNSET}"}}]`: "filters[0].config: the environment has no variable UNSET",
	} {
		if _, _, err := (Source{}).Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

func TestAVariableOfAShellIsAWarningAndStaysAsItIs(t *testing.T) {
	cfg, warnings := parse(t, `registries: [{name: a, type: consul, token: "${CONSUL_TOKEN}"}]`, nil, nil)
	got := cfg.Registries[0].Options.(*consul.Options).Token
	if got != "${CONSUL_TOKEN}" || !strings.Contains(strings.Join(warnings, "\n"), "registries[0].token: ${NAME} is sent as it is written") {
		t.Errorf("it has become %q: %q", got, warnings)
	}
}

func TestAReferenceStandsForEachFileOfASecret(t *testing.T) {
	const secret = "made-up-0123456789-abcdefghijklmnopqrstuvwxyz"
	t.Setenv("KEY", secret)
	file := filepath.ToSlash(testkit.Files(t, "key", secret))
	for name, text := range map[string]string{"member": `
gossip: {listen: "127.0.0.1:7946", secret_file: "REF"}
cli: {token_file: "REF"}
http: {without_tokens: closed}
registries:
  - {name: a, type: http, address: "https://a.test", listen: "127.0.0.1:7480", token_file: "REF", headers: {X-Key: "${env.KEY}"}}
  - {name: b, type: httpjson, address: "https://a.test", path: "/{name}", auth: {oauth2: {token_url: "https://a.test", client_id: c, client_secret_file: "REF"}}}
  - {name: c, type: httpjson, address: "https://a.test", path: "/{name}", auth: {sigv4: {region: r, service: s, access_key_id_file: "REF", secret_access_key_file: "REF"}}}
  - {name: d, type: tools, servers: [{name: s, url: "https://a.test/mcp?key=${env.KEY}", token_file: "REF"}]}
  - {name: e, type: a2a, agents: [{name: s, url: "https://a.test", token_file: "REF"}]}
  - {name: f, type: wasm, plugin: "builtin:json-over-http", allow: "https://a.test", secrets: {key: {file: "REF"}}}
`, "leaf": `parent: {address: ["a.test:7402"], token_file: "REF", proxy: "http://jo:${env.KEY}@a.test:3128"}`} {
		for _, reference := range []string{"${env.KEY}", "${file." + file + "}"} {
			cfg, warnings := parse(t, strings.ReplaceAll(text, "REF", reference), []string{"KEY=" + secret}, nil)
			shown, err := cfg.Effective()
			if said := strings.Join(warnings, "\n"); err != nil || strings.Contains(shown+said, "made-up") || strings.Contains(said, "${") {
				t.Errorf("%s with %s: %v\n%s\n%s", name, reference, err, said, shown)
			}
			for key, path := range cfg.SecretFiles() {
				if path != file {
					t.Errorf("%s: %s counts as a file", key, path)
				}
			}
		}
	}
}

func TestAReferenceThatNobodyReplacesIsAWarning(t *testing.T) {
	for text, want := range map[string]string{
		`registries: [{name: a, type: redis, address: "127.0.0.1:1", username: "${env.KEY}", password: p}]`:                                       "registries[0].username: ${env.NAME} and ${file.PATH} work only in secrets",
		`filters: [{name: f, plugin: "builtin:zone-affinity", config: {label: "a ${file./a}"}}]`:                                                  "filters[0].config: ${env.NAME} and",
		`registries: [{name: a, type: http, address: "http://a.test", listen: ":1", handlers: [{plugin: a.js, config: {hr: "key ${env.KEY}"}}]}]`: "registries[0].handlers[0].config: ${env.NAME} and ${file.PATH} work only in settings that are named like",
		`node: {data_dir: "${env.KEY}"}`:     "node.data_dir: ${env.NAME} and",
		`cli: {token_file: "${env.KEY}/a"}`:  "cli.token_file: ${env.NAME} and ${file.PATH} work here only as the whole value",
		`cli: {token_file: "${env.A_PATH}"}`: "cli.token_file: the variable A_PATH has the path of a file",
	} {
		_, warnings := parse(t, text, []string{"KEY=made-up", "A_PATH=" + testkit.Files(t, "key", "made-up")}, nil)
		if !slices.ContainsFunc(warnings, func(w string) bool { return strings.HasPrefix(w, want) }) {
			t.Errorf("%s: %q, want %q", text, warnings, want)
		}
	}
}
