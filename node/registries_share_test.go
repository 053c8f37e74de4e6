package node

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/plugins"
)

// compared returns what nodes compare of the last one of these registries, on a
// machine with the given name.
func compared(t *testing.T, machine, registries string) string {
	t.Helper()
	cfg, _, err := config.Source{File: "edgecache.yaml"}.Parse(fmt.Appendf(nil, "registries: [%s]", registries))
	if err != nil {
		t.Fatal(err)
	}
	host, err := plugins.NewHost(nil, plugins.HostOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	var regs []cache.Registry
	for i := range cfg.Registries {
		r := &cfg.Registries[i]
		src, err := openAdapter(r, parts{log: slog.New(slog.DiscardHandler), plugins: host})
		if err != nil {
			t.Fatal(err)
		}
		defer src.Close()
		reg := r.CacheOptions()
		reg.Identity, reg.Scope = src.Identity(), r.Scope(src, cfg.Cache.Policy, func(string) string { return machine })
		regs = append(regs, reg)
	}
	config.InheritShapes(cfg, regs)
	last := regs[len(regs)-1]
	return outbound.Identity(last.Identity, last.Shape, last.Scope)
}

func TestNodesShareRecordsOnlyIfTheyWouldGetTheSame(t *testing.T) {
	dir := t.TempDir()
	module, err := os.ReadFile("../plugins/testdata/adapter/echo.wasm")
	manifest, manifestErr := os.ReadFile("../plugins/testdata/adapter/echo.yaml")
	if err != nil || manifestErr != nil {
		t.Fatal(err, manifestErr)
	}
	for name, content := range map[string][]byte{"a.wasm": module, "b.wasm": module, "a.yaml": manifest, "b.yaml": manifest, "token": []byte("t\n"), "a.key": []byte("k")} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const oauth2 = `type: httpjson, address: "https://127.0.0.1:1", list: /, auth: {oauth2: {token_url: "https://127.0.0.1:2", client_id: `
	const from = `type: mcp, address: "https://127.0.0.1:%d"}, {name: t, type: tools, from: r`
	for _, c := range []struct {
		one, other string
		share      bool
	}{
		{`type: consul`, `type: consul, address: "http://127.0.0.1:8500", timeout: 9s, rate: 1, ttl: 1s, blocking: 5`, true},
		{`type: consul, token: t`, `type: consul, token_file: DIR/token`, true},
		{`type: wasm, plugin: DIR/a.wasm, allow: "https://127.0.0.1:1"`, `type: wasm, plugin: DIR/b.wasm, pool: 2, allow: "https://127.0.0.1:1"`, true},
		{oauth2 + `a, client_secret_file: DIR/token}}`, oauth2 + `a, client_secret_file: DIR/a.key, client_auth: form}}`, true},
		{oauth2 + `a, client_secret_file: DIR/token}}`, oauth2 + `b, client_secret_file: DIR/token}}`, false},
		{`type: consul`, `type: consul, consistency: consistent`, false},
		{`type: redis`, `type: redis, expired: 1s`, false},
		{`type: file, path: DIR/a.yaml`, `type: file, path: DIR/a.yaml, service: web`, false},
		{`type: kubernetes, address: "https://127.0.0.1:1", token: a`, `type: kubernetes, address: "https://127.0.0.1:1", token: b`, false},
		{`type: etcd, layout: kratos, address: "127.0.0.1:1"`, `type: etcd, layout: kratos, address: "127.0.0.1:2"`, false},
		{fmt.Sprintf(from, 1), fmt.Sprintf(from, 2), false},
	} {
		of := func(keys string) string {
			return compared(t, "", "{name: r, "+strings.ReplaceAll(keys, "DIR", dir)+"}")
		}
		if share := of(c.one) == of(c.other); share != c.share {
			t.Errorf("{%s} and {%s} share records: %t", c.one, c.other, share)
		}
	}
}

// The sources are only opened, which connects to nothing.
func TestALocalAddressIsAnotherServerOnEachMachine(t *testing.T) {
	for keys, share := range map[string]bool{
		`type: redis`:                                false,
		`type: redis, address: /run/redis.sock`:      false,
		`type: redis, address: redis.invalid`:        true,
		`type: etcd, layout: kratos`:                 false,
		`type: nacos, address: "LocalHost:8848"`:     false,
		`type: consul`:                               true,
		`type: consul, address: "http://[::1]:85"`:   true,
		`type: consul, near: _agent`:                 false,
		`type: a2a, agents: [{url: "http://[::1]"}]`: false,
		`type: httpjson, list: /, address: ["http://a.invalid", "http://127.0.0.2:1/x"]`: false,
		`type: httpjson, list: /, address: "http://a.invalid/localhost"`:                 true,

		`type: wasm, plugin: "builtin:json-over-http", config: {url: "http://d", list: "{url}"}, allow: ["http://d"]`:                        true,
		`type: wasm, plugin: "builtin:json-over-http", config: {url: "http://d", list: "{url}"}, allow: ["http://d"], via: {"http://d": /s}`: false,
	} {
		entry := "{name: r, " + keys + "}"
		if got := compared(t, "one", entry) == compared(t, "other", entry); got != share {
			t.Errorf("two machines with {%s} share records: %t", keys, got)
		}
	}
}

func TestWhatAFileHoldsCountsAndNotOnlyItsPath(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	with := func(content, machine, keys string) string {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return compared(t, machine, "{name: r, "+keys+"}")
	}
	for _, keys := range []string{
		`type: httpjson, list: /, address: "https://127.0.0.1:1", token_file: ` + path,
		`type: tools, servers: [{name: s, url: "https://127.0.0.1:1", token_file: ` + path + `}]`,
		`type: tools, servers: [{name: s, url: "https://127.0.0.1:1", headers: {X-Key: "${file.` + path + `}"}}]`,
	} {
		if a := with("a", "", keys); a == with("b", "", keys) || a != with("a\n", "", keys) {
			t.Errorf("{%s}: nodes must share records exactly if their secrets are equal", keys)
		}
	}
	const kubeconfig = `{current-context: c, contexts: [{name: c, context: {cluster: k}}], clusters: [{name: k, cluster: {server: "https://127.0.0.1:1"}}]}`
	if keys := "type: kubernetes, kubeconfig: " + path; with(kubeconfig, "one", keys) == with(kubeconfig, "other", keys) {
		t.Error("two machines share the records of an API server on the loopback")
	}
}

func TestNodesWithOtherKeysOfAWSShareNoRecords(t *testing.T) {
	with := func(id, secret string) string {
		t.Setenv("AWS_ACCESS_KEY_ID", id)
		t.Setenv("AWS_SECRET_ACCESS_KEY", secret)
		return compared(t, "", `{name: r, type: httpjson, address: "https://127.0.0.1:1", list: /, auth: {sigv4: {region: r, service: s, credentials: environment}}}`)
	}
	if a := with("a", "x"); a != with("a", "y") || a == with("b", "x") {
		t.Error("the ID of the key should count, and its secret should not")
	}
}

func TestNodesShareTheEntriesOfEqualMirrorsOnly(t *testing.T) {
	const origin = `name: m, type: http, address: "https://api.example", `
	usual := compared(t, "one", `{`+origin+`listen: "127.0.0.1:8081"}`)
	if compared(t, "other", `{`+origin+`listen: "127.0.0.1:9", max_upload: 1MiB, timeout: 1s}`) != usual {
		t.Error("mirrors that listen on the loopbacks of two machines do not share")
	}
	if compared(t, "one", `{name: m, type: http, address: "https://api.example/v2", listen: "127.0.0.1:8081"}`) == usual {
		t.Error("mirrors of different base URLs share")
	}
	for _, keys := range []string{`vary: [Accept, X-Tenant]`, `vary: []`, `forward: [X-Trace]`, `headers: {Host: a}`, `credentials: separate`,
		`hosts: [https://files.example]`, `strict: true`, `max_body: 1MiB`, `rules: [{path: "/*", ttl: 0s}]`} {
		if compared(t, "one", `{`+origin+`listen: "127.0.0.1:8081", `+keys+`}`) == usual {
			t.Errorf("a mirror with %s shares with one without", keys)
		}
	}
	const local = `{name: m, type: http, address: "http://127.0.0.1:1", listen: "127.0.0.1:8081"}`
	if compared(t, "one", local) == compared(t, "other", local) {
		t.Error("mirrors of the loopbacks of two machines share")
	}
}

func TestPrefixesChangeTheShapeOfNoRegistry(t *testing.T) {
	digests := func(options string) (list []string) {
		cfg := parseConfig(t, "registries: [{name: one, type: consul"+options+"}]\n")
		n := &Node{config: cfg, tracing: &tracing{}}
		opened, err := n.openSources(cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer opened.close(nil) //nolint:errcheck // they have no connections
		for _, r := range n.registries(cfg, opened) {
			list = append(list, r.Identity+r.Shape+r.Scope)
		}
		return list
	}
	none, one, two := digests(""), digests(", kv: [a/]"), digests(", kv: [a/, b/]")
	if none[0] != one[0] || one[0] != two[0] || one[1] != two[1] {
		t.Errorf("got %q, %q and %q", none, one, two)
	}
}
