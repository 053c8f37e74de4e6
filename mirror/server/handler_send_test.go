package server_test

import (
	"compress/gzip"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
)

// flowsOver returns a script that answers with the head of the origin's response, and with what the test writes.
func flowsOver() (*script, *io.PipeWriter) {
	from, to := io.Pipe()
	return cacheable(func(g guest) *web.Response {
		r := *g.forward()
		r.Body = web.StreamOf(from, -1, false)
		r.Body.Flows = true
		return &r
	}), to
}

func packedPage(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Cache-Control", "public, max-age=60")
	w.Header().Set("Etag", `"origin"`)
	w.Header().Set("Content-Encoding", "gzip")
	packer := gzip.NewWriter(w)
	io.WriteString(packer, "page")
	packer.Close()
}

func TestABodyThatFlowsIsPackedAndSharedWithNobody(t *testing.T) {
	s, to := flowsOver()
	n := start(t, packedPage, s.on("api"))
	c := n.dial().send(head("GET /x", "Accept-Encoding: gzip", `If-None-Match: "origin"`))
	r := must(http.ReadResponse(c.in, nil))
	defer r.Body.Close()
	h := r.Header
	if h.Get("Cache-Control") != "max-age=60, private" || h.Get("Etag") != "" || !strings.HasSuffix(h.Get("Cache-Status"), "detail=stream") {
		t.Fatal(r.Status, h)
	}
	io.WriteString(to, "first")
	plain, first := must(gzip.NewReader(r.Body)), make([]byte, len("first"))
	must(io.ReadFull(plain, first))
	to.Close()
	if rest, err := io.ReadAll(plain); string(first)+string(rest) != "first" || err != nil {
		t.Errorf("%q and %q, %v", first, rest, err)
	}
}

func TestAClientSeesThatAFlowingBodyHasFailed(t *testing.T) {
	s, to := flowsOver()
	n := start(t, echoesPath, s.on("api"))
	r := must(http.ReadResponse(n.dial().send(head("GET /x")).in, nil))
	defer r.Body.Close()
	io.WriteString(to, "half")
	to.CloseWithError(errors.New("a secret"))
	if got, err := io.ReadAll(r.Body); string(got) != "half" || !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("%q, %v", got, err)
	}
}

func TestTheNodesOwn304HasTheHeadersOfTheHandler(t *testing.T) {
	n := start(t, echoesPath, cacheable(func(guest) *web.Response {
		r := text("a")
		r.Header = http.Header{"Access-Control-Allow-Origin": {"*"}, "Content-Security-Policy": {"sandbox"}, "Content-Type": {"a/b"}}
		return r
	}).on("api"))
	h := n.expect(304, "GET /a", "If-None-Match: "+n.ask("GET /a").Header.Get("Etag")).Header
	if h["Access-Control-Allow-Origin"] == nil || h["Content-Security-Policy"] == nil || h["Content-Type"] != nil {
		t.Error(h)
	}
}
