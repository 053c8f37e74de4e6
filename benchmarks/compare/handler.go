package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"

	"github.com/edgecache/edgecache/internal/testkit"
)

//go:embed testdata/forward/forward.wasm
var forwardInRust string

// A task is what a handler, nginx and workerd do for a request, in front of equal origins.
type task struct {
	path   string
	script string // a module, without its manifest; "": the recipe jwt
	status int
	want   string  // the body, or for a redirect the end of Location
	conns  int     // 0: the usual number of connections
	tokens *tokens // nil: requests have none
}

// fewConnections let a script answer all requests of a turn within that turn.
const fewConnections = 16

func (t task) slow() task {
	t.conns = fewConnections
	return t
}

func fetchOf(body string) string { return "export default { async fetch(request) { " + body + " } };" }

// The tasks. njsScript and luaScript have the same for nginx.
var (
	forwarding  = task{path: originPath + name, status: http.StatusOK, want: document, script: fetchOf(`return fetch(request);`)}
	redirecting = task{path: "/old?id=1", status: http.StatusMovedPermanently, want: "/new?id=1",
		script: fetchOf(`return new Response(null, { status: 301, headers: { location: "/new" + new URL(request.url).search } });`)}
	editing = task{path: "/edited", status: http.StatusOK, want: string(originBody(originPath, "edited")),
		script: fetchOf(`const response = await fetch("/services/web");
		if (!response.ok) return response;
		const service = await response.json();
		service.name = "edited";
		return Response.json(service);`)}
	joining = task{path: "/joined", status: http.StatusOK, want: `{"web":` + document + `,"db":` + string(originBody(originPath, "db")) + `}`,
		script: fetchOf(`const parts = await Promise.all([fetch("/services/web"), fetch("/services/db")]);
		const failed = parts.find((part) => !part.ok);
		if (failed) return failed;
		const [web, db] = await Promise.all(parts.map((part) => part.json()));
		return Response.json({ web, db });`)}
	routing = task{path: "/edited/web", status: http.StatusOK, want: editing.want,
		script: `import { Hono } from "hono";
		import { cors } from "hono/cors";
		export default new Hono().use("*", cors({ origin: ["https://shop.example"] }))
			.get("/old", (c) => c.redirect("/new", 301))
			.get("/users/:id", (c) => c.text(c.req.param("id")))
			.post("/form", (c) => c.text("ok"))
			.get("/edited/:name", async (c) => c.json({ ...await (await fetch("/services/" + c.req.param("name"))).json(), name: "edited" }));`}
)

// module returns the file that a node and workerd both run.
func (t task) module(ctx context.Context, cacheable bool) (string, error) {
	if t.script == "" {
		return readGuard()
	}
	const manifest = "/* edgecache {name: task, kind: handler} */\n"
	text := fmt.Sprintf("%s\nexport const cacheable = %t;\n", t.script, cacheable)
	if !strings.HasPrefix(text, "import ") {
		return manifest + text, nil
	}
	text, err := bundle(ctx, text)
	return manifest + text, err
}

// bundle resolves the imports of a script, with the options of `edgecache plugin build`.
func bundle(ctx context.Context, script string) (string, error) {
	libraries, err := testkit.Find("script-libraries", "node_modules")
	if err != nil {
		return "", missing("Hono", "scripts/install/script-libraries installs it")
	}
	cmd := exec.CommandContext(ctx, filepath.Join(libraries, ".bin/esbuild"), "--bundle", "--format=esm", "--target=es2022", "--conditions=workerd,worker")
	var said strings.Builder
	cmd.Dir, cmd.Stdin, cmd.Stderr = filepath.Dir(libraries), strings.NewReader(script), &said
	bundled, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("esbuild: %w: %s", err, said.String())
	}
	return string(bundled), nil
}

// These texts in Cache-Status show that a node does the work that its figure is about.
const (
	plainHit    = "edgecache; hit"
	handlerKept = "edgecache-handler; hit"
	handlerRan  = "edgecache-handler; fwd="
)

func (t task) plain() starter {
	return func(ctx context.Context, b *bench) (*entrant, error) {
		return t.startNode(ctx, b, "a plain hit", "", plainHit)
	}
}

func (t task) kept() starter { return t.scripted(true, "{}", handlerKept) }

func (t task) run() starter { return t.scripted(false, "{}", handlerRan) }

