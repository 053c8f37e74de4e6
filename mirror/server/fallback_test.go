package server_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// startFailing starts a node whose origin answers 503 while down is set.
func startFailing(t *testing.T, origin http.HandlerFunc, changes ...func(*config)) (n *node, down *atomic.Bool) {
	down = new(atomic.Bool)
	return start(t, func(w http.ResponseWriter, r *http.Request) {
		if down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		} else {
			origin(w, r)
		}
	}, changes...), down
}

func TestTwoFirstResponsesInDifferentLanguagesBothStayForAnOutage(t *testing.T) {
	turns := map[string]chan struct{}{"de": make(chan struct{}), "fr": make(chan struct{})}
	n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
		language := r.Header.Get("Accept-Language")
		select {
		case <-turns[language]:
		case <-t.Context().Done():
		}
		answers(language, "Vary: Accept-Language", "Cache-Control: max-age=0")(w, r)
	}, func(c *config) { c.mirror.Forward = []string{"*"} })
	languages := []string{"de", "fr"}
	var clients []*client
	for i, language := range languages {
		clients = append(clients, n.dial().send(head("GET /a", "Accept-Language: "+language, "Cache-Control: no-cache")))
		testkit.Until(t, "its call", func() bool { return len(n.calls()) > i })
	}
	for i, language := range languages {
		close(turns[language])
		clients[i].begin("GET").Body.Close()
	}
	down.Store(true)
	for _, language := range languages {
		testkit.Until(t, "the copy in "+language, func() bool { return n.ask("GET /a", "Accept-Language: "+language).body == language })
	}
}

func TestInAnOutageAnotherAcceptGetsTheNewestCopyOfItsTenant(t *testing.T) {
	var version atomic.Value
	n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
		first, _, _ := strings.Cut(r.Header.Get("Accept"), ",")
		answers(version.Load().(string)+r.Header.Get("X-Tenant"), "Content-Type: "+first)(w, r)
	})
	for _, step := range [][2]string{{"old", "text/plain, */*"}, {"new", "text/plain, a/b"}, {"page", "text/html"}} {
		version.Store(step[0])
		n.expect(200, "GET /a", "Accept: "+step[1], "X-Tenant: 1")
	}
	down.Store(true)
	for range 2 {
		n.expectBody("new1", "GET /a", "Accept: text/plain", "X-Tenant: 1")
		n.expectBody("new1", "GET /a", "Accept: text/plain, */*", "X-Tenant: 1")
		n.expect(503, "GET /a", "Accept: image/*", "X-Tenant: 1")
		n.expect(503, "GET /a", "Accept: text/plain", "X-Tenant: 2")
		n.expect(503, "GET /a", "Accept: text/plain")
	}
}

func TestAnImplicitPurgeEndsAllFormatsOfItsTenant(t *testing.T) {
	var gone atomic.Bool
	n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
		if gone.Load() {
			w.WriteHeader(http.StatusForbidden)
		}
		answers("hello")(w, r)
	})
	own := []string{"Accept: text/plain", "X-Tenant: 1"}
	n.expect(200, "GET /kept", own...)
	n.expect(200, "GET /gone", own...)
	n.expect(200, "GET /gone", "X-Tenant: 2")
	gone.Store(true)
	n.expect(403, "GET /gone", "Accept: image/*", "X-Tenant: 1")
	testkit.Until(t, "the copy is purged", func() bool {
		return n.ask("GET /gone", append(own, "Cache-Control: only-if-cached")...).StatusCode == http.StatusGatewayTimeout
	})
	down.Store(true)
	n.expect(200, "GET /kept", own...)
	n.expect(200, "GET /gone", "X-Tenant: 2")
}

func TestEntriesWithFormerNamesAreFound(t *testing.T) {
	n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
		answers("hello", "Cache-Control: "+r.URL.Path[1:])(w, r)
	}, func(c *config) {
		c.mirror.Credentials, c.mirror.Forward = mirror.CredentialsSeparate, []string{"X-Forwarded-For"}
	})
	move := func(former bool) {
		next := *n.setup.Options
		next.Former, n.setup.Options = former, &next
		n.Move(n.setup)
	}
	for _, upgraded := range []bool{false, true} {
		move(!upgraded)
		down.Store(upgraded)
		for _, who := range []string{"X-Tenant: 1", "Authorization: Bearer 1"} {
			for _, request := range []string{"GET /max-age=0", "GET /max-age=3600"} {
				n.expectBody("hello", request, who, "Accept: z/z,a/a", "Forwarded: for=192.0.2.1;proto=https")
			}
		}
		// Only the former names have these headers.
		n.expectBody("hello", "GET /max-age=1", "X-Transaction-Id: 7")
		n.expectBody("hello", "GET /max-age=2", "Forwarded: for=192.0.2.1")
		n.expectBody("hello", "GET /max-age=3", "X-Transaction-Id: 7", "X-Tenant: 1")
	}
	n.expect(503, "GET /max-age=0", "Authorization: Bearer 2", "Accept: z/z,a/a", "Forwarded: for=192.0.2.1;proto=https")
}

