//go:build linux

package jobs_test

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// A recipeJob runs a recipe with a handler on two members and a leaf. nginx has no counterpart to it.
type recipeJob struct {
	name string
	play func(t testing.TB, program string)
}

func recipeJobs() []recipeJob {
	return []recipeJob{{"graphql", playGraphQL}, {"flag-and-price", playFlagAndPrice}}
}

// A handledSite has the members first, and the leaf last.
type handledSite struct {
	t       testing.TB
	nodes   []*testkit.Node
	mirrors []string // their addresses
}

// startRecipe replaces the placeholders of a recipe. The leaf has the recipe's filters, a port for api, and the backends.
func startRecipe(t testing.TB, program, name, leafScopes string, backends []string, placeholders ...string) *handledSite {
	read := func(file string) string {
		text, err := os.ReadFile(testkit.InRepository(t, filepath.Join("wasm-examples/recipes", name, file)))
		must(t, err)
		return string(text)
	}
	s, c := &handledSite{t: t}, testkit.NewCluster(t, program)
	c.Seeds, c.Parent = 1, testkit.Section{"token_file": "leaf.token"}
	for i := range 3 {
		n, mirror := c.Add(), testkit.Address(t)
		config := strings.NewReplacer(append(placeholders, "127.0.0.1:8081", mirror)...).Replace(read("edgecache.yaml"))
		if i < 2 {
			config += fmt.Sprintf("leaves: {tokens: [leaf]}\nhttp: {listen: %q, drain: 0s, tokens: [{name: leaf, sha256: %x, scopes: [%s]}]}\n",
				n.Data, sha256.Sum256([]byte(leafToken)), leafScopes)
		} else {
			n.Parents = []string{c.Nodes[0].Peer}
			config, _, _ = strings.Cut(config, "\nregistries:")
			config += fmt.Sprintf("\nmirrors:\n  - {name: api, listen: %q}\n", mirror)
			for _, backend := range backends {
				config += fmt.Sprintf("  - {name: %s}\n", backend)
			}
		}
		n.WriteFile(name+".js", read(name+".js"))
		n.WriteFile("leaf.token", leafToken)
		n.Configure(config + "store: {min_free: 0%}\n")
		n.Start()
		s.nodes, s.mirrors = append(s.nodes, n), append(s.mirrors, mirror)
	}
	for _, n := range s.nodes {
		n.AwaitReady()
	}
	return s
}

// run returns what a client prints that asks a node.
func (s *handledSite) run(c client, node int) string {
	env, err := c.find()
	must(s.t, err)
	return runScript(s.t.Context(), c.script, s.t.TempDir(), append(env, "PATH="+os.Getenv("PATH"), "URL=http://"+s.mirrors[node]))
}

func (s *handledSite) expect(c client, node int, want string) {
	s.t.Helper()
	if got := s.run(c, node); !strings.Contains(got, want) {
		s.t.Fatalf("node %d: %s got %s, want %s", node, c.program, got, want)
	}
}

func (s *handledSite) awaitAll(c client, want string) {
	s.t.Helper()
	for node := range s.nodes {
		testkit.Eventually(s.t, fmt.Sprintf("node %d answers %s", node, want), func() error {
			if got := s.run(c, node); !strings.Contains(got, want) {
				return fmt.Errorf("%s got %s", c.program, got)
			}
			return nil
		})
	}
}

// crash kills all nodes once their disks have the entries, and starts them two hours later.
func (s *handledSite) crash() {
	for _, n := range s.nodes {
		n.AwaitMetric("edgecache_cache_disk_pending", 0)
	}
	expire() // the store syncs its last writes in the background
	for _, n := range s.nodes {
		n.Kill()
		n.SetClock(jump(2 * time.Hour))
	}
	for _, n := range s.nodes {
		n.Start()
	}
}

// startUpstream returns the URL of a server, and the link that an outage cuts.
func startUpstream(t testing.TB, serve http.HandlerFunc) (string, *relay.Relay) {
	address := testkit.Address(t)
	return "http://" + address, relay.Start(t, address, testkit.NewServer(t, serve).Listener.Addr().String())
}

func octokitAsks(user, document string) client {
	return client{program: "api-clients/package.json", script: fmt.Sprintf(`cd "$ROOT"; node --input-type=module -e 'import { Octokit } from "@octokit/core";
console.log(JSON.stringify(await new Octokit({ baseUrl: process.env.URL, auth: %q }).graphql(%q)))'`, user, document)}
}

