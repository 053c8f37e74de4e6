package server_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
)

// A secureNode has a mirror with TLS and HTTP/2, and a connection with HTTP/2 to it.
type secureNode struct {
	*node
	trust *x509.CertPool
	two   *http.ClientConn
}

func startHTTP2(t testing.TB, origin http.HandlerFunc, changes ...func(*config)) *secureNode {
	ca := testkit.NewAuthority(t, "ca")
	n := &secureNode{trust: ca.Pool(), node: start(t, origin, append(changes, func(c *config) {
		c.tls = &tls.Config{Certificates: []tls.Certificate{ca.Issue(t, "node").TLS}, NextProtos: []string{"http/1.1"}}
		c.mirror.HTTP2, c.http.Limits.Idle = true, 0
	})...)}
	n.two = n.connect(true)
	return n
}

func (n *secureNode) connect(http2 bool) *http.ClientConn {
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: n.trust}, ForceAttemptHTTP2: http2, DisableCompression: true, ExpectContinueTimeout: testkit.Patience}
	c := must(transport.NewClientConn(context.Background(), "https", n.Addr()))
	n.t.Cleanup(func() { c.Close() })
	return c
}

// request returns one such as "GET /a".
func (n *secureNode) request(ctx context.Context, request string, body io.Reader, headers ...string) *http.Request {
	method, target, _ := strings.Cut(request, " ")
	r := must(http.NewRequestWithContext(ctx, method, "https://"+n.Addr()+target, body))
	r.Header.Set("User-Agent", "test")
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Add(name, value)
	}
	return r
}

func (n *secureNode) askOn(c *http.ClientConn, request string, body io.Reader, headers ...string) reply {
	n.t.Helper()
	resp, err := c.RoundTrip(n.request(n.t.Context(), request, body, headers...))
	if err != nil {
		n.t.Fatalf("%s: %v", request, err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return reply{resp, string(text), err}
}

// ofUnknownLength hides the length of a body.
func ofUnknownLength(text string) io.Reader { return io.MultiReader(strings.NewReader(text)) }

func TestAStreamGetsWhatHTTP1Gets(t *testing.T) {
	large := strings.Repeat("0123456789", 300_000)
	n := startHTTP2(t, func(w http.ResponseWriter, r *http.Request) {
		switch body, _ := io.ReadAll(r.Body); r.URL.Path {
		case "/echo":
			fmt.Fprintf(w, "%s %d %q %q %s", r.Method, r.ContentLength, r.Header["Cookie"], r.Header["X-Forwarded-For"], body)
		case "/large":
			answers(large, forAnHour, fmt.Sprint("Content-Length: ", len(large)))(w, r)
		case "/chunks":
			answers(large[:100_000], "Cache-Control: no-store", "Set-Cookie: a=1", "Set-Cookie: b=2")(w, r)
		default:
			w.Header()["Content-Type"] = nil
			answers("<html>", forAnHour, `Etag: "1"`)(w, r)
		}
	}, func(c *config) { c.disk, c.mirror.MaxUpload = 1<<30, 10 })
	for _, test := range []struct {
		status  int
		request string
		body    func(string) io.Reader
		text    string
		headers []string
	}{
		{status: 200, request: "GET /a"},
		{status: 200, request: "HEAD /a"},
		{status: 304, request: "GET /a", headers: []string{`If-None-Match: "1"`}},
		{status: 206, request: "GET /a", headers: []string{"Range: bytes=1-2"}},
		{status: 416, request: "GET /a", headers: []string{"Range: bytes=9-"}},
		{status: 200, request: "GET /large"},
		{status: 206, request: "GET /large", headers: []string{"Range: bytes=2500000-2600000"}},
		{status: 200, request: "GET /chunks"},
		{status: 200, request: "GET /echo", headers: []string{"Cookie: a=1; b=2; c=3", "X-Forwarded-For: 192.0.2.1"}},
		{200, "POST /echo", func(s string) io.Reader { return strings.NewReader(s) }, "hello", []string{"Expect: 100-continue"}},
		{200, "POST /echo", ofUnknownLength, "hello", []string{"Expect: 100-continue"}}, // otherwise a stream gets a length
		{413, "POST /echo", ofUnknownLength, "more than ten", nil},
		{400, "GET /a", ofUnknownLength, "hello", nil},
		{status: 400, request: "GET /a/../b"},
		{status: 400, request: "GET /a", headers: []string{"Authorization: a", "Authorization: b"}},
		{status: 401, request: "PURGE /a"},
		{status: 403, request: "GET /a", headers: []string{"Origin: https://evil.example"}},
		{status: 405, request: "TRACE /a"},
		{status: 431, request: "GET /a", headers: []string{"Cookie: " + strings.Repeat("a", 41<<10)}},
	} {
		var replies []reply
		for _, c := range []*http.ClientConn{n.connect(false), n.connect(false), n.two} { // the first one fills the cache
			var body io.Reader
			if test.body != nil {
				body = test.body(test.text)
			}
			r := n.askOn(c, test.request, body, test.headers...)
			for _, changing := range []string{"Date", "Age", "Cache-Status"} {
				delete(r.Header, changing)
			}
			replies = append(replies, r)
		}
		want, got := replies[1], replies[2]
		if got.ProtoMajor != 2 || got.StatusCode != test.status || got.err != nil || got.body != want.body || !reflect.DeepEqual(got.Header, want.Header) {
			t.Errorf("%s %.80q: %s %s, %v; want %d and %s", test.request, test.headers, got.Proto, got, got.err, test.status, want)
		}
	}
}

func TestBothProtocolsShareACopy(t *testing.T) {
	n := startHTTP2(t, answers("hello", forAnHour), func(c *config) { c.mirror.PreserveHost = true })
	headers := []string{"A: 1", "B: 2", "C: 3", "D: 4", "E: 5", "E: 6"}
	n.askOn(n.connect(false), "GET /a", nil, headers...)
	for range 10 { // net/http keeps no order of the fields
		if r := n.askOn(n.two, "GET /a", nil, headers...); !r.hit() {
			t.Fatal(r)
		}
	}
}

func TestAStreamNeedsATokenOfItsOwn(t *testing.T) {
	n := startHTTP2(t, answers("hello", forAnHour), func(c *config) {
		c.mirror.RequireToken, c.http.Tokens = true, []httpd.Token{token("ann", "read")}
	})
	with, without := n.askOn(n.two, "GET /a", nil, bearer("ann")), n.askOn(n.two, "GET /a", nil)
	if with.StatusCode != 200 || without.StatusCode != 401 {
		t.Errorf("with a token: %s; then without: %s", with, without)
	}
}

func TestStreamsCountAgainstTheRateOfTheirClient(t *testing.T) {
	n := startHTTP2(t, answers("hello", forAnHour), func(c *config) { c.http.Limits.RequestsPerSecond = 1 })
	testkit.Until(t, "a request is refused", func() bool { return n.askOn(n.two, "GET /a", nil).StatusCode == 429 })
}

// events is an origin that sends one event, and tells when its client has left.
func events(left chan<- struct{}) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		answers("data: 1\n\n", "Content-Type: text/event-stream")(w, r)
		w.(http.Flusher).Flush()
		<-r.Context().Done()
		left <- struct{}{}
	}
}

