package handler_test

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/internal/handler"
)

func TestAWholeBodyMayGrowWithTheMemory(t *testing.T) {
	testkit.Costly(t) // each size of memory has its own machine code
	for _, c := range []struct {
		pages, size int
		want        string
	}{
		{256, 4 << 20, "<4194304>"},
		{256, 4<<20 + 1, "at most 4 MiB; raise limits.memory_pages"},
		{4096, 32 << 20, "<33554432>"},
		{4096, 32<<20 + 1, "at most 32 MiB"},
	} {
		manifest := fmt.Sprintf("/* edgecache {name: mine, kind: handler, limits: {memory_pages: %d}} */ ", c.pages)
		flowing(t, manifest, `return new Response((await (await fetch("/in")).bytes()).length);`, func(t *testing.T, h *handler.Handler) {
			expectParts(t, manifest, clientOf("", web.BodyOf(make([]byte, c.size), false)).ask(t.Context(), h), c.want)
		})
	}
}

func TestWorkGrowsWithWhatIsRead(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	for _, c := range []struct {
		pages, size int
		want        string
	}{{4096, 50_000, "after 1.4s of work"}, {256, 1 << 20, "after 2s of work"}} {
		h := mustFile(t, fmt.Sprintf(`/* edgecache {name: mine, kind: handler, limits: {memory_pages: %d}} */
			export default {async fetch() { await (await fetch("/in")).text(); for (;;); }}`, c.pages))
		expectParts(t, "a loop", clientOf("", web.BodyOf(make([]byte, c.size), false)).ask(t.Context(), h), c.want)
	}
}

func TestAStreamHasNoLimitOfWorkWhileItFlows(t *testing.T) {
	h := mustFile(t, `/* edgecache {name: mine, kind: handler, limits: {fuel: 1000000000}} */
		export default {fetch() { let n = 0; return new Response(new ReadableStream({async pull(c) {
			await new Promise((go) => setTimeout(go));
			for (let i = 0; i < 20000; i++);
			if (n++ < 100) c.enqueue(new Uint8Array(1)); else c.close();
		}}), {headers: {"content-type": "text/event-stream"}}) }}`)
	_, stream := mustFlow(t, h, &scriptClient{path: "/"})
	if got, err := io.ReadAll(stream); len(got) != 100 || err != nil {
		t.Errorf("%d bytes, %v: %s", len(got), err, logOf(h))
	}
}

func TestAListOfFifteenMegabytesCanBeEdited(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	var list strings.Builder
	for n := 0; list.Len() < 15e6; n++ {
		fmt.Fprintf(&list, `"1.0.%d":{"name":"p","author":"Zoë → Łukasz","dist":{"integrity":"%0100d"},"dependencies":{`, n, n)
		for d := range 40 {
			fmt.Fprintf(&list, `"dependency-%d":"^%d.0.0",`, d, n)
		}
		list.WriteString(`"last":"*"}},`)
	}
	h := mustScript(t, `export default {async fetch() { const all = await (await fetch("/in")).json(); delete all.young; return Response.json(all) }}`)
	kept := "{" + list.String() + `"old":1`
	result, err := h.Handle(t.Context(), clientOf("", web.BodyOf(packed(kept+`,"young":1}`), true)))
	if err != nil {
		t.Fatal(err)
	}
	if got := bodyText(result.Body); got != kept+"}" {
		t.Errorf("%d bytes, want %d", len(got), len(kept)+1)
	}
}
