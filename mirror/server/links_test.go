package server_test

import (
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/mirror"
)

// linking starts a node that replaces links everywhere. Its origin's body is a link to itself, repeated, and has the headers of the query.
func linking(t *testing.T, times int) *node {
	return start(t, func(w http.ResponseWriter, r *http.Request) {
		h, body := w.Header(), strings.Repeat("http://"+r.Host+"/a\n", times)
		h["Content-Type"], h["Etag"], h["Content-Md5"], h["Cache-Control"] = []string{"application/json"}, []string{`"1"`}, []string{"x"}, []string{"max-age=3600"}
		for name, lines := range r.URL.Query() {
			h[name] = lines
		}
		if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
			var packed strings.Builder
			z := gzip.NewWriter(&packed)
			io.WriteString(z, body)
			z.Close()
			body, h["Content-Encoding"] = packed.String(), []string{"gzip"}
		}
		http.ServeContent(w, r, "", time.Unix(1e9, 0), strings.NewReader(body))
	}, func(c *config) { c.mirror.Rules = []mirror.Rule{{Path: "*", ReplaceLinks: true}} })
}

func TestEachClientGetsLinksToTheMirrorAsItKnowsIt(t *testing.T) {
	n := linking(t, 1)
	for _, c := range [][2]string{
		{"Host: one:81", "http://one:81/a\n"}, {"Host: [::1]", "http://[::1]/a\n"}, {"Host: two\r\nX-Forwarded-Proto: https", "https://two/a\n"},
	} {
		if r := n.dial().send("GET /index HTTP/1.1\r\n" + c[0] + "\r\n\r\n").reply("GET"); r.body != c[1] || r.err != nil {
			t.Errorf("%q: %s", c[0], r)
		}
	}
	if r := n.dial().send("GET /index HTTP/1.1\r\nHost: a<b\r\n\r\n").reply("GET"); r.StatusCode != 400 {
		t.Errorf("a host that needs escapes: %s", r)
	}
}

func TestTheHeadOfAnIndexIsTrueOfItsReplacedBody(t *testing.T) {
	for _, times := range []int{1, 100_000} {
		n, want := linking(t, times), strings.Repeat("http://localhost/a\n", times)
		for _, way := range []string{"Accept: stored", "Authorization: passes"} {
			r := n.expect(200, "GET /index", way, "Range: bytes=3-5", `If-None-Match: "1"`, "If-Modified-Since: "+time.Now().UTC().Format(http.TimeFormat))
			etag := r.Header.Get("Etag")
			if r.body != want || etag == `"1"` || r.Header["Content-Md5"] != nil || r.Header["Accept-Ranges"] != nil {
				t.Errorf("%s: %s", way, r)
			}
			if r := n.expect(304, "GET /index", way, "If-None-Match: "+etag); r.Header.Get("Etag") != etag {
				t.Errorf("%s, unchanged: %s", way, r)
			}
			if r := n.expect(200, "HEAD /index", way, "If-Match: "+etag); r.ContentLength != -1 {
				t.Errorf("%s, HEAD: %s", way, r)
			}
			r = n.expect(200, "GET /index?packed", way, "Accept-Encoding: br, gzip", "If-None-Match: "+etag)
			if text, err := io.ReadAll(must(gzip.NewReader(strings.NewReader(r.body)))); string(text) != want || err != nil {
				t.Errorf("%s, packed: %.80q, %v", way, text, err)
			}
		}
	}
}

func TestLinksStayInWhatClientsMayVerify(t *testing.T) {
	n := linking(t, 1)
	for _, target := range []string{
		"/a.pom?Content-Type=text/xml", "/InRelease?Content-Type=text/plain", "/a.tgz", "/by-hash/" + strings.Repeat("0a", 32),
		"/a?Cache-Control=no-transform", "/a?Docker-Content-Digest=d", "/a?Content-Type=application/vnd.oci.image.index.v1%2Bjson", "/a?Content-Encoding=br",
	} {
		if r := n.expect(200, "GET "+target); r.body != n.origin.URL+"/a\n" || r.Header.Get("Etag") != `"1"` {
			t.Errorf("%s: %s", target, r)
		}
	}
}

func TestALinkToASecondHostIsSharedWhoeverFollowsIt(t *testing.T) {
	files := start(t, answers("file", forAnHour))
	n := start(t, answers(fmt.Sprintf("%s/pkg/a.zip", files.origin.URL)), func(c *config) {
		c.mirror.Hosts, c.mirror.Rules = []string{files.origin.URL + "/pkg"}, []mirror.Rule{{Path: "/config.json", ReplaceLinks: true}}
	})
	link := strings.TrimPrefix(n.expect(200, "GET /config.json").body, "http://localhost")
	n.expect(200, "GET "+link, "Authorization: Basic a", "X-Api-Key: b")
	if r := n.expect(206, "GET "+link, "Cookie: c", "Range: bytes=1-"); r.body != "ile" || !r.hit() || r.Header.Get("Content-Security-Policy") != "sandbox" {
		t.Errorf("%s: %s", link, r)
	}
	n.expect(403, "DELETE "+link)
	if calls := files.calls(); len(calls) != 1 || calls[0].RequestURI != "/pkg/a.zip" || calls[0].Header["Authorization"] != nil {
		t.Errorf("the second host got %v", calls)
	}
}
