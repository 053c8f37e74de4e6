package server_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

// wholeFetches counts the origin's requests without a range.
func (n *node) wholeFetches() (count int) {
	for _, call := range n.calls() {
		if call.Header["Range"] == nil {
			count++
		}
	}
	return count
}

func (n *node) awaitStored(want, request string) {
	n.t.Helper()
	testkit.Until(n.t, "the body is stored", func() bool {
		return n.cache.Bodies().Stats().Files > 0 && n.ask(request, "Cache-Control: only-if-cached").body == want
	})
}

// waysOfRanges are the settings under which a range takes another way through the server.
var waysOfRanges = map[string]func(*config){
	"plain":     func(*config) {},
	"links":     func(c *config) { c.mirror.Rules = []mirror.Rule{{Path: "*", ReplaceLinks: true}} },
	"a handler": cacheable(addsHeader).on("api"),
}

func TestARangeDoesNotWaitForTheBytesBeforeIt(t *testing.T) {
	for name, change := range waysOfRanges {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			old, next := noise(1, largeSize), noise(2, largeSize)
			const file = "Content-Type: application/zip"
			var origin atomic.Pointer[depot]
			origin.Store(newDepot(old, 0, file))
			n := start(t, func(w http.ResponseWriter, r *http.Request) { origin.Load().serve(w, r) }, withDisk, change)
			n.expectBody(old, "GET /replaced")

			stalled := newDepot(next, largeSize-100_000, file)
			origin.Store(stalled)
			n.expectBody(next[1<<20:1<<20+10], "GET /cold", fmt.Sprintf("Range: bytes=%d-%d", 1<<20, 1<<20+9))
			close(stalled.rest)

			stalled = newDepot(next, 100_000, file)
			origin.Store(stalled)
			n.expectBody(next[largeSize-10:], "GET /replaced", "Range: bytes=-10")
			close(stalled.rest)
			n.awaitStored(next, "GET /replaced")
			n.awaitStored(next, "GET /cold")
		})
	}
}

func TestRangesOfABodyThatIsNeverConfirmedDoNotEachCostTheWhole(t *testing.T) {
	body := noise(1, largeSize)
	for name, row := range map[string]struct {
		tag    string
		wholes int
	}{"no validator": {"", 1}, "conditions are ignored": {`"1"`, 3}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var stalls atomic.Pointer[chan struct{}]
			n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
				if row.tag != "" {
					w.Header().Set("Etag", row.tag)
				}
				if r.Header["Range"] != nil {
					http.ServeContent(w, r, "", time.Time{}, strings.NewReader(body))
					return
				}
				answers(body[:largeSize-100], fmt.Sprint("Content-Length: ", largeSize))(w, r)
				w.(http.Flusher).Flush()
				if rest := stalls.Load(); rest != nil {
					<-*rest
				}
				_, _ = io.WriteString(w, body[largeSize-100:])
			}, withDisk)
			n.expectBody(body, "GET /a")
			rest := make(chan struct{})
			stalls.Store(&rest)
			for range 6 {
				n.expectBody(body[largeSize-10:], "GET /a", "Range: bytes=-10")
			}
			close(rest)
			if got := n.wholeFetches(); got != row.wholes {
				t.Errorf("%d whole bodies, want %d", got, row.wholes)
			}
			down.Store(true)
			n.expectBody(body[largeSize-10:], "GET /a", "Range: bytes=-10")
		})
	}
}

func TestRangesThatAddUpToABodyRenewItsCopy(t *testing.T) {
	t.Parallel()
	var body atomic.Pointer[string]
	body.Store(new(noise(1, largeSize)))
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(*body.Load()))
	}, withDisk)
	n.expect(200, "GET /a")
	next := noise(2, largeSize)
	body.Store(&next)
	n.expectBody(next[largeSize-10:], "GET /a", "Range: bytes=-10")
	n.expectBody(next[10:], "GET /a", fmt.Sprint("Range: bytes=-", largeSize-10))
	n.awaitStored(next, "GET /a")
}

func TestTheOriginCutsARangeOfABodyThatItRefusesAsAWhole(t *testing.T) {
	for _, status := range []int{400, 403, 413} {
		for _, rule := range []mirror.Rule{{Path: "/other"}, {Path: "*", Content: mirror.ContentFile}} {
			n := start(t, onlyInRanges(status), func(c *config) { c.mirror.Rules = []mirror.Rule{rule} })
			for range 5 {
				n.expect(206, "GET /huge", "Range: bytes=0-1")
			}
			if n.wholeFetches() > 2 {
				t.Errorf("%d: the whole was asked for %d times", status, n.wholeFetches())
			}
			n.expect(status, "GET /refused", "Range: bytes=0-1")
		}
	}
}

