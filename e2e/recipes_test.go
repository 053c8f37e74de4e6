package e2e_test

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// recipes has a check for each folder of wasm-examples/recipes.
var recipes = []struct {
	name string
	try  func(*recipeRun)
}{
	{"response-headers", func(r *recipeRun) {
		header := r.ask(200, "GET /a").header
		r.equal(header.Get("X-Frame-Options"), "DENY")
		r.equal(header.Get("Server"), "")
	}},
	{"request-headers", func(r *recipeRun) { r.has(r.ask(200, "GET /a").body, `"site":"eu"`) }},
	{"ttl", func(r *recipeRun) {
		for range 2 {
			r.ask(404, "GET /missing")
			r.ask(200, "GET /a")
			r.ask(200, "GET /live/a")
		}
		r.called(4)
	}},
	{"drop-cookies", func(r *recipeRun) {
		r.ask(200, "GET /a", "Cookie", "_ga=1")
		r.ask(200, "GET /a", "Cookie", "_ga=2")
		r.called(1)
	}},
	{"normalise-query", func(r *recipeRun) {
		r.ask(200, "GET /a?a=1&b=2&utm_source=mail")
		r.ask(200, "GET /a?b=2&a=1")
		r.called(1)
	}},
	{"purge-by-tag", func(r *recipeRun) {
		r.ask(200, "GET /orders")
		r.ask(200, "GET /orders")
		r.called(1)
		r.command("invalidate", "--tag", "orders", "--mode", "hard")
		r.ask(200, "GET /orders")
		r.called(2)
	}},
	{"stale", func(r *recipeRun) {
		before := r.ask(200, "GET /a")
		r.down.Store(true)
		r.equal(r.ask(200, "GET /a").body, before.body)
		r.called(2)
	}},
	{"rewrite-links", func(r *recipeRun) { r.has(r.ask(200, "GET /a").body, `"link":"http://`+r.mirror+`/x"`) }},
	{"rate-limit", func(r *recipeRun) {
		r.ask(200, "GET /a")
		testkit.Until(r.t, "a burst is refused", func() bool {
			for range 100 {
				if r.try("GET /a").status == http.StatusTooManyRequests {
					return true
				}
			}
			return false
		})
	}},
	{"basic-login", tryBasicLogin},
	{"graphql", func(r *recipeRun) {
		const product, viewer = "{ product(name: \"mutation\") { name } }", "{ viewer { name } }"
		for _, step := range []struct {
			query string
			calls int64
		}{
			{product, 1}, {viewer, 2}, {product, 2}, {"mutation { a: renameProduct(to: {b: c}) { name } }", 3}, {viewer, 3}, {product, 4},
			{"mutation { renameProduct ...more } fragment more on Mutation { other }", 5}, {viewer, 6},
		} {
			r.has(r.web.send(r.t.Context(), http.MethodPost, "http://"+r.mirror+"/graphql", headerOf(), text(object{"query": step.query})).body, `"who":"main"`)
			r.called(step.calls)
		}
	}},
	{"flag-and-price", func(r *recipeRun) { // `make jobs` runs it with a real Consul
		r.lacks(r.ask(502, "GET /product?id=1").body, "cost")
		r.has(r.ask(200, "GET /_mirrors/api/a").body, `"who":"main"`)
		r.lacks(r.try("GET /_mirrors/prices/prices").body, `"who":"second"`)
	}},
	{"jwt", tryJWT},
	{"block", tryBlock},
	{"signed-url", trySignedURL},
	{"cors", func(r *recipeRun) {
		const page, allowed = "https://app.example", "Access-Control-Allow-Origin"
		r.equal(r.ask(204, "OPTIONS /a", "Origin", page, "Access-Control-Request-Method", "GET").header.Get(allowed), page)
		r.called(0)
		read := r.kept(200, "GET /a", "Origin", page)
		r.equal(read.header.Get(allowed), page)
		r.has(strings.Join(read.header.Values("Vary"), ","), "Origin")
		r.equal(r.kept(200, "GET /a").header.Get(allowed), "")
		r.equal(r.try("GET /a", "Origin", "https://other.example").header.Get(allowed), "")
	}},
	{"redirect", func(r *recipeRun) {
		r.equal(r.kept(301, "GET /old?to=//other.example").header.Get("Location"), "/new?to=//other.example")
		r.called(0)
		r.kept(200, "GET /new")
	}},
	{"rewrite-url", func(r *recipeRun) {
		r.has(r.kept(200, "GET /docs/?a=1").body, `"path":"/docs/index.json?a=1"`)
		r.has(r.kept(200, "GET /docs/a").body, `"path":"/docs/a"`)
	}},
	{"own-response", func(r *recipeRun) {
		r.has(r.kept(200, "GET /robots.txt").body, "User-agent: *")
		r.called(0)
		r.has(r.ask(200, "GET /a").body, `"who":"main"`)
	}},
	{"ab-test", func(r *recipeRun) {
		r.has(r.ask(200, "GET /home", "Cookie", "lane=a").body, `"path":"/a/home"`)
		r.has(r.ask(200, "GET /home", "Cookie", "user=1; lane=b").body, `"path":"/b/home"`)
		fresh := r.ask(200, "GET /home")
		cookie, _, _ := strings.Cut(fresh.header.Get("Set-Cookie"), ";")
		r.has(cookie, "lane=")
		r.equal(r.ask(200, "GET /home", "Cookie", cookie).body, fresh.body)
		r.called(2)
	}},
	{"origin-by-path", func(r *recipeRun) {
		r.has(r.kept(200, "GET /v2/a").body, `"who":"second"`)
		r.has(r.kept(200, "GET /v1/a").body, `"who":"main"`)
	}},
	{"failover", func(r *recipeRun) {
		r.has(r.kept(200, "GET /a").body, `"who":"main"`)
		r.has(r.ask(200, "GET /failing").body, `"who":"second"`)
		r.ask(503, "POST /failing")
	}},
	{"edit-body", func(r *recipeRun) {
		body := r.kept(200, "GET /item").body
		r.has(body, `"path":"/item"`)
		r.lacks(body, "cost")
		r.lacks(r.try("GET /item", "Range", "bytes=0-20").body, "cost")
	}},
	{"join", func(r *recipeRun) {
		body := r.kept(200, "GET /product?id=1").body
		r.has(body, `"path":"/item?id=1"`)
		r.has(body, `"path":"/stock?id=1"`)
		r.stock.Store(3)
		r.command("invalidate", "--url", "/stock?id=1")
		r.has(r.kept(200, "GET /product?id=1").body, `"stock":{"cost":7,"left":3`)
		r.called(3)
	}},
	{"authoriser", tryAuthoriser},
	{"npm-min-age", func(r *recipeRun) {
		list := r.kept(200, "GET /package").body
		r.has(list, `"latest":"1.0.0"`)
		r.lacks(list, "1.1.0")
	}},
}

