package server_test

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
)

func addsHeader(g guest) *web.Response {
	r := *g.forward()
	r.Header = r.Header.Clone()
	r.Header.Set("X-Request-Id", "mine")
	return &r
}

func TestABodyThatIsPassedOnKeepsItsRangesAndValidators(t *testing.T) {
	for _, size := range []int{10, 100 << 10, 2 * web.MostBytes} {
		for _, control := range []string{forAnHour, "Cache-Control: private"} {
			t.Run(fmt.Sprint(size, control), func(t *testing.T) {
				body := strings.Repeat("x", size-3) + "end"
				s := cacheable(addsHeader)
				n := start(t, answers(body, control, `Etag: "1"`, fmt.Sprint("Content-Length: ", size)), s.on("api"), func(c *config) { c.disk = 256 << 20 })
				for range 3 {
					if r := n.expect(200, "GET /x"); r.body != body || r.Header.Get("X-Request-Id") != "mine" {
						t.Error(r)
					}
					if r := n.expect(206, "GET /x", "Range: bytes=-3", `If-Range: "1"`); r.body != "end" {
						t.Error(r)
					}
					if r := n.expect(200, "HEAD /x"); r.ContentLength != int64(size) {
						t.Error(r)
					}
					n.expect(304, "GET /x", `If-None-Match: "1"`)
					n.expect(412, "GET /x", `If-Match: "2"`)
				}
				if control == forAnHour && (len(n.calls()) != 1 || s.kept.Load() == 0) {
					t.Errorf("%d calls, %d kept results", len(n.calls()), s.kept.Load())
				}
			})
		}
	}
}

func TestTheOriginCutsARangeFarIntoABodyThatIsNotStored(t *testing.T) {
	body := strings.Repeat("x", 2*web.MostBytes) + "end"
	for _, changes := range []bool{false, true} {
		n := start(t, func(w http.ResponseWriter, r *http.Request) {
			now, tag := body, `"1"`
			if changes && r.Header["Range"] != nil {
				now, tag = strings.ToUpper(body), `"2"`
			}
			w.Header().Set("Cache-Control", "private")
			w.Header().Set("Etag", tag)
			http.ServeContent(w, r, "", time.Time{}, strings.NewReader(now))
		}, cacheable(addsHeader).on("api"))
		r := n.expect(206, "GET /x", "Range: bytes=-3")
		if r.body != "end" || r.Header.Get("X-Request-Id") != "mine" || n.lastCall().Header["Range"] == nil {
			t.Errorf("%s; the origin got %v", r, n.lastCall().Header)
		}
	}
}

func TestValidatorsTellApartTheURLsThatAHandlerChooses(t *testing.T) {
	const date = "Mon, 01 Jan 2024 00:00:00 GMT"
	for _, validator := range []string{`Etag: "1"`, "Last-Modified: " + date} {
		for _, control := range []string{forAnHour, "Cache-Control: private"} {
			s := cacheable(func(g guest) *web.Response {
				return g.send(web.Request{Method: g.Method(), URL: g.header("To"), Inherits: true})
			})
			n := start(t, func(w http.ResponseWriter, r *http.Request) { answers(r.URL.Path, validator, control)(w, r) }, s.on("api"))
			tag := n.expect(200, "GET /x", "To: /a").Header.Get("Etag")
			n.expect(304, "GET /x", "To: /a", "If-None-Match: "+tag)
			for _, other := range []string{"To: /b", "To: /x"} {
				n.expect(200, "GET /x", other, "If-None-Match: "+tag)
				n.expect(200, "GET /x", other, "If-Range: "+tag, "Range: bytes=1-")
			}
			n.expect(200, "GET /x", "To: /b", "If-Modified-Since: "+date)
			if n.expect(200, "PUT /x", "To: /a", "If-Match: "+tag); validator[0] == 'E' && n.lastCall().Header.Get("If-Match") != `"1"` {
				t.Errorf("the origin got %v", n.lastCall().Header)
			}
		}
	}
}

func TestAnEqualBodyWithOtherHeadersGetsAnETag(t *testing.T) {
	n := start(t, answers("a", forAnHour, `Etag: "1"`), cacheable(func(g guest) *web.Response { return text(textOf(g.forward())) }).on("api"))
	n.expect(304, "GET /x", "If-None-Match: "+n.expect(200, "GET /x").Header.Get("Etag"))
}

func TestAChangedBodyLosesWhatWasTrueOfTheOldOne(t *testing.T) {
	s := cacheable(func(g guest) *web.Response {
		r := *g.forward()
		r.Body = text(strings.ToUpper(textOf(&r))).Body
		return &r
	})
	n := start(t, answers("abc", forAnHour, `Etag: "1"`, "Content-Md5: x", "Last-Modified: Mon, 01 Jan 2024 00:00:00 GMT"), s.on("api"))
	for range 2 {
		r := n.expect(200, "GET /x", `If-None-Match: "1"`)
		if h := r.Header; r.body != "ABC" || len(h.Get("Etag")) < 10 || h.Get("Content-Md5")+h.Get("Last-Modified") != "" {
			t.Error(r)
		}
		if r := n.expect(206, "GET /x", "Range: bytes=1-"); r.body != "BC" {
			t.Error(r)
		}
	}
}

