package handler_test

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/plugins/internal/handler"
)

func logOf(h *handler.Handler) (text string) {
	for _, line := range h.Stats.Log(0).Lines {
		text += line.Service + " " + line.Text + "\n"
	}
	return text
}

func TestAScriptGoesOnAfterItsResponse(t *testing.T) {
	h := mustScript(t, `export default {fetch(r, env, ctx) {
		ctx.waitUntil(fetch("/first").then(() => ctx.waitUntil(fetch("/count", r))));
		return new Response("page");
	}}`)
	responded, counted := make(chan struct{}), ""
	upload, sending := io.Pipe()
	go func() {
		io.WriteString(sending, "sent")
		sending.Close()
	}()
	client := &scriptClient{path: "/", body: web.StreamOf(upload, -1, false), answer: func(_ context.Context, r *web.Request) *web.Response {
		<-responded
		counted = r.Method + " " + r.URL + " " + bodyText(r.Body)
		return nil
	}}
	result, err := h.Handle(t.Context(), client)
	upload.Close()
	if close(responded); err != nil || bodyText(result.Body) != "page" {
		t.Fatal(result, err)
	}
	if <-result.Done; counted != "POST /count sent" || logOf(h) != "" {
		t.Errorf("the mirror got %q, and the log has %q", counted, logOf(h))
	}
}

func TestWhatGoesWrongAfterTheResponseIsOnlyLogged(t *testing.T) {
	for work, want := range map[string]string{
		`fetch("/").then(() => { throw new Error("mine") })`:          "waitUntil: mine.js:2:",
		`new Promise(() => {})`:                                       "after its response: …never settles",
		`fetch("/").then(() => { for (;;); })`:                        "after its response: …of work",
		`(async () => { for (;;) await fetch("/") })()`:               "100 fetches",
		`fetch("/").then(async () => console.log(await twin.text()))`: "GET /a inherits",
	} {
		h := mustScript(t, `export default {async fetch(r, env, ctx) { const s = await fetch("/a"), twin = s.clone(); ctx.waitUntil(`+work+`); return s }}`)
		responded := make(chan struct{})
		result, err := h.Handle(t.Context(), &scriptClient{path: "/", answer: func(_ context.Context, r *web.Request) *web.Response {
			if r.URL != "/a" {
				<-responded
			}
			return nil
		}})
		if close(responded); err != nil || !strings.HasPrefix(bodyText(result.Body), "GET /a") {
			t.Fatal(work, result, err)
		}
		<-result.Done
		expectParts(t, work, logOf(h), want)
	}
}

func expectParts(t *testing.T, what, got, want string) {
	t.Helper()
	for part := range strings.SplitSeq(want, "…") {
		if !strings.Contains(got, part) {
			t.Errorf("%s\ngives %s\nwant  %s", what, got, want)
		}
	}
}

func TestWorkAfterTheResponseEndsWithItsContextAndOutlastsItsVersion(t *testing.T) {
	h := mustScript(t, `export default {fetch: (r, env, ctx) => (ctx.waitUntil(fetch("/silent")), new Response())}`)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	result, err := h.Handle(ctx, &scriptClient{path: "/"})
	if err != nil {
		t.Fatal(err)
	}
	h.Close()
	select {
	case <-h.Done():
		t.Error("the handler has ended before its work")
	default:
	}
	cancel()
	<-result.Done
}

func TestAScriptThatThrowsStillSendsItsReport(t *testing.T) {
	h := mustScript(t, `export default {fetch(r, env, ctx) { ctx.waitUntil(fetch("/report", {method: "POST"})); throw new Error("mine") }}`)
	reported := false
	client := &scriptClient{path: "/", answer: func(context.Context, *web.Request) *web.Response { reported = true; return nil }}
	if got := client.ask(t.Context(), h); !strings.Contains(got, "Error: mine") || !reported {
		t.Errorf("%s; reported: %t", got, reported)
	}
}

func TestARequestPassesAfterAnExceptionOnlyIfItsScriptHasAskedForThat(t *testing.T) {
	askEach(t, "sent", [][2]string{
		{`{ ctx.passThroughOnException(); r.headers.set("a", "2"); await r.text(); throw new Error("mine") }`, "<~POST http://mirror.test/N inherits=true sent> reads=[] kept=false"},
		{`{ throw new Error("mine") }`, "error: …mine"},
		{`(ctx.passThroughOnException(), "no response")`, "inherits=true ~sent>"},
		{`{ ctx.passThroughOnException(); await fetch(r); throw new Error("mine") }`, "passed on or closed"},
	})
}