func (n *secureNode) follow(ctx context.Context, target string) *bufio.Reader {
	n.t.Helper()
	resp := must(n.two.RoundTrip(n.request(ctx, "GET "+target, nil, "Accept: text/event-stream")))
	in := bufio.NewReader(resp.Body)
	if line, err := in.ReadString('\n'); line != "data: 1\n" {
		n.t.Fatalf("status %d: %q, %v", resp.StatusCode, line, err)
	}
	return in
}

func TestStreamsAreNoConnectionsAndAResetFreesTheirPlaces(t *testing.T) {
	const streams = 8
	left := make(chan struct{}, streams+1)
	n := startHTTP2(t, events(left), func(c *config) {
		c.http.Limits.Connections, c.http.Limits.PerIP, c.http.Limits.Waiters = 1, 1, streams
	})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for i := range streams {
		n.follow(ctx, fmt.Sprint("/events", i))
	}
	if r := n.askOn(n.two, "POST /a", nil); r.StatusCode != 429 || n.Stats().Connections != 1 {
		t.Errorf("beyond the limit of waiters: %s; %d connections", r, n.Stats().Connections)
	}
	cancel()
	testkit.Until(t, "the origin's requests end, and nobody waits", func() bool { return len(left) == streams && n.ports.Stats().Waiters == 0 })
	n.follow(t.Context(), "/again")
}

func TestABodyThatBreaksOffResetsOnlyItsStream(t *testing.T) {
	cut := make(chan struct{})
	n := startHTTP2(t, func(w http.ResponseWriter, r *http.Request) {
		if answers("data: 1\n\n", "Content-Type: text/event-stream")(w, r); r.URL.Path == "/cut" {
			w.(http.Flusher).Flush()
			<-cut
			panic(http.ErrAbortHandler)
		}
	})
	in := n.follow(t.Context(), "/cut")
	close(cut)
	if _, err := io.ReadAll(in); err == nil {
		t.Error("the client takes half for all")
	}
	n.follow(t.Context(), "/whole")
}

