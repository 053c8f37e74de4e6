package server_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

func TestAHitHasTheOriginsHeadersAndItsAge(t *testing.T) {
	const date = "Mon, 01 Jan 2024 00:00:00 GMT"
	n := start(t, answers("hello", forAnHour, "Date: "+date, "Age: 100", "Link: <a>", "Link: <b>", "Connection: X-Hop", "X-Hop: 1"))
	const target = "/@s%2fp/x/?b=1&a=%20"
	if r := n.expect(200, "GET "+target, "Accept: text/html", "User-Agent: mine"); !strings.HasPrefix(r.how(), "edgecache; fwd=miss") {
		t.Errorf("first: %s", r)
	}
	r := n.expect(200, "GET "+target, "Accept: text/html")
	if !r.hit() || r.body != "hello" || r.Header.Get("Date") != date || len(r.Header["Link"]) != 2 || r.Header["X-Hop"] != nil || len(r.Header.Get("Age")) != 3 {
		t.Errorf("second: %s", r)
	}
	if r := n.expect(200, "HEAD "+target, "Accept: text/html"); !r.hit() || r.ContentLength != 5 {
		t.Errorf("HEAD: %s", r)
	}
	if calls := n.calls(); len(calls) != 1 || calls[0].RequestURI != target || calls[0].UserAgent() != "mine" {
		t.Errorf("the origin got %v", calls)
	}
	if s := n.Stats(); s.Requests["hit"] != 2 || s.Requests["miss"] != 1 || s.Bytes != 10 {
		t.Errorf("%+v", s)
	}
}

func TestAHitAllocatesNothing(t *testing.T) {
	testkit.WithoutRace(t)
	for name, change := range map[string]func(*config){
		"open": func(*config) {}, "with a token": withOwnCredential(t),
		"filtered": func(c *config) {
			c.mirror.Credentials = mirror.CredentialsSeparate
			c.filters = []registry.NamedFilter{{Filter: registry.FilterFunc(func(registry.Attrs, *registry.Record, *registry.Selection) error { return nil })}}
		},
		"separate": func(c *config) { c.mirror.Credentials = mirror.CredentialsSeparate },
	} {
		for _, size := range []int{1 << 10, 100 << 10} {
			n := start(t, answers(strings.Repeat("x", size-1)+"$", forAnHour, `ETag: "1"`), change)
			request := head("GET /a/%62?c", "Accept: application/json", "Accept-Encoding: gzip", `If-None-Match: "0"`, "Cache-Control: max-age=600", "x-tenant: 1", "User-Agent: a")
			if name != "open" {
				request = strings.Replace(request, "Accept:", bearer("reader")+"\r\nAccept:", 1)
			}
			c, buffer, sent := n.dial(), make([]byte, 128<<10), []byte(request)
			c.send(request).reply("GET")
			if r := c.send(request).reply("GET"); !r.hit() {
				t.Fatalf("%s: %s", name, r)
			}
			allocations := testing.AllocsPerRun(200, func() {
				must(c.Write(sent))
				for !bytes.HasSuffix(buffer[:must(c.Read(buffer))], []byte("$")) {
				}
			})
			if hits := n.Stats().Requests["hit"]; allocations != 0 || hits != 202 {
				t.Errorf("%s, %d bytes: %v allocations for each of %d hits, want 0", name, size, allocations, hits)
			}
		}
	}
}

