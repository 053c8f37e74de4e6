package server_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

const withGzip = "Accept-Encoding: gzip, deflate"

// packingOnTheFly answers as nginx does: it sends a client with gzip the whole body, whatever its range. The query has further headers.
func packingOnTheFly(down *atomic.Bool, text string) http.HandlerFunc {
	packed := gzipped(text)
	return func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h["Content-Type"], h["Etag"] = []string{"text/csv"}, []string{`"1"`}
		for name, lines := range r.URL.Query() {
			h[name] = lines
		}
		body := text
		if down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
			r.Header.Del("Range")
			body, h["Content-Encoding"], h["Content-Length"] = packed, []string{"gzip"}, []string{fmt.Sprint(len(packed))}
		}
		http.ServeContent(w, r, "", time.Unix(1e9, 0), strings.NewReader(body))
	}
}

func TestNoRangeIsCutFromTheGzipOfATransfer(t *testing.T) {
	edits := cacheable(func(g guest) *web.Response {
		r := *g.forward()
		r.Body = text(textOf(&r)).Body
		return &r
	})
	for name, change := range map[string]func(*config){
		"plain": func(*config) {}, "passed on": cacheable(addsHeader).on("api"), "edited": edits.on("api"),
		"links": func(c *config) { c.mirror.Rules = []mirror.Rule{{Path: "*", ReplaceLinks: true}} },
	} {
		for _, text := range []string{plain[:5000], strings.Repeat(plain, 13)} { // in its record, and in a file
			if name == "edited" && len(text) > web.MostBytes {
				continue
			}
			var down atomic.Bool
			n := start(t, packingOnTheFly(&down, text), change, func(c *config) { c.disk = 256 << 20 })
			resume := func(query string) {
				t.Helper()
				for _, more := range []string{"Accept: */*", `If-Range: "1"`, "If-Range: " + time.Unix(1e9, 0).UTC().Format(http.TimeFormat)} {
					if r := n.expect(200, "GET /a?"+query, withGzip, "Range: bytes=100-", more); r.StatusCode == 200 && gunzipped(r.body) != text {
						t.Errorf("%s, %s, %s: %s", name, query, more, r)
					}
				}
			}
			stored := []string{"Cache-Control=max-age=3600&Vary=Accept-Encoding", "Cache-Control=max-age=3600", "Vary=Accept-Encoding"}
			for _, query := range append(stored, "Cache-Control=private") {
				resume(query)
			}
			if r := n.expect(200, "HEAD /a?"+stored[0], withGzip); r.Header["Accept-Ranges"] != nil {
				t.Errorf("%s: a HEAD offers ranges: %s", name, r)
			}
			if r := n.expect(206, "GET /a?"+stored[0], "Range: bytes=100-"); r.body != text[100:] {
				t.Errorf("%s, without gzip: %s", name, r)
			}
			down.Store(true)
			for _, query := range stored {
				resume(query)
			}
		}
	}
}

func TestARangeIsCutFromGzipThatAllClientsGet(t *testing.T) {
	packed := packed()
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		answers(packed, "Cache-Control: "+r.URL.RawQuery, "Content-Encoding: gzip")(w, r)
	})
	for _, request := range []string{"GET /a?max-age=3600", "GET /a?no-cache"} {
		n.expect(200, request, withGzip)
		for range 2 {
			if r := n.expect(206, request, withGzip, "Range: bytes=10-"); r.body != packed[10:] {
				t.Errorf("%s: %s", request, r)
			}
		}
	}
	if r := n.expect(206, "GET /a?max-age=3600", withGzip, "Range: bytes=10-"); !r.hit() {
		t.Errorf("no hit: %s", r)
	}
}

func TestTheOriginDoesNotSayWhereAnIndexEnds(t *testing.T) {
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/"+r.URL.RawQuery)
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(`["http://`+r.Host+`/a"]`))
	}, func(c *config) { c.mirror.Rules = []mirror.Rule{{Path: "*", ReplaceLinks: true, Pass: true}} })
	for ranges, ofFile := range map[string]int{"Range: bytes=40-": 416, "Range: bytes=1-2,4-5": 206} {
		if r := n.expect(200, "GET /a?json", ranges); r.body != `["http://localhost/a"]` {
			t.Errorf("%s: %s", ranges, r)
		}
		n.expect(ofFile, "GET /a?zip", ranges)
	}
}

func TestTheFirstClientDoesNotTakeGzipFromTheOthers(t *testing.T) {
	for name, change := range map[string]func(*config){
		"plain": func(*config) {}, "a handler": cacheable(addsHeader).on("api"), "by Vary": func(c *config) { c.mirror.Forward = []string{"*"} },
	} {
		n := start(t, packingOnTheFly(new(atomic.Bool), plain), change)
		for _, query := range []string{"Cache-Control=max-age=3600", "Cache-Control=no-cache", "Cache-Control=max-age=3600&Content-Type=a/b&Vary=Accept-Encoding"} {
			request, accept := "GET /a?"+query, "Accept: */*"
			if n.expect(200, request, accept); name == "by Vary" {
				accept = "Accept: text/html,*/*"
			}
			testkit.Until(t, name+": gzip for "+query, func() bool { return n.expect(200, request, withGzip, accept).Header["Content-Encoding"] != nil })
			if r := n.expect(200, request, accept); r.body != plain {
				t.Errorf("%s, %s, without gzip: %s", name, query, r)
			}
			if r := n.expect(200, request, withGzip, accept); gunzipped(r.body) != plain {
				t.Errorf("%s, %s, with gzip again: %s", name, query, r)
			}
		}
	}
}

func TestAnOriginWithoutGzipSendsABodyForThatOnlyOnce(t *testing.T) {
	var bodies atomic.Int32
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if w.Header().Set("Etag", `"1"`); r.Header["If-None-Match"] == nil {
			bodies.Add(1)
		}
		http.ServeContent(w, r, r.URL.Path, time.Time{}, strings.NewReader(plain))
	})
	for path, want := range map[string]int32{"/a.html": 2, "/a.png": 1, "/a.whl": 1} {
		for range 3 {
			n.expect(200, "GET "+path)
			n.expect(200, "GET "+path, withGzip)
		}
		if got := bodies.Swap(0); got != want {
			t.Errorf("%s: %d bodies, want %d", path, got, want)
		}
	}
}

func TestAHitWithoutGzipWaitsForNoOrigin(t *testing.T) {
	var silent atomic.Bool
	asked := make(chan struct{}, 10)
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if silent.Load() {
			asked <- struct{}{}
			<-r.Context().Done()
		}
		answers(plain, forAnHour)(w, r)
	})
	n.expect(200, "GET /a")
	silent.Store(true)
	n.expect(200, "GET /a", withGzip)
	<-asked
	if r := n.expect(200, "GET /a", withGzip); !r.hit() || r.body != plain || len(n.calls()) != 2 {
		t.Errorf("%s, after %d calls", r, len(n.calls()))
	}
}

func TestAHandlersOwnRangeCountsPlainBytes(t *testing.T) {
	n := start(t, packingOnTheFly(new(atomic.Bool), plain), cacheable(func(g guest) *web.Response {
		return text(textOf(g.send(web.Request{URL: "/whole", Header: http.Header{"Range": {"bytes=1-2"}}})))
	}).on("api"))
	if r := n.expect(200, "GET /a", withGzip); r.body != plain[1:3] {
		t.Error(r)
	}
}
