package handler_test

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/handler"
)

// askWorker returns the answer of a Worker with a config and the binding KV, or why it does not start.
func askWorker(t *testing.T, code string, config map[string]any) (answer string, fetches int32) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "mine.js")
	if err := os.WriteFile(path, []byte(code), 0o644); err != nil {
		t.Fatal(err)
	}
	h, err := handler.New(loadScript(t, path), handler.Options{Name: "mine", Config: config, Bindings: []string{"KV"}, Logger: slog.New(slog.DiscardHandler), Stats: &guest.Stats{}})
	if err != nil {
		return err.Error(), 0
	}
	defer func() { h.Close(); <-h.Done() }()
	var count atomic.Int32
	client := &scriptClient{path: "/", answer: func(context.Context, *web.Request) *web.Response { count.Add(1); return nil }}
	return client.ask(t.Context(), h), count.Load()
}

func workerOf(top, expression string) string {
	return top + "\nexport default {async fetch(request, e, ctx) { return new Response(`<${" + expression + "}>`) }}"
}

func TestAWorkerGetsItsSecretOrFails(t *testing.T) {
	for way, code := range map[string]string{
		"a parameter":      workerOf("const get = ({API_KEY}) => API_KEY", "get(e)"),
		"a class":          workerOf("class A { constructor(c) { this.c = c } get() { return this.c.API_KEY } }", "new A(e).get()"),
		"a computed name":  workerOf("", `e["api_key".toUpperCase()]`),
		"a default":        workerOf("", `e.API_KEY ?? "undefined"`),
		"a spread":         workerOf("", "({API_KEY: undefined, ...e}).API_KEY"),
		"a list":           workerOf("", "Object.fromEntries(Object.entries(e)).API_KEY"),
		"in":               workerOf("", `"API_KEY" in e ? "sesame" : undefined`),
		"hasOwn":           workerOf("", `Object.hasOwn(e, "API_KEY") ? "sesame" : undefined`),
		"process":          workerOf("", "globalThis.process?.env.API_KEY"),
		"node:process":     workerOf(`import process from "node:process"`, "({...process.env}).API_KEY"),
		"an import":        workerOf(`import {env} from "cloudflare:workers"`, "env.API_KEY"),
		"the top level":    workerOf(`import {env} from "cloudflare:workers"; let key; env.KV.get; try { key = env.API_KEY } catch {}`, "key"),
		"a global":         "addEventListener('fetch', (e) => e.respondWith(new Response(`<${typeof API_KEY === 'string' ? API_KEY : undefined}>`)))",
		"a global of self": "addEventListener('fetch', (e) => e.respondWith(new Response(`<${self.API_KEY}>`)))",
	} {
		t.Run(way, func(t *testing.T) {
			for want, config := range map[string]map[string]any{"<sesame>": {"API_KEY": "sesame"}, "<undefined>": {"API_KEY": nil}, "config: {API_KEY: null}": {}} {
				if got, _ := askWorker(t, code, config); !strings.Contains(got, want) {
					t.Errorf("with %v: %s, want %s", config, got, want)
				}
			}
		})
	}
}

func TestNoWorkerGoesOnAfterItHasMissedAName(t *testing.T) {
	for _, body := range []string{
		`try { env.key } catch {} return fetch(request.url, {method: "POST"})`,
		`try { env.key } catch {} return ctx.admit()`,
		`ctx.passThroughOnException(); return env.key`,
		`await 0; try { env.key } catch {} ctx.passThroughOnException(); throw 1`,
		`return new Response(new ReadableStream({pull(out) { try { env.key } catch {} out.close() }}))`,
	} {
		got, fetches := askWorker(t, "export default {async fetch(request, env, ctx) {"+body+"}}", nil)
		if !strings.Contains(got, "mine.js:1:") || !strings.Contains(got, "env.key was not given") || fetches > 0 {
			t.Errorf("%s: %s, and %d fetches", body, got, fetches)
		}
	}
}

func TestAWorkerThatLacksNoSecretRuns(t *testing.T) {
	const listed = "\n//# edgecacheEnv=" + `{"listed": true, "names": ["API_KEY"]}`
	for code, want := range map[string]string{
		workerOf("", "[JSON.stringify({...await e, KV: 0}), e.constructor === Object, (e.own = 1, e.own), Math.PI > e.COUNT]"): `<{"COUNT":2,"KV":0},true,1,true>`,
		workerOf("", "[JSON.stringify(process.env), process.env.KV]"):                                                          `<{"COUNT":"2"},>`,
		workerOf("", `[e.LEVEL ?? "info", "NO_COLOR" in e, Object.keys(e), typeof process]`) + listed:                          "<info,false,COUNT,KV,undefined>",
		workerOf("", "e.API_KEY") + listed:                                  "env.API_KEY was not given",
		workerOf("/* edgecache {name: mine, kind: handler} */", "e.option"): "<undefined>",
		"var CACHE; MADE = 1; addEventListener('fetch', (e) => e.respondWith(new Response(`<${[CACHE, MADE, typeof window]}>`)))": "<,1,undefined>",
	} {
		if got, _ := askWorker(t, code, map[string]any{"COUNT": 2}); !strings.Contains(got, want) {
			t.Errorf("%s\ngives %s\nwant  %s", code, got, want)
		}
	}
}