func TestAnUploadThatStallsOnAStreamGets408(t *testing.T) {
	testkit.Stretch(t, "the handshake is in time", 100*time.Millisecond, func(limit time.Duration) (err error) {
		defer func() {
			if cause := recover(); cause != nil {
				err = fmt.Errorf("%v", cause)
			}
		}()
		n := startHTTP2(t, func(_ http.ResponseWriter, r *http.Request) { _, _ = io.ReadAll(r.Body) }, func(c *config) { c.http.Limits.Read = limit })
		stalled, rest := io.Pipe()
		defer rest.Close()
		if resp := must(n.two.RoundTrip(n.request(t.Context(), "PUT /a", stalled))); resp.StatusCode != 408 {
			t.Errorf("status %d", resp.StatusCode)
		}
		return nil
	})
}

func TestAHandlerReadsTheUploadOfAStream(t *testing.T) {
	passes := &script{run: func(g guest) *web.Response { return g.forward() }}
	n := startHTTP2(t, func(w http.ResponseWriter, r *http.Request) { _, _ = w.Write(must(io.ReadAll(r.Body))) }, passes.on("api"))
	if r := n.askOn(n.two, "POST /a", ofUnknownLength("hello")); r.body != "hello" {
		t.Error(r)
	}
}

func TestAStreamPassesBodiesInConstantMemory(t *testing.T) {
	testkit.WithoutRace(t)
	const size = 32 << 20
	n := startHTTP2(t, func(w http.ResponseWriter, r *http.Request) {
		got, _ := io.Copy(io.Discard, r.Body)
		_, _ = io.CopyN(w, zeros{}, got)
	})
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	resp := must(n.two.RoundTrip(n.request(t.Context(), "PUT /large", io.LimitReader(zeros{}, size))))
	got := must(io.Copy(io.Discard, resp.Body))
	runtime.ReadMemStats(&after)
	// Each frame costs client and server some small objects, and the client's window is 4 MiB.
	if allocated := after.TotalAlloc - before.TotalAlloc; got != size || allocated > size/2 {
		t.Errorf("%d bytes have come back; client, mirror and origin have allocated %d", got, allocated)
	}
}

func (n *secureNode) losesItsConnection() {
	n.t.Helper()
	testkit.Until(n.t, "the connection ends", func() bool { return n.two.Err() != nil })
}

func TestADrainAndAReloadEndAConnectionAfterItsStreams(t *testing.T) {
	for name, change := range map[string]func(*secureNode){
		"drain": func(n *secureNode) { n.Drain() },
		"http2": func(n *secureNode) {
			n.config.mirror.HTTP2 = false
			n.Move(n.setup)
		},
		"listen_tls": func(n *secureNode) {
			n.config.mirror.ListenTLS.ClientCA = "ca.pem"
			n.Move(n.setup)
		},
	} {
		n := startHTTP2(t, answers("hello", forAnHour))
		n.askOn(n.two, "GET /a", nil)
		change(n)
		if r := n.askOn(n.two, "GET /a", nil); !r.hit() || r.body != "hello" {
			t.Errorf("%s: %s", name, r)
		}
		n.losesItsConnection()
		if r := n.askOn(n.connect(true), "GET /a", nil); (r.ProtoMajor == 1) != (name != "listen_tls") {
			t.Errorf("%s: a new connection has %s", name, r.Proto)
		}
	}
}

func TestFinishWaitsForStreamsButNotForEvents(t *testing.T) {
	release := make(chan struct{})
	n := startHTTP2(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			events(make(chan struct{}, 1))(w, r)
			return
		}
		<-release
	})
	n.follow(t.Context(), "/events")
	answered := make(chan error, 1)
	go func() {
		_, err := n.two.RoundTrip(n.request(t.Context(), "POST /slow", nil))
		answered <- err
	}()
	testkit.Until(t, "the origin has both requests", func() bool { return len(n.calls()) == 2 })
	go func() {
		testkit.Until(t, "the port is closed", func() bool {
			c, err := net.Dial("tcp", n.Addr())
			return err != nil || c.Close() != nil
		})
		close(release)
	}()
	n.Finish(t.Context())
	select {
	case <-release:
	default:
		t.Error("Finish has returned while a request was under way")
	}
	if err := <-answered; err != nil {
		t.Error(err)
	}
}
