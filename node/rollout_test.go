package node

import (
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// filterModule returns a filter that keeps the instances whose bits are set in a mask below 4.
func filterModule(mask byte) string {
	sized := func(s string) string { return string([]byte{byte(len(s))}) + s }
	section := func(kind byte, items ...string) string {
		return string([]byte{kind}) + sized(string([]byte{byte(len(items))})+strings.Join(items, ""))
	}
	body := func(code string) string { return sized("\x00" + code + "\x0b") }
	return "\x00asm\x01\x00\x00\x00" +
		section(1, "\x60\x00\x00", "\x60\x00\x01\x7f", "\x60\x01\x7f\x01\x7f", "\x60\x01\x7f\x01\x7e") +
		section(3, "\x00", "\x01", "\x01", "\x02", "\x03") +
		section(5, "\x00\x02") +
		section(7, sized("memory")+"\x02\x00", sized("edgecache_abi_v1")+"\x00\x00", sized("ec_abi")+"\x00\x01", sized("ec_init")+"\x00\x02", sized("ec_arena")+"\x00\x03", sized("ec_filter")+"\x00\x04") +
		section(10, body(""), body("\x41\x80\x80\x04"), body("\x41\x00"), body("\x41\x80\x08"), body("\x42\x81\x80\x80\x80"+string([]byte{mask << 4})))
}

const (
	filterManifest = "name: lane\nkind: filter\nabi: \"1.0\"\nmay: [drop]\n"
	showsBoth      = `^200 .*"shown".*"unwanted"`
	hidesOne       = `^200 .*"instances":\[\{"id":"shown"[^}]*\}\]`
)

// A workshop signs modules with its key.
type workshop struct {
	t      *testing.T
	key    ed25519.PrivateKey
	server string // has no module
}

func newWorkshop(t *testing.T, seed byte) workshop {
	server := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(server.Close)
	return workshop{t, ed25519.NewKeyFromSeed(slices.Repeat([]byte{seed}, ed25519.SeedSize)), server.Listener.Addr().String()}
}

func (w workshop) trusted() string {
	return fmt.Sprintf("plugins: {trust: [%q], download: {plain_http: [%q]}}\n", guest.PublicText(w.key), w.server)
}

func (w workshop) signed(module, manifest string) (path string) {
	path = filepath.Join(w.t.TempDir(), "m.wasm")
	testkit.WriteFile(w.t, path, module)
	testkit.WriteFile(w.t, strings.TrimSuffix(path, "wasm")+"yaml", manifest)
	if _, err := guest.Sign(path, "", w.key); err != nil {
		w.t.Fatal(err)
	}
	return path
}

// lane returns the keys for a managed filter that keeps all instances.
func (w workshop) lane(onFailure string) string {
	return w.trusted() + fmt.Sprintf("filters: [{name: lane, plugin: %q, managed: true, on_failure: %s}]\n", w.signed(filterModule(3), filterManifest), onFailure)
}

// roll deploys a module, or without one rolls back.
func (w workshop) roll(on fleetNode, plugin, module, manifest string) {
	w.t.Helper()
	q := registry.RolloutRequest{Plugin: plugin, Force: true}
	if module != "" {
		signature, err := os.ReadFile(w.signed(module, manifest) + ".sig")
		q.SHA256, q.Manifest, q.Signature = fmt.Sprintf("%x", sha256.Sum256([]byte(module))), []byte(manifest), signature
		if err != nil || on.rollouts.Upload(q.SHA256, 0, []byte(module)) != nil {
			w.t.Fatal("no upload", err)
		}
	}
	testkit.Eventually(w.t, "the start of a rollout", func() error {
		_, err := on.rollouts.Start(w.t.Context(), q)
		return err
	})
	testkit.Until(w.t, "its end", func() bool { r, _ := on.rollouts.Report(plugin); return r.Ended() })
	if r, _ := on.rollouts.Report(plugin); r.State != registry.RolloutDone {
		w.t.Fatalf("%+v", r)
	}
}

// fleetKeys returns the keys of a member that has filters and takes leaves, and a function for those of a leaf.
func fleetKeys(t *testing.T) (member string, leaf func(of fleetNode) string) {
	const token = "the-token-of-leaves"
	services := testkit.Files(t, "s.yaml", "services: [{name: web, instances: [{id: shown, address: a, port: 1}, {id: unwanted, address: b, port: 1}]}]")
	file := testkit.Files(t, "token", token)
	return fmt.Sprintf("http: {listen: \"127.0.0.1:0\", tokens: [{name: edge, sha256: %x, scopes: [read]}]}\nleaves: {tokens: [edge]}\n%sregistries: [{name: s, type: file, path: %q}]\n",
			sha256.Sum256([]byte(token)), asParent, services),
		func(of fleetNode) string {
			return fmt.Sprintf("%sparent: {address: [%q], token_file: %q}\n", openPort, of.Addrs().Peer, file)
		}
}

func (f fleetNode) awaitLeaves(t *testing.T, want string) {
	t.Helper()
	testkit.Eventually(t, "the leaves' versions", func() error {
		got := ""
		for _, g := range f.Fleet(t.Context(), registry.FleetQuery{Limit: 1}).Totals.Plugins {
			got += fmt.Sprintln(g.Names, g.State, g.From, g.Sequence, strings.Contains(g.Error, "plugins.trust"))
		}
		if got != want {
			return fmt.Errorf("got\n%swant\n%s", got, want)
		}
		return nil
	})
}

func TestLeavesFollowAFilterThatTheyTrust(t *testing.T) {
	t.Parallel()
	ours, theirs := newWorkshop(t, 1), newWorkshop(t, 2)
	memberKeys, below := fleetKeys(t)
	origin := originOf(t, "page")
	memberKeys = strings.Replace(memberKeys, "registries: [", "registries: ["+mirrorEntry("api", origin, "127.0.0.1:0")+", ", 1)
	member := openFleetNode(t, "core", memberKeys+ours.lane("closed"))
	site := openFleetNode(t, "site", below(member)+"leaves: {listen: \"127.0.0.1:0\"}\n")
	shop := openFleetNode(t, "shop", fmt.Sprintf("%sparent: {address: [%q]}\n", openPort, site.Addrs().Peer)+ours.lane("closed"))
	closed := openFleetNode(t, "closed", below(member)+theirs.lane("closed")+fmt.Sprintf("mirrors: [{name: api, listen: \"127.0.0.1:0\", address: %q}]\n", origin))
	open := openFleetNode(t, "open", below(member)+theirs.lane("open"))
	for _, leaf := range []fleetNode{shop, closed, open} {
		leaf.awaitAnswer(t, "/v1/services/web", showsBoth)
	}

	ours.roll(member, "lane", filterModule(1), filterManifest)
	member.awaitLeaves(t, "[closed open] refuses file 1 true\n[shop] follows deploy 1 false\n")
	shop.awaitAnswer(t, "/v1/services/web", hidesOne)
	open.awaitAnswer(t, "/v1/services/web", showsBoth)
	for _, path := range []string{"/v1/services/web", "/v1/health/service/web", "/v1/catalog/services"} {
		closed.awaitAnswer(t, path, `^50[03] `)
	}
	closed.awaitAnswer(t, "/v1/services", `^200 .*"web"`) // no version of it may deny
	closed.willAnswer(t, "200 page", "GET /a")
	for _, leaf := range []fleetNode{closed, open} {
		leaf.awaitProblem(t, "plugin lane: this node cannot run the deployed version")
		testkit.Until(t, "a leaf that is not ready", func() bool { return !leaf.Status().Ready })
	}
	if _, err := shop.rollouts.Start(t.Context(), registry.RolloutRequest{Plugin: "lane"}); err == nil || !strings.HasSuffix(err.Error(), "such as core") {
		t.Errorf("a rollback on a leaf: %v", err)
	}

	ours.roll(member, "lane", "", "")
	for _, leaf := range []fleetNode{shop, closed, open} {
		leaf.awaitAnswer(t, "/v1/services/web", showsBoth)
		testkit.Until(t, "a ready leaf", func() bool { return leaf.Status().Ready })
	}
}

// unavailable returns the keys of a module whose server does not have it.
func (w workshop) unavailable() string {
	return fmt.Sprintf("plugin: \"http://%s/m.wasm\", sha256: %x, managed: true", w.server, sha256.Sum256(nil))
}

func TestALeafThatCannotDownloadItsFilterGetsTheDeployedOne(t *testing.T) {
	t.Parallel()
	w := newWorkshop(t, 1)
	memberKeys, below := fleetKeys(t)
	member := openFleetNode(t, "core", memberKeys+w.lane("closed"))
	other := w.signed(filterModule(3), filterManifest)
	leaf := openFleetNode(t, "shop", below(member)+w.trusted()+
		fmt.Sprintf("filters: [{name: first, plugin: %q}, {name: lane, %s}, {name: last, plugin: %[1]q}]\n", other, w.unavailable()))
	leaf.awaitProblem(t, "plugin lane: this node cannot run the module of its file")
	leaf.awaitAnswer(t, "/v1/services/web", `^503 .*no module for it yet`)

	w.roll(member, "lane", filterModule(1), filterManifest)
	leaf.awaitAnswer(t, "/v1/services/web", hidesOne)
	testkit.Until(t, "a ready leaf", func() bool { return leaf.Status().Ready })
	if filters := leaf.filters(); len(filters) != 3 || filters[1].Name != "lane" {
		t.Errorf("the filters are %+v", filters)
	}
}

func TestAMemberThatCannotDownloadItsAdapterGetsTheDeployedOne(t *testing.T) {
	t.Parallel()
	const manifest = "name: shop\nkind: adapter\nabi: \"1.0\"\n"
	w, secret := newWorkshop(t, 1), testkit.Files(t, "key", strings.Repeat("A", 43)+"=")
	keys := func(join, plugin string) string {
		return fmt.Sprintf("%s%sgossip: {peer_listen: \"127.0.0.1:0\", join: [%s], secret_file: %q}\nregistries: [{name: shop, type: wasm, %s}]\n", openPort, w.trusted(), join, secret, plugin)
	}
	first := openFleetNode(t, "first", keys("", fmt.Sprintf("plugin: %q, managed: true", w.signed(adapterModule("file"), manifest))))
	w.roll(first, "shop", adapterModule("deployed"), manifest)
	second := openFleetNode(t, "second", keys(first.Addrs().Peer, w.unavailable()))
	testkit.Until(t, "a ready member", func() bool { return second.Status().Ready })
	second.awaitAnswer(t, "/v1/services/web", `^200 .*"deployed"`)
}
