package http_test

import (
	"bufio"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"io"
	nethttp "net/http"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
)

// An http2Port is a data port with HTTP/2, and a client for each protocol.
type http2Port struct {
	*http.Server
	t        *testing.T
	engine   *memoryEngine
	options  http.Options
	one, two *nethttp.Transport
}

func serveHTTP2(t *testing.T, change func(*http.Options)) *http2Port {
	ca, files := testkit.NewAuthority(t, "ca"), tlsFiles(t)
	writeIssued(t, ca, files, "data")
	p := &http2Port{t: t, engine: newMemoryEngine()}
	p.engine.set("web", "a")
	p.Server = serve(t, p.engine, func(o *http.Options, _ *http.Deps) {
		o.TLS, o.HTTP2, o.Limits.Idle = files, true, 0
		change(o)
		p.options = *o
	})
	p.one = &nethttp.Transport{TLSClientConfig: &tls.Config{RootCAs: ca.Pool()}}
	p.two = &nethttp.Transport{TLSClientConfig: &tls.Config{RootCAs: ca.Pool()}, ForceAttemptHTTP2: true}
	t.Cleanup(p.one.CloseIdleConnections)
	t.Cleanup(p.two.CloseIdleConnections)
	return p
}

// send sends a request such as "GET /a". The body has no known length.
func (p *http2Port) send(ctx context.Context, by *nethttp.Transport, request, body string, headers ...string) (*nethttp.Response, error) {
	method, target, _ := strings.Cut(request, " ")
	r, _ := nethttp.NewRequestWithContext(ctx, method, "https://"+p.Addr()+target, nil)
	if body != "" {
		r.Body = io.NopCloser(strings.NewReader(body))
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Add(name, value)
	}
	return by.RoundTrip(r)
}

func (p *http2Port) ask(by *nethttp.Transport, request, body string, headers ...string) (*nethttp.Response, string) {
	p.t.Helper()
	resp, err := p.send(p.t.Context(), by, request, body, headers...)
	if err != nil {
		p.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		p.t.Fatal(err)
	}
	return resp, string(text)
}

func TestHTTP2GetsTheAnswersOfHTTP1(t *testing.T) {
	const token, json = "Authorization: Bearer secret", "Content-Type: application/json"
	p := serveHTTP2(t, func(o *http.Options) {
		o.Tokens = []http.Token{{Name: "ci", SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte("secret"))), Scopes: []string{"read"}}}
		o.Limits.Body = 1 << 10
	})
	p.engine.set("long", slices.Repeat([]string{"a"}, 5000)...)
	first, _ := p.ask(p.one, "GET /v1/services/web", "", token)
	for _, test := range []struct {
		status        int
		request, body string
		headers       []string
	}{
		{200, "GET /v1/services/web", "", []string{token}},
		{200, "HEAD /v1/services/web", "", []string{token}},
		{200, "GET /v1/services/long", "", []string{token}},
		{200, "HEAD /v1/services/long", "", []string{token}},
		{304, "GET /v1/services/web", "", []string{token, "If-None-Match: " + first.Header.Get("Etag")}},
		{200, "POST /v1/lookup", `{"services": [{"name": "web"}, {"name": "long"}]}`, []string{token, json}},
		{401, "GET /v1/services/web", "", nil},
		{404, "GET /v1/services/none", "", []string{token}},
		{413, "POST /v1/lookup", strings.Repeat(" ", 2<<10), []string{token, json}},
		{431, "GET /v1/services/web", "", []string{token, "Cookie: " + strings.Repeat("a", 9<<10)}},
	} {
		want, wantBody := p.ask(p.one, test.request, test.body, test.headers...)
		got, gotBody := p.ask(p.two, test.request, test.body, test.headers...)
		got.Header["Date"] = want.Header["Date"]
		if got.ProtoMajor != 2 || got.StatusCode != test.status || !reflect.DeepEqual(got.Header, want.Header) || gotBody != wantBody {
			t.Errorf("%s: %s %d %v %.200q; want %d %v %.200q", test.request, got.Proto, got.StatusCode, got.Header, gotBody, test.status, want.Header, wantBody)
		}
	}
}

