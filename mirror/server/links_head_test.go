package server_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/mirror"
)

func TestLinksInBodiesAndHeadersLeadBackTheWayThatTheClientCame(t *testing.T) {
	const link = `<%s/2?a,b>; rel=next; title="\" </base/x>", <%s/3>; rel=last, <//other.example/base/>`
	origin := func(w http.ResponseWriter, r *http.Request) {
		base := "http://" + r.Host + "/base" + r.Header.Get("X-Forwarded-Prefix")
		answers(base+"/a", forAnHour, "Content-Type: text/html", "Location: "+base+"/1", "Link: "+fmt.Sprintf(link, base, "/base"))(w, r)
	}
	replacing := func(c *config) {
		c.mirror.Address += "/base"
		c.mirror.Rules = []mirror.Rule{{Path: "/kept"}, {Path: "*", ReplaceLinks: true}}
	}
	c := start(t, origin, sharing, replacing, func(c *config) { c.http.TrustedProxies = []string{"127.0.0.1"} }).dial()
	for _, row := range []struct{ host, target, prefix, base, path string }{
		{"api.example", "/list", "/npm/", "http://api.example/npm", "/npm"},
		{"api.example", "/list", "/", "http://api.example", ""},
		{"localhost", "/_mirrors/api/list", "/a, /b", "http://localhost/a/b/_mirrors/api", "/a/b/_mirrors/api"},
		{"localhost", "/v2/a/tags/list?ns=api.example", "", "http://localhost/_mirrors/api", "/_mirrors/api"},
		{"localhost", "http://api.example/base/list", "", "http://api.example/base", "http://api.example/base"},
	} {
		for _, way := range []string{"Accept: stored", "Authorization: passes"} {
			r := c.get(row.host, row.target, way, "X-Forwarded-Prefix: "+row.prefix)
			if r.body != row.base+"/a" || r.Header.Get("Location") != row.path+"/1" || r.Header.Get("Link") != fmt.Sprintf(link, row.base, row.path) {
				t.Errorf("%+v, %s: %s", row, way, r)
			}
		}
	}
	if r := c.get("api.example", "/kept", "X-Forwarded-Prefix: /npm"); r.Header.Get("Location") != "/npm/1" {
		t.Errorf("from an origin that adds the prefix itself: %s", r)
	}
	for _, prefix := range []string{"//other.example", ".other.example", `/a"b`} {
		if r := c.get("api.example", "/list", "X-Forwarded-Prefix: "+prefix); r.StatusCode != 400 {
			t.Errorf("%s: %s", prefix, r)
		}
	}
	if r := linking(t, 1).expect(200, "GET /list", "X-Forwarded-Prefix: /npm"); r.body != "http://localhost/a\n" {
		t.Errorf("from a proxy that is not trusted: %s", r)
	}
}

func TestReferencesToTheOriginLeadToTheMirrorWithoutARule(t *testing.T) {
	const link = `<%s/tags?page=2>; rel="next", <https://other.example/tags>; rel="help"`
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		base := "http://" + r.Host
		answers(base, forAnHour, "Link: "+fmt.Sprintf(link, base), "Operation-Location: "+base+"/jobs/1")(w, r)
	})
	for _, request := range []string{"GET /tags", "GET /tags", "POST /tags"} {
		r := n.expect(200, request)
		if r.Header.Get("Link") != fmt.Sprintf(link, "http://localhost") || r.Header.Get("Operation-Location") != "http://localhost/jobs/1" || r.body != n.origin.URL {
			t.Errorf("%s: %s", request, r)
		}
	}
}

func TestLinksInTheBodiesOfAnAPILeadToTheMirror(t *testing.T) {
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "private")
		if r.Method == http.MethodPost {
			w.WriteHeader(http.StatusCreated)
		}
		fmt.Fprintf(w, `["http://%s/1", "https://files.example/2", %q]`, r.Host, r.Header.Get("Range"))
	}, func(c *config) {
		c.mirror.Hosts, c.mirror.Rules = []string{"https://files.example"}, []mirror.Rule{{Path: "*", ReplaceLinks: true}}
	})
	if r := n.expect(201, "POST /issues"); r.body != `["http://localhost/1", "https://files.example/2", ""]` {
		t.Errorf("a write: %s", r)
	}
	if r := n.expect(200, "GET /commits/"+strings.Repeat("0f", 20), "Range: items=0-9"); r.body != `["http://localhost/1", "http://localhost/_hosts/files.example/2", "items=0-9"]` {
		t.Errorf("a commit: %s", r)
	}
}

func TestAFileKeepsItsRangesAndConditionsUnderARuleThatReplacesLinks(t *testing.T) {
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Etag", `"1"`)
		w.Header().Set("Cache-Control", r.URL.RawQuery)
		http.ServeContent(w, r, r.URL.Path, time.Time{}, strings.NewReader("see http://"+r.Host+"/a"))
	}, func(c *config) { c.mirror.Rules = []mirror.Rule{{Path: "*", ReplaceLinks: true}} })
	for _, query := range []string{"max-age=60", "max-age=60", "no-store", "no-store"} { // a miss, a hit, its own fetch, a pass
		if r := n.expect(206, "GET /a.txt?"+query, "Range: bytes=1-2"); r.body != "ee" {
			t.Errorf("a file: %s", r)
		}
		if r := n.expect(200, "GET /a.json?"+query, "Range: bytes=1-2"); r.body != "see http://localhost/a" {
			t.Errorf("an index: %s", r)
		}
	}
	n.expect(304, "GET /a.txt?max-age=60", `If-None-Match: "1"`)
	n.expect(200, "GET /a.json?max-age=60", `If-None-Match: "1"`)
}

func TestAnOriginMaySpellItsURLWithTheUsualPortAndInCapitals(t *testing.T) {
	const written = "HTTP://API.example:80"
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			w.Header().Set("Location", written+"/a")
			w.WriteHeader(http.StatusCreated)
			return
		}
		answers(`["`+written+`/b"]`, forAnHour, asJSON, "Link: <"+written+"/b>; rel=next")(w, r)
	}, func(c *config) {
		c.mirror.Headers, c.mirror.Rules = map[string]string{"Host": "api.example"}, []mirror.Rule{{Path: "*", ReplaceLinks: true}}
	})
	for range 2 {
		if r := n.expect(200, "GET /a"); r.body != `["http://localhost/b"]` || r.Header.Get("Link") != "<http://localhost/b>; rel=next" {
			t.Error(r)
		}
	}
	if r := n.expect(201, "POST /new"); r.Header.Get("Location") != "http://localhost/a" {
		t.Error(r)
	}
	if n.expect(200, "GET /a").hit() {
		t.Error("the write has not invalidated its Location")
	}
}
