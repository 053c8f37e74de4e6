package server_test

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/cache"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/netio/socket"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/server"
	"github.com/edgecache/edgecache/mirror/upstream"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/store"
)

func TestMain(m *testing.M) {
	testkit.MostlyWaiting()
	// The first answer of a data port starts fasthttp's clock, which never ends.
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.updateServerDate.func1"))
}

// A config is what a test may change of its node.
type config struct {
	mirror     mirror.Options
	http       httpd.Options
	admin      []httpd.Token
	tls        *tls.Config
	memory     registry.Size    // 0: the default
	disk       registry.Size    // max_bytes; 0: the node has no disk
	others     []mirror.Options // further mirrors on the port; their addresses are paths of the origin
	filters    []registry.NamedFilter
	handlers   []web.Named
	cluster    cache.Members
	backends   []string                                                 // those of others that have no port
	registries []cache.Registry                                         // that are no mirrors
	await      func(ctx context.Context) (registry.Confirmation, error) // stands for the other nodes; nil: there are none
}

// A node has the mirror api, with a real cache and the access control of a real data port.
type node struct {
	*server.Server
	*server.Port
	t      testing.TB
	config config
	setup  server.Setup
	origin *httptest.Server
	ports  *httpd.Server
	cache  *cache.Cache
	others []*server.Server

	mu      sync.Mutex // protects the fields below
	seen    []*http.Request
	audited []audit.Entry
	log     bytes.Buffer
}

type control struct {
	*cache.Cache
	await func(ctx context.Context) (registry.Confirmation, error)
}

func (c control) AwaitWrite(ctx context.Context, id string) (registry.Confirmation, error) {
	if c.await != nil {
		return c.await(ctx)
	}
	return c.Cache.AwaitWrite(ctx, id)
}

func adminOptions() httpd.AdminOptions { return httpd.AdminOptions{Listen: "127.0.0.1:0"} }

func start(t testing.TB, origin http.HandlerFunc, changes ...func(*config)) *node {
	t.Helper()
	n := &node{t: t, config: config{mirror: mirror.Defaults(), http: httpd.Defaults()}}
	n.origin = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n.mu.Lock()
		n.seen = append(n.seen, r.Clone(context.Background()))
		n.mu.Unlock()
		origin(w, r)
	}))
	t.Cleanup(n.origin.Close)
	c := &n.config
	c.mirror.Name, c.mirror.Address, c.mirror.Listen = "api", n.origin.URL, "127.0.0.1:0"
	c.http.Listen, c.http.Limits.Read = "127.0.0.1:0", testkit.Patience
	for _, change := range changes {
		change(c)
	}
	source := must(upstream.New(c.mirror))
	options := cache.Defaults()
	options.Registries = []cache.Registry{{Name: "api", Type: "http", Kind: registry.KindResponse, Source: source, Origin: source, Timeout: testkit.Patience}}
	var others []server.Setup
	for _, o := range c.others {
		o.Address, o.Listen = n.origin.URL+o.Address, c.mirror.Listen
		source, r := must(upstream.New(o)), options.Registries[0]
		t.Cleanup(func() { source.Close() })
		r.Name, r.Source, r.Origin = o.Name, source, source
		options.Registries, others = append(options.Registries, r), append(others, server.Setup{Options: &o, Upstream: source, Backend: slices.Contains(c.backends, o.Name)})
	}
	options.Registries = append(options.Registries, c.registries...)
	options.Memory, options.Members = cmp.Or(c.memory, options.Memory), c.cluster
	if c.disk > 0 {
		dir := t.TempDir()
		disk := must(store.Open(store.Options{Dir: dir, MaxBytes: c.disk, Patient: true, Stall: testkit.Patience}))
		t.Cleanup(func() { disk.Close() })
		options.Store, options.Journal, options.Clock, options.BodyDir = disk, disk, disk.Clock(), filepath.Join(dir, "bodies")
	}
	engine := must(cache.New(options))
	n.cache = engine
	if err := engine.Open(); err != nil {
		t.Fatal(err)
	}
	admin := adminOptions()
	admin.Tokens = c.admin
	n.ports = must(httpd.New(c.http, admin, httpd.Deps{
		Answerer: &registry.Answerer{Engine: engine, Filters: func() []registry.NamedFilter { return c.filters }},
		Control:  control{engine, c.await}, Ready: engine.Ready, Audit: n.audit,
	}))
	if err := n.ports.Open(); err != nil {
		t.Fatal(err)
	}
	n.setup = server.Setup{Options: &c.mirror, Key: []byte("key"), Upstream: source, Bodies: engine.Bodies(), TLS: c.tls, Cache: engine}
	n.setup.Handlers, n.setup.Results = func() []web.Named { return c.handlers }, server.NewResults(engine, options.Memory)
	n.setup.Mirror = func(name string) *server.Server {
		all := append([]*server.Server{n.Server}, n.others...)
		if i := slices.IndexFunc(all, func(s *server.Server) bool { return s.Naming().Name == name }); i >= 0 {
			return all[i]
		}
		return nil
	}
	n.Server = server.New("api", n.ports.Mirror("api", c.mirror.Listen), n.setup, slog.New(slog.NewTextHandler(n, nil)))
	n.Port = server.NewPort(must(socket.Listen(c.mirror.Listen, c.http.StandardSockets)), n.ports.Mirror("", c.mirror.Listen), slog.New(slog.NewTextHandler(n, nil)))
	for _, s := range others {
		s.Bodies, s.Handlers, s.Results, s.Mirror, s.Cache = engine.Bodies(), n.setup.Handlers, n.setup.Results, n.setup.Mirror, engine
		n.others = append(n.others, server.New(s.Options.Name, n.ports.Mirror(s.Options.Name, c.mirror.Listen), s, slog.New(slog.DiscardHandler)))
	}
	n.Serve(append([]*server.Server{n.Server}, n.others...)...)
	t.Cleanup(func() {
		n.Close()
		for _, c := range []io.Closer{n.ports, engine, source} {
			if err := c.Close(); err != nil {
				t.Error(err)
			}
		}
	})
	return n
}

