package server_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestOneVisitorsFailureIsNoOutage(t *testing.T) {
	const outsider = "X-Forwarded-For: 203.0.113.9"
	for _, says := range []string{calledPrivate, "X-Says: nothing"} {
		for _, status := range []int{429, 500, 503} {
			s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
				if strings.HasPrefix(r.Header.Get("X-Forwarded-For"), "203.0.113.9") {
					w.WriteHeader(status)
					return
				}
				answers("page", aPage, says)(w, r)
			}, behindProxy)
			s.view("GET /a")
			for range 3 { // the later ones come while the cache pauses the URL
				s.expect(status, "GET /a", outsider)
				s.expect(status, "GET /a", outsider, ann)
			}
			s.expectBody("page", "GET /a")
			s.down.Store(true)
			testkit.Until(t, "the outage serves the copy", func() bool { return s.ask("GET /a", ann).body == "page" })
			s.expectBody("page", "GET /a")
		}
	}
}

func TestOne404DoesNotKeepUsersFromSharingAFile(t *testing.T) {
	var deployed atomic.Bool
	s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
		if !deployed.Load() {
			http.NotFound(w, r)
			return
		}
		answers("code", "Content-Type: text/javascript", "Cache-Control: public, max-age=3600, immutable")(w, r)
	})
	s.expect(404, "GET /new.js", ann, "Sec-Fetch-Dest: script")
	deployed.Store(true)
	testkit.Until(t, "a hit", func() bool { return s.expect(200, "GET /new.js", ann, "Sec-Fetch-Dest: script").hit() })
}