func (t task) scripted(cacheable bool, config, cacheStatus string) starter {
	return func(ctx context.Context, b *bench) (*entrant, error) {
		module, err := t.module(ctx, cacheable)
		if err != nil {
			return nil, err
		}
		path, err := b.write("task.js", module)
		if err != nil {
			return nil, err
		}
		return t.startNode(ctx, b, "edgecache", fmt.Sprintf(handlerSection, path, config), cacheStatus)
	}
}

func (t task) rust() starter {
	return func(ctx context.Context, b *bench) (*entrant, error) {
		path, err := b.write("forward.wasm", forwardInRust)
		if err != nil {
			return nil, err
		}
		return t.startNode(ctx, b, "edgecache", fmt.Sprintf(handlerSection, path, "{}"), handlerRan)
	}
}

const handlerSection = "filters: [{name: task, plugin: %q, config: %s}]"

// startNode starts a mirror whose answers have a text in Cache-Status.
func (t task) startNode(ctx context.Context, b *bench, side, filters, cacheStatus string) (*entrant, error) {
	o, err := b.newQuickOrigin(`"1"`)
	if err != nil {
		return nil, err
	}
	n, base, err := b.startMirror(ctx, o.address, filters)
	if err != nil {
		return nil, err
	}
	return t.checked(t.load(b, base).ofNode(b, side, n), base, cacheStatus, o)
}

// startNginx starts nginx with a script and its servers, and loads that of the setting.
func (t task) startNginx(ctx context.Context, b *bench, l language, script, servers string, count int, setting scriptSetting) (*entrant, error) {
	o, err := b.newQuickOrigin(`"1"`)
	if err != nil {
		return nil, err
	}
	server, bases, err := l.start(ctx, b, o.address, script, servers, count)
	if err != nil {
		return nil, err
	}
	base := bases[setting.server]
	return t.checked(t.load(b, base).entrant(b, setting.name, server), base, "", o)
}

func (t task) load(b *bench, base string) wrkLoad {
	l := wrkLoad{url: base + t.path, connections: t.conns}
	if t.tokens != nil {
		l.path, l.tokens, l.once = t.path, func(round int) []string { return t.tokens.of(round, b.duration) }, !t.tokens.known
	}
	return l
}

// checked fills a server's cache. Each of its rounds then fails if it is followed by a wrong answer, or
// if it asks the origin. A server without a cache has a nil origin.
func (t task) checked(e *entrant, base, cacheStatus string, o *quickOrigin) (*entrant, error) {
	e.watch = func() (verdict, error) {
		stored := func(float64) (string, error) { return "", nil }
		if o != nil {
			stored = workload{}.watchOrigin(o)
		}
		return func(answers float64) (string, error) {
			if err := t.check(base, cacheStatus); err != nil {
				return "", err
			}
			return stored(answers)
		}, nil
	}
	return e, t.check(base, "")
}

// check compares a server's answers with the right ones.
func (t task) check(base, cacheStatus string) error {
	if t.tokens == nil {
		return t.checkAnswer(base, "", cacheStatus)
	}
	for _, token := range t.tokens.toCheck() {
		if err := t.checkAnswer(base, token, cacheStatus); err != nil {
			return err
		}
	}
	refusal := task{path: t.path, status: http.StatusUnauthorized}
	return refusal.checkAnswer(base, forgedToken(), "")
}

func (t task) checkAnswer(base, token, cacheStatus string) error {
	req, err := http.NewRequest(http.MethodGet, base+t.path, nil)
	if err != nil {
		return err
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	client := *local
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	right := sameJSON(body, []byte(t.want))
	switch t.status {
	case http.StatusMovedPermanently:
		right = strings.HasSuffix(resp.Header.Get("Location"), t.want)
	case http.StatusUnauthorized:
		right = string(body) != document
	}
	right = right && strings.Contains(strings.Join(resp.Header.Values("Cache-Status"), ", "), cacheStatus)
	if resp.StatusCode != t.status || !right {
		return fmt.Errorf("%s: %d %v %.200q; %d, %q in Cache-Status and %.200q expected", req.URL, resp.StatusCode, resp.Header, body, t.status, cacheStatus, t.want)
	}
	return nil
}

// sameJSON ignores the order of keys, which the tables of Lua do not keep.
func sameJSON(a, b []byte) bool {
	var one, other any
	return json.Unmarshal(a, &one) == nil && json.Unmarshal(b, &other) == nil && reflect.DeepEqual(one, other)
}
