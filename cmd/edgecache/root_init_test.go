package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestInitWritesFoldersThatPassTheCheckWhereverTheyAre(t *testing.T) {
	config := testkit.Files(t, "registries.yaml", "# ours\nregistries: [{name: own, type: file, path: '*.json'}, {name: c, type: consul, address: 'http://127.0.0.1:1', token_file: c.token}]",
		"web.json", `{"services": []}`, "c.token", "the-token-of-consul", "json.yaml", `{"cache": {"memory": "77MiB"}}`)
	t.Chdir(t.TempDir())
	said := expectRun(t, 0, "sudo cp -rb edge-1.example/. /etc/edgecache", "init", "edge-1.example", "10.0.0.2", "--shared", config,
		"--config", filepath.Join(filepath.Dir(config), "json.yaml")) // a script may pass that to any command
	const like = "--like=cluster/10.0.0.2/edgecache.yaml"
	expectRun(t, 0, "wrote", "init", "--role", "leaf", "branches", like)
	expectRun(t, 1, "is not in admin.tokens", "init", "edge-9", "--like", "cluster/branches/edgecache.yaml")
	said += expectRun(t, 0, "https://[fd00::3]:7400", "init", "fd00::3", like)
	said += expectRun(t, 0, "wrote", "init", "--role", "parent", "site-1", like)
	said += expectRun(t, 0, "any number of machines", "init", "--role", "leaf", "shops", "--parent", "site-1", "--shared", filepath.Join(filepath.Dir(config), "json.yaml"))
	expectRun(t, 1, "leaves have no certificate", "init", "--renew", "shops")
	said += expectRun(t, 0, "Wrote 4 certificates", "init", "--renew")
	for folder, wants := range map[string][]string{
		"edge-1.example": {"expect: 2", "name: own"}, "fd00--3": {"[fd00::3]:7402", "name: own"},
		"site-1": {"10.0.0.2:7402"}, "shops": {"site-1:7402", "memory: 77MiB"},
	} {
		moved := filepath.Join(t.TempDir(), "moved")
		if err := os.CopyFS(moved, os.DirFS(filepath.Join("cluster", folder))); err != nil {
			t.Fatal(err)
		}
		out := expectRun(t, 0, "data_dir: "+moved+"/data", "check", "--config", filepath.Join(moved, "edgecache.yaml"))
		for _, want := range wants {
			if !strings.Contains(out, want) || strings.Contains(out, "warning:") {
				t.Errorf("check of %s has a warning, or lacks %q:\n%s", folder, want, out)
			}
		}
	}
	secrets, _ := filepath.Glob("cluster/*/*.[tk]*")
	if len(secrets) < 10 {
		t.Errorf("the secrets are %q", secrets)
	}
	for _, file := range secrets {
		if text, err := os.ReadFile(file); err != nil || strings.Contains(said, strings.TrimSpace(string(text))) {
			t.Errorf("%s is printed, or: %v", file, err)
		}
	}
}

func TestInitLetsLeavesInvalidateOnlyTheMirrors(t *testing.T) {
	config := testkit.Files(t, "registries.yaml", "registries: [{name: c, type: consul}, {name: api, type: http, address: 'http://127.0.0.1:1', listen: '127.0.0.1:8081'}]")
	t.Chdir(t.TempDir())
	expectRun(t, 0, "", "init", "edge-1.example", "--shared", config)
	expectRun(t, 0, "", "init", "--role", "parent", "site-1", "--like=cluster/edge-1.example/edgecache.yaml")
	expectRun(t, 0, "invalidates only the mirrors", "init", "--role", "leaf", "shops", "--like=cluster/edge-1.example/edgecache.yaml")
	for _, folder := range []string{"edge-1.example", "site-1"} {
		text, err := os.ReadFile(filepath.Join("cluster", folder, "edgecache.yaml"))
		if err != nil || strings.Count(string(text), `scopes: [read, invalidate], registries: ["api"]`) != 1 {
			t.Errorf("%s, %v", text, err)
		}
	}
}