func TestAHandlerSeesNothingOfGzip(t *testing.T) {
	plain := strings.Repeat("plain ", 1000)
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = io.WriteString(w, plain)
	w.Close()
	s := cacheable(func(g guest) *web.Response {
		r := *g.forward()
		if textOf(&r) != plain || r.Header["Content-Encoding"] != nil {
			return text("packed")
		}
		if strings.HasSuffix(g.URL(), "/edited") {
			r.Body = text(plain + "!").Body
		}
		return &r
	})
	for _, control := range []string{forAnHour, "Cache-Control: private"} {
		n := start(t, func(w http.ResponseWriter, r *http.Request) {
			if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
				answers(packed.String(), control, "Content-Encoding: gzip")(w, r)
			} else {
				answers(plain, control)(w, r)
			}
		}, s.on("api"))
		for range 3 {
			for path, want := range map[string]string{"/x": plain, "/edited": plain + "!"} {
				r := n.expect(200, "GET "+path, "Accept-Encoding: gzip")
				if r.Header.Get("Content-Encoding") != "gzip" || string(must(io.ReadAll(must(gzip.NewReader(strings.NewReader(r.body)))))) != want {
					t.Errorf("%s: %s", path, r)
				}
				if r := n.expect(200, "GET "+path); r.body != want || r.Header["Content-Encoding"] != nil {
					t.Errorf("%s: %s", path, r)
				}
			}
		}
	}
}

func TestAResultTellsOtherCachesWhatItDependsOn(t *testing.T) {
	for _, c := range []struct {
		read, sent, origin string
		vary, control      string
	}{
		{"User-Agent", "A: b", "Vary: X-Tenant", "User-Agent, X-Tenant", "public, s-maxage=60"},
		{"Cookie", "A: b", "A: b", "Cookie", "public, s-maxage=60"},
		{"Cookie", "Cookie: b", "A: b", "Cookie", "private"},
		{"A", "Authorization: b", "A: b", "A", "private"},
		{web.HeaderClient, "A: b", "A: b", "", "private"},
		{"A", "A: b", "Cache-Control: private", "A", "private"},
		{"A", "A: b", "Cache-Control: no-store", "A", "no-store"},
	} {
		s := cacheable(func(g guest) *web.Response {
			r := text(g.header(c.read) + textOf(g.forward()) + "!")
			r.Header.Set("Cache-Control", "public, s-maxage=60")
			return r
		})
		n := start(t, answers("a", c.origin), s.on("api"))
		for range 2 {
			if r := n.expect(200, "GET /x", c.sent); r.Header.Get("Vary") != c.vary || r.Header.Get("Cache-Control") != c.control {
				t.Errorf("%v: %s", c, r)
			}
		}
	}
}

func TestARedirectLeadsToTheMirrorAsTheClientKnowsIt(t *testing.T) {
	s := cacheable(func(g guest) *web.Response {
		return &web.Response{Status: 301, Header: http.Header{"Location": {g.URL() + "/new"}}, Body: text("").Body}
	})
	n := start(t, echoesPath, s.on("api"))
	for range 2 {
		for path, want := range map[string]string{"/x": "http://localhost/x/new", api + "/x": api + "/x/new"} {
			if r := n.expect(301, "GET "+path); r.Header.Get("Location") != want {
				t.Error(r)
			}
		}
	}
	if s.kept.Load() != 2 || n.Stats().Requests["local"] != 4 {
		t.Errorf("%d kept results of %v", s.kept.Load(), n.Stats().Requests)
	}
}

func TestTheLinksOfAnyFetchLeadThroughTheClientsProxy(t *testing.T) {
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		answers(`"http://`+r.Host+`/item"`, forAnHour, "Content-Type: application/json", "Link: <http://"+r.Host+"/next>")(w, r)
	}, cacheable(func(g guest) *web.Response { return g.get("/links") }).on("api"), func(c *config) {
		c.mirror.Rules, c.http.TrustedProxies = []mirror.Rule{{Path: "/links", ReplaceLinks: true}}, []string{"127.0.0.1"}
	})
	r := n.expect(200, "GET /x", "X-Forwarded-Prefix: /pre")
	if r.body != `"http://localhost/pre/item"` || r.Header.Get("Link") != "<http://localhost/pre/next>" {
		t.Error(r)
	}
}

func TestAnEventStreamFlowsThroughAHandler(t *testing.T) {
	more := make(chan struct{})
	n := start(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		fmt.Fprint(w, "one")
		w.(http.Flusher).Flush()
		<-more
		panic(http.ErrAbortHandler)
	}, cacheable(addsHeader).on("api"))
	resp, first := n.dial().send(head("GET /x")).begin("GET"), make([]byte, 3)
	must(io.ReadFull(resp.Body, first))
	close(more)
	if _, err := io.ReadAll(resp.Body); string(first) != "one" || err == nil {
		t.Errorf("%q, and the broken end gives %v", first, err)
	}
}