func playGraphQL(t testing.TB, program string) {
	var name, queries, mutations atomic.Int64
	api, link := startUpstream(t, func(w http.ResponseWriter, r *http.Request) {
		var body struct{ Query string }
		_ = json.NewDecoder(r.Body).Decode(&body) // a wrong one gets the product
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		switch {
		case strings.HasPrefix(body.Query, "mutation"):
			name.Add(1)
			fmt.Fprintf(w, `{"data": {"done": %d}}`, mutations.Add(1))
		case strings.Contains(body.Query, "viewer"):
			fmt.Fprintf(w, `{"data": {"viewer": "%s %d"}}`, r.Header.Get("Authorization"), name.Load())
		default:
			queries.Add(1)
			fmt.Fprintf(w, `{"data": {"product": "lamp %d"}}`, name.Load())
		}
	})
	s := startRecipe(t, program, "graphql", "read, write", nil, "https://api.example", api, "ttl: 60", "ttl: 3600")
	product := client{program: "curl", script: `curl -sS $URL/graphql --json '{"query": "{ product { name } }"}'`}
	ann, bob := octokitAsks("ann", "{ viewer { name } }"), octokitAsks("bob", "{ viewer { name } }")
	s.awaitAll(product, "lamp 0")
	s.awaitAll(ann, "token ann 0")
	s.awaitAll(bob, "token bob 0")
	before := queries.Load()
	if s.awaitAll(product, "lamp 0"); queries.Load() != before {
		t.Errorf("%d calls for a query that all nodes have", queries.Load()-before)
	}

	for _, done := range []string{`"done":1`, `"done":2`} {
		s.expect(octokitAsks("ann", `mutation { renameProduct(name: "a") { name } }`), 0, done)
	}
	s.expect(product, 1, "lamp 2")
	s.expect(ann, 1, "token ann 0")
	s.expect(octokitAsks("ann", "mutation { unknown }"), 1, `"done":3`)
	s.expect(ann, 0, "token ann 3")
	s.awaitAll(product, "lamp 3")
	s.awaitAll(ann, "token ann 3")

	link.Set(relay.Dead)
	s.crash()
	s.awaitAll(product, "lamp 3")
	s.awaitAll(ann, "token ann 3")
	s.expect(bob, 0, "got no answer") // the last mutation has purged his copy
}

func playFlagAndPrice(t testing.TB, program string) {
	const key = "the-key-of-the-node"
	prices, link := startUpstream(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer "+key {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		fmt.Fprint(w, `{"price": 7, "cost": 4}`)
	})
	consul := testkit.StartConsul(t)
	s := startRecipe(t, program, "flag-and-price", "read", []string{"prices"},
		"https://api.example", "http://"+testkit.Address(t), "https://prices.example", prices, "CHANGE-ME", key, "http://127.0.0.1:8500", consul.URL())
	page := client{program: "curl", script: `curl -sSi "$URL/product?id=1"`}
	s.awaitAll(page, "\r\n\r\n<p>7</p>")
	for _, step := range [][2]string{{"on", "<h1>Sale</h1><p>7"}, {"off", "\r\n\r\n<p>7"}, {"on", "<h1>Sale</h1><p>7"}} {
		s.expect(client{program: "consul/usr/bin/consul", script: fmt.Sprintf(`$PROGRAM kv put -http-addr %s flags/sale %s`, consul.HTTP, step[0])}, 0, "Success")
		s.awaitAll(page, step[1])
		s.awaitAll(page, "edgecache-handler; hit")
	}
	for node := range s.nodes {
		if got := s.run(client{program: "curl", script: `curl -sS "$URL/_mirrors/prices/prices?id=1"`}, node); strings.Contains(got, "cost") {
			t.Errorf("a client has reached the backend through node %d", node)
		}
	}

	consul.Kill()
	link.Set(relay.Dead)
	s.awaitAll(page, "<h1>Sale</h1><p>7")
	s.crash()
	if jump(week) > 0 {
		s.awaitAll(page, "<h1>Sale</h1><p>7 (may be out of date)")
	} else {
		s.awaitAll(page, "<h1>Sale</h1><p>7")
	}
}
