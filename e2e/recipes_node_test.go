package e2e_test

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/goccy/go-yaml"

	"github.com/edgecache/edgecache/internal/testkit"
)

const (
	recipesDir   = "../wasm-examples/recipes"
	recipeSecret = "the-token-and-the-key-of-the-recipes"
)

// A recipeNode is a node that takes one recipe after the other, by a reload.
type recipeNode struct {
	*node
	own    object // the sections that each configuration needs in a test
	issuer issuerKey
}

func startRecipeNode(t *testing.T) *recipeNode {
	own := object{"node": object{"name": "edge-1"}, "store": object{"min_free": "0%"}, "admin": object{"listen": testkit.Address(t)},
		"http": object{"listen": testkit.Address(t), "drain": "0s", "timeout": "30s", "without_tokens": "open", "trusted_proxies": []string{"127.0.0.1"}}}
	first := maps.Clone(own)
	first["registries"] = []object{{"name": "api", "type": "http", "address": "http://" + testkit.Address(t), "listen": testkit.Address(t)}}
	return &recipeNode{start(t, text(first)), own, newIssuerKey(t)}
}

// A recipeRun is a recipe in front of origins of its own.
type recipeRun struct {
	*recipeNode
	t      *testing.T
	web    *mirrored // only for its client
	mirror string
	origin *httptest.Server
	calls  atomic.Int64 // of the first origin
	down   atomic.Bool
	stock  atomic.Int64
}

// load makes the node run a recipe's files, with the test's addresses and secrets in place of the examples.
func (n *recipeNode) load(t *testing.T, dir string) *recipeRun {
	client := &http.Client{Transport: &http.Transport{}, Timeout: 2 * deadline, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	r := &recipeRun{recipeNode: n, t: t, web: &mirrored{t: t, client: client}, mirror: testkit.Address(t)}
	r.origin = httptest.NewServer(r.originOf("main"))
	second := httptest.NewServer(r.originOf("second"))
	t.Cleanup(func() { client.CloseIdleConnections(); r.origin.Close(); second.Close() })
	file, err := os.ReadFile(filepath.Join(dir, "edgecache.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	x, y := n.issuer.point(t)
	filled := strings.NewReplacer("https://api.example", r.origin.URL, "https://next.example", second.URL, "https://backup.example", second.URL,
		"https://prices.example", second.URL, "127.0.0.1:8500", testkit.Address(t), "ttl: 60", "ttl: 3600",
		"https://auth.example", second.URL, "127.0.0.1:8081", r.mirror, "127.0.0.1:8082", testkit.Address(t), "plugin: ./", "plugin: "+dir+"/",
		"sha256: CHANGE-ME", fmt.Sprintf(`sha256: "%x"`, sha256.Sum256([]byte(recipeSecret))), "CHANGE-ME", recipeSecret, "CHANGE-X", `"`+x+`"`, "CHANGE-Y", `"`+y+`"`,
		"per_minute: 600", "per_minute: 5", "ttl: 1m", "ttl: 1h", "404: 1m", "404: 1h", // nothing may expire on a busy machine
	).Replace(string(file))
	var config object
	if err := yaml.Unmarshal([]byte(filled), &config); err != nil {
		t.Fatal(err)
	}
	for section, keys := range n.own {
		merged := maps.Clone(keys.(object))
		if theirs, ok := config[section].(object); ok {
			maps.Copy(merged, theirs)
		}
		config[section] = merged
	}
	testkit.WriteFile(t, n.config, text(config))
	r.command("reload")
	return r
}

func (r *recipeRun) command(args ...string) {
	r.t.Helper()
	if code, out, errs := command(r.t, append(args, "--config", r.config)...); code != 0 {
		r.t.Fatalf("%v: %d %s%s", args, code, out, errs)
	}
}

// originOf returns an origin that answers with what it was asked.
func (r *recipeRun) originOf(who string) http.HandlerFunc {
	return func(w http.ResponseWriter, asked *http.Request) {
		path, main := asked.URL.Path, who == "main"
		if main {
			r.calls.Add(1)
		}
		admitted := asked.Header.Get("Authorization") == "Bearer alice" && asked.Header.Get("X-Original-Uri") == "/paid"
		switch failing := r.down.Load() || path == "/failing"; {
		case asked.Method == http.MethodOptions:
			w.WriteHeader(http.StatusMethodNotAllowed)
		case main && failing:
			w.WriteHeader(http.StatusServiceUnavailable)
		case path == "/check" && !admitted:
			w.WriteHeader(http.StatusUnauthorized)
		case path == "/package":
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprint(w, `{"dist-tags": {"latest": "1.1.0"}, "versions": {"1.0.0": {}, "1.1.0": {}}, "time": {"1.0.0": "2020-01-01", "1.1.0": "2999-01-01"}}`)
		case path == "/missing":
			w.WriteHeader(http.StatusNotFound)
		default:
			maps.Copy(w.Header(), headerOf("Content-Type", "application/json", "Server", "origin", "Surrogate-Key", path[1:]))
			_ = json.NewEncoder(w).Encode(object{"who": who, "path": asked.URL.RequestURI(), "site": asked.Header.Get("X-Site"), // the node may have left
				"cost": 7, "left": r.stock.Load(), "link": "http://" + asked.Host + "/x"})
		}
	}
}

// ask sends a request, such as "GET /a", with names and values of headers. It demands a status.
func (r *recipeRun) ask(status int, request string, pairs ...string) delivery {
	r.t.Helper()
	got := r.try(request, pairs...)
	if got.err != nil || got.status != status {
		r.t.Fatalf("%s %q: %v, want status %d", request, pairs, got, status)
	}
	return got
}

func (r *recipeRun) try(request string, pairs ...string) delivery {
	method, target, _ := strings.Cut(request, " ")
	return r.web.send(r.t.Context(), method, "http://"+r.mirror+target, headerOf(pairs...), "")
}

// kept is ask, but also demands that a repeated request gets the same from a kept result, without a call of the origin.
func (r *recipeRun) kept(status int, request string, pairs ...string) delivery {
	r.t.Helper()
	first, before := r.ask(status, request, pairs...), r.calls.Load()
	again := r.ask(status, request, pairs...)
	r.has(strings.Join(again.header.Values("Cache-Status"), ", "), "edgecache-handler; hit")
	r.equal(again.body, first.body)
	r.called(before)
	return again
}

// called demands a number of calls of the first origin since the recipe was loaded.
func (r *recipeRun) called(want int64) {
	r.t.Helper()
	if got := r.calls.Load(); got != want {
		r.t.Errorf("the origin has had %d calls, want %d", got, want)
	}
}

func (r *recipeRun) has(text, part string) {
	r.t.Helper()
	if !strings.Contains(text, part) {
		r.t.Errorf("%q lacks %q", text, part)
	}
}

func (r *recipeRun) lacks(text, part string) {
	r.t.Helper()
	if strings.Contains(text, part) {
		r.t.Errorf("%q has %q", text, part)
	}
}

func (r *recipeRun) equal(got, want string) {
	r.t.Helper()
	if got != want {
		r.t.Errorf("got %q, want %q", got, want)
	}
}
