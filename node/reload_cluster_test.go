package node

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/rollout"
	"github.com/edgecache/edgecache/registry"
)

// reloadCluster makes a reload, calls meanwhile until it has ended, and checks how.
func (f fleetNode) reloadCluster(t *testing.T, q registry.RolloutRequest, want string, meanwhile func()) (r registry.Rollout) {
	t.Helper()
	q.Plugin = registry.ConfigRollout
	if _, err := f.rollouts.Start(t.Context(), q); err != nil {
		t.Fatal(err)
	}
	testkit.Until(t, "the end of the reload", func() bool {
		if r, _ = f.rollouts.Report(q.Plugin); meanwhile != nil {
			meanwhile()
		}
		return r.Ended()
	})
	if got := r.State + ": " + r.Error; !strings.HasPrefix(got, want) {
		t.Fatalf("%s, want %s", got, want)
	}
	return r
}

func (f fleetNode) mustRunItsFile(t *testing.T, want bool) {
	t.Helper()
	if faults := f.Status().Faults; (fault.Select(faults, "", fault.ReloadRefused) == nil) != want || want && faults != nil {
		t.Fatalf("%s has the faults %v", f.options.Name, faults)
	}
}

// laneKeys returns the keys of a node with a filter, and the path of its module, which keeps all instances.
func laneKeys(t *testing.T) (keys, module string) {
	services := testkit.Files(t, "s.yaml", "services: [{name: web, instances: [{id: shown, address: a, port: 1}, {id: unwanted, address: b, port: 1}]}]")
	module = filepath.Join(t.TempDir(), "m.wasm")
	testkit.WriteFile(t, module, filterModule(3))
	testkit.WriteFile(t, strings.TrimSuffix(module, "wasm")+"yaml", filterManifest)
	return fmt.Sprintf("registries: [{name: s, type: file, path: %q}]\nfilters: [{name: lane, plugin: %q}]\n", services, module), module
}

var trappingFilter = strings.Replace(filterModule(3), "\x42\x81\x80\x80\x80\x30", "\x00\x01\x01\x01\x01\x01", 1)

func TestAnUndoneReloadRunsTheFormerModuleAndKeepsATokenRevoked(t *testing.T) {
	t.Parallel()
	keys, module := laneKeys(t)
	tokens := func(name string) string {
		return fmt.Sprintf("http: {listen: \"127.0.0.1:0\", tokens: [{name: %s, sha256: %x, scopes: [read]}]}\n", name, sha256.Sum256([]byte("the-token-of-"+name)))
	}
	n := openFleetNode(t, "n", tokens("old")+keys)
	ask := func(name string) string {
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+n.Addrs().HTTP+"/v1/services/web", nil)
		req.Close, req.Header = true, http.Header{"Authorization": {"Bearer the-token-of-" + name}}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		text, _ := io.ReadAll(resp.Body)
		return fmt.Sprint(resp.StatusCode, " ", string(text))
	}
	awaitMatch(t, showsBoth, func() string { return ask("old") })
	testkit.WriteFile(t, module, trappingFilter)
	testkit.WriteFile(t, n.file, n.head+tokens("new")+keys)

	n.reloadCluster(t, registry.RolloutRequest{DryRun: true}, "refused: n: filter lane: in its trial", nil)
	n.mustRunItsFile(t, true)
	r := n.reloadCluster(t, registry.RolloutRequest{Force: true, Observe: time.Hour}, "undone: n: failures rose", func() { ask("new") })
	if got := r.Nodes[0].Changes + "; " + r.Nodes[0].Kept; got != "filters.lane, http.tokens; http.tokens" {
		t.Errorf("changed and kept: %s", got)
	}
	awaitMatch(t, showsBoth, func() string { return ask("new") })
	awaitMatch(t, "^401", func() string { return ask("old") })
	n.mustRunItsFile(t, false)
	n.awaitAudit(t, `"config-rollout".*undone`)
	metrics := n.scrape(t)
	for _, want := range []string{`generation{plugin="lane"} 3`, `rollouts_total{plugin="(configuration)",result="undone"} 1`, `failures_total{kind="fuel",plugin="lane"} 0`,
		fmt.Sprintf(`info{from="file",plugin="lane",version="lane, sha256 %.6x"} 1`, sha256.Sum256([]byte(filterModule(3))))} {
		if !strings.Contains(metrics, "edgecache_plugins_"+want) {
			t.Errorf("the metrics lack %s", want)
		}
	}

	testkit.WriteFile(t, module, "no module")
	n = n.restarted(t)
	awaitMatch(t, showsBoth, func() string { return ask("new") }) // The start has fallen back on the former module.
}

func TestAConfirmedReloadCanBeUndoneUntilTheNodeReloadsAlone(t *testing.T) {
	t.Parallel()
	keys, module := laneKeys(t)
	n := openFleetNode(t, "n", openPort+keys)
	reload, undo := registry.RolloutRequest{Force: true}, registry.RolloutRequest{Undo: true}
	testkit.WriteFile(t, module, filterModule(1))
	n.reloadCluster(t, reload, "done", nil)
	n.awaitAnswer(t, "/v1/services/web", hidesOne)
	n.reloadCluster(t, undo, "done", nil)
	n.awaitAnswer(t, "/v1/services/web", showsBoth)
	n.mustRunItsFile(t, false)

	n.reloadCluster(t, reload, "done", nil)
	n.mustRunItsFile(t, true)
	if err := n.reload(t.Context()); err != nil {
		t.Fatal(err)
	}
	n.reloadCluster(t, undo, "refused: n: it no longer has the configuration", nil)

	staged, _, err := rolloutHost{n.Node}.StageReload(t.Context(), rollout.ReloadRequest{})
	if err != nil || n.reload(t.Context()) != nil || staged.Switch() == nil {
		t.Errorf("a configuration from before the node's own reload takes effect (%v)", err)
	}
}

