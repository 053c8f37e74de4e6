package nacos_test

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/http/face/facetest"
	"github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/http/nacos/kept"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestMain(m *testing.M) {
	testkit.MostlyWaiting()
	facetest.Main(m)
}

type object = map[string]any

// A setup says what a node has beside the defaults.
type setup struct {
	places  []nacos.Place              // nil: the registry r, with the services of public and DEFAULT_GROUP
	sources map[string]registry.Source // by registry; a missing one is a fake
	// fill puts services into the fakes before the node starts. Without it they have neither a list
	// nor a watch of all names, which would prove a name absent until the node hears that it was put.
	fill   func(fakes map[string]*registrytest.Fake)
	proxy  *nacostest.Server
	kept   *kept.Store
	tokens []httpd.Token
	grace  time.Duration // empty.grace; 0: the default
	maxAge time.Duration // ttl and stale_if_error; 0: the defaults
	change func(*httpd.Options, *nacos.Options)
}

// A node is the face with a real data port and a real cache.
type node struct {
	*nacos.Server
	t       *testing.T
	fakes   map[string]*registrytest.Fake
	places  []nacos.Place
	cache   *cache.Cache
	port    *httpd.Server
	options httpd.Options
	filters atomic.Pointer[[]registry.NamedFilter]

	invalidations atomic.Int32

	mu      sync.Mutex // protects audited
	audited []string
}

// counting is a cache that counts the invalidations of its node.
type counting struct {
	*cache.Cache
	node *node
}

func (c counting) Invalidate(ctx context.Context, inv *registry.Invalidation) error {
	defer c.node.invalidations.Add(1)
	return c.Cache.Invalidate(ctx, inv)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func place(name, namespace, group string) nacos.Place {
	return nacos.Place{Registry: name, Kind: registry.KindService, Namespace: namespace, Group: group}
}

func start(t *testing.T, s setup) *node {
	t.Helper()
	n := &node{t: t, fakes: map[string]*registrytest.Fake{}, places: s.places, options: httpd.Defaults()}
	if n.places == nil {
		n.places = []nacos.Place{place("r", "public", "DEFAULT_GROUP")}
	}
	n.openCache(s)
	n.filters.Store(new([]registry.NamedFilter))
	o := nacos.Defaults()
	o.Listen, n.options.Tokens = "127.0.0.1:0", s.tokens
	if s.change != nil {
		s.change(&n.options, &o)
	}
	var err error
	n.port, err = httpd.New(n.options, httpd.AdminDefaults(), httpd.Deps{
		Answerer: &registry.Answerer{Engine: n.cache, Filters: func() []registry.NamedFilter { return *n.filters.Load() }},
		Control:  counting{n.cache, n}, Ready: n.cache.Ready, Audit: n.audit,
	})
	must(t, err)
	t.Cleanup(func() { must(t, n.port.Close()) })
	n.Server = nacos.New(o, n.port.AccessControl("nacos", o.Listen, o.TLS.Cert != ""), &nacos.Places{Registries: n.places, Proxy: upstream(s.proxy), Proxied: "r"}, s.kept, slog.Default())
	must(t, n.Open())
	t.Cleanup(func() {
		n.Close()
		n.AwaitHandover()
		if left := n.port.Stats().Waiters; left != 0 {
			t.Errorf("%d places of waiters are still taken", left)
		}
	})
	return n
}

func (n *node) openCache(s setup) {
	o := cache.Defaults()
	o.Node, o.Recheck.Min, o.Recheck.Max = "edge", 10*time.Millisecond, 50*time.Millisecond
	if s.kept != nil {
		o.Invalidated = func(inv *registry.Invalidation) { n.Invalidated(inv) }
	}
	o.Empty.Grace = cmp.Or(s.grace, o.Empty.Grace)
	if s.maxAge > 0 {
		o.TTL, o.StaleWhileRevalidate, o.StaleIfError = s.maxAge, 0, s.maxAge
	}
	for _, p := range n.places {
		source := s.sources[p.Registry]
		if source == nil {
			n.fakes[p.Registry] = registrytest.NewFake(p.Registry)
			if caps := &n.fakes[p.Registry].Caps; s.fill == nil {
				caps.List, caps.WatchList, caps.WatchAll = false, false, false
			}
			source = n.fakes[p.Registry]
		}
		o.Registries = append(o.Registries, cache.Registry{Name: p.Registry, Type: "fake", Kind: p.Kind, Source: source, Watch: true, Timeout: testkit.Patience})
	}
	if s.fill != nil {
		s.fill(n.fakes)
	}
	n.options.Timeout = testkit.Patience
	var err error
	n.cache, err = cache.New(o)
	must(n.t, err)
	n.t.Cleanup(func() { must(n.t, n.cache.Close()) })
	must(n.t, n.cache.Open())
}

func upstream(s *nacostest.Server) *nacos.Upstream {
	if s == nil {
		return nil
	}
	return upstreamSharing(s, outbound.Shared{})
}

func upstreamSharing(s *nacostest.Server, shared outbound.Shared) *nacos.Upstream {
	both := nacos.Options{Listen: strings.TrimPrefix(s.Address(), "http://")}.Addresses()
	u := nacos.NewUpstream([]nacos.Address{{URL: s.Address() + "/nacos", GRPC: both[1]}}, certs.Client{}, shared).Within(testkit.Patience)
	u.Registries, u.KeepFor = []string{"r", "nacos"}, time.Hour
	return u
}

// passTo gives the node a Nacos whose servers speak only HTTP.
func (n *node) passTo(servers ...http.HandlerFunc) (all []nacos.Address) {
	for _, handler := range servers {
		web := httptest.NewServer(handler)
		n.t.Cleanup(web.Close)
		all = append(all, nacos.Address{URL: web.URL})
	}
	n.passWithin(testkit.Patience, all)
	return all
}

func (n *node) passWithin(timeout time.Duration, to []nacos.Address) {
	u := nacos.NewUpstream(to, certs.Client{}, outbound.Shared{}).Within(timeout)
	u.Registries, u.KeepFor = []string{"r"}, time.Hour
	n.Move(&nacos.Places{Registries: n.places, Proxy: u, Proxied: "r"})
}

func (n *node) audit(e audit.Entry) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.audited = append(n.audited, fmt.Sprint(e.Who, ": ", e.Request, " ", e.Status))
}