func TestMiddlewareForNetHTTPRunsUnchanged(t *testing.T) {
	testkit.Integration(t, "the modules of two libraries")
	testkit.WithoutRace(t) // compiling this plugin would take a minute
	t.Parallel()
	source, built := filepath.Join(recipesDir, "middleware"), t.TempDir()
	config, err := os.ReadFile(filepath.Join(source, "edgecache.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	testkit.WriteFile(t, filepath.Join(built, "edgecache.yaml"), string(config))
	if out, err := exec.CommandContext(t.Context(), program, "plugin", "build", source, "--output", filepath.Join(built, "middleware.wasm")).CombinedOutput(); err != nil {
		t.Fatalf("plugin build: %v\n%s", err, out)
	}
	r := startRecipeNode(t).load(t, built)
	const page = "https://app.example"
	r.equal(r.ask(204, "OPTIONS /a", "Origin", page, "Access-Control-Request-Method", "PUT").header.Get("Access-Control-Allow-Methods"), "PUT")
	for _, address := range []string{"192.0.2.1", "192.0.2.2"} { // each has a count of its own, and both share the entry
		for range 5 {
			header := r.ask(200, "GET /a", "Origin", page, "X-Forwarded-For", address).header
			r.equal(header.Get("Access-Control-Allow-Origin")+" "+header.Get("X-Frame-Options"), page+" DENY")
		}
		r.ask(429, "GET /a", "X-Forwarded-For", address)
	}
	r.called(1)
}

func TestTheRecipesWork(t *testing.T) {
	t.Parallel()
	if folders, _ := filepath.Glob(recipesDir + "/*/edgecache.yaml"); len(folders) != len(recipes)+1 { // the one in Go has a test of its own
		t.Errorf("%d recipes, but %d checks", len(folders), len(recipes))
	}
	if join, err := os.ReadFile(recipesDir + "/join/join.js"); err != nil || strings.Count(string(join), "\n") > 10 {
		t.Errorf("the join has more than ten lines, or %v", err)
	}
	n := startRecipeNode(t)
	for _, recipe := range recipes {
		t.Run(recipe.name, func(t *testing.T) {
			dir, err := filepath.Abs(filepath.Join(recipesDir, recipe.name))
			if err != nil {
				t.Fatal(err)
			}
			recipe.try(n.load(t, dir))
			if scripts, _ := filepath.Glob(dir + "/*.js"); len(scripts) == 0 || testkit.Race { // each run compiles the engine
				return
			}
			if code, out, errs := command(t, "plugin", "test", dir); code != 0 {
				t.Errorf("plugin test: %d %s%s", code, out, errs)
			}
		})
	}
}
