package node

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// startInstance returns a server that answers with its name, and its entry for a file of services.
// Paths below /page are fresh for an hour.
func startInstance(t *testing.T, name, keys string) (s *httptest.Server, entry string) {
	s = testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/page") {
			w.Header().Set("Cache-Control", "max-age=3600")
		}
		io.WriteString(w, name)
	}))
	return s, fmt.Sprintf("{address: 127.0.0.1, port: %s, %s}", strings.TrimPrefix(s.URL, "http://127.0.0.1:"), keys)
}

func writeInstances(t *testing.T, path string, entries ...string) {
	testkit.WriteFile(t, path, "services: [{name: web, instances: ["+strings.Join(entries, ", ")+"]}]\n")
}

func withServiceOrigin(path, address, keys string) string {
	return fmt.Sprintf("registries: [{name: services, type: file, path: %s}, {name: site, type: http, address: %q, listen: \"127.0.0.1:0\", %s}]\n", path, address, keys)
}

func TestCopiesOutlastTheInstancesOfAServiceAndAReload(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "services.yaml")
	old, oldEntry := startInstance(t, "old", "tags: [blue]")
	next, nextEntry := startInstance(t, "next", "tags: [green]")
	writeInstances(t, path, oldEntry)
	n := openFleetNode(t, "edge", openPort+withServiceOrigin(path, "service://web", ""))
	reload := func(address string) {
		t.Helper()
		testkit.WriteFile(t, n.file, n.head+openPort+withServiceOrigin(path, address, ""))
		if err := n.reload(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	n.mustAnswer(t, "200 old", "GET /page")
	writeInstances(t, path, nextEntry)
	old.Close()
	n.willAnswer(t, "200 next", "POST /form")
	if m := n.Status().Mirrors[0]; m.Service != "web" || len(m.Servers) != 1 || m.Servers[0].Address != next.URL || m.Servers[0].Requests == 0 {
		t.Errorf("the status has the service %q with %+v", m.Service, m.Servers)
	}

	reload("service://web?tag=blue")
	n.mustAnswer(t, "200 old", "GET /page")
	n.mustAnswer(t, "502 the service web has no healthy instance with the tag", "GET /page/2")
	n.mustAnswer(t, "502 the service web has no healthy instance with the tag", "POST /form")
	reload("service://web?tag=green")
	n.willAnswer(t, "200 next", "GET /page")
	reload("service://wbe")
	n.mustAnswer(t, "502 the service wbe is in no registry", "GET /page")
	n.awaitProblem(t, "mirror site can serve only from its cache: the service wbe is in no registry")
}

func TestACanarySteersItsClientsAndMakesNoCopyForOthers(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "services.yaml")
	stable, stableEntry := startInstance(t, "stable", "")
	canary, canaryEntry := startInstance(t, "canary", `metadata: {canary: "true"}`)
	writeInstances(t, path, stableEntry, canaryEntry)
	n := openFleetNode(t, "edge", openPort+withServiceOrigin(path, "service://web", `forward: ["*"]`)+
		`filters: [{name: canary, plugin: "builtin:canary", registries: [services], config: {percent: 100}}]`)
	for range 2 {
		n.mustAnswer(t, "200 canary", "GET /page")
		n.mustAnswer(t, "200 stable", "GET /page", "X-Canary", "never")
		n.mustAnswer(t, "200 canary", "POST /form")
		n.mustAnswer(t, "200 stable", "POST /form", "X-Canary", "never")
	}
	if m := n.Status().Mirrors[0]; m.Passed["filter"] != 2 || m.Requests["hit"] != 1 {
		t.Errorf("requests %v, passed for %v", m.Requests, m.Passed)
	}
	canary.Close()
	n.mustAnswer(t, "200 stable", "GET /page/2")
	stable.Close()
	n.mustAnswer(t, "200 stable", "GET /page")
}

func TestALeafSendsWritesToTheInstancesWhileItIsCutOff(t *testing.T) {
	t.Parallel()
	dir, ca := t.TempDir(), testkit.NewAuthority(t, "fleet")
	path, token, cert := filepath.Join(dir, "services.yaml"), filepath.Join(dir, "token"), ca.Issue(t, "node")
	_, entry := startInstance(t, "one", "")
	writeInstances(t, path, entry)
	testkit.WriteFile(t, token, "the-token-of-the-leaf")
	hub := openFleetNode(t, "hub", withServiceOrigin(path, "service://web", "")+
		fmt.Sprintf("http: {listen: \"127.0.0.1:0\", drain: 0s, tokens: [{name: leaf, sha256: %x, scopes: [read]}]}\n", sha256.Sum256([]byte("the-token-of-the-leaf")))+
		fmt.Sprintf("gossip: {peer_listen: %q, tls: {cert: %s, key: %s, ca: %s}}\n", testkit.Address(t), cert.CertFile, cert.KeyFile, ca.CertFile))
	leaf := openFleetNode(t, "leaf", openPort+fmt.Sprintf("parent: {address: [%q], token_file: %s, ca: %s}\n", hub.Addrs().Peer, token, ca.CertFile)+
		`mirrors: [{name: site, listen: "127.0.0.1:0", address: "service://web"}]`)
	leaf.willAnswer(t, "200 one", "GET /page")
	leaf.willAnswer(t, "200 one", "POST /form")
	hub.Close()
	leaf.awaitProblem(t, "parent")
	leaf.mustAnswer(t, "200 one", "POST /form")
	leaf.mustAnswer(t, "200 one", "GET /page/2")
}

func TestAFilterOfInstancesChoosesTheServersAndLeavesTheRequestsAlone(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "services.yaml")
	_, first := startInstance(t, "first", "id: a")
	_, second := startInstance(t, "second", "id: b")
	writeInstances(t, path, first, second)
	module := testkit.Files(t, "m.wasm", filterModule(2), "m.yaml", filterManifest)
	broken := "{name: broken, services: [page, form], on_failure: closed, plugin: ../plugins/testdata/hostile/trap-unreachable.wasm, manifest: " +
		strings.TrimSuffix(module, "wasm") + "yaml}"
	n := openFleetNode(t, "edge", openPort+withServiceOrigin(path, "service://web", "")+
		fmt.Sprintf("filters: [%s, {name: lane, plugin: %q}]\n", broken, module))
	n.mustAnswer(t, "200 second", "GET /page")
	n.mustAnswer(t, "200 second", "POST /form")
}
