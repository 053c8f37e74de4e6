package server_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
)

func hangsUpAtOnce(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

func TestInAnOutageAVisitorGetsAPageAndTheOperatorAHeader(t *testing.T) {
	for want, own := range map[string][]byte{"temporarily unavailable": nil, "Back soon": []byte("<h1>Back soon</h1>")} {
		n := start(t, hangsUpAtOnce, website, func(c *config) { c.mirror.ErrorHTML = own })
		for _, r := range []reply{n.expect(502, "GET /a"), n.expect(502, "GET /a", "Cookie: user=ann"), n.expect(502, "POST /form")} {
			if !strings.Contains(r.body, want) || strings.Contains(r.body, "edgecache") {
				t.Errorf("the page is %s", r.body)
			}
			for name, value := range map[string]string{"Content-Type": "text/html", "Cache-Control": "no-store", "Proxy-Status": `edgecache; details="mirror \"api\" got no answer`} {
				if !strings.HasPrefix(r.Header.Get(name), value) {
					t.Errorf("%s is %q", name, r.Header.Get(name))
				}
			}
		}
		if r := n.expect(400, "GET /a/../b"); !strings.HasPrefix(r.body, "edgecache: ") {
			t.Errorf("a client's own mistake gets %s", r)
		}
	}
}

func TestAHandlerOfASitePassesOnThePageWhicheverMirrorHasFailed(t *testing.T) {
	s := cacheable(func(g guest) *web.Response { return g.send(web.Request{URL: "http://vendor/price"}) })
	n := start(t, hangsUpAtOnce, website, s.on("api", "vendor"), withMirror("vendor", func(*mirror.Options) {}))
	if r := n.expect(502, "GET "+api+"/"); !strings.Contains(r.body, "temporarily unavailable") {
		t.Error(r)
	}
}
