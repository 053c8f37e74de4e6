package http

import (
	"bufio"
	"bytes"
	nethttp "net/http"
	"slices"
	"testing"

	"github.com/valyala/fasthttp"
)

func TestClientsReadEachHeaderByItself(t *testing.T) {
	c := call{ctx: &fasthttp.RequestCtx{}}
	c.setHeader(headerETag, `"a: b"`)
	c.setNumber(headerAge, 6)
	c.setNumber(headerAge, 7)
	c.setHeader(headerFilter, "a\r\nSet-Cookie: b\nc")
	c.vary("Origin")
	c.SetHeader("vary", "Accept")
	c.SetHeader("x-cache", "MISS")
	c.SetHeader("X-Cache", "HIT")
	c.SetNumber("x-index", 12)
	got, err := nethttp.ReadResponse(bufio.NewReader(bytes.NewReader(c.ctx.Response.Header.Header())), nil)
	if err != nil {
		t.Fatal(err)
	}
	_ = got.Body.Close()
	for header, want := range map[string][]string{
		"ETag": {`"a: b"`}, "Age": {"7"}, "Edgecache-Filter": {"a  Set-Cookie: b c"}, "Set-Cookie": nil,
		"Vary": {"Origin", "Accept"}, "X-Cache": {"HIT"}, "X-Index": {"12"},
	} {
		if values := got.Header.Values(header); !slices.Equal(values, want) {
			t.Errorf("%s: %q, want %q", header, values, want)
		}
	}
}

// fasthttp's own canonical form would be Etag. Scripts search for the usual one.
func TestFasthttpSendsACanonicalNameAsItIsSpelled(t *testing.T) {
	c := call{ctx: &fasthttp.RequestCtx{}}
	c.setHeader(headerETag, `"a"`)
	if sent := c.ctx.Response.Header.Header(); !bytes.Contains(sent, []byte("\r\nETag: \"a\"\r\n")) {
		t.Errorf("no ETag in %q", sent)
	}
}