func TestRedirectsKeepWhatLeadsToACopy(t *testing.T) {
	var moved atomic.Bool
	to := map[string]string{"/resolve": "/file", "/signed": "/file?token=1", "/a.tgz": "http://127.0.0.2/x/a.tgz",
		"/blobs/sha256:1": "http://127.0.0.2/data", "/page": "http://127.0.0.2/login"}
	n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
		if moved.Load() {
			http.Redirect(w, r, to[r.URL.Path], http.StatusTemporaryRedirect)
		}
	})
	for path := range to {
		moved.Store(false)
		n.expect(200, "GET "+path)
		moved.Store(true)
		n.expect(307, "GET "+path)
	}
	down.Store(true)
	for path, want := range map[string]int{"/resolve": 307, "/signed": 503, "/a.tgz": 200, "/blobs/sha256:1": 200, "/page": 503} {
		n.expect(want, "GET "+path)
	}
}

func TestConditionsAndFarRangesOutlastAnOutage(t *testing.T) {
	modified := time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC)
	n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Etag", `"1"`)
		http.ServeContent(w, r, "", modified, strings.NewReader(strings.Repeat("x", 3_000_000)+"end"))
	}, func(c *config) { c.disk = 64 << 20 })
	const far = "Range: bytes=3000000-"
	n.expectBody("end", "GET /a", far, `If-Match: "1"`)
	testkit.Until(t, "the whole body is stored", func() bool { return n.ask("HEAD /a", "Cache-Control: only-if-cached").StatusCode == http.StatusOK })
	n.expect(412, "GET /a", far, `If-Match: "0"`)
	down.Store(true)
	for _, header := range []string{`If-Match: "0", "1"`, "If-Match: *", "If-Unmodified-Since: " + modified.Format(http.TimeFormat), "Accept: text/*"} {
		n.expectBody("end", "GET /a", far, header)
	}
	for _, header := range []string{`If-Match: "2"`, `If-Match: W/"1"`, "If-Unmodified-Since: " + modified.Add(-time.Hour).Format(http.TimeFormat)} {
		n.expect(503, "GET /a", far, header)
	}
}

func TestARangeThatPassesGetsACopyFromASilentOrigin(t *testing.T) {
	t.Parallel()
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Range") != "" {
			<-r.Context().Done()
		}
		answers("hello")(w, r)
	}, func(c *config) { c.mirror.Timeout = time.Hour })
	n.expect(200, "GET /a")
	n.expectBody("lo", "GET /a", "Range: bytes=-2", "Accept: text/*")
}

func TestTheLaterOfA404AndAResponseForAnotherAcceptCounts(t *testing.T) {
	var there atomic.Bool
	n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
		if !there.Load() {
			w.WriteHeader(http.StatusNotFound)
		}
		answers("hello")(w, r)
	})
	n.expect(404, "GET /new")
	there.Store(true)
	n.expect(200, "GET /new", "Accept: text/plain")
	n.expect(200, "GET /old", "Accept: text/plain")
	there.Store(false)
	n.expect(404, "GET /old", "Range: bytes=-1")
	testkit.Until(t, "a range has withdrawn the copy", func() bool {
		return n.ask("GET /old", "Accept: text/plain", "Cache-Control: only-if-cached").StatusCode == http.StatusGatewayTimeout
	})
	down.Store(true)
	n.expect(200, "GET /new")
}

// A leaf may hold another language under the plain name than its parent, and then asks for that name.
func TestAFetchInAnotherLanguageKeepsTheCopyWithoutATTL(t *testing.T) {
	n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
		answers(r.Header.Get("Accept-Language"), "Vary: Accept-Language", "Cache-Control: max-age=0")(w, r)
	}, func(c *config) { c.mirror.Forward = []string{"Accept-Language"} })
	n.expectBody("fr", "GET /a", "Accept-Language: fr")
	ctx, _ := n.Naming().NewTicket(t.Context(), "a#", mirror.Fields{{Name: "Accept-Language", Value: "de"}})
	a, err := n.cache.Lookup(ctx, &registry.Query{Registry: n.Naming().Name, Kind: registry.KindResponse, Name: "a#", Timeout: time.Minute})
	if err != nil || string(a.Record.Document) != "de" {
		t.Fatalf("%+v, %v", a, err)
	}
	down.Store(true)
	testkit.Until(t, "the French copy", func() bool { return n.ask("GET /a", "Accept-Language: fr").body == "fr" })
}
