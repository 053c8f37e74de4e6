package server_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

func TestTheStrangerFollowsOnlyPublicLinks(t *testing.T) {
	const commit = "/commit/9fceb02d0ae598e95dc970b74767f19372d61af8"
	s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
		switch path := r.URL.Path; {
		case path == "/":
			http.Redirect(w, r, "/en/", http.StatusFound)
		case path == "/shared":
			answers(linksTo("/of-shared"), aPage, forAnHour)(w, r)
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
	}{{"/log", "", 1}, {commit, "http://localhost/log", 1},
		{"/delete", "http://localhost/log", 0}, {"/of-shared", "http://localhost/shared", 1}} {
		if s.view("GET "+c.target, ann, "Referer: "+c.referer); s.visits(c.target) != c.want {
			t.Errorf("%+v: %d visits", c, s.visits(c.target))
		}
	}
}

func TestNoNumberOfVisitorsPublishesAURL(t *testing.T) {
	types := map[string]string{"/page": "text/html", "/pixel": "image/gif", "/data": "application/json", "/script": "text/javascript"}
	s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
		answers(linksTo(r.URL.Path), "Content-Type: "+types[r.URL.Path], calledPrivate, ofFile)(w, r)
	}, behindProxy)
	s.view("GET /a")
	for path := range types {
		for i := range 4 {
			referer := map[bool]string{true: "/page", false: "/"}[path == "/script"] // only the front page has a copy
			s.view("GET "+path, fmt.Sprint("X-Forwarded-For: 203.0.113.", i), "Sec-Fetch-Dest: script", "Referer: http://localhost"+referer)
		}
		if s.visits(path) > 0 {
			t.Errorf("%s was fetched", path)
		}
	}
}

// startGuided starts a site that has some bodies, and otherwise one private page. A body that is a number is a status.
func startGuided(t *testing.T, bodies func(path string) string, changes ...func(*config)) *site {
	s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
		var status int
		body := bodies(r.URL.Path)
		_, _ = fmt.Sscan(body, &status) // any other body leaves it 0
		switch {
		case status != 0:
			w.WriteHeader(status)
		case strings.HasPrefix(body, "/"):
			http.Redirect(w, r, body, http.StatusFound)
		default:
			answers(body, aPage, calledPrivate)(w, r)
		}
	}, changes...)
	s.hasGuides.Store(true)
	return s
}

func TestTheStrangerObeysRobotsTxt(t *testing.T) {
	const closed = "User-agent: *\nDisallow: /a"
	declared := func(c *config) { c.mirror.Rules = []mirror.Rule{{Path: "/a", Content: mirror.ContentFile}} }
	passes := func(c *config) { c.mirror.Rules = []mirror.Rule{{Path: "/*.txt", Pass: true}} }
	for _, c := range []struct {
		robots string
		change func(*config)
		want   int
	}{{"404", behindProxy, 1}, {"403", behindProxy, 1}, {"/robots.txt", behindProxy, 1}, {"", passes, 1}, {closed, declared, 1},
		{closed, behindProxy, 0}, {closed, passes, 0}, {"/moved.txt", behindProxy, 0}, {"500", behindProxy, 0}} {
		s := startGuided(t, func(path string) string {
			return map[string]string{"/robots.txt": c.robots, "/moved.txt": closed}[path]
		}, c.change)
		if s.view("GET /a", ann); s.visits("/a") != c.want {
			t.Errorf("%q: %d visits", c.robots, s.visits("/a"))
		}
	}
}

func TestTheLastRobotsTxtCountsWhileItCannotBeReached(t *testing.T) {
	for _, last := range []string{"404", "User-agent: *\nDisallow: /1"} {
		for _, later := range []string{"500", "403"} {
			var robots atomic.Value
			robots.Store(last)
			s := startGuided(t, func(path string) string { return map[string]string{"/robots.txt": robots.Load().(string)}[path] })
			s.view("GET /a", ann)
			robots.Store(later)
			s.invalidateSite()
			s.view("GET /robots.txt")
			s.view("GET /0", ann)
			s.view("GET /1", ann)
			if s.visits("/robots.txt") < 2 || s.visits("/0") != 1 || (s.visits("/1") == 1) != (last == "404") {
				t.Errorf("%q, then %s: %d, %d and %d visits", last, later, s.visits("/robots.txt"), s.visits("/0"), s.visits("/1"))
			}
		}
	}
}