func TestRequestsThatPassSayWhy(t *testing.T) {
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		answers(r.Header.Get("X-Whole"), forAnHour)(w, r)
	}, func(c *config) { c.mirror.Rules = []mirror.Rule{{Path: "/live*", Pass: true}} })
	for _, row := range []struct{ request, header, why string }{
		{"GET /live", "A: b", "rule"}, {"GET /a", "Cookie: b= 1;c", "credentials"}, {"GET /a", "Authorization: Bearer theirs", "credentials"},
		{"GET /a", "Range: items=0-9", "request"}, {"OPTIONS /a", "A: b", "request"},
		{"GET //other.example/a?signature=1", "A: b", "name"}, {"GET /" + strings.Repeat("a", 600), "A: b", "name"},
	} {
		before := n.Stats().Passed[row.why]
		r := n.expect(200, row.request, row.header, "X-Whole: yes")
		name, value, _ := strings.Cut(row.header, ": ")
		call := n.lastCall()
		if r.body != "yes" || r.how() != "edgecache; fwd=bypass; detail="+row.why || n.Stats().Passed[row.why] != before+1 ||
			call.Header.Get(name) != value || call.Method+" "+call.RequestURI != row.request {
			t.Errorf("%.40s, %s: %s; the origin got %v", row.request, row.header, r, call)
		}
	}
	if r := n.expect(200, "GET /a"); r.hit() || r.body != "" {
		t.Errorf("a passed response was stored: %s", r)
	}
}

func TestEachHeaderReachesTheOriginAndItsClientsKeepTheirCopies(t *testing.T) {
	var down atomic.Bool
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		answers("for "+r.Header.Get("X-Tenant")+r.Header.Get("Last-Event-Id"), "Cache-Control: "+r.URL.RawQuery)(w, r)
	})
	c := n.dial() // its buffers are used again
	for _, outage := range []bool{false, true} {
		down.Store(outage)
		for _, request := range []string{"GET /a?max-age=0", "GET /a?max-age=3600"} {
			for header, want := range map[string]string{"x-tenant: a": "a", "X-TENANT: b": "b", "Last-Event-ID: 41": "41", "Via: 1.1 a": ""} {
				if r := c.send(head(request, header, fmt.Sprint("Traceparent: ", outage))).reply("GET"); r.StatusCode != 200 || r.body != "for "+want {
					t.Errorf("%s, %s, outage %v: %s", request, header, outage, r)
				}
			}
		}
	}
	if r := n.expect(503, "GET /a?max-age=3600", "X-Tenant: c"); r.body != "for c" {
		t.Errorf("a new tenant in the outage: %s", r)
	}
}

func TestAFetchHasNoHeaderThatARequestWhichPassesWouldLose(t *testing.T) {
	n := start(t, answers("hello"))
	n.expect(200, "GET /a", "Connection: x-hop", "X-Hop: 1", "X-Original-URL: /b", "X-HTTP-Method-Override: DELETE", "X-Forwarded-For: 192.0.2.1", "Via: a")
	if got := fmt.Sprint(n.lastCall().Header); got != "map[Accept-Encoding:[identity] User-Agent:[edgecache] Via:[a] X-Forwarded-For:["+mirror.DefaultUnknownAddress+"]]" {
		t.Error(got)
	}
	for _, invalid := range []string{"X-(: 1", "Via: a\x00b", "Via: a\x7fb", ": a"} { // they would count as failures of the origin
		n.expect(400, "GET /a", invalid)
	}
}

func TestOneClientsFaultyRequestCostsTheOthersNoCopy(t *testing.T) {
	var down atomic.Bool
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		} else if status, err := strconv.Atoi(r.UserAgent()); err == nil {
			w.Header().Set("Cache-Control", r.Referer())
			w.WriteHeader(status)
		}
	})
	for _, tenant := range []string{"Via: none", "X-Tenant: a"} {
		n.expect(200, "GET /a", tenant)
		n.expect(400, "GET /a", tenant, "User-Agent: 400", "Referer: private")
		n.expect(406, "GET /a", tenant, "User-Agent: 406")
		n.expect(431, "GET /a", tenant, "User-Agent: 431")
	}
	down.Store(true)
	n.expect(200, "GET /a")
	n.expect(200, "GET /a", "X-Tenant: a")
}

