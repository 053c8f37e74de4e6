package main

import (
	"context"
	_ "embed"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

//go:embed testdata/forward/forward.wasm
var forwardInRust string

// A task is what a handler and njs do for a request, in front of equal origins.
type task struct {
	path   string
	script string // the body of the handler's fetch(request)
	status int
	want   string // the body, or for a redirect the end of Location
	conns  int    // 0: the usual number of connections
}

// slow returns the task with so few connections that a script answers all requests of a turn within that turn.
func (t task) slow() task {
	t.conns = 16
	return t
}

// The tasks. njsScript has the same for nginx.
var (
	forwarding  = task{originPath + name, `return fetch(request);`, http.StatusOK, document, 0}
	redirecting = task{"/old?id=1", `return new Response(null, { status: 301, headers: { location: "/new" + new URL(request.url).search } });`,
		http.StatusMovedPermanently, "/new?id=1", 0}
	editing = task{"/edited", `const response = await fetch("/services/web");
		if (!response.ok) return response;
		const service = await response.json();
		service.name = "edited";
		return Response.json(service);`, http.StatusOK, string(originBody(originPath, "edited")), 0}
	joining = task{"/joined", `const parts = await Promise.all([fetch("/services/web"), fetch("/services/db")]);
		const failed = parts.find((part) => !part.ok);
		if (failed) return failed;
		const [web, db] = await Promise.all(parts.map((part) => part.json()));
		return Response.json({ web, db });`, http.StatusOK, `{"web":` + document + `,"db":` + string(originBody(originPath, "db")) + `}`, 0}
)

const handlerScript = `/* edgecache {name: task, kind: handler} */
export const cacheable = %t;
export default { async fetch(request) { %s } };
`

func handlerFigures() []figure {
	// Short rounds on servers that stay keep these nine figures within four minutes.
	against := func(ours starter, peers ...starter) contest {
		return contest{ours: ours, peers: peers, lasting: true, longest: time.Second}
	}
	redirect, edit, join, forward := redirecting.slow(), editing.slow(), joining.slow(), forwarding.slow()
	return []figure{
		{"handler/redirect", "a kept redirect of a script against nginx with njs, also with proxy_cache before njs", "", nil,
			against(redirecting.kept(), redirecting.nginx(njsContent), redirecting.nginx(njsCached))},
		{"handler/edit", "a kept result that changes 1 KB of JSON against nginx with proxy_cache before njs", "", nil, against(editing.kept(), editing.nginx(njsCached))},
		{"handler/join", "the same for a join of two such responses", "", nil, against(joining.kept(), joining.nginx(njsCached))},
		{"handler/redirect-run", "a redirect for which the script runs against njs", "", nil, against(redirect.run(), redirect.nginx(njsContent))},
		{"handler/edit-run", "the same for the changed JSON, which is a hit on both sides", "", nil, against(edit.run(), edit.nginx(njsContent), edit.nginx(njsFilter))},
		{"handler/join-run", "the same for the join", "", nil, against(join.run(), join.nginx(njsContent))},
		{"handler/hit", "a kept result of 1 KB against a mirror's hit without a handler", "≥ 0.83", atLeast(1 / 1.2), against(forwarding.kept(), forwarding.plain())},
		{"handler/forward", "a script that runs to pass a hit of 1 KB on against that hit; the aim is 150 µs", "", nil, against(forward.run(), forward.plain())},
		{"handler/rust", "the same with a handler in Rust; the aim is 20 µs", "", nil, against(forward.node("edgecache", "forward.wasm", forwardInRust, handlerRan), forward.plain())},
	}
}

const handlerRan = "edgecache-handler; fwd=" // in Cache-Status

func (t task) plain() starter { return t.node("a plain hit", "", "", "edgecache; hit") }

func (t task) kept() starter {
	return t.node("edgecache", "task.js", fmt.Sprintf(handlerScript, true, t.script), "edgecache-handler; hit")
}

func (t task) run() starter {
	return t.node("edgecache", "task.js", fmt.Sprintf(handlerScript, false, t.script), handlerRan)
}

// node starts a mirror whose answers have a text in Cache-Status. Without a file it has no handler.
func (t task) node(side, file, plugin, cacheStatus string) starter {
	return func(ctx context.Context, b *bench) (*entrant, error) {
		o, err := b.newQuickOrigin(`"1"`)
		if err != nil {
			return nil, err
		}
		var filters string
		if file != "" {
			path, err := b.write(file, plugin)
			if err != nil {
				return nil, err
			}
			filters = fmt.Sprintf("filters: [{name: task, plugin: %q}]", path)
		}
		n, base, err := b.startMirror(ctx, o.address, filters)
		if err != nil {
			return nil, err
		}
		return t.checked(wrkLoad{url: base + t.path, connections: t.conns}.ofNode(b, side, n), o, base+t.path, cacheStatus)
	}
}

// checked fills a server's cache. Each of its rounds then fails if it asks the origin, or is followed by a wrong answer.
func (t task) checked(e *entrant, o *quickOrigin, url, cacheStatus string) (*entrant, error) {
	e.watch = func() (verdict, error) {
		stored := workload{}.watchOrigin(o)
		return func(answers float64) (string, error) {
			if err := t.check(url, cacheStatus); err != nil {
				return "", err
			}
			return stored(answers)
		}, nil
	}
	return e, t.check(url, "")
}

func (t task) check(url, cacheStatus string) error {
	client := *local
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	resp, err := client.Get(url)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	right := string(body) == t.want
	if t.status == http.StatusMovedPermanently {
		right = strings.HasSuffix(resp.Header.Get("Location"), t.want)
	}
	right = right && strings.Contains(strings.Join(resp.Header.Values("Cache-Status"), ", "), cacheStatus)
	if resp.StatusCode != t.status || !right {
		return fmt.Errorf("%s: %d %v %.200q; %d, %q in Cache-Status and %.200q expected", url, resp.StatusCode, resp.Header, body, t.status, cacheStatus, t.want)
	}
	return nil
}
