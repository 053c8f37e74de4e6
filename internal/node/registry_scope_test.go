package node

import (
	"os"
	"path/filepath"
	"testing"
)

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
