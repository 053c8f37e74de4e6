package http_test

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/a2a"
	"github.com/edgecache/edgecache/http/catalog"
	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/mcp"
	"github.com/edgecache/edgecache/http/prometheus"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// A shelf is a registry in memory. Everything in a record contains its name.
type shelf struct {
	kind registry.Kind

	mu      sync.Mutex // protects the fields below
	names   []string
	asked   []string // the names that were looked up
	changes int
}

func (s *shelf) Can() registry.Capabilities {
	return registry.Capabilities{List: true, PushEmpty: true, Local: true}
}

func (s *shelf) List(context.Context) ([]string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.names), nil
}

func (s *shelf) Lookup(_ context.Context, name string, _ *registry.Record) (*registry.Record, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked = append(s.asked, name)
	if !slices.Contains(s.names, name) {
		return nil, registry.ErrNotFound
	}
	return s.record(name), nil
}

func (s *shelf) lookups() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.asked)
}

func (s *shelf) record(name string) *registry.Record {
	rec := &registry.Record{Key: registry.Key{Name: name}, Kind: s.kind, Wishes: registry.NoWishes,
		Tags: []string{"tag-" + name, fmt.Sprint("change-", s.changes)}, MediaType: "application/json"}
	document := func(format string) []byte { return fmt.Appendf(nil, format, name) }
	switch s.kind {
	case registry.KindAgent:
		rec.Document = document(`{"name":%q,"description":"an agent","url":"https://agent.example.com"}`)
	case registry.KindMCP:
		rec.Document = document(`{"server":{"name":%q,"version":"1.0.0"}}`)
		rec.Versions = []registry.Version{{Version: "1.0.0", Labels: []string{registry.LabelLatest}, Document: rec.Document, MediaType: rec.MediaType}}
	case registry.KindTools:
		rec.Document = document(`{"server":{"title":%q},"tools":[{"name":"dig"}]}`)
	default:
		rec.Document = document(`{"value":%q}`)
		rec.Instances = []registry.Instance{{
			ID: name + "-1", Health: registry.HealthPassing, Weight: registry.DefaultWeight, Node: "node-of-" + name, Tags: rec.Tags,
			Endpoints: []registry.Endpoint{{Address: "10.0.0.1", Port: 80}},
		}}
	}
	return rec
}

// A shelfNode is a node with all faces, in front of a real cache with a registry of
// each kind and one more of services.
type shelfNode struct {
	*http.Server
	cache      *cache.Cache
	shelves    map[string]*shelf
	data, base string // URLs of both ports
}

// openShelves starts a node whose registries have these names.
func openShelves(t *testing.T, tokens []http.Token, names ...string) *shelfNode {
	t.Helper()
	return openShelvesBeside(t, tokens, names)
}

// openShelvesBeside does the same with further registries, which come first.
func openShelvesBeside(t *testing.T, tokens []http.Token, names []string, others ...cache.Registry) *shelfNode {
	t.Helper()
	n := &shelfNode{shelves: map[string]*shelf{}}
	co := cache.Defaults()
	// Tests compare one answer with the next, so time must change none.
	co.TTL, co.NegativeTTL, co.Verify = time.Hour, time.Hour, testkit.Patience
	var registries []string
	for _, r := range others {
		registries, co.Registries = append(registries, r.Name), append(co.Registries, r)
	}
	add := func(name string, kind registry.Kind) {
		n.shelves[name] = &shelf{kind: kind, names: slices.Clone(names)}
		registries = append(registries, name)
		co.Registries = append(co.Registries, cache.Registry{Name: name, Type: "memory", Kind: kind, Source: n.shelves[name]})
	}
	add("closed", registry.KindService)
	for _, kind := range registry.Kinds() {
		add(string(kind), kind)
	}
	var err error
	if n.cache, err = cache.New(co); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.cache.Close() })
	if err := n.cache.Open(); err != nil {
		t.Fatal(err)
	}
	told := "something of " + names[0] + " cannot be read"
	o, a := http.Defaults(), http.AdminDefaults()
	o.Listen, a.Listen, o.Drain, o.Tokens, a.Tokens = "127.0.0.1:0", "127.0.0.1:0", 0, tokens, tokens
	n.Server, err = http.New(o, a, http.Deps{
		Answerer: &registry.Answerer{Engine: n.cache}, Control: n.cache, Ready: n.cache.Ready,
		RegistryNames: func() []string { return registries },
		Status:        func() registry.NodeStatus { return registry.NodeStatus{Degraded: []string{told}} },
		Registries:    n.cache.Registries,
		Members:       func() []registry.MemberStatus { return nil },
		Reload:        func(context.Context) ([]string, error) { return nil, nil },
		Metrics: func(w io.Writer, _ string) (string, error) {
			_, err := io.WriteString(w, told)
			return "text/plain", err
		},
		Faces: []face.Face{a2a.Face(), catalog.Face(), mcp.New("1"), mcp.Endpoint("1"), prometheus.Face(), consul.New(consul.Defaults())},
	})
	if err == nil {
		err = n.Open()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.Close() })
	n.data, n.base = "http://"+n.Addr(), "http://"+n.AdminAddr()
	return n
}

// change gives a name of a registry a new record, as if a watch had seen it.
func (n *shelfNode) change(t *testing.T, registryName, name string) {
	t.Helper()
	s := n.shelves[registryName]
	s.mu.Lock()
	if !slices.Contains(s.names, name) {
		s.names = append(s.names, name)
	}
	s.changes++
	rec := s.record(name)
	s.mu.Unlock()
	rec.Key.Registry = registryName
	if err := n.cache.Upsert(t.Context(), rec); err != nil {
		t.Fatal(err)
	}
}