func (s *site) invalidateSite() {
	s.t.Helper()
	if err := s.cache.Invalidate(s.t.Context(), &registry.Invalidation{Mode: registry.ModeVerify, Selectors: []registry.Selector{{Key: registry.Key{Registry: "api"}}}}); err != nil {
		s.t.Fatal(err)
	}
}

func TestNoRenewalRepeatsALinkThatTheSiteHasClosedSince(t *testing.T) {
	for path, closing := range map[string]string{"/robots.txt": "User-agent: *\nDisallow: /vote", "/a": `<a rel="nofollow" href="/vote">`} {
		var closed atomic.Bool
		s := startGuided(t, func(asked string) string {
			if closed.Load() && asked == path {
				return closing
			}
			return map[string]string{"/a": linksTo("/vote"), "/vote": fmt.Sprint("closed: ", closed.Load())}[asked]
		})
		s.view("GET /a", ann)
		s.view("GET /vote", ann)
		closed.Store(true)
		s.invalidateSite()
		s.view("GET /a", ann)
		s.view("GET /vote", ann, "Referer: http://localhost/a")
		s.down.Store(true)
		if s.expect(503, "GET /vote"); s.visits("/vote") != 1 {
			t.Errorf("%s: %d visits", path, s.visits("/vote"))
		}
	}
}

func TestADeepLinkIsPublishedByTheSitemapOrAnyPublicCopy(t *testing.T) {
	const entry = "<urlset><url><loc>http://localhost/deep</loc></url></urlset>"
	for name, bodies := range map[string]map[string]string{
		"the usual sitemap": {"/sitemap.xml": entry},
		"an index":          {"/robots.txt": "Sitemap: http://localhost/index.xml", "/index.xml": "<sitemapindex><sitemap><loc>http://localhost/1.xml</loc></sitemap></sitemapindex>", "/1.xml": entry},
		"a page":            {"/a": linksTo("/deep")},
		"a redirect":        {"/a": "/deep"},
	} {
		s := startGuided(t, func(path string) string { return bodies[path] })
		s.view("GET /a", ann)
		s.view("GET /deep", ann)
		s.view("GET /other", ann)
		if s.visits("/deep") != 1 || s.visits("/other") != 0 {
			t.Errorf("%s: %d and %d visits", name, s.visits("/deep"), s.visits("/other"))
		}
	}
}

func TestAllThatOneVisitorHasGotOfAPageOutlastsAnOutage(t *testing.T) {
	parts := []struct{ path, mediaType, referer, body string }{
		{"/a", "text/html", "", `<link rel=stylesheet href=/style><img srcset="/small 1x, /large 2x">`},
		{"/style", "text/css", "", `a{background:url(back)} @font-face{src:url(/font)}`},
		{"/large", "image/png", "/", "large"}, {"/back", "image/png", "/style", "back"},
		{"/font", "application/font-woff", "", "font"}, {"/chunk", "text/javascript", "/a", "chunk"},
	}
	for _, who := range []string{ann, "Dnt: 1"} {
		s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
			for _, p := range parts {
				if p.path == r.URL.Path {
					answers(p.body, "Content-Type: "+p.mediaType, ofFile)(w, r)
				}
			}
		}, behindProxy)
		for _, p := range parts {
			s.view("GET "+p.path, who, "Referer: http://localhost"+p.referer)
		}
		s.down.Store(true)
		for _, p := range parts {
			s.expectBody(p.body, "GET "+p.path, "X-Forwarded-For: 203.0.113.9")
			s.expectBody(p.body, "GET "+p.path, "Cookie: user=bob")
		}
	}
}

func behindProxy(c *config) { c.http.TrustedProxies = []string{"127.0.0.1"} }
