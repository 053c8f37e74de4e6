package server_test

import (
	"net/http"
	"testing"
)

func TestTheStrangerFollowsOnlyPublicLinks(t *testing.T) {
	const commit = "/commit/9fceb02d0ae598e95dc970b74767f19372d61af8"
	s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
		switch path := r.URL.Path; {
		case path == "/":
			http.Redirect(w, r, "/en/", http.StatusFound)
		case path == "/shared":
			answers(linksTo("/of-shared"), aPage)(w, r)
		case path == "/log" && !isStrangers(r):
			answers(linksTo(commit, "/delete"), aPage, calledPrivate)(w, r)
		default:
			answers(linksTo(map[string]string{"/en/": "/log", "/log": commit}[path]), aPage, calledPrivate)(w, r)
		}
	})
	s.expect(302, "GET /")
	s.expect(200, "GET /shared")
	for _, c := range []struct {
		target, referer string
		want            int
	}{{"/log", "", 1}, {commit, "http://other.example/log", 0}, {commit, "http://localhost/log", 1},
		{"/delete", "http://localhost/log", 0}, {"/of-shared", "http://localhost/shared", 1}} {
		if s.view("GET "+c.target, ann, "Referer: "+c.referer); s.visits(c.target) != c.want {
			t.Errorf("%+v: %d visits", c, s.visits(c.target))
		}
	}
}

func TestAPageWithoutALinkIsKeptAfterViewsFromThreeAddresses(t *testing.T) {
	s := startSite(t, personal(aPage, calledPrivate), behindProxy)
	for i, address := range []string{"203.0.113.1", "2001:db8::1", "2001:db8::2", "203.0.113.2"} {
		if s.view("GET /unlinked", "X-Forwarded-For: "+address); (s.visits("/unlinked") > 0) != (i == 3) {
			t.Errorf("%d visits after %s", s.visits("/unlinked"), address)
		}
	}
}

func behindProxy(c *config) { c.http.TrustedProxies = []string{"127.0.0.1"} }
