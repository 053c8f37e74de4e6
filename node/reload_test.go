package node

import (
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// adapterModule returns an adapter that answers each lookup with one instance of this id.
// Each length in it must be below 128, which WebAssembly writes as one byte.
func adapterModule(id string) string {
	sized := func(s string) string { return string([]byte{byte(len(s))}) + s }
	section := func(kind byte, items ...string) string {
		return string([]byte{kind}) + sized(string([]byte{byte(len(items))})+strings.Join(items, ""))
	}
	record := fmt.Sprintf(`{"instances":[{"id":%q,"address":"a","port":80}]}`, id)
	body := func(code string) string { return sized("\x00" + code + "\x0b") }
	return "\x00asm\x01\x00\x00\x00" +
		section(1, "\x60\x00\x00", "\x60\x00\x01\x7f", "\x60\x03\x7f\x7f\x7f\x01\x7f") +
		section(2, sized("edgecache_v1")+sized("output_set")+"\x00\x02") +
		section(3, "\x00", "\x01", "\x01", "\x01") +
		section(5, "\x00\x01") +
		section(7, sized("memory")+"\x02\x00", sized("edgecache_abi_v1")+"\x00\x01", sized("ec_abi")+"\x00\x02", sized("ec_init")+"\x00\x03", sized("ec_lookup")+"\x00\x04") +
		section(10, body(""), body("\x41\x80\x80\x04"), body("\x41\x00"), body("\x41\x00\x41\x10\x41"+sized(record)[:1]+"\x10\x00")) +
		section(11, "\x00\x41\x10\x0b"+sized(record))
}

func TestLeavesFollowEachWayToANewAdapter(t *testing.T) {
	t.Parallel()
	dir, key := t.TempDir(), ed25519.NewKeyFromSeed(slices.Repeat([]byte{1}, ed25519.SeedSize))
	write := func(name, id string) string {
		path := filepath.Join(dir, name+".wasm")
		testkit.WriteFile(t, path, adapterModule(id))
		testkit.WriteFile(t, filepath.Join(dir, name+".yaml"), "name: shop\nkind: adapter\nabi: \"1.0\"\n")
		if _, err := guest.Sign(path, "", key); err != nil {
			t.Fatal(err)
		}
		return path
	}
	member := openFleetNode(t, "core", fmt.Sprintf("%s%splugins: {trust: [%q]}\nregistries: [{name: shop, type: wasm, plugin: %q, managed: true}]\n",
		openPort, asParent, guest.PublicText(key), write("shop", "first")))
	member.rollouts.Close() // or it would undo a switch that no rollout has made
	leaf := member.leafWith(t, "")
	leaf.awaitAnswer(t, "/v1/services/web", `"first"`)
	for i, way := range []struct {
		id     string
		change func() error
	}{
		{"reloaded", func() error { write("shop", "reloaded"); return member.reloadPlugin("shop", true) }},
		{"deployed", func() error { return rolloutHost{member.Node}.Run("shop", write("next", "deployed")) }},
		{"reloaded", func() error { return rolloutHost{member.Node}.Run("shop", "") }},
		{"configured", func() error {
			write("shop", "configured")
			_, err := member.reloadAll(t.Context(), true)
			return err
		}},
	} {
		if err := way.change(); err != nil {
			t.Fatal(err)
		}
		leaf.awaitAnswer(t, fmt.Sprint("/v1/services/new", i), `^200 .*"`+way.id)
		leaf.awaitAnswer(t, "/v1/services/web", `^200 .*"`+way.id)
	}
}

func (f fleetNode) reloadWith(t *testing.T, text string) {
	t.Helper()
	testkit.WriteFile(t, f.file, f.head+text)
	if _, err := f.reloadAll(t.Context(), true); err != nil {
		t.Fatal(err)
	}
}

func TestTheStatusTellsOfARefusedReloadUntilOneSucceeds(t *testing.T) {
	t.Parallel()
	n := openFleetNode(t, "edge", openPort)
	told := func() string { return strings.Join(n.Status().Degraded, "\n") }
	testkit.WriteFile(t, n.file, n.head+openPort+"cache: {hush: 1s}\n")
	if err := n.reload(t.Context()); err == nil || !strings.Contains(told(), "the last reload was refused") || strings.Contains(told(), "hush") {
		t.Errorf("the status has %q after %v", told(), err)
	}
	testkit.Until(t, "a ready node", func() bool { return n.Status().Ready })
	if n.reloadWith(t, openPort); strings.Contains(told(), "reload") {
		t.Errorf("the status has %q after a good reload", told())
	}
}

func TestTheStatusTellsOfASecretThatOnlyAReloadReadsAgain(t *testing.T) {
	t.Parallel()
	n := openFleetNode(t, "edge", openPort)
	told := func() string { return strings.Join(n.Status().Degraded, "\n") }
	file, address := testkit.Files(t, "secret", "hush-1"), testkit.Address(t)
	text := openPort + fmt.Sprintf(`registries:
  - {name: once, type: httpjson, address: "http://ann:${file.%[1]s}@%[2]s", path: "/{name}"}
  - {name: renewed, type: httpjson, address: "http://%[2]s", path: "/{name}", token: "${file.%[1]s}"}
`, file, address)
	n.reloadWith(t, text)
	testkit.WriteFile(t, file, "hush-2")
	if got := told(); !strings.Contains(got, "the former one for registries[0].address; run `edgecache reload") || strings.Contains(got, "hush") {
		t.Errorf("the status has %q", got)
	}
	if n.reloadWith(t, text); strings.Contains(told(), "reload") {
		t.Errorf("the status has %q after a reload", told())
	}
}

// running returns the sources of the node's registries, and the followers of its feeds.
func (f fleetNode) running() map[string]any {
	parts := map[string]any{}
	for name, s := range f.sources {
		parts["source "+name] = s.Adapter
	}
	for _, followed := range f.feeds.list {
		parts["feed "+followed.Name] = followed.follower
	}
	return parts
}

// restarts reloads, and returns what no longer runs. "cache" stands for any registry that the cache has replaced.
func (f fleetNode) restarts(t *testing.T, text string) (ended []string) {
	t.Helper()
	before, notices := f.running(), f.cache.Notices(registry.Subscribe{})
	defer notices.Close()
	f.reloadWith(t, text)
	after := f.running()
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if before[name] != after[name] {
			ended = append(ended, name)
		}
	}
	if told, _, _ := notices.Take(nil); slices.ContainsFunc(told, func(n registry.Notice) bool { return n.Selector.All }) {
		ended = append(ended, "cache")
	}
	return ended
}

