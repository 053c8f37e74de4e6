package server

import (
	"bufio"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

// FuzzRequest checks that net/http, which stands for a proxy in front of the mirror, sees
// the same request with the same end.
func FuzzRequest(f *testing.F) {
	for _, seed := range []string{
		"GET /a/%2fb//%c3?c=d HTTP/1.1\r\nHost: a\r\nCache-Control: max-age=\"5\", no-store\r\nAuthorization: Basic YTpi\r\n\r\nrest",
		"POST /a HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", "PUT /a HTTP/1.0\r\nContent-Length: 01\r\n\r\na",
		"\r\nGET / HTTP/1.0\r\n\r\n", "GET /a HTTP/1.1\r\nHost: a\r\nA: b\r\n c\n\r\n",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		c, ours := &conn{buffers: new(buffers)}, bufio.NewReader(strings.NewReader(text))
		r := &c.request
		if len(text) > ours.Size() || r.read(ours, func() {}) != nil || mirror.CheckTarget(r.target) != nil {
			return
		}
		directivesOf(r, &mirror.Rule{})
		c.token()
		if name := string(appendJudged(nil, r.target)); strings.Contains("/"+name, "//") || slices.Contains(strings.Split(name, "/"), "..") {
			t.Errorf("%q is judged as %q", r.target, name)
		}
		theirs := bufio.NewReader(strings.NewReader(strings.TrimPrefix(text, "\r\n")))
		want, err := http.ReadRequest(theirs)
		if err != nil {
			return
		}
		if r.method != want.Method || r.target != want.RequestURI || r.length != want.ContentLength || ours.Buffered() != theirs.Buffered() ||
			r.get("Authorization") != want.Header.Get("Authorization") || len(r.PeekAll("Cookie")) != len(want.Header["Cookie"]) {
			t.Errorf("%s %s with %d bytes and %v, want %+v", r.method, r.target, r.length, r.fields, want)
		}
	})
}