func TestTheOriginCutsARangeOfABodyWithoutLength(t *testing.T) {
	for name, change := range waysOfRanges {
		for _, lifetime := range []string{forAnHour, "Cache-Control: no-cache", "Cache-Control: private"} {
			t.Run(name+lifetime, func(t *testing.T) {
				t.Parallel()
				video := noise(1, largeSize)
				d := newDepot(video, 1000, lifetime, "Content-Type: video/mp4")
				d.chunked = true
				n := start(t, d.serve, withDisk, change)
				if r := n.expect(206, "GET /a", "Range: bytes=0-1"); r.body != video[:2] {
					t.Error(r)
				}
				close(d.rest)
				if lifetime == forAnHour {
					n.awaitStored(video, "GET /a")
				}
			})
		}
	}
}

func TestALinkThatWorksOnceKeepsItsFirstAnswer(t *testing.T) {
	t.Parallel()
	body := noise(1, largeSize)
	for _, lifetime := range []string{forAnHour, "Cache-Control: private"} {
		d := newDepot(body, 1000, lifetime)
		d.chunked = true
		var calls atomic.Int32
		n := start(t, func(w http.ResponseWriter, r *http.Request) {
			if calls.Add(1) == 1 {
				d.serve(w, r)
				return
			}
			w.WriteHeader(http.StatusGone)
			close(d.rest)
		}, withDisk)
		if r := n.ask("GET /a", "Range: bytes=0-"); r.body != body || r.err != nil {
			t.Errorf("%s: status %d, %d bytes, %v", lifetime, r.StatusCode, len(r.body), r.err)
		}
	}
}

func TestTheOriginCutsARangeForAClientWithGzip(t *testing.T) {
	text := plain[:5000]
	for _, cuts := range []bool{true, false} {
		n := start(t, func(w http.ResponseWriter, r *http.Request) {
			answers("", forAnHour, "Vary: Accept-Encoding")(headersOnly{w}, r)
			if cuts && r.Header["Range"] != nil {
				http.ServeContent(w, r, "", time.Time{}, strings.NewReader(text))
				return
			}
			answers(gzipped(text), "Content-Encoding: gzip")(w, r)
		})
		for range 3 {
			r := n.ask("GET /a", withGzip, "Range: bytes=100-")
			if cuts && r.body != text[100:] || !cuts && gunzipped(r.body) != text {
				t.Errorf("the origin cuts: %t; %s", cuts, r)
			}
		}
		if !cuts && len(n.calls()) != 2 {
			t.Errorf("an origin that ignores the range has got %d calls", len(n.calls()))
		}
	}
}

// onlyInRanges refuses the whole of a huge file with a status.
func onlyInRanges(status int, lines ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		answers("", lines...)(headersOnly{w}, r)
		if r.Header["Range"] == nil || r.URL.Path == "/refused" {
			http.Error(w, "refused", status)
			return
		}
		w.Header().Set("Content-Range", fmt.Sprint("bytes 0-1/", int64(60)<<30))
		w.WriteHeader(http.StatusPartialContent)
		_, _ = io.WriteString(w, "GG")
	}
}

func TestAHandlerPassesOnARangeOfABodyThatTheOriginRefusesAsAWhole(t *testing.T) {
	for _, status := range []int{400, 403} {
		for _, lifetime := range []string{forAnHour, "Cache-Control: no-cache"} {
			n := start(t, onlyInRanges(status, lifetime), cacheable(addsHeader).on("api"))
			for range 3 {
				if r := n.expect(206, "GET /huge", "Range: bytes=0-1"); r.body != "GG" || r.Header.Get("X-Request-Id") != "mine" {
					t.Error(r)
				}
				n.expect(status, "GET /huge")
				n.expect(status, "GET /refused", "Range: bytes=0-1")
			}
		}
	}
}

func TestARangeThatAHandlerTakesForTheWholeIsNoAnswer(t *testing.T) {
	n := start(t, onlyInRanges(400), cacheable(func(g guest) *web.Response {
		r := g.forward()
		if r.Status >= 400 {
			return r
		}
		return text(textOf(r))
	}).on("api"))
	n.expect(502, "GET /huge", "Range: bytes=0-1")
}

func TestAHandlerThatWritesDoesNotRunAgainForARange(t *testing.T) {
	n := start(t, onlyInRanges(400), cacheable(func(g guest) *web.Response {
		g.send(web.Request{Method: http.MethodPost, URL: "/count"})
		return g.forward()
	}).on("api"))
	if n.expect(400, "GET /huge", "Range: bytes=0-1"); len(n.calls()) != 2 {
		t.Errorf("%d calls", len(n.calls()))
	}
}
