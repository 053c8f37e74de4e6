package e2e_test

import (
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/guest"
)

const joinScript = `/* edgecache
name: join
kind: handler
*/
export const cacheable = true;
export default { async fetch(request) {
  const parts = await Promise.all([fetch("/item"), fetch("http://stock/count")]);
  const failed = parts.find((part) => !part.ok);
  if (failed) return failed;
  const { cost, ...item } = await parts[0].json();
  return Response.json({ ...item, %s: await parts[1].json() });
} };`

// A joining is three members and their leaves, whose mirror shop has a handler that also reads the mirror stock.
type joining struct {
	*mirrored
	key          ed25519.PrivateKey
	script       string
	save         map[*mirrorNode]func(filters ...object) // writes a node's configuration
	calls, count atomic.Int64                            // at the origin
}

// TestAJoinInAFleet goes through its steps with one set of processes.
func TestAJoinInAFleet(t *testing.T) {
	testkit.WithoutRace(t) // each node compiles the engine
	t.Parallel()
	j := startJoining(t)
	for _, step := range []func(){j.followsAPurge, j.followsADeploy, j.refusesWithoutTheHandler, j.outlastsAnOutage} {
		if step(); t.Failed() {
			return
		}
	}
}

func TestAWorkerFollowsRedirectsOnlyToWhatItWasGrantedAlsoOnALeaf(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	j := newJoining(t)
	j.script = j.signedScript(`export default { fetch: (request) => fetch("/moved" + new URL(request.url).search) };`)
	j.origin.HandleFunc("/moved", func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, r.URL.RawQuery, http.StatusFound) })
	for _, n := range []*mirrorNode{j.addMember(), j.addLeaf()} {
		j.willAnswer(n, "shop", "/?http://stock/item", http.StatusOK, "lamp")
		j.willAnswer(n, "shop", "/?http://"+j.nodes[0].mirrors["stock"]+"/item", http.StatusBadGateway, "has failed") // its port is no grant
	}
}

func newJoining(t *testing.T) *joining {
	j := &joining{mirrored: startMirrors(t, 0, nil), key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), save: map[*mirrorNode]func(...object){}}
	j.script = j.signedScript(fmt.Sprintf(joinScript, "stock"))
	j.count.Store(1)
	j.origin.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "max-age=3600")
		switch r.URL.Path {
		case "/item":
			j.calls.Add(1)
			fmt.Fprint(w, `{"name": "lamp", "cost": 7}`)
		case "/count":
			j.calls.Add(1)
			fmt.Fprint(w, j.count.Load())
		}
	})
	return j
}

func startJoining(t *testing.T) *joining {
	j := newJoining(t)
	for range 3 {
		j.addMember()
	}
	for range 2 {
		j.addLeaf()
	}
	j.awaitNodes()
	j.allAnswer(`{"name":"lamp","stock":1}`)
	return j
}

func (j *joining) signedScript(text string) (path string) {
	path = filepath.Join(j.t.TempDir(), "join.js")
	testkit.WriteFile(j.t, path, text)
	if _, err := guest.Sign(path, "", j.key); err != nil {
		j.t.Fatal(err)
	}
	return path
}

func (j *joining) addMember() *mirrorNode {
	tokens := []object{{"name": "operator", "sha256": fmt.Sprintf("%x", sha256.Sum256([]byte(operatorsToken))), "scopes": []string{"read", "invalidate"}}}
	config := object{"leaves": object{"tokens": []string{"operator"}}, "http": object{"timeout": "30s", "tokens": tokens}}
	if j.members++; j.members == 1 {
		config["gossip"] = object{"join": []string{}}
	}
	return j.start(j.cluster.Add(), "registries", object{"type": "http", "rate": 0}, config)
}

func (j *joining) addLeaf() *mirrorNode {
	return j.start(j.newLeaf(), "mirrors", nil, object{"http": object{"timeout": "30s"}})
}

// start adds both mirrors with some keys to a list of the configuration, and starts the node with the handler.
func (j *joining) start(process *testkit.Node, list string, keys, config object) *mirrorNode {
	n := &mirrorNode{mirrors: map[string]string{}}
	var entries []object
	for _, name := range []string{"shop", "stock"} {
		n.mirrors[name] = testkit.Address(j.t)
		entries = append(entries, object{"name": name, "listen": n.mirrors[name], "address": "http://" + j.origin.address})
		maps.Copy(entries[len(entries)-1], keys)
	}
	maps.Copy(config, object{list: entries, "store": object{"min_free": "0%"}, "plugins": object{"trust": []string{guest.PublicText(j.key)}}, "filters": []object{j.handler()}})
	j.save[n] = func(filters ...object) {
		if config["filters"] = filters; filters == nil {
			delete(config, "filters")
		}
		process.Save(config)
	}
	j.add(n, process, config)
	n.serves()
	return n
}

func (j *joining) handler() object {
	return object{"name": "join", "plugin": j.script, "managed": true, "registries": []string{"shop"}, "allow": []string{"stock"}}
}

func (j *joining) reload(n *mirrorNode, handles bool) {
	if handles {
		j.save[n](j.handler())
	} else {
		j.save[n]()
	}
	j.run(n, 0, "", "reload")
}

func (j *joining) run(on *mirrorNode, code int, want string, args ...string) {
	j.t.Helper()
	if got, stdout, stderr := command(j.t, slices.Concat(args, []string{"--address", on.admin})...); got != code || !strings.Contains(stdout+stderr, want) {
		j.t.Fatalf("%v: exit code %d, want %d and %q:\n%s%s", args, got, code, want, stdout, stderr)
	}
}