func TestInitGivesNodesOnOneMachineTheirOwnAddresses(t *testing.T) {
	config := testkit.Files(t, "registries.yaml", `dns:
  listen: 127.0.0.1:808 # stays a comment
registries: [{name: api, type: http, address: 'http://127.0.0.1:1', listen: '127.0.0.1:8081'}]`)
	t.Chdir(t.TempDir())
	expectRun(t, 0, "the address of its node", "init", "127.0.0.2", "127.0.0.3", "--shared", config)
	expectRun(t, 0, "the address of its node", "init", "127.0.0.4", "--like=cluster/127.0.0.2/edgecache.yaml")
	for _, host := range []string{"127.0.0.2", "127.0.0.3", "127.0.0.4"} {
		text, err := os.ReadFile(filepath.Join("cluster", host, "edgecache.yaml"))
		for _, want := range []string{`listen: "` + host + `:808" # stays`, `'http://127.0.0.1:1', listen: "` + host + `:8081"}`} {
			if !strings.Contains(string(text), want) {
				t.Errorf("%s lacks %s: %s, %v", host, want, text, err)
			}
		}
	}
}

func TestASharedMirrorCanHaveTheCertificateOfEachNode(t *testing.T) {
	const port = "{name: api, address: 'http://127.0.0.1:1', listen: ':8081', listen_tls: {cert: ./node.pem, key: node.key}"
	config := testkit.Files(t, "registries.yaml", "registries: ["+port+", type: http}]", "leaf.yaml", "mirrors: ["+port+"}]")
	t.Chdir(t.TempDir())
	const like = "--like=cluster/edge-1.example/edgecache.yaml"
	expectRun(t, 0, "wrote", "init", "edge-1.example", "--shared", config)
	expectRun(t, 0, "those in cluster/operator/shared", "init", "edge-2.example", like)
	for _, host := range []string{"edge-1.example", "edge-2.example"} {
		expectRun(t, 0, "listen_tls", "check", "--config", filepath.Join("cluster", host, "edgecache.yaml"))
	}
	expectRun(t, 1, "get no certificate", "init", "--role", "leaf", "shops", like, "--shared", filepath.Join(filepath.Dir(config), "leaf.yaml"))
}

func TestInitAndCheckSayThatNoTokenMayWrite(t *testing.T) {
	config := testkit.Files(t, "registries.yaml", "consul: {proxy: on}\nregistries: [{name: c, type: consul}, {name: users, type: redis, write: true}, {name: pages, type: redis}]")
	t.Chdir(t.TempDir())
	for _, command := range [][]string{{"init", "edge-1.example", "--shared", config}, {"check", "--config", "cluster/edge-1.example/edgecache.yaml"}} {
		said := expectRun(t, 0, "--scope write --registry users", command...)
		if !strings.Contains(said, "--scope write --registry c\n") || strings.Contains(said, "--registry pages") {
			t.Errorf("%s says: %s", command[0], said)
		}
	}
}

func TestInitLeavesToTheHostsWhatOnlyTheyHave(t *testing.T) {
	const mirror = "type: http, listen: ':7480', address: 'http://127.0.0.1:1', "
	for _, keys := range []string{
		mirror + "token_file: /only/on/the/host",
		mirror + "listen_tls: {cert: /only/on/the/host.pem, key: /only/on/the/host.key}",
		mirror + "headers: {Authorization: '${env.ONLY_ON_THE_HOST}'}",
		"type: consul, address: '${env.ONLY_ON_THE_HOST}'",
		"type: kubernetes, kubeconfig: /only/on/the/host",
	} {
		shared := testkit.Files(t, "c.yaml", "registries: [{name: a, "+keys+"}]")
		expectRun(t, 0, "run edgecache check there", "init", "127.0.0.2", "--dir", t.TempDir(), "--shared", shared)
	}
}

