package server_test

import (
	"compress/gzip"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

var plain = strings.Repeat("hello ", 30_000)

func packed() string {
	var b strings.Builder
	z := gzip.NewWriter(&b)
	must(z.Write([]byte(plain)))
	must(0, z.Close())
	return b.String()
}

// packing packs /a.tgz for all clients, and other paths for those that take gzip. It sends no Vary.
func packing(down *atomic.Bool) http.HandlerFunc {
	packed := packed()
	return func(w http.ResponseWriter, r *http.Request) {
		switch control := "Cache-Control: " + r.URL.RawQuery; {
		case down.Load():
			w.Header().Set("Cache-Control", r.URL.RawQuery) // as a server that adds it to all responses
			w.WriteHeader(http.StatusServiceUnavailable)
		case r.URL.Path == "/cut":
			answers(packed[:len(packed)-4], control, "Content-Encoding: gzip")(w, r)
		case r.URL.Path == "/a.tgz" || r.Header.Get("Accept-Encoding") == "gzip":
			answers(packed, control, "Content-Encoding: gzip", `ETag: "1-gzip"`)(w, r)
		default:
			answers(plain, control, `ETag: "1"`)(w, r)
		}
	}
}

func TestAClientWithoutGzipGetsWhatTheOriginWouldSendIt(t *testing.T) {
	n, packed := start(t, packing(new(atomic.Bool))), packed()
	for _, control := range []string{"max-age=3600", "no-cache", "private"} {
		for _, first := range []string{"deflate,gzip", "identity"} {
			for path, want := range map[string][2]string{"/doc": {plain, `"1"`}, "/a.tgz": {packed, `"1-gzip"`}} {
				request := fmt.Sprintf("GET %s?%s,%s", path, control, first)
				n.expect(200, request, "Accept-Encoding: "+first)
				for _, accepted := range []string{"gzip;q=0", "br"} {
					if r := n.expect(200, request, "Accept-Encoding: "+accepted); r.body != want[0] || r.Header.Get("Etag") != want[1] {
						t.Errorf("%s, %s: %s", request, accepted, r)
					}
				}
			}
		}
	}
	if r := n.expect(200, "GET /doc?max-age=3600,deflate,gzip", "Accept-Encoding: GZIP;q=1.0"); !r.hit() || r.body != packed {
		t.Errorf("the client with gzip has lost its entry: %s", r)
	}
	if r := n.expect(206, "GET /doc?max-age=3600,deflate,gzip", "Range: bytes=0-1"); !r.hit() || r.body != "he" {
		t.Errorf("a range: %s", r)
	}
	n.expect(502, "GET /cut", "Accept-Encoding: gzip")
}

func TestInAnOutageAPackedCopyServesClientsWithoutGzip(t *testing.T) {
	var down atomic.Bool
	n := start(t, packing(&down))
	for _, control := range []string{"max-age=3600", "max-age=0"} {
		down.Store(false)
		n.expect(200, "GET /doc?"+control, "Accept-Encoding: gzip")
		n.expect(200, "GET /a.tgz?"+control, "Accept-Encoding: gzip")
		down.Store(true)
		r := n.expect(200, "GET /doc?"+control)
		if r.body != plain || r.Header.Get("Etag") != `W/"1-gzip"` || r.Header["Content-Encoding"] != nil || r.Header.Get("Vary") != "Accept-Encoding" {
			t.Errorf("%s: %s", control, r)
		}
		if r := n.expect(200, "GET /a.tgz?"+control); r.body != packed() {
			t.Errorf("an archive, %s: %s", control, r)
		}
	}
}

func TestOnlyTheClientThatHasAskedTheOriginGetsItsRequestIDAndCookie(t *testing.T) {
	var down atomic.Bool
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if id := r.Header.Get("X-Request-Id"); down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		} else {
			cookie := "Set-Cookie: " + r.URL.Path[1:] + "=" + id
			answers("hello", "Cache-Control: "+r.URL.RawQuery, "X-Request-Id: "+id, cookie, "Date: Mon, 01 Jan 2024 00:00:0"+id+" GMT")(w, r)
		}
	})
	for request, ids := range map[string]string{"GET /visitor?public,max-age=3600": "1", "GET /_cfuvid?no-cache": "123"} {
		down.Store(false)
		for id := range strings.SplitSeq(ids, "") {
			h := n.expect(200, request, "X-Request-Id: "+id).Header
			if len(h["Date"]) != 1 || !strings.HasSuffix(h.Get("Date"), id+" GMT") || h.Get("X-Request-Id") != id || !strings.HasSuffix(h.Get("Set-Cookie"), "="+id) {
				t.Errorf("%s, request %s: %v", request, id, h)
			}
		}
		down.Store(true)
		if r := n.expect(200, request, "X-Request-Id: 9"); r.body != "hello" || r.Header["X-Request-Id"] != nil || r.Header["Set-Cookie"] != nil {
			t.Errorf("%s, from the copy: %s", request, r)
		}
	}
}

func TestTheCookieOfTheNodesCredentialReachesNoClient(t *testing.T) {
	n := start(t, answers("hello", "Cache-Control: public, max-age=60", "Set-Cookie: a=b"), withOwnCredential(t))
	if r := n.expect(200, "GET /a", bearer("reader")); r.Header["Set-Cookie"] != nil || n.Stats().Passed[string(mirror.ReasonPrivate)] > 0 {
		t.Error(r)
	}
}