// token returns a token whose secret is its name with -secret.
func token(name, scopes string, read ...string) httpd.Token {
	return httpd.Token{Name: name, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(name+"-secret"))), Scopes: strings.Fields(scopes), Read: read}
}

func (n *node) setTokens(tokens ...httpd.Token) {
	n.options.Tokens = tokens
	must(n.t, n.port.SetLive(n.options, httpd.AdminDefaults()))
}

// send sends a request over HTTP, with a form as its body.
func (n *node) send(method, target, form string, headers ...string) (status int, body string) {
	n.t.Helper()
	req, err := http.NewRequest(method, "http://"+n.Addr()+target, strings.NewReader(form))
	must(n.t, err)
	req.Close = true
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		if req.Header.Set(name, value); name == "Host" {
			req.Host = value
		}
	}
	resp, err := http.DefaultClient.Do(req)
	must(n.t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	must(n.t, err)
	return resp.StatusCode, string(text)
}

// A client is one connection over gRPC.
type client struct {
	*nacostest.Client
	t *testing.T
}

func patiently(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	t.Cleanup(cancel)
	return ctx
}

func (n *node) dial(token string) *client {
	n.t.Helper()
	c, err := nacostest.Dial(patiently(n.t), n.Addr(), token, nil)
	must(n.t, err)
	n.t.Cleanup(c.Close)
	return &client{c, n.t}
}

// at returns an instance whose address ends with a number.
func at(number int) registry.Instance {
	return registry.Instance{ID: fmt.Sprint("i", number), Weight: 100, Endpoints: []registry.Endpoint{{Address: fmt.Sprint("192.0.2.", number), Port: 80}}}
}

// summary returns the service in a message, such as "web 1 2" for the instances at(1)
// and at(2), or the type and the code of a refusal.
func summary(body []byte, err error) string {
	if r, ok := errors.AsType[*nacostest.Refusal](err); ok {
		return fmt.Sprint(r.Kind, " ", r.ErrorCode)
	}
	var said struct {
		ServiceInfo struct {
			Name  string
			Hosts []nacostest.Host
		}
	}
	if err = errors.Join(err, json.Unmarshal(body, &said)); err != nil {
		return err.Error()
	}
	text := said.ServiceInfo.Name
	for _, h := range said.ServiceInfo.Hosts {
		text += " " + strings.TrimPrefix(h.IP, "192.0.2.")
	}
	return text
}

func (c *client) gets(kind string, request object, want string) {
	c.t.Helper()
	if got := summary(c.Ask(kind, request)); got != want {
		c.t.Fatalf("%s %v: %q, want %q", kind, request, got, want)
	}
}

func (c *client) queries(name, want string) {
	c.t.Helper()
	c.gets("ServiceQueryRequest", object{"serviceName": name}, want)
}

func (c *client) subscribes(name, want string) {
	c.t.Helper()
	c.gets("SubscribeServiceRequest", object{"serviceName": name, "subscribe": true}, want)
}

// hears demands what comes next on the stream: a service, another type of request, or
// "the end".
func (c *client) hears(want string) {
	c.t.Helper()
	p, err := c.Next()
	got := "the end"
	switch {
	case err != nil && strings.Contains(err.Error(), "DeadlineExceeded"):
		got = "nothing"
	case err != nil:
	case p.Kind == "NotifySubscriberRequest":
		got = summary(p.Body, nil)
	default:
		got = p.Kind
	}
	if got != want {
		c.t.Fatalf("the client hears %q, want %q", got, want)
	}
}
