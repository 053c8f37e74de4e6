package server_test

import (
	"compress/gzip"
	"net/http"
	"strings"
	"testing"
)

func TestGzipIsUnpackedForClientsThatDoNotTakeIt(t *testing.T) {
	plain := strings.Repeat("hello ", 30_000)
	var packed strings.Builder
	z := gzip.NewWriter(&packed)
	must(z.Write([]byte(plain)))
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		body, control := packed.String(), forAnHour
		switch r.URL.Path {
		case "/private":
			control = "Cache-Control: private"
		case "/cut":
			body = body[:len(body)-4]
		case "/cut-private":
			body, control = body[:len(body)-4], "Cache-Control: private"
		case "/plain":
			body = "no gzip at all"
		}
		answers(body, control, "Content-Encoding: gzip", `ETag: "1"`)(w, r)
	})
	for _, row := range [][2]string{{"/a", "identity"}, {"/a", "gzip;q=0"}, {"/private", "br"}} {
		r := n.expect(200, "GET "+row[0], "Accept-Encoding: "+row[1])
		if r.body != plain || r.Header["Etag"] != nil || r.Header["Content-Encoding"] != nil || r.Header.Get("Vary") != "Accept-Encoding" {
			t.Errorf("%s: %s", row, r)
		}
	}
	for _, accepted := range []string{"deflate,gzip", "GZIP;q=1.0"} {
		if r := n.expect(200, "GET /a", "Accept-Encoding: "+accepted); !r.hit() || r.body != packed.String() || r.Header.Get("Etag") != `"1"` {
			t.Errorf("%s: %s", accepted, r)
		}
	}
	if r := n.expect(200, "GET /a", "Range: bytes=0-1"); r.body != plain {
		t.Errorf("a range of other bytes: %s", r)
	}
	if r := n.ask("GET /cut-private"); r.err == nil {
		t.Errorf("it looks whole: %s", r)
	}
	n.expect(502, "GET /cut", "Accept-Encoding: gzip")
	n.expect(502, "GET /plain")
}