func TestInitRefusesWhatCouldNotWork(t *testing.T) {
	t.Chdir(t.TempDir())
	expectRun(t, 2, "a HOST expected", "init")
	expectRun(t, 2, "takes no --role", "init", "--renew", "--role", "leaf")
	expectRun(t, 1, "no cluster in cluster", "init", "--renew", "--config", "none.yaml")
	expectRun(t, 2, "member, leaf or parent expected", "init", "edge-1", "--role", "boss")
	expectRun(t, 2, "--port 65534", "init", "edge-1", "--port", "65534")
	expectRun(t, 1, "rename that file", "init", "edge-1", "--shared", testkit.Files(t, "edgecache.yaml", "registries: [{name: a, type: file, path: ./edgecache.yaml}]"))
	for text, want := range map[string]string{
		"http: {cors: [none]}": "init writes the section http itself",
		"cache: {tll: 1s}":     "did you mean ttl?",
		"registries: [{name: a, type: file, path: ../a.yaml}]": "outside of its folder",
		"registries: [{name: a, type: file, path: ./a.yaml}]":  "open ./a.yaml",

		"registries: [{name: a, type: http, address: 'http://127.0.0.1:1', listen: ':7400'}]": "collides with http.listen",
		"registries: [{name: a, type: http, listen: ':7480', token_file: /only/on/the/host}]": "address: missing",
		"filters: [{name: f, plugin: ./c.yaml}]":                                              "has written nothing",
	} {
		expectRun(t, 1, want, "init", "edge-1", "--shared", testkit.Files(t, "c.yaml", text))
	}
	expectRun(t, 1, "a leaf has no registries", "init", "--role", "leaf", "shops", "--shared", testkit.Files(t, "c.yaml", "registries: []"))
	if left, err := os.ReadDir("."); err != nil || len(left) > 0 {
		t.Errorf("init leaves %v, %v", left, err)
	}
}

func TestInitGivesLeavesTheFiltersOfTheirParents(t *testing.T) {
	config := testkit.Files(t, "shared.yaml", `registries: [{name: c, type: consul}, {name: api, type: http, address: 'http://127.0.0.1:1', listen: '127.0.0.1:8081'}]
plugins: {require: none, download: {timeout: 7s}}
filters:
  - {name: wrap, plugin: ./wrap.js}
  - {name: hide, plugin: ./hide.js, services: [web], config: {tags: [a, "1"]}}
  - {name: near, plugin: "builtin:zone-affinity"}
`, "hide.js", "/* edgecache {name: hide, kind: filter} */\nexport const filter = (all) => all;", "wrap.js", "export default { fetch: (request) => fetch(request) };",
		"memory.yaml", "cache: {memory: 77MiB}", "none.yaml", "filters: []")
	beside := func(name string) string { return filepath.Join(filepath.Dir(config), name) }
	t.Chdir(t.TempDir())
	expectRun(t, 0, "", "init", "edge-1.example", "--shared", config)
	const like = "--like=cluster/edge-1.example/edgecache.yaml"
	expectRun(t, 0, "The filters are those in", "init", "--role", "parent", "site-1", like)
	expectRun(t, 0, "The filters are those in", "init", "--role", "leaf", "shops", "--shared", beside("memory.yaml"), like)
	expectRun(t, 0, "cluster/site-1", "init", "--role", "leaf", "tills", "--parent", "site-1")
	expectRun(t, 0, "lack [hide near]", "init", "--role", "leaf", "bare", "--shared", beside("none.yaml"), like)
	for _, folder := range []string{"site-1", "shops", "tills"} {
		out := expectRun(t, 0, "name: hide", "check", "--config", filepath.Join("cluster", folder, "edgecache.yaml"))
		if !strings.Contains(out, "name: near") || !strings.Contains(out, `"1"`) || strings.Contains(out, "wrap") || strings.Contains(out, "timeout: 7s") {
			t.Errorf("%s has:\n%s", folder, out)
		}
	}
}