// until reads a watch up to a line.
func until(t *testing.T, events *bufio.Scanner, line string) {
	t.Helper()
	for events.Scan() {
		if events.Text() == line {
			return
		}
	}
	t.Fatalf("the watch has ended before %q: %v", line, events.Err())
}

func TestStreamsWaitOnOneConnectionAndAResetFreesTheirPlaces(t *testing.T) {
	p := serveHTTP2(t, func(o *http.Options) { o.Limits.PerIP, o.Limits.Waiters = 1, 9 })
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var watches []*bufio.Scanner
	for range 8 {
		resp, err := p.send(ctx, p.two, "GET /v1/watch?service=web", "")
		if err != nil {
			t.Fatal(err)
		}
		watches = append(watches, bufio.NewScanner(resp.Body))
		until(t, watches[len(watches)-1], "event: synced")
	}
	p.engine.set("web", "b")
	for _, events := range watches {
		until(t, events, "event: upsert")
	}
	now, _ := p.ask(p.two, "GET /v1/services/web", "")
	go func() {
		_, _ = p.send(ctx, p.two, "GET /v1/services/web?wait=10m&index="+now.Header.Get("Edgecache-Index"), "")
	}()
	testkit.Until(t, "a lookup waits", func() bool { return p.Stats().Waiters == 9 })
	if resp, _ := p.ask(p.two, "GET /v1/watch?service=web", ""); resp.StatusCode != 429 {
		t.Errorf("beyond the limit of waiters: status %d", resp.StatusCode)
	}
	cancel()
	testkit.Until(t, "nobody waits", func() bool { return p.Stats().Waiters == 0 && p.engine.subscriptions() == 0 })
	if n := p.Stats().Connections; n != 1 {
		t.Errorf("%d connections", n)
	}
}

func TestStreamsCountAgainstTheRateOfTheirClient(t *testing.T) {
	p := serveHTTP2(t, func(o *http.Options) { o.Limits.RequestsPerSecond = 1 })
	testkit.Until(t, "a request is refused", func() bool {
		resp, _ := p.ask(p.two, "GET /v1/services/web", "")
		return resp.StatusCode == 429
	})
}

func TestAReloadTurnsHTTP2OffAndOn(t *testing.T) {
	p := serveHTTP2(t, func(*http.Options) {})
	for _, major := range []int{2, 1, 2} {
		p.options.HTTP2 = major == 2
		if err := p.SetLive(p.options, http.AdminDefaults()); err != nil {
			t.Fatal(err)
		}
		testkit.Until(t, "the client changes its protocol", func() bool {
			resp, _ := p.ask(p.two, "GET /healthz", "")
			if resp.ProtoMajor == 1 { // HTTP/1.1 stays allowed, so only a new connection can choose anew
				p.two.CloseIdleConnections()
			}
			return resp.ProtoMajor == major
		})
	}
}

func TestADrainSendsTheClientsOfHTTP2Away(t *testing.T) {
	p := serveHTTP2(t, func(*http.Options) {})
	p.ask(p.two, "GET /healthz", "")
	p.Linger(t.Context())
	if resp, _ := p.ask(p.two, "GET /v1/services/web", ""); resp.StatusCode != 200 {
		t.Errorf("status %d", resp.StatusCode)
	}
	testkit.Until(t, "the connection ends", func() bool { return p.Stats().Connections == 0 })
}

func TestCloseEndsTheWatchesOfHTTP2(t *testing.T) {
	p := serveHTTP2(t, func(*http.Options) {})
	resp, err := p.send(t.Context(), p.two, "GET /v1/watch?service=web", "")
	if err != nil {
		t.Fatal(err)
	}
	until(t, bufio.NewScanner(resp.Body), "event: synced")
	if err := p.Close(); err != nil || p.Stats().Waiters != 0 {
		t.Errorf("%v; %d still wait", err, p.Stats().Waiters)
	}
}