var withToken = fmt.Sprintf("http: {listen: \"127.0.0.1:0\", timeout: 1m, tokens: [{name: new, sha256: %x, scopes: [read]}]}\n", sha256.Sum256(nil))

func TestAReloadKeepsEveryTypeUntilItsFilesChange(t *testing.T) {
	t.Parallel()
	eachSample(t, func(t *testing.T, s sample) {
		ca := filepath.Join(t.TempDir(), "ca.pem")
		first := testkit.NewAuthority(t, "first")
		testkit.CopyFile(t, first.CertFile, ca)
		entry := s.entry(strings.TrimPrefix(originOf(t, ""), "http://"), fmt.Sprintf("tls: {ca: %q}", ca))
		n := openFleetNode(t, "edge", openPort+entry)
		testkit.CopyFile(t, first.CertFile, ca)
		for _, port := range []string{openPort, withToken} {
			if ended := n.restarts(t, port+entry); ended != nil {
				t.Errorf("a reload that leaves the entry alone has ended %q", ended)
			}
		}
		testkit.CopyFile(t, testkit.NewAuthority(t, "second").CertFile, ca)
		before := n.running()
		if ended := n.restarts(t, withToken+entry); len(before) == 0 || len(slices.DeleteFunc(ended, func(s string) bool { return s == "cache" })) != len(before) {
			t.Errorf("a new tls.ca has ended %q of %v", ended, before)
		}
	})
}

