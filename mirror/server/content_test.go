package server_test

import (
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

func cachingPosts(c *config) {
	c.mirror.Forward, c.mirror.Rules = []string{"*"}, []mirror.Rule{{Path: "/search", CachePost: true}}
}

// echoesContent answers with the method, the type and the length and start of the body.
func echoesContent(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	w.Header().Set("Cache-Control", r.URL.RawQuery)
	w.Header().Set("Etag", `"1"`)
	fmt.Fprintf(w, "%s %s %d %.5s%s", r.Method, r.Header.Get("Content-Type"), len(body), body, r.Header.Get("If-None-Match"))
}

func (n *node) submit(request, body string, headers ...string) reply {
	n.t.Helper()
	c := n.dial()
	defer c.Close()
	return c.send(head(request, append(headers, fmt.Sprint("Content-Length: ", len(body)))...) + body).reply("POST")
}

func TestAReadWithABodyIsCachedByItsMethodTypeAndBody(t *testing.T) {
	n := start(t, echoesContent, cachingPosts)
	const fresh = " /search?max-age=60"
	for round, hit := range []bool{false, true} {
		for _, row := range []struct{ request, kind, body, want string }{
			{"POST" + fresh, "a/b", "one", "POST a/b 3 one"},
			{"POST" + fresh, "a/b", "two", "POST a/b 3 two"},
			{"POST" + fresh, "a/c", "one", "POST a/c 3 one"},
			{"POST" + fresh, "a/b", "", "POST a/b 0 "},
			{"POST" + fresh, "a/b", strings.Repeat("x", mirror.MaxContent), "POST a/b 65536 xxxxx"},
			{"QUERY" + fresh, "a/b", "one", "QUERY a/b 3 one"},
			{"QUERY /other?max-age=60", "a/b", "one", "QUERY a/b 3 one"},
			{"GET" + fresh, "a/b", "", "GET a/b 0 "},
		} {
			if r := n.submit(row.request, row.body, "Content-Type: "+row.kind); r.body != row.want || r.hit() != hit {
				t.Errorf("round %d, %s %.5s: %s", round, row.request, row.body, r)
			}
		}
	}
	chunked := head("POST"+fresh, "Content-Type: a/b", "Transfer-Encoding: chunked") + "1\r\no\r\n2\r\nne\r\n0\r\n\r\n"
	c := n.dial().send(chunked + chunked)
	for i := range 2 {
		if !c.reply("POST").hit() {
			t.Errorf("request %d with the same body in chunks is no hit", i)
		}
	}
	n.submit("PUT"+fresh, "")
	if r := n.submit("POST"+fresh, "two", "Content-Type: a/b"); r.hit() {
		t.Errorf("a write has not purged each body of its URL: %s", r)
	}
}

func TestOnlyAReadWithAShortBodyOutlastsTheOrigin(t *testing.T) {
	n := start(t, echoesContent, cachingPosts)
	long := strings.Repeat("x", mirror.MaxContent+1)
	for range 2 { // the second request would have a condition
		for request, body := range map[string]string{"POST /search": "one", "POST /other": "one", "QUERY /search": long} {
			if r := n.submit(request, body); !strings.HasSuffix(r.body, fmt.Sprintf(" %d %.5s", len(body), body)) {
				t.Errorf("%s: %s", request, r)
			}
		}
	}
	chunked := head("POST /search", "Transfer-Encoding: chunked") + fmt.Sprintf("%x\r\n%s\r\n1\r\ny\r\n0\r\n\r\n", len(long), long)
	if r := n.dial().send(chunked).reply("POST"); r.body != "POST  65538 xxxxx" || !strings.HasSuffix(r.how(), "detail=name") {
		t.Errorf("a long body in chunks: %s", r)
	}
	n.origin.Close()
	if kept, written := n.submit("POST /search", "one"), n.submit("POST /other", "one"); kept.body != "POST  3 one" || written.StatusCode != 502 {
		t.Errorf("in an outage: %s, and without a rule %s", kept, written)
	}
}

func TestATokenForReadsMaySendOnlyThePostsThatARuleNames(t *testing.T) {
	n := start(t, echoesContent, cachingPosts, func(c *config) {
		c.mirror.Token, c.http.Tokens = "of-the-node", []httpd.Token{token("ci", "read")}
	})
	if r := n.submit("POST /./search", "one", bearer("ci"), "X-Http-Method-Override: DELETE"); r.StatusCode != 200 {
		t.Errorf("a read: %s", r)
	}
	if h := n.lastCall().Header; h.Get("Authorization") != "Bearer of-the-node" || h["X-Http-Method-Override"] != nil {
		t.Errorf("the origin got %v", h)
	}
	for _, request := range []string{"POST /other", "PUT /search", "POST /other?/search"} {
		if r := n.submit(request, "one", bearer("ci")); r.StatusCode != 403 {
			t.Errorf("%s: %s", request, r)
		}
	}
}

func TestAReadWithABodyGoesOnToTheNextServer(t *testing.T) {
	failing := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	n := start(t, echoesContent, cachingPosts, func(c *config) { c.mirror.Addresses = []string{failing.URL, c.mirror.Address} })
	if r := n.submit("POST /search", "one"); r.body != "POST  3 one" {
		t.Error(r)
	}
}

func TestTheBodyOfAReadIsNoPartOfTheNextRequest(t *testing.T) {
	n := start(t, echoesContent, cachingPosts)
	c := n.dial().send(head("POST /search", "Content-Length: 3") + "one" + head("PUT /a", "Content-Length: 3") + "two")
	if read, write := c.reply("POST"), c.reply("PUT"); read.body != "POST  3 one" || write.body != "PUT  3 two" {
		t.Errorf("%s\n%s", read, write)
	}
}

func TestTheSpentQuotaOfGraphQLIsAnOutage(t *testing.T) {
	var answer atomic.Value
	n := start(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("X-Ratelimit-Remaining", "0")
		io.WriteString(w, answer.Load().(string))
	}, cachingPosts)
	const spent, partial = `{"errors":[{"type":"RATE_LIMITED"}]}`, `{"data":{"a":null},"errors":[{"type":"NOT_FOUND"}]}`
	for _, row := range []struct{ query, origin, want string }{
		{"a", `{"data":1}`, `{"data":1}`}, {"a", partial, partial}, {"a", spent, partial}, {"b", spent, spent},
	} {
		if answer.Store(row.origin); n.submit("POST /search", row.query).body != row.want {
			t.Errorf("%+v", row)
		}
	}
}

func TestAClientThatTriesTLSIsToldSoAndNotCounted(t *testing.T) {
	n := start(t, echoesContent)
	before := n.Stats().Requests
	if r := n.dial().send("\x16\x03\x01").reply("GET"); !strings.Contains(r.body, "listen_tls") || !reflect.DeepEqual(n.Stats().Requests, before) {
		t.Errorf("%s, %v", r, n.Stats().Requests)
	}
}