func TestOneBadFileChangesNobodyAndItsSettingsStayOnItsMember(t *testing.T) {
	t.Parallel()
	gossip := func(join string) string {
		return fmt.Sprintf("gossip: {peer_listen: \"127.0.0.1:0\", join: [%s]}\n", join)
	}
	keys, _ := laneKeys(t)
	one := openFleetNode(t, "one", openPort+keys+gossip(""))
	second := openPort + keys + gossip(one.Addrs().Peer)
	two := openFleetNode(t, "two", second)
	for _, n := range []fleetNode{one, two} {
		testkit.Until(t, "a cluster", func() bool { return n.gossip.Synced() && len(n.gossip.Peers()) == 1 && n.gossip.Peers()[0].Connected })
	}
	testkit.WriteFile(t, one.file, one.head+openPort+keys+gossip("")+"cache: {ttl: 7s}\n")
	for edit, want := range map[string]string{
		"cache: {ttl: hunter2}\n":                               "its file has a mistake",
		"tracing: {endpoint: \"http://127.0.0.1:1/hunter2\"}\n": "only a restart can change tracing.endpoint",
	} {
		testkit.WriteFile(t, two.file, two.head+second+edit)
		r := one.reloadCluster(t, registry.RolloutRequest{}, "refused: two: "+want, nil)
		if text, _ := json.Marshal(r); strings.Contains(string(text), "hunter2") {
			t.Errorf("the report has a setting: %s", text)
		}
	}
	testkit.WriteFile(t, two.file, two.head+strings.Replace(second, "filters: [", "filters: [{name: added, plugin: hunter2.wasm}, ", 1))
	if r := one.reloadCluster(t, registry.RolloutRequest{}, "refused: two: the module of filter added does not load", nil); strings.Contains(r.Error, "hunter2") {
		t.Errorf("the report has a setting: %s", r.Error)
	}
	if two.reloads.done.Load()+one.reloads.done.Load() > 0 {
		t.Error("a member has switched")
	}
	one.mustRunItsFile(t, false)
	testkit.WriteFile(t, two.file, two.head+second)
	r := one.reloadCluster(t, registry.RolloutRequest{Observe: time.Hour}, "done", nil)
	if got := fmt.Sprintf("[%s] [%s] %t", r.Nodes[0].Changes, r.Nodes[1].Changes, r.Nodes[0].Running == r.Nodes[1].New); got != "[cache] [] true" {
		t.Errorf("%s: %+v", got, r)
	}
	testkit.WriteFile(t, two.file, two.head+strings.Replace(second, "registries: [", `registries: [{name: r, type: redis, address: "127.0.0.1:1", password: "hunter2\n"}, `, 1))
	r = one.reloadCluster(t, registry.RolloutRequest{DryRun: true}, "tried", nil)
	if text, _ := json.Marshal(r); r.Nodes[1].FileWarnings <= r.Nodes[0].FileWarnings || strings.Contains(string(text), "password") {
		t.Errorf("with a password that ends in a line break: %s", text)
	}
}

// openPair starts two members. fileOf returns the text of a member's file, with other keys.
func openPair(t *testing.T, keys string) (one, two fleetNode, fileOf func(n fleetNode, keys string) string) {
	gossip := func(join string) string {
		return fmt.Sprintf("gossip: {peer_listen: \"127.0.0.1:0\", join: [%s]}\n", join)
	}
	one = openFleetNode(t, "one", keys+gossip(""))
	two = openFleetNode(t, "two", keys+gossip(one.Addrs().Peer))
	for _, n := range []fleetNode{one, two} {
		testkit.Until(t, "a cluster", func() bool { return n.gossip.Synced() && len(n.gossip.Peers()) == 1 && n.gossip.Peers()[0].Connected })
	}
	return one, two, func(n fleetNode, keys string) string {
		if n.file == one.file {
			return n.head + keys + gossip("")
		}
		return n.head + keys + gossip(one.Addrs().Peer)
	}
}

func TestARefusedReloadSaysWhereATokenHasEnded(t *testing.T) {
	t.Parallel()
	tokens := func(names ...string) (text string) {
		for _, name := range names {
			text += fmt.Sprintf("{name: %s, sha256: %x, scopes: [read, admin]}, ", name, sha256.Sum256([]byte("the-token-of-"+name)))
		}
		return "http: {listen: \"127.0.0.1:0\", tokens: [" + text + "]}\n"
	}
	const mistake = "cache: {ttl: soon}\n"
	keys, _ := laneKeys(t)
	one, two, fileOf := openPair(t, tokens("a", "b", "c")+keys)
	testkit.WriteFile(t, one.file, fileOf(one, tokens("a", "b")+keys))
	testkit.WriteFile(t, two.file, fileOf(two, tokens("a", "b")+keys+mistake))
	for _, want := range []string{"http.tokens", ""} { // the second reload has nothing left to end
		for _, n := range one.reloadCluster(t, registry.RolloutRequest{}, "refused: two", nil).Nodes {
			if n.Kept != want {
				t.Errorf("%s keeps %q, want %q", n.Name, n.Kept, want)
			}
		}
	}

	testkit.WriteFile(t, two.file, fileOf(two, tokens("a")+keys+mistake))
	for _, want := range []string{"the access that the file takes away in http.tokens has ended", "nothing changed"} {
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+two.Addrs().Admin+"/v1/config/reload", strings.NewReader("{}"))
		req.Close, req.Header = true, http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer the-token-of-a"}}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		text, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if !strings.Contains(string(text), `"detail":"`+want) {
			t.Errorf("%s, want %s", text, want)
		}
	}
}
