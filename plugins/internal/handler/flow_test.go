package handler_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/plugins/internal/handler"
)

const (
	withManifest = "/* edgecache {name: mine, kind: handler} */ "
	asWorker     = ""
	asCacheable  = "export const cacheable = true; "

	eventsType = "text/event-stream"
)

// flowing runs a test in simulated time, with a script whose fetch has these statements. In them, r is
// the request, and edit(stream) puts each chunk into upper case and between brackets.
func flowing(t *testing.T, kind, statements string, test func(*testing.T, *handler.Handler)) {
	t.Helper()
	code := kind + `const edit = (stream) => stream.pipeThrough(new TextDecoderStream()).pipeThrough(new TransformStream({transform: (text, out) => out.enqueue("[" + text.toUpperCase() + "]")})).pipeThrough(new TextEncoderStream());
export default {async fetch(r, env, ctx) { ` + statements + ` }}`
	mustScript(t, `export default {fetch() {}}`) // the engine belongs to no bubble
	synctest.Test(t, func(t *testing.T) { test(t, mustFile(t, code)) })
}

// mustFile starts a script that has no more than this text.
func mustFile(t *testing.T, text string) *handler.Handler {
	t.Helper()
	path := filepath.Join(t.TempDir(), "mine.js")
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	h, err := newScriptAt(t, path)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

const editsResponse = `const s = await fetch("/in"); return new Response(edit(s.body), s);`

// clientOf returns a client whose fetch of /in gets a body.
func clientOf(mediaType string, body *web.Body) *scriptClient {
	return &scriptClient{path: "/", answer: func(_ context.Context, r *web.Request) *web.Response {
		if r.URL != "/in" {
			return nil
		}
		return &web.Response{Status: http.StatusOK, Header: http.Header{"Content-Type": {mediaType}}, Body: body}
	}}
}

// dripping returns a body whose pieces the test writes.
func dripping() (*web.Body, *io.PipeWriter) {
	from, to := io.Pipe()
	return web.StreamOf(from, -1, false), to
}

func mustFlow(t *testing.T, h *handler.Handler, c *scriptClient) (*web.Result, io.Reader) {
	t.Helper()
	result, err := h.Handle(t.Context(), c)
	if err != nil || !result.Body.Flows {
		t.Fatalf("the response does not flow: %+v, %v", result, err)
	}
	_, stream, _ := result.Body.Take()
	return result, stream
}

func expectPiece(t *testing.T, from io.Reader, want string) {
	t.Helper()
	got := make([]byte, len(want))
	if _, err := io.ReadFull(from, got); err != nil || string(got) != want {
		t.Fatalf("read %q, %v; want %q", got, err, want)
	}
}

func TestEachPieceArrivesBeforeTheNextIsSent(t *testing.T) {
	for _, c := range [][3]string{
		{asWorker, "text/plain", editsResponse},
		{withManifest, eventsType, editsResponse},
		{asCacheable, "application/x-ndjson", editsResponse},
		{withManifest, eventsType, `return new Response(edit((await fetch("/in")).body));`},
		{asWorker, "text/plain", `const {readable, writable} = new TransformStream(); edit((await fetch("/in")).body).pipeTo(writable); return new Response(readable);`},
		{asWorker, eventsType, `const s = await fetch("/in"); ctx.waitUntil(s.clone().text()); return new Response(edit(s.body), s);`},
	} {
		flowing(t, c[0], c[2], func(t *testing.T, h *handler.Handler) {
			body, origin := dripping()
			result, stream := mustFlow(t, h, clientOf(c[1], body))
			for _, text := range []string{"first", "second"} {
				io.WriteString(origin, text)
				expectPiece(t, stream, "["+strings.ToUpper(text)+"]")
			}
			origin.Close()
			rest, err := io.ReadAll(stream)
			if <-result.Done; len(rest) > 0 || err != nil || logOf(h) != "" {
				t.Errorf("%q: the end is %q, %v; the log has %q", c, rest, err, logOf(h))
			}
		})
	}
}

func TestAStreamThatEndsInTimeIsSentWhole(t *testing.T) {
	long := strings.Repeat("a", 1<<20)
	slowly := func(text string) *web.Body {
		return web.StreamOf(io.NopCloser(iotest.HalfReader(strings.NewReader(text))), -1, false)
	}
	for _, c := range []struct {
		kind string
		body *web.Body
		want string
	}{
		{withManifest, slowly(long), "<[" + strings.ToUpper(long) + "]> reads=[] kept=false"}, // in one chunk
		{asCacheable, slowly("a"), "<[A]> reads=[] kept=true"},
		{asWorker, web.BodyOf(packed("a"), true), "<[A]>"},
		{asWorker, web.BodyOf(nil, true), "<>"},
	} {
		flowing(t, c.kind, editsResponse, func(t *testing.T, h *handler.Handler) {
			if got := clientOf("text/html", c.body).ask(t.Context(), h); !strings.Contains(got, c.want) {
				t.Errorf("%q gives %.100s, want %.100s", c.kind, got, c.want)
			}
		})
	}
}

func packed(text string) []byte {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	io.WriteString(w, text)
	w.Close()
	return b.Bytes()
}

// An endless body counts the bytes that are read of it.
type endless struct {
	read   atomic.Int64
	closed atomic.Bool
}

func (e *endless) Read(to []byte) (int, error) {
	e.read.Add(int64(len(to)))
	return len(to), nil
}

func (e *endless) Close() error {
	e.closed.Store(true)
	return nil
}

func TestASlowClientSlowsTheOriginDown(t *testing.T) {
	for kind, ahead := range map[string]int64{asWorker: 256 << 10, withManifest: 5 << 20} {
		flowing(t, kind, `return new Response((await fetch("/in")).body.pipeThrough(new TransformStream()));`, func(t *testing.T, h *handler.Handler) {
			origin := &endless{}
			result, stream := mustFlow(t, h, clientOf("video/mp4", web.StreamOf(origin, -1, false)))
			for _, size := range []int64{1, 40 << 20} { // more than a whole body may have
				if _, err := io.CopyN(io.Discard, stream, size); err != nil {
					t.Fatal(err, logOf(h))
				}
				if synctest.Wait(); origin.read.Load() > size+ahead {
					t.Errorf("the client has %d bytes, and the origin has sent %d", size, origin.read.Load())
				}
			}
			result.Body.Close()
			<-result.Done
		})
	}
}

func TestAClientThatLeavesEndsAnIdleStream(t *testing.T) {
	const pipes = `const {readable, writable} = new TransformStream(), s = await fetch("/in");
		r.signal.onabort = () => console.log("aborted"); s.body.pipeTo(writable); return new Response(readable, s);`
	for _, kind := range []string{asWorker, withManifest} {
		flowing(t, kind, pipes, func(t *testing.T, h *handler.Handler) {
			body, origin := dripping()
			result, _ := mustFlow(t, h, clientOf(eventsType, body))
			synctest.Wait()
			result.Body.Close()
			<-result.Done
			if _, err := io.WriteString(origin, "more"); err == nil || strings.TrimSpace(logOf(h)) != "aborted" {
				t.Errorf("the origin's write gives %v, and the log has %q", err, logOf(h))
			}
		})
	}
}

func TestAClientThatWantsOnlyTheHeadIsNoFailure(t *testing.T) {
	flowing(t, asWorker, editsResponse, func(t *testing.T, h *handler.Handler) {
		for range 20 { // the script may hear of the next piece first, or that the client has left
			result, _ := mustFlow(t, h, clientOf(eventsType, web.StreamOf(io.NopCloser(strings.NewReader("a")), -1, false)))
			result.Body.Close()
			if <-result.Done; logOf(h) != "" {
				t.Fatal(logOf(h))
			}
		}
	})
}

func TestAStreamOfManySmallChunksFlowsThoughItNeverWaits(t *testing.T) {
	flowing(t, asWorker, `return new Response(new ReadableStream({pull: (c) => c.enqueue(Uint8Array.of(97))}));`, func(t *testing.T, h *handler.Handler) {
		result, stream := mustFlow(t, h, &scriptClient{path: "/"})
		expectPiece(t, stream, strings.Repeat("a", 300))
		result.Body.Close()
		<-result.Done
	})
}

func TestTheStreamsOfWorkersPassBytes(t *testing.T) {
	through := func(stream string) string {
		return `new Response(ReadableStream.from(["ü", new Uint8Array([97]).buffer]).pipeThrough(new ` + stream + `))`
	}
	askEach(t, "", [][2]string{
		{through("IdentityTransformStream()"), "<üa>"},
		{through("FixedLengthStream(3n)"), "<üa>"},
		{through("FixedLengthStream(2)"), "more than its 2 bytes"},
		{through("FixedLengthStream(4)"), "fewer than its 4 bytes"},
		{through("FixedLengthStream()"), "LINE…a number of bytes expected"},
	})
}

func TestABodyThatFailsHasNoEnd(t *testing.T) {
	for _, c := range []struct {
		transform, log string
		cut            error
	}{
		{`throw new Error("mine")`, "mine.js:2:…Error: mine", nil},
		{`out.enqueue("text")`, "must give Uint8Arrays", nil},
		{`for (;;);`, "of work", nil},
		{``, "the origin has left", errors.New("the origin has left")},
	} {
		code := `let n = 0; return new Response((await fetch("/in")).body.pipeThrough(new TransformStream({transform(b, out) { if (n++) { ` + c.transform + ` } out.enqueue(b) }})));`
		h := mustScript(t, "export default {async fetch() { "+code+" }}") // work needs a real clock
		body, origin := dripping()
		result, stream := mustFlow(t, h, clientOf(eventsType, body))
		io.WriteString(origin, "first")
		if expectPiece(t, stream, "first"); c.cut == nil {
			io.WriteString(origin, "second")
		}
		origin.CloseWithError(c.cut)
		if rest, err := io.ReadAll(stream); err == nil {
			t.Errorf("%s: the body ends well, with %q", c.transform, rest)
		}
		<-result.Done
		if expectParts(t, c.transform, logOf(h), c.log); h.Failing() != (c.cut == nil) {
			t.Errorf("%s: the handler is to blame: %t", c.transform, h.Failing())
		}
	}
}

func TestAnUploadFlowsToTheOrigin(t *testing.T) {
	flowing(t, asWorker, `return fetch("/out", {method: "PUT", body: edit(r.body)});`, func(t *testing.T, h *handler.Handler) {
		body, client := dripping()
		c := &scriptClient{path: "/", body: body, answer: func(_ context.Context, r *web.Request) *web.Response {
			_, stream, _ := r.Body.Take()
			io.WriteString(client, "first")
			first := make([]byte, len("[FIRST]"))
			io.ReadFull(stream, first)
			io.WriteString(client, "last")
			client.Close()
			rest, err := io.ReadAll(stream)
			if err != nil {
				t.Error(err)
			}
			return &web.Response{Status: http.StatusOK, Body: web.BodyOf(append(first, rest...), false)}
		}}
		expectParts(t, "the upload", c.ask(t.Context(), h), "<[FIRST][LAST]>")
	})
}

func TestAScriptSendsEventsOfItsOwn(t *testing.T) {
	const ticks = `let n = 0; return new Response(new ReadableStream({async pull(c) { await new Promise((go) => setTimeout(go, 60000)); c.enqueue(new TextEncoder().encode(n++)) }}), {headers: {"content-type": "text/event-stream"}});`
	flowing(t, withManifest, ticks, func(t *testing.T, h *handler.Handler) {
		result, stream := mustFlow(t, h, &scriptClient{path: "/"})
		expectPiece(t, stream, "0123456789")
		result.Body.Close()
		<-result.Done
	})
}

func TestARequestThatHasReadFromAStreamDoesNotRunAgain(t *testing.T) {
	const reads = `if (r.url.endsWith("/breaks")) new ArrayBuffer(1 << 30);
		try { for await (const _ of (await fetch("/in")).body); } catch {} return new Response("read");`
	flowing(t, asWorker, reads, func(t *testing.T, h *handler.Handler) {
		body, origin := dripping()
		go func() {
			io.WriteString(origin, "first")
			(&scriptClient{path: "/breaks"}).ask(t.Context(), h)
		}()
		if result, err := h.Handle(t.Context(), clientOf("text/plain", body)); !errors.Is(err, web.ErrBusy) {
			t.Errorf("%+v, %v", result, err)
		}
	})
}

func TestWrongOrdersAreRefused(t *testing.T) {
	s := openSite(t, "waits", handler.Options{})
	for commands, want := range map[string]string{
		"sGET /x|a:next: 2|b2|a:next: 2|r200": "2 5 of /x 0",
		"sGET /x|a:end: 2|t2|r200":            "2 0 200",
		"a:next: 1|e|r200":                    "-5 invalid: the client's request has no body",
		"a:next: 7|a:write: 1|a:end: x|r200":  "-10 -10 -10",
		"a:drain: 2|e|r200":                   `-5 invalid: "drain": the order pipe`,
		"a:flush: 2|e|r200":                   "-10 there is no such handle",
		"a:pack: br|e|r200":                   "gzip, deflate or deflate-raw expected",
		"a:pack: gzip|p:write: 65536|r200":    "65536 0",
		"a:pack: gzip|k:write: 65536|r200":    "65536 -5",
		"k:pack: gzip|e|r200":                 "-6 too many bytes of bodies",
		"a:pipe:|c65536|c65536|r200":          "65536 0 -10",
		"a:pipe:|R200~:body: 65536":           "a pipe needs the flag 4",
		"a:pipe:|R200~:headers: 65536":        "there is no such handle",
	} {
		s.visit(commands).expect(want)
	}
}
