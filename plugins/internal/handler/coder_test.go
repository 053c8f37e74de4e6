package handler_test

import (
	"bytes"
	"compress/gzip"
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
