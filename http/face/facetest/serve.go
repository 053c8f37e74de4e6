// Package facetest runs a real data port with faces, in front of a real cache
// and a registry in memory.
package facetest

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/cache"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
)

// A Node is a data port with its registries, one of each kind.
type Node struct {
	URL   string
	Cache *cache.Cache
	kinds map[registry.Kind]*source
}

// A source is a registry in memory.
type source struct {
	mu      sync.Mutex                         // protects the fields below
	records map[string]func() *registry.Record // each call returns a new copy, because a source gives its records away
	down    error
}

func (s *source) Can() registry.Capabilities {
	return registry.Capabilities{List: true, PushEmpty: true, Local: true}
}

func (s *source) Lookup(_ context.Context, name string, _ *registry.Record) (*registry.Record, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch make := s.records[name]; {
	case s.down != nil:
		return nil, s.down
	case make == nil:
		return nil, fmt.Errorf("%s: %w", name, registry.ErrNotFound)
	default:
		return make(), nil
	}
}

func (s *source) List(context.Context) ([]string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	names := make([]string, 0, len(s.records))
	for name := range s.records {
		names = append(names, name)
	}
	return names, s.down
}

// Serve starts a node with these faces. change may edit its options, or be nil.
func Serve(t testing.TB, faces []face.Face, change func(*cache.Options, *httpd.Options, *registry.Answerer)) *Node {
	t.Helper()
	n := &Node{kinds: map[registry.Kind]*source{}}
	co, answerer := cache.Defaults(), &registry.Answerer{}
	for _, kind := range []registry.Kind{registry.KindService, registry.KindMCP, registry.KindAgent, registry.KindTools} {
		n.kinds[kind] = &source{records: map[string]func() *registry.Record{}}
		co.Registries = append(co.Registries, cache.Registry{Name: string(kind), Type: "memory", Kind: kind, Source: n.kinds[kind]})
	}
	ho, admin := httpd.Defaults(), httpd.AdminDefaults()
	ho.Listen, admin.Listen, ho.Drain = "127.0.0.1:0", "127.0.0.1:0", 0
	if change != nil {
		change(&co, &ho, answerer)
	}
	var err error
	if n.Cache, err = cache.New(co); err != nil {
		t.Fatal(err)
	}
	if err := n.Cache.Open(); err != nil {
		t.Fatal(err)
	}
	answerer.Engine = n.Cache
	s, err := httpd.New(ho, admin, httpd.Deps{Answerer: answerer, Control: n.Cache, Ready: n.Cache.Ready, Faces: faces})
	if err == nil {
		err = s.Open()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		if err := n.Cache.Close(); err != nil {
			t.Error(err)
		}
	})
	n.URL = "http://" + s.Addr()
	return n
}

// Set puts a record into the registry of a kind. Each call of make returns a new
// one.
func (n *Node) Set(kind registry.Kind, name string, make func() *registry.Record) {
	s := n.kinds[kind]
	s.mu.Lock()
	defer s.mu.Unlock()
	s.records[name] = make
}

// Break makes the registry of a kind fail with err, or work again if err is nil.
func (n *Node) Break(kind registry.Kind, err error) {
	s := n.kinds[kind]
	s.mu.Lock()
	defer s.mu.Unlock()
	s.down = err
}

// A Reply is an answer with its whole body.
type Reply struct {
	Status int
	Header http.Header
	Body   string
}

// Get sends a request. headers have the form "Name: value".
func (n *Node) Get(t testing.TB, path string, headers ...string) Reply {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, n.URL+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		req.Header.Set(name, value)
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return Reply{resp.StatusCode, resp.Header, string(body)}
}
