package server_test

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

func (n *node) methods() (all []string) {
	for _, call := range n.calls() {
		all = append(all, call.Method)
	}
	return all
}

func TestAHeadWithoutAnEntryStaysAHead(t *testing.T) {
	for _, headers := range [][]string{nil, {"X-Tenant: red"}, {"Authorization: Bearer ann"}} {
		n := start(t, answers("a large file", forAnHour, "Content-Length: 12"), func(c *config) { c.mirror.Credentials = mirror.CredentialsPrivate })
		for i := range 2 {
			if r := n.expect(200, "HEAD /a", headers...); r.ContentLength != 12 || r.hit() != (i == 1) {
				t.Errorf("HEAD %d with %q: %s", i, headers, r)
			}
		}
		if r := n.expect(200, "GET /a", headers...); r.body != "a large file" {
			t.Errorf("a GET after the HEAD: %s", r)
		}
		n.expect(200, "GET /b", headers...)
		n.expect(200, "HEAD /b", headers...)
		if got := n.methods(); !slices.Equal(got, []string{"HEAD", "GET", "GET"}) {
			t.Errorf("with %q the origin got %q", headers, got)
		}
	}
}

func TestAnOutageServesTheAnswerToAHeadOnlyToAHead(t *testing.T) {
	var down atomic.Bool
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if down.Load() {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		answers("file", "Content-Length: 4")(w, r)
	})
	n.expect(200, "HEAD /probed")
	n.expect(200, "GET /read", "Accept: text/*")
	down.Store(true)
	for _, path := range []string{"/probed", "/read"} {
		if r := n.expect(200, "HEAD "+path); r.ContentLength != 4 {
			t.Errorf("HEAD %s: %s", path, r)
		}
	}
	n.expect(502, "GET /probed")
}

func TestAHeadRevalidatesOnlyAnEntryWithAValidator(t *testing.T) {
	for before, want := range map[utterance]string{{200, `Etag: "1"`, "old"}: "GET", {200, "", "old"}: "HEAD", {404, `Etag: "1"`, ""}: "HEAD"} {
		n, say := startSaying(t)
		say(before)
		n.expect(before.status, "GET /a")
		say(utterance{200, "", "a large file"})
		if r := n.expect(200, "HEAD /a"); r.ContentLength != 12 || n.lastCall().Method != want {
			t.Errorf("after %v the origin got a %s, and the client %s", before, n.lastCall().Method, r)
		}
	}
}

func TestA404OutlastsTheAnswerToAHeadThatItEnds(t *testing.T) {
	n, say := startSaying(t)
	say(utterance{200, "", "file"})
	n.expect(200, "HEAD /a")
	say(utterance{404, "", ""})
	n.expect(404, "GET /a")
	testkit.Until(t, "the entry has gone", func() bool { return n.cache.Stats().Invalidations > 0 })
	say(unavailable)
	n.expect(404, "GET /a")
	n.expect(404, "HEAD /a")
}

func TestAHeadThatIsNotStoredKeepsItsLength(t *testing.T) {
	n := start(t, answers("secret", "Cache-Control: private", "Content-Length: 6"))
	for range 2 {
		if r := n.expect(200, "HEAD /a"); r.ContentLength != 6 {
			t.Errorf("got %s", r)
		}
	}
}

func TestAHeadAnnouncesGzipOnlyToAClientThatTakesIt(t *testing.T) {
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Accept-Encoding") == "gzip" {
			answers("", forAnHour, "Content-Encoding: gzip", "Content-Length: 20")(w, r)
			return
		}
		answers("", forAnHour, "Content-Length: 90")(w, r)
	})
	if r := n.expect(200, "HEAD /a", "Accept-Encoding: gzip"); r.ContentLength != 20 {
		t.Errorf("with gzip: %s", r)
	}
	if r := n.expect(200, "HEAD /a"); r.ContentLength != 90 || r.Header["Content-Encoding"] != nil {
		t.Errorf("without gzip: %s", r)
	}
}

func TestARefusalEndsTheOtherMethodsEntry(t *testing.T) {
	for _, row := range []struct {
		first, then, refused string
		inOutage             int
	}{
		{"GET", "HEAD", "HEAD GET", 502},
		{"HEAD", "GET", "HEAD GET", 502},
	} {
		var refused atomic.Value
		refused.Store("")
		n := start(t, func(w http.ResponseWriter, r *http.Request) {
			switch methods := refused.Load().(string); {
			case methods == "down":
				w.WriteHeader(http.StatusBadGateway)
			case strings.Contains(methods, r.Method):
				w.WriteHeader(http.StatusForbidden)
			default:
				answers("file")(w, r)
			}
		})
		n.expect(200, row.first+" /a", "Accept: text/*")
		refused.Store(row.refused)
		n.expect(403, row.then+" /a")
		refused.Store("down")
		testkit.Until(t, "the outage gives the right answer", func() bool { return n.ask(row.first+" /a", "Accept: text/*").StatusCode == row.inOutage })
	}
}

func TestARouterThatKnowsNoHeadCostsASiteNoCopy(t *testing.T) {
	s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodHead {
			http.NotFound(w, r)
			return
		}
		personal(aPage, calledPrivate)(w, r)
	})
	s.view("GET /a", ann)
	s.expect(404, "HEAD /a", ann)
	testkit.Until(t, "the copy is checked", func() bool { return s.visits("/a") > 1 })
	s.down.Store(true)
	s.expectBody("for ", "GET /a", ann)
}
