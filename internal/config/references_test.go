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
  - {name: f, plugin: "builtin:zone-affinity", config: {api_key: "${env.KEY}", label: "${env.KEY}"}}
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
		{cfg.Filters[0].Config["label"], "${env.KEY}"},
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

func TestAReferenceThatLeadsNowhereIsAWarningAndStaysAsItIs(t *testing.T) {
	for token, want := range map[string]string{
		"${env.UNSET}":    "registries[0].token: the environment has no variable UNSET, so",
		"${file./absent}": "/absent",
		"${CONSUL_TOKEN}": "registries[0].token: ${NAME} is sent as it is written",
	} {
		cfg, warnings := parse(t, `registries: [{name: a, type: consul, token: "`+token+`"}]`, nil, nil)
		if !slices.ContainsFunc(warnings, func(w string) bool { return strings.Contains(w, want) }) {
			t.Errorf("%s: %q, want %q", token, warnings, want)
		}
		if got := cfg.Registries[0].Options.(*consul.Options).Token; got != token {
			t.Errorf("%s has become %q", token, got)
		}
	}
}