// The rows are what the clients have sent in a run against a mirror.
func TestPackageManagersShareOneEntryAndKeepItInAnOutage(t *testing.T) {
	var down atomic.Bool
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		answers("hello", forAnHour)(w, r)
	})
	n.expect(200, "GET /a")
	n.expect(200, "GET /a", "Accept: text/plain")
	n.expect(200, "GET /a", "Accept: text/*")
	down.Store(true)
	for _, sent := range []string{
		"User-Agent: Debian APT-HTTP/1.3 (2.6.1)|Cache-Control: max-age=0|Accept: text/*|If-Modified-Since: Mon, 01 Jan 2024 00:00:00 GMT",
		"User-Agent: Apache-Maven/3.8.7 (Java 17.0.15; Linux)|Cache-control: no-cache|Pragma: no-cache|Connection: Keep-Alive|Accept-Encoding: gzip,deflate",
		"User-Agent: Helm/4.2.0|Accept-Encoding: gzip",
		"User-Agent: skopeo/1.9.3|Docker-Distribution-Api-Version: registry/2.0|Accept-Encoding: gzip|Connection: close",
		"User-Agent: cargo/1.95.0|Accept-Encoding: deflate, gzip|Connection: Upgrade, HTTP2-Settings|Upgrade: h2c|HTTP2-Settings: AAMAAABkAAQAAQAAAAIAAAAA|" +
			"cargo-protocol: version=1|accept: text/plain",
	} {
		if r := n.expect(200, "GET /a", strings.Split(sent, "|")...); !r.hit() {
			t.Errorf("%s: %s", sent, r)
		}
	}
}

func TestAResponseThatIsNotStoredAnswersConditions(t *testing.T) {
	n := start(t, answers("hello", "Cache-Control: private", `ETag: "1"`))
	n.expect(304, "GET /a", `If-None-Match: "1"`)
	n.expect(200, "GET /b", `If-None-Match: "2"`)
}

func TestClientsThatAskTogetherEachGetAResponseOfTheirOwn(t *testing.T) {
	const clients = 8
	var made atomic.Int32
	asked := make(chan struct{})
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		<-asked
		number := fmt.Sprint(made.Add(1))
		answers(number, forAnHour, "Set-Cookie: id="+number)(w, r)
	})
	var all []*client
	for range clients {
		all = append(all, n.dial().send(head("GET /login")))
	}
	close(asked)
	got := map[string]bool{}
	for _, c := range all {
		r := c.reply("GET")
		if got[r.body] || r.Header.Get("Set-Cookie") != "id="+r.body {
			t.Errorf("%s, after %v", r, got)
		}
		got[r.body] = true
	}
	if s := n.Stats(); made.Load() != clients || s.Passed["private"] != clients {
		t.Errorf("%d calls, %+v", made.Load(), s)
	}
}

func TestEachCredentialHasEntriesOfItsOwn(t *testing.T) {
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		answers(r.Header.Get("Authorization")+r.Header.Get("Cookie")+r.Header.Get("X-Api-Key"), forAnHour)(w, r)
	}, func(c *config) { c.mirror.Credentials = mirror.CredentialsSeparate })
	c := n.dial() // its buffers are used again
	for round := range 2 {
		for _, header := range []string{"Authorization: Bearer a", "Authorization: Bearer b", "Cookie: a", "Cookie: b", "X-Api-Key: a", "X-Api-Key: b", "X-None: "} {
			_, want, _ := strings.Cut(header, ": ")
			if r := c.send(head("GET /me", header)).reply("GET"); r.body != want || r.hit() != (round == 1) {
				t.Errorf("round %d, %s: %s", round, header, r)
			}
		}
	}
}

func TestAClientMayAskForANewerResponseButGetsTheCopyIfTheOriginFails(t *testing.T) {
	var down atomic.Bool
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case down.Load():
			http.Error(w, "come back later", http.StatusServiceUnavailable)
		case r.Header.Get("If-None-Match") != "":
			w.WriteHeader(http.StatusNotModified)
		default:
			answers("hello", forAnHour, `ETag: "1"`)(w, r)
		}
	})
	n.expect(504, "GET /a", "Cache-Control: only-if-cached")
	n.expect(200, "GET /a")
	n.expect(200, "GET /a", "Cache-Control: only-if-cached")
	for _, directive := range []string{"max-age=0", "no-cache", "no-store", "max-age=0, max-age=600", "max-age=soon", "no-cache; max-age=600"} {
		if r := n.expect(200, "GET /a", "Cache-Control: "+directive); r.hit() {
			t.Errorf("%s has not reached the origin: %s", directive, r)
		}
	}
	if s := n.Stats(); s.Requests["revalidated"] != 6 {
		t.Errorf("%+v", s)
	}
	down.Store(true)
	if r := n.expect(200, "GET /a", "Cache-Control: max-age=0"); r.body != "hello" {
		t.Errorf("with a copy: %s", r)
	}
	for range 2 {
		if r := n.expect(503, "GET /b"); r.body != "come back later\n" {
			t.Errorf("without a copy: %s", r)
		}
	}
}

