package server_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/edgecache/edgecache/internal/mirror"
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