func (j *joining) willAnswer(n *mirrorNode, mirror, target string, status int, want string) {
	j.t.Helper()
	testkit.Eventually(j.t, fmt.Sprint("node ", slices.Index(j.nodes, n)+1, " answers ", status, " ", want), func() error {
		if got := j.read(n.url(mirror, target)); got.status != status || !strings.Contains(got.body, want) {
			return fmt.Errorf("%v", got)
		}
		return nil
	})
}

func (j *joining) allAnswer(want string) {
	j.t.Helper()
	for _, n := range j.nodes {
		j.willAnswer(n, "shop", "/product", http.StatusOK, want)
	}
}

// costs counts the origin's calls during a step.
func (j *joining) costs(want int64) (check func()) {
	before := j.calls.Load()
	return func() {
		j.t.Helper()
		if got := j.calls.Load() - before; got != want {
			j.t.Errorf("%d calls at the origin, want %d", got, want)
		}
	}
}

func (j *joining) followsAPurge() {
	defer j.costs(1)()
	j.count.Store(2)
	j.allAnswer(`"stock":1`)
	for _, n := range j.nodes {
		if n.metric(`edgecache_plugins_memoized_total{plugin="join"}`) == 0 {
			j.t.Error("no kept result has answered")
		}
	}
	j.purge(j.t, j.nodes[1].url("stock", "/count"))
	j.allAnswer(`"stock":2`)
}

func (j *joining) followsADeploy() {
	defer j.costs(0)()
	first := j.nodes[0]
	broken := j.signedScript(strings.Replace(fmt.Sprintf(joinScript, "stock"), "parts[1]", "parts[2]", 1))
	j.run(first, 1, "fails for 1 of 1 requests", "plugin", "deploy", "join", broken, "--yes")
	j.whileReading(func() {
		j.run(first, 1, "failures rose", "plugin", "deploy", "join", broken, "--yes", "--force", "--observe", "1h")
	})
	j.allAnswer(`"stock":2`)
	j.run(first, 0, "another body", "plugin", "deploy", "join", j.signedScript(fmt.Sprintf(joinScript, "left")), "--yes", "--observe", "200ms")
	j.allAnswer(`"left":2`)
	j.run(first, 0, "leaves that run it: 2 of 2", "plugin", "rollback", "join")
	j.allAnswer(`"stock":2`)
}

// whileReading keeps the members busy, because any of them may be the first to switch.
func (j *joining) whileReading(step func()) {
	ctx, stop := context.WithCancel(j.t.Context())
	var client sync.WaitGroup
	defer client.Wait()
	defer stop()
	client.Go(func() {
		for i := 0; retry.Sleep(ctx, 10*time.Millisecond) == nil; i++ {
			j.read(j.nodes[i%j.members].url("shop", "/product"))
		}
	})
	step()
}

// refusesWithoutTheHandler leaves the last leaf without it.
func (j *joining) refusesWithoutTheHandler() {
	member, leaf := j.nodes[2], j.nodes[4]
	for _, n := range []*mirrorNode{member, leaf} {
		j.reload(n, false)
		j.willAnswer(n, "shop", "/item", http.StatusServiceUnavailable, "join")
		j.willAnswer(n, "stock", "/count", http.StatusOK, "2")
		if status := n.ask(http.MethodGet, "/v1/status", ""); !strings.Contains(string(status.body), "{name: join, plugin: …, registries: [shop]") {
			j.t.Errorf("no remedy in %q", status.Degraded)
		}
	}
	testkit.Until(j.t, "the difference shows", func() bool {
		return strings.Contains(string(j.nodes[0].ask(http.MethodGet, "/v1/members", "").body), "lacks handler join of mirror shop")
	})
	j.reload(member, true)
	j.willAnswer(member, "shop", "/product", http.StatusOK, `"stock":2`)
	narrower := j.handler()
	narrower["services"] = []string{"product"}
	j.save[member](narrower)
	j.run(member, 0, "", "reload", "--force")
	j.willAnswer(member, "shop", "/item", http.StatusServiceUnavailable, "join")
	j.reload(member, true)
	j.willAnswer(member, "shop", "/item", http.StatusOK, `"stock":2`)
}

func (j *joining) outlastsAnOutage() {
	j.origin.down()
	j.run(j.nodes[0], 0, "", "invalidate", "--all", "--wait", "fleet", "--timeout", "60s")
	for _, n := range j.nodes[:4] {
		if got := j.read(n.url("shop", "/product")); got.body != `{"name":"lamp","stock":2}` {
			j.t.Errorf("without the origin: %v", got)
		}
	}
	j.reload(j.nodes[2], false)
	j.willAnswer(j.nodes[2], "shop", "/item", http.StatusServiceUnavailable, "join")
	for _, n := range j.nodes[3:] {
		n.stop()
	}
	for _, n := range j.nodes[:3] {
		n.Kill()
	}
	for _, n := range j.nodes[2:] {
		n.node = n.again()
	}
	j.willAnswer(j.nodes[3], "shop", "/product", http.StatusOK, `{"name":"lamp","stock":2}`)
	for _, i := range []int{2, 4} {
		if got := j.read(j.nodes[i].url("shop", "/item")); got.status != http.StatusServiceUnavailable {
			j.t.Errorf("node %d after a restart without the handler: %v", i, got)
		}
	}
}
