package handler_test

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/plugins/internal/handler"
)

func TestAScriptPacksAndUnpacks(t *testing.T) {
	const (
		bytesOf = `((hex) => ReadableStream.from(hex.split(" ").map((part) => Uint8Array.from(part.match(/../g), (b) => parseInt(b, 16)))))`
		gzipped = "1f8b0800000000000003 4b4c4a0600 c241243503000000" // "abc", as Node.js packs it
	)
	unpack := func(format, hex string) string {
		return `new Response(` + bytesOf + `("` + hex + `").pipeThrough(new DecompressionStream("` + format + `"))).text().then(say, (e) => say(e))`
	}
	both := func(format string) string {
		return `new Response(new Blob(["ü".repeat(2e5)]).stream().pipeThrough(new CompressionStream("` + format + `")).pipeThrough(new DecompressionStream("` + format + `"))).text().then((s) => say(s === "ü".repeat(2e5)))`
	}
	askEach(t, "", [][2]string{
		{unpack("gzip", gzipped), "<abc>"},
		{unpack("deflate", "789c4b 4c4a0600024d0127"), "<abc>"},
		{unpack("deflate-raw", "4b 4c 4a 06 00"), "<abc>"},
		{unpack("gzip", gzipped[:len(gzipped)-2]), "<TypeError: …unexpected EOF"},
		{unpack("gzip", strings.Replace(gzipped, "c241", "c242", 1)), "<TypeError: …checksum"},
		{unpack("deflate", "789c4b4c4a0600024d0127 00"), "<TypeError: …bytes follow the end"},
		{`new Response(new Blob([]).stream().pipeThrough(new DecompressionStream("gzip")))`, "error: …unexpected EOF"},
		{both("gzip"), "<true>"}, {both("deflate"), "<true>"}, {both("deflate-raw"), "<true>"},
		{`{ const c = new CompressionStream("deflate"), w = c.writable.getWriter(); await w.write(new Uint8Array(9)); await w.close(); return say((await new Response(c.readable).bytes())[0]) }`, "<120>"},
		{`new CompressionStream("br")`, "LINE…gzip, deflate or deflate-raw expected"},
		{`new Response(ReadableStream.from(["text"]).pipeThrough(new CompressionStream("gzip")))`, "bytes expected"},
	})
}

func TestOthersCanUnpackWhatAScriptPacks(t *testing.T) {
	h := mustScript(t, `export default {fetch: () => new Response(new Response("a".repeat(1e5)).body.pipeThrough(new CompressionStream("gzip")))}`)
	result, err := h.Handle(t.Context(), &scriptClient{path: "/"})
	if err != nil {
		t.Fatal(err)
	}
	plain, err := gzip.NewReader(strings.NewReader(bodyText(result.Body)))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(plain); err != nil || !bytes.Equal(got, bytes.Repeat([]byte("a"), 1e5)) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
}

func TestBytesAreUnpackedOnlyWhenTheyAreRead(t *testing.T) {
	bomb := bytes.Repeat(packed(strings.Repeat("a", 1<<20)), 1024) // four times the script's memory
	flowing(t, withManifest, `return new Response((await fetch("/in")).body.pipeThrough(new DecompressionStream("gzip")));`, func(t *testing.T, h *handler.Handler) {
		result, stream := mustFlow(t, h, clientOf("application/gzip", web.BodyOf(bomb, false)))
		expectPiece(t, stream, "aaa")
		synctest.Wait()
		result.Body.Close()
		if <-result.Done; logOf(h) != "" {
			t.Error(logOf(h))
		}
	})
}

var unpackers = map[string]func(io.Reader) (io.Reader, error){
	"gzip":        func(r io.Reader) (io.Reader, error) { return gzip.NewReader(r) },
	"deflate":     func(r io.Reader) (io.Reader, error) { return zlib.NewReader(r) },
	"deflate-raw": func(r io.Reader) (io.Reader, error) { return flate.NewReader(r), nil },
}

