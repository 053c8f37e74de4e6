package server_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
)

// fetchesQuery fetches the URL in its query, and says what it has got.
func fetchesQuery(g guest) *web.Response {
	r, err := g.Fetch(g.ctx, &web.Request{Method: http.MethodGet, URL: must(url.Parse(g.URL())).RawQuery})
	if err != nil {
		return text(err.Error())
	}
	return text(textOf(r) + r.Location)
}

func named(host string) func(*mirror.Options) {
	return func(o *mirror.Options) { o.Headers = map[string]string{"Host": host} }
}

func TestAURLOfAnOriginLeadsToItsMirrorOnlyIfThatIsGranted(t *testing.T) {
	n := start(t, echoesPath, (&script{run: fetchesQuery}).on("api", "stock"),
		withMirror("stock", named("stock.example")), withMirror("secret", named("secret.example")), func(c *config) { c.http.Hosts = []string{"stock.example", "localhost"} })
	for _, c := range [][3]string{ // the client's Host, the URL, and what the script gets
		{"localhost:7480", n.origin.URL + "/x", "/x"},
		{"localhost:7480", n.origin.URL + "/stock/x", "/stock/x"},
		{"localhost:7480", "https://stock.example/stock/x", "/stock/x"},
		{"localhost:7480", "https://stock.example:7480/stock/x", "/stock/x"},
		{"localhost:7480", "https://stock.example:1/stock/x", "denied"},
		{"localhost:7480", "https://stock.example/stocks", "denied"},
		{"localhost:7480", "https://secret.example/secret/x", "denied"},
		{"stock.example", "https://stock.example/x", "denied"}, // a client must not make its own mirror answer for that host
		{"stock.example:1", "https://stock.example:1/x", "denied"},
	} {
		r := n.dial().send("GET " + api + "/?" + c[1] + " HTTP/1.1\r\nHost: " + c[0] + "\r\n\r\n").reply("GET")
		if !strings.HasPrefix(r.body, c[2]) {
			t.Errorf("with Host %s, %s gives %s, want %s", c[0], c[1], r, c[2])
		}
	}
}

func TestAHandlerLearnsWhereARedirectLeadsAtAnOrigin(t *testing.T) {
	moves := func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", strings.Replace(r.URL.Path, "old", "new", 1))
		w.WriteHeader(http.StatusFound)
	}
	n := start(t, moves, (&script{run: fetchesQuery}).on("api", "stock"), withMirror("stock"))
	for fetched, want := range map[string]string{"/old": "", "http://stock/old": "", n.origin.URL + "/stock/old": n.origin.URL + "/stock/new"} {
		if r := n.expect(200, "GET "+api+"/?"+fetched); r.body != want {
			t.Errorf("%s leads to %s, want %s", fetched, r.body, want)
		}
	}
}