func TestAReloadEndsOnlyWhatItChanges(t *testing.T) {
	t.Parallel()
	dir, origin := filepath.Dir(testkit.Files(t, "a.yaml", "services: []")), originOf(t, "")
	server := strings.TrimPrefix(origin, "http://")
	kubeconfig := func(token string) {
		testkit.WriteFile(t, filepath.Join(dir, "kube"), fmt.Sprintf("{current-context: c, contexts: [{name: c, context: {cluster: c, user: u}}], "+
			"clusters: [{name: c, cluster: {server: %q}}], users: [{name: u, user: {token: %s}}]}", origin, token))
	}
	kubeconfig("one")
	text := openPort + fmt.Sprintf(`
registries:
  - {name: files, type: file, path: %[1]s/a.yaml}
  - {name: kube, type: kubernetes, kubeconfig: %[1]s/kube}
  - {name: both, type: merge, of: [files, kube]}
  - {name: api, type: http, address: %[2]q, listen: "127.0.0.1:0"}
  - {name: users, type: redis, address: %[3]q, write: true, ttl: 1m, purges: [{registry: api, match: "u:{key}", changes: "/u/{key}"}]}
feeds:
  - {name: topic, type: kafka, address: %[3]q, topic: a, registry: users}
`, dir, origin, server)
	n := openFleetNode(t, "edge", text)
	for _, c := range []struct{ from, to, ended string }{
		{"", "", ""},
		{"ttl: 1m", "ttl: 2m", "cache"},
		{"registries:", "registries:\n  - {name: more, type: file, path: " + dir + "/a.yaml}", "cache"},
		{"topic: a", "topic: b", "feed topic"},
		{"/u/", "/users/", "feed users, feed users.purge1, source users, cache"},
		{"topic: b", `topic: b, write: true, value: /value`, "feed topic, feed users, feed users.purge1, source users, cache"},
		{"", "", ""},
		{"topic: b", "topic: c", "feed topic"},
	} {
		text = strings.Replace(text, c.from, c.to, 1)
		if ended := strings.Join(n.restarts(t, text), ", "); ended != c.ended {
			t.Errorf("%q has ended %q, want %q", c.to, ended, c.ended)
		}
	}
	kubeconfig("two")
	if ended := strings.Join(n.restarts(t, text), ", "); ended != "source kube, cache" {
		t.Errorf("a new kubeconfig has ended %q", ended)
	}
}

func TestReloadsCostALeafNeitherEntriesNorConnections(t *testing.T) {
	t.Parallel()
	var connections atomic.Int64
	origin := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "one") }))
	origin.Config.ConnState = func(_ net.Conn, s http.ConnState) {
		if s == http.StateNew {
			connections.Add(1)
		}
	}
	origin.Start()
	t.Cleanup(origin.Close)
	members := fmt.Sprintf("%s%sregistries:\n  - {name: api, type: http, address: %q, listen: \"127.0.0.1:0\", rules: [{path: \"/*\", pass: true}]}\n", openPort, asParent, origin.URL)
	member := openFleetNode(t, "core", members)
	mirror := fmt.Sprintf("mirrors: [{name: api, listen: \"127.0.0.1:0\", address: %q}]\n", origin.URL)
	leaf := member.leafWith(t, mirror)
	leaf.willAnswer(t, "200 one", "GET /a")
	member.mustAnswer(t, "200 one", "GET /a")
	before := connections.Load()

	resize := func(mib int) []string {
		return leaf.restarts(t, fmt.Sprintf("%sparent: {address: [%q]}\n%scache: {memory: %dMiB}", openPort, member.Addrs().Peer, mirror, mib))
	}
	if ended := resize(200); ended != nil && resize(100) != nil { // the one notice of the new connection may come late
		t.Errorf("the leaf's reload has ended %q", ended)
	}
	member.reloadWith(t, members+fmt.Sprintf("  - {name: more, type: file, path: %q}\n", testkit.Files(t, "a.yaml", "services: []")))
	testkit.Until(t, "the new registry on the leaf", func() bool { return len(*leaf.names.Load()) == 2 })
	leaf.importer.mu.Lock()
	kept := leaf.importer.running[0].KeepSource
	leaf.importer.mu.Unlock()
	leaf.mustAnswer(t, "200 one", "GET /a")
	member.mustAnswer(t, "200 one", "GET /a")
	if !kept || connections.Load() != before {
		t.Errorf("the leaf has kept the registry: %t; the origin has had %d more connections", kept, connections.Load()-before)
	}
}