func TestAPackedStreamArrivesWhenItPauses(t *testing.T) {
	for format, unpack := range unpackers {
		for _, kind := range []string{asWorker, withManifest} {
			statements := `return new Response(edit((await fetch("/in")).body).pipeThrough(new CompressionStream("` + format + `")));`
			flowing(t, kind, statements, func(t *testing.T, h *handler.Handler) {
				body, origin := dripping()
				result, stream := mustFlow(t, h, clientOf(eventsType, body))
				io.WriteString(origin, "first")
				plain, err := unpack(stream)
				if err != nil {
					t.Fatal(err)
				}
				expectPiece(t, plain, "[FIRST]")
				io.WriteString(origin, "second")
				expectPiece(t, plain, "[SECOND]")
				origin.Close()
				rest, err := io.ReadAll(plain)
				if <-result.Done; len(rest) > 0 || err != nil || logOf(h) != "" {
					t.Errorf("%s: the end is %q, %v; the log has %q", format, rest, err, logOf(h))
				}
			})
		}
	}
}

func TestOnlyAPauseOfABodyThatFlowsCostsPackedBytes(t *testing.T) {
	const script = `const sleep = () => new Promise((resolve) => setTimeout(resolve, 1000));
		async function* lines() { for (let i = 0; i < 100; i++) { %s; yield new TextEncoder().encode("line " + i + "\n"); } }
		return new Response(ReadableStream.from(lines()).pipeThrough(new CompressionStream("gzip")));`
	sent := func(kind, beforeLine string) (body []byte) {
		flowing(t, kind, fmt.Sprintf(script, beforeLine), func(t *testing.T, h *handler.Handler) {
			result, err := h.Handle(t.Context(), &scriptClient{path: "/"})
			if err != nil {
				t.Fatal(err)
			}
			if !result.Body.Flows {
				body = []byte(bodyText(result.Body))
				return
			}
			_, stream, _ := result.Body.Take()
			body, _ = io.ReadAll(stream)
			<-result.Done
		})
		return body
	}
	atOnce := sent(asWorker, "")
	if whole := sent(withManifest, "await sleep()"); !bytes.Equal(whole, atOnce) {
		t.Errorf("a body that is sent whole has %d bytes, and %d without pauses", len(whole), len(atOnce))
	}
	if burst := sent(asWorker, "if (i === 0) await sleep()"); !bytes.Equal(burst, atOnce) {
		t.Errorf("a body that flows without a pause has %d bytes, and %d as a whole", len(burst), len(atOnce))
	}
	if paused := sent(asWorker, "if (i === 50) await sleep()"); bytes.Count(paused, []byte("\x00\x00\xff\xff")) != 1+bytes.Count(atOnce, []byte("\x00\x00\xff\xff")) {
		t.Errorf("one pause gives other than one empty block: %q", paused)
	}
}

func TestAnUnpackedStreamArrivesWhenItPauses(t *testing.T) {
	flowing(t, asWorker, `return new Response((await fetch("/in")).body.pipeThrough(new DecompressionStream("gzip")));`, func(t *testing.T, h *handler.Handler) {
		body, origin := dripping()
		result, stream := mustFlow(t, h, clientOf("application/gzip", body))
		origin.Write(packed("a whole member"))
		expectPiece(t, stream, "a whole member")
		var begun bytes.Buffer
		z := gzip.NewWriter(&begun)
		io.WriteString(z, "flushed")
		z.Flush()
		origin.Write(begun.Bytes())
		expectPiece(t, stream, "flushed")
		result.Body.Close()
		origin.Close()
		<-result.Done
	})
}

func TestALongBodyThatFlowsThroughAScriptPacksAboutAsWellAsAWholeOne(t *testing.T) {
	var text strings.Builder
	for i := range 20000 {
		fmt.Fprintf(&text, `{"id": %d, "name": "item %d"},`, i, i*i%997)
	}
	flowing(t, asWorker, `return new Response((await fetch("/in")).body.pipeThrough(new CompressionStream("gzip")));`, func(t *testing.T, h *handler.Handler) {
		body := web.StreamOf(io.NopCloser(strings.NewReader(text.String())), -1, false)
		result, err := h.Handle(t.Context(), clientOf("application/json", body))
		if err != nil {
			t.Fatal(err)
		}
		_, stream, _ := result.Body.Take()
		got, err := io.ReadAll(stream)
		<-result.Done
		if whole := len(packed(text.String())); err != nil || len(got) > whole+whole/50 {
			t.Errorf("%d bytes, %v; %d as a whole", len(got), err, whole)
		}
	})
}
