package a2a_test

import (
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/a2a"
	"github.com/edgecache/edgecache/registry/registrytest"
)

var quiet = log.New(io.Discard, "", 0)

func TestConformance(t *testing.T) {
	registrytest.Run(t, registrytest.Harness{OwnIDs: true, Open: openUpstream})
}

// A gateway has agents and their catalogue. The suite drives it.
type gateway struct {
	requested testkit.Moment

	t    testing.TB
	addr string

	mu     sync.Mutex // protects the fields below
	agents map[string]string
	old    map[string]string // before the last change
	mode   string            // "", rewind, garble, truncate, hang
	unhang chan struct{}
	http   *httptest.Server
}

func openUpstream(t testing.TB) registrytest.Upstream {
	g := &gateway{t: t, addr: testkit.Address(t), agents: map[string]string{}}
	g.start()
	source, err := a2a.New(a2a.Options{
		Name: "reg", Catalogs: registry.Strings{"http://" + g.addr}, Allow: registry.Strings{"http://" + g.addr},
		Poll: time.Nanosecond, Timeout: 5 * time.Second, Documents: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	stopped := false
	stop := func() {
		if !stopped {
			stopped = true
			g.stop()
		}
	}
	return registrytest.Upstream{
		Source: source,
		Put:    g.put, PutEmpty: func(name string) { g.put(name) }, Remove: func(name string) { g.change(func() { delete(g.agents, name) }) },
		Break: stop, Garble: func() { g.set("garble") }, Truncate: func() { g.set("truncate") }, Hang: func() { g.set("hang") },
		Repair: func() {
			g.set("")
			if stopped {
				stopped = false
				g.start()
			}
		},
		Rewind:      func() { g.set("rewind") },
		LastRequest: g.requested.Last,
		Close: func() {
			if err := source.Close(); err != nil {
				t.Error(err)
			}
			stop()
		},
	}
}

func (g *gateway) start() {
	g.unhang = make(chan struct{})
	g.http = &httptest.Server{Listener: testkit.Listen(g.t, g.addr), Config: &http.Server{Handler: g, ErrorLog: quiet}}
	g.http.Start()
}

func (g *gateway) stop() {
	close(g.unhang)
	g.http.CloseClientConnections()
	g.http.Close()
}

func (g *gateway) set(mode string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mode = mode
}

func (g *gateway) change(change func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.old = maps.Clone(g.agents)
	if g.mode == "rewind" {
		g.mode = ""
	}
	change()
}

// put gives an agent a gRPC interface for each instance, because their URLs are
// nothing but address and port.
func (g *gateway) put(name string, instances ...registry.Instance) {
	var interfaces []string
	for _, in := range instances {
		e := in.Main()
		interfaces = append(interfaces, `{"protocolBinding": "GRPC", "url": "`+net.JoinHostPort(e.Address, strconv.Itoa(int(e.Port)))+`"}`)
	}
	card := `{"name": "` + name + `", "supportedInterfaces": [` + strings.Join(interfaces, ", ") + `]}`
	g.change(func() { g.agents[name] = card })
}

func (g *gateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	g.requested.Note()
	g.mu.Lock()
	mode, agents, unhang := g.mode, maps.Clone(g.agents), g.unhang
	if mode == "rewind" {
		agents = g.old
	}
	g.mu.Unlock()
	if mode == "hang" {
		select {
		case <-unhang:
		case <-r.Context().Done():
		}
		return
	}
	body, ok := agents[strings.TrimPrefix(r.URL.Path, "/agents/")]
	if r.URL.Path == "/.well-known/ard.json" {
		var items []item
		for name := range agents {
			items = append(items, agentItem(name, "http://"+g.addr+"/agents/"+name))
		}
		body, ok = catalogueOf(items...), true
	}
	switch {
	case mode == "garble":
		body = "<html><body>It works!</body></html>"
	case !ok:
		http.NotFound(w, r)
		return
	case mode == "truncate":
		body = body[:len(body)/2]
	}
	_, _ = w.Write([]byte(body)) // the client may be gone
}
