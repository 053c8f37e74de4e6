package server_test

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/mirror"
)

// ruled gives the paths below /a a rule.
func ruled(r mirror.Rule) func(*config) {
	r.Path = "/a*"
	return func(c *config) { c.mirror.Rules = []mirror.Rule{r} }
}

func TestDroppedCookiesReachNeitherSide(t *testing.T) {
	origin := answers("hello", forAnHour, "Set-Cookie: _ga=2; Path=/")
	n := start(t, origin, ruled(mirror.Rule{DropCookies: []string{"_g*"}}))
	first := n.expect(200, "GET /a", "Cookie: _ga=1; _gid=1")
	if again := n.expect(200, "GET /a", "Cookie: _ga=3"); !again.hit() || first.Header["Set-Cookie"] != nil || n.lastCall().Header["Cookie"] != nil {
		t.Errorf("%s, then %s; the origin got %v", first, again, n.lastCall().Header)
	}
	if r := n.expect(200, "GET /a", "Cookie: _ga=1; session=me; _gid=1"); r.hit() || r.Header["Set-Cookie"] != nil || n.lastCall().Header.Get("Cookie") != "session=me" {
		t.Errorf("with a session: %s; the origin got %v", r, n.lastCall().Header)
	}
	if r := n.expect(200, "GET /b", "Cookie: _ga=1"); r.Header["Set-Cookie"] == nil || n.lastCall().Header.Get("Cookie") != "_ga=1" {
		t.Errorf("without the rule: %s; the origin got %v", r, n.lastCall().Header)
	}
}

func TestSpellingsOfAQueryShareAnEntryAndAWrite(t *testing.T) {
	n := start(t, answers("hello", forAnHour), ruled(mirror.Rule{DropParameters: []string{"utm_*"}, SortParameters: true}))
	n.expect(200, "GET /a?y=2&utm_source=mail&x=1")
	if r := n.expect(200, "GET /a?x=1&y=2&utm_medium=web"); !r.hit() || n.lastCall().RequestURI != "/a?x=1&y=2" {
		t.Errorf("%s; the origin got %s", r, n.lastCall().RequestURI)
	}
	n.expect(200, "PUT /a?y=2&x=1")
	if r := n.expect(200, "GET /a?x=1&y=2"); r.hit() {
		t.Errorf("after the write: %s", r)
	}
}

func TestARuleSetsTheHeadersOfEachKindOfAnswer(t *testing.T) {
	origin := answers("hello", forAnHour, `Etag: "1"`, "X-Powered-By: perl", "X-Request-Id: 7")
	set := map[string]string{"cache-control": "no-cache", "Access-Control-Allow-Origin": "*", "X-Powered-By": "", "X-Request-Id": ""}
	n := start(t, origin, ruled(mirror.Rule{ResponseHeaders: set}))
	for _, row := range []struct{ request, header, how string }{
		{"GET /a", "Accept: a/b", "fwd=miss"},
		{"GET /a", "Accept: a/b", "hit"},
		{"GET /a", "Range: bytes=1-2", "fwd=miss"},
		{"GET /a", `If-None-Match: "1"`, "hit"},
		{"GET /a", "Authorization: mine", "fwd=bypass"},
		{"POST /a", "Accept: a/b", "fwd=method"},
	} {
		r := n.ask(row.request, row.header)
		replaced := slices.Equal(r.Header["Cache-Control"], []string{"no-cache"}) && r.Header.Get("Access-Control-Allow-Origin") == "*"
		removed := r.Header["X-Powered-By"] == nil && r.Header["X-Request-Id"] == nil
		if !replaced || !removed || !strings.Contains(r.how(), row.how) {
			t.Errorf("%+v: %s", row, r)
		}
	}
}

func TestARuleGivesATTLByStatus(t *testing.T) {
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		status, _ := strconv.Atoi(r.URL.RawQuery)
		w.WriteHeader(status)
	}, ruled(mirror.Rule{StatusTTL: map[string]time.Duration{"404": time.Hour, "302": time.Hour, "503": time.Hour}}))
	for status, hit := range map[int]bool{404: true, 302: true, 503: true, 200: false, 307: false, 410: false} {
		request := "GET /a?" + strconv.Itoa(status)
		n.expect(status, request)
		if r := n.expect(status, request); r.hit() != hit {
			t.Errorf("%s, want a hit: %t", r, hit)
		}
	}
}

func TestARuleIgnoresAClientsNoCache(t *testing.T) {
	n := start(t, answers("hello", forAnHour), ruled(mirror.Rule{IgnoreNoCache: true}), func(c *config) { c.mirror.Strict = true })
	for target, hit := range map[string]bool{"/a": true, "/b": false} {
		n.expect(200, "GET "+target)
		for _, directive := range []string{"no-cache", "no-store", "max-age=0"} {
			if r := n.expect(200, "GET "+target, "Cache-Control: "+directive); r.hit() != hit {
				t.Errorf("%s with %s: %s", target, directive, r)
			}
		}
	}
}
