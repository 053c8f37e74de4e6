package http_test

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
)

// Requests may come, whole or in part, while a long answer is being sent. Each answer
// must still be whole and in its place.
func TestRequestsThatFollowALongAnswer(t *testing.T) {
	e := newMemoryEngine()
	e.set("big", zones(1000)...)
	e.set("web", "a")
	s := serve(t, e, nil)
	const (
		rest = " HTTP/1.1\r\nHost: x\r\n\r\n"
		big  = "GET /v1/services/big" + rest
		most = "GET /v1/services/big?filter=id+!=+%22big-1%22" + rest
		web  = "GET /v1/services/web" + rest
		body = `{"services":[{"name":"web"}]}`
		post = "POST /v1/lookup HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 29\r\n\r\n"
	)
	_, wantBig, _ := strings.Cut(get(t, s.Addr(), "/v1/services/big").body, ",")
	_, wantMost, _ := strings.Cut(get(t, s.Addr(), "/v1/services/big?filter=id+!=+%22big-1%22").body, ",")
	_, wantWeb, _ := strings.Cut(get(t, s.Addr(), "/v1/services/web").body, ",")
	type step struct {
		send string
		want []string // the answers that come then, without the age
	}
	for name, steps := range map[string][]step{
		"one by one":     {{big, []string{wantBig}}, {web, []string{wantWeb}}, {most, []string{wantMost}}, {big, []string{wantBig}}},
		"all at once":    {{big + web + most + big + web, []string{wantBig, wantWeb, wantMost, wantBig, wantWeb}}},
		"half a request": {{big + web[:9], []string{wantBig}}, {web[9:] + most + big[:9], []string{wantWeb, wantMost}}, {big[9:], []string{wantBig}}},
		"half a body":    {{big + post + body[:9], []string{wantBig}}, {body[9:] + web, []string{"", wantWeb}}},
	} {
		t.Run(name, func(t *testing.T) {
			w := dial(t, s.Addr())
			for i, step := range steps {
				w.send(t, step.send)
				for j, want := range step.want {
					r, err := w.read()
					if _, got, _ := strings.Cut(r.body, ","); err != nil || r.status != 200 || want != "" && got != want {
						t.Fatalf("step %d, answer %d: %d with %d bytes, %v; want 200 with %d", i, j, r.status, len(got), err, len(want))
					}
				}
			}
		})
	}
	watcher := dial(t, s.Addr())
	watcher.send(t, big+"GET /v1/watch?service=web HTTP/1.0\r\n\r\n")
	if r, err := watcher.read(); err != nil || !strings.HasSuffix(r.body, wantBig) {
		t.Errorf("before a watch: %d bytes, %v", len(r.body), err)
	}
	if r, err := watcher.head(); err != nil || r.status != 200 {
		t.Errorf("a watch after a long answer: %d %v, want 200", r.status, err)
	}
	w := dial(t, s.Addr())
	w.send(t, strings.Replace(big, "Host", "Connection: close\r\nHost", 1))
	if r, err := w.read(); err != nil || !strings.HasSuffix(r.body, wantBig) || !w.closed() {
		t.Errorf("the last answer has %d bytes, %v; want all and then the end of the connection", len(r.body), err)
	}
}

func TestLongAnswersOverTLS(t *testing.T) {
	ca, files := testkit.NewAuthority(t, "ca"), tlsFiles(t)
	writeIssued(t, ca, files, "node")
	e := newMemoryEngine()
	e.set("big", zones(1000)...)
	e.set("web", "a")
	s := serve(t, e, func(o *http.Options, _ *http.Deps) { o.TLS = files })
	c, err := tls.Dial("tcp", s.Addr(), &tls.Config{RootCAs: ca.Pool(), ServerName: "localhost"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(testkit.Patience))
	w := &wire{c, bufio.NewReader(c)}
	for range 2 {
		w.send(t, "GET /v1/services/big HTTP/1.1\r\nHost: x\r\n\r\nGET /v1/services/web HTTP/1.1\r\nHost: x\r\n\r\n")
		if r, err := w.read(); err != nil || r.status != 200 || strings.Count(r.body, `"id":"big-`) != 1000 {
			t.Errorf("big: %d with %d bytes, %v; want 1000 instances", r.status, len(r.body), err)
		}
		if r, err := w.read(); err != nil || r.status != 200 || !strings.Contains(r.body, `"name":"web"`) {
			t.Errorf("web: %d %s, %v", r.status, r.body, err)
		}
	}
}

// While a client reads a long answer slowly, its connection needs none of the buffers
// that reading and answering a request take, which are more than 12 KB.
func TestASlowReaderCostsLittle(t *testing.T) {
	const readers = 200
	e := newMemoryEngine()
	e.set("big", zones(1000)...)
	s := serve(t, e, nil)
	get(t, s.Addr(), "/v1/services/big")
	before := heap()
	var all []net.Conn
	for range readers {
		c, err := net.Dial("tcp", s.Addr())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := io.WriteString(c, "GET /v1/services/big HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		all = append(all, c)
	}
	for _, c := range all {
		if _, err := io.ReadFull(c, make([]byte, 1000)); err != nil {
			t.Fatal(err)
		}
	}
	testkit.Until(t, "each reader costs less than 6 KB", func() bool { return heap()-before < readers*6000 })
}