func TestAnErrorOfTheMirrorDoesNotNameTheOrigin(t *testing.T) {
	n := start(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	for _, request := range []string{"GET /a", "OPTIONS /a", "POST /a"} {
		if r := n.expect(502, request); !strings.Contains(r.body, "got no answer from its origin") || strings.Contains(r.body, "127.") {
			t.Errorf("%s: %s", request, r)
		}
	}
}

func TestALargeResponseStreamsBeforeItHasEnded(t *testing.T) {
	begun := make(chan struct{})
	end := sync.OnceFunc(func() { close(begun) })
	defer end()
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		answers(strings.Repeat("x", 2000), forAnHour)(w, r)
		w.(http.Flusher).Flush()
		<-begun
	}, func(c *config) { c.mirror.MaxBody = 1000 })
	resp := n.dial().send(head("GET /big")).begin("GET")
	must(io.ReadFull(resp.Body, make([]byte, 2000)))
	end()
	if rest, err := io.ReadAll(resp.Body); len(rest) > 0 || err != nil {
		t.Errorf("then %d bytes, %v", len(rest), err)
	}
	if s := n.Stats(); s.Passed["size"] != 1 {
		t.Errorf("%+v", s)
	}
}

func TestCacheStatusHasTheStatusOfTheOrigin(t *testing.T) {
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "max-age="+r.URL.RawQuery)
		switch {
		case r.URL.Path == "/missing":
			http.NotFound(w, r)
		case r.Header.Get("If-None-Match") != "":
			w.WriteHeader(http.StatusNotModified)
		case r.URL.Path == "/tagged":
			w.Header().Set("Etag", `"1"`)
		}
	})
	for _, tc := range []struct {
		target               string
		status, first, again int
	}{
		{"/missing?0", 404, 404, 404},
		{"/plain?0", 200, 200, 200},
		{"/tagged?0", 200, 200, 304},
		{"/tagged?3600", 200, 200, 304},
	} {
		for _, want := range []int{tc.first, tc.again} {
			if r := n.expect(tc.status, "GET "+tc.target, "Cache-Control: no-cache"); !strings.Contains(r.how(), fmt.Sprint("fwd-status=", want)) {
				t.Errorf("%s: %s, want fwd-status=%d", tc.target, r.how(), want)
			}
		}
	}
}

func TestAKeyInAHeaderOfItsOwnWorksFromTheFirstRequestOn(t *testing.T) {
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", r.URL.RawQuery)
		if r.Header.Get("X-Api-Key") != "k" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	for _, request := range []string{"GET /a?no-transform", "GET /a?max-age=0", "GET /a?max-age=60"} {
		n.expect(200, request, "X-Api-Key: k")
		n.expect(401, request)
		n.expect(200, request, "X-Api-Key: k")
	}
}

func TestPragmaRevalidatesUnlessTheOperatorHasSetTheTTL(t *testing.T) {
	for _, c := range []struct {
		change func(*config)
		header string
		hit    bool
	}{{func(*config) {}, "Dnt: 1", false}, {func(*config) {}, "Cache-Control: max-age=3600", true}, {withTTL(time.Hour), "Dnt: 1", true}} {
		n := start(t, answers("branches", forAnHour), c.change)
		n.expect(200, "GET /info/refs", c.header)
		if r := n.expect(200, "GET /info/refs", c.header, "Pragma: no-cache"); r.hit() != c.hit {
			t.Errorf("%s: %s", c.header, r)
		}
	}
}