func (n *node) Close() { n.Port.Close() }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// Write takes the log.
func (n *node) Write(b []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.log.Write(b)
}

func (n *node) audit(e audit.Entry) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.audited = append(n.audited, e)
}

func (n *node) audits() []audit.Entry {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.audited)
}

// calls returns the requests that have reached the origin.
func (n *node) calls() []*http.Request {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.seen)
}

func (n *node) lastCall() *http.Request {
	calls := n.calls()
	return calls[len(calls)-1]
}

// token returns a token whose secret is its name and "-secret".
func token(name string, scopes ...string) httpd.Token {
	return httpd.Token{Name: name, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(name+"-secret"))), Scopes: scopes}
}

func bearer(name string) string { return "Authorization: Bearer " + name + "-secret" }

// answers returns an origin that gives each request this body and these headers.
func answers(body string, headers ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		for _, h := range headers {
			name, value, _ := strings.Cut(h, ": ")
			w.Header().Add(name, value)
		}
		_, _ = io.WriteString(w, body)
	}
}

const forAnHour = "Cache-Control: max-age=3600"

// A client writes bytes as they are.
type client struct {
	net.Conn
	t  testing.TB
	in *bufio.Reader
}

func (n *node) dial() *client {
	c := must(net.Dial("tcp", n.Addr()))
	n.t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(testkit.Patience))
	return &client{c, n.t, bufio.NewReader(c)}
}

func (c *client) send(text string) *client {
	c.t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		c.t.Fatal(err)
	}
	return c
}

// head returns the head of a request such as "GET /a".
func head(request string, headers ...string) string {
	return strings.Join(slices.Concat([]string{request + " HTTP/1.1", "Host: localhost"}, headers, []string{"", ""}), "\r\n")
}

type reply struct {
	*http.Response
	body string
	err  error // of the body
}

func (r reply) String() string { return fmt.Sprintf("%d %v %.200q", r.StatusCode, r.Header, r.body) }

func (r reply) how() string { return r.Header.Get("Cache-Status") }

func (r reply) hit() bool { return strings.HasPrefix(r.how(), "edgecache; hit") }

func (c *client) begin(method string) *http.Response {
	c.t.Helper()
	resp, err := http.ReadResponse(c.in, &http.Request{Method: method})
	if err != nil {
		c.t.Fatal(err)
	}
	return resp
}

func (c *client) reply(method string) reply {
	c.t.Helper()
	resp := c.begin(method)
	body, err := io.ReadAll(resp.Body)
	return reply{resp, string(body), err}
}

// ended reports whether the connection ends without a further byte.
func (c *client) ended() bool {
	_, err := c.in.ReadByte()
	timeout, _ := err.(net.Error)
	return err != nil && (timeout == nil || !timeout.Timeout())
}

// ask sends one request without a body.
func (n *node) ask(request string, headers ...string) reply {
	n.t.Helper()
	c := n.dial()
	defer c.Close()
	method, _, _ := strings.Cut(request, " ")
	return c.send(head(request, headers...)).reply(method)
}

// expect is ask for an answer with this status.
func (n *node) expect(status int, request string, headers ...string) reply {
	n.t.Helper()
	r := n.ask(request, headers...)
	if r.StatusCode != status || r.err != nil {
		n.t.Errorf("%s %q: %s, %v; want status %d", request, headers, r, r.err, status)
	}
	return r
}
