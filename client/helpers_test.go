package client_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/client"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A realNode is a node in this process, with the registry users in memory.
type realNode struct {
	cache  *cache.Cache
	server *httpd.Server
	addr   string
}

// startNode starts a node at an address. Its port is 0, unless the test stops the node.
// change may edit its options, or be nil.
func startNode(t testing.TB, addr string, users registry.Source, change func(*cache.Options, *httpd.Options, *registry.Answerer)) *realNode {
	t.Helper()
	co, answerer := cache.Defaults(), &registry.Answerer{}
	co.Registries = []cache.Registry{{Name: "users", Type: "memory", Kind: registry.KindValue, Source: users, Watch: true}}
	ho, admin := httpd.Defaults(), httpd.AdminDefaults()
	ho.Listen, admin.Listen, ho.Drain = addr, "127.0.0.1:0", 0
	if change != nil {
		change(&co, &ho, answerer)
	}
	c, err := cache.New(co)
	if err == nil {
		err = c.Open()
	}
	if err != nil {
		t.Fatal(err)
	}
	answerer.Engine = c
	s, err := httpd.New(ho, admin, httpd.Deps{Answerer: answerer, Control: c, Ready: c.Ready, RegistryNames: func() []string { return []string{"users"} }})
	if err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "the node listens", s.Open) // the port of an earlier node may still be in use
	n := &realNode{c, s, s.Addr()}
	t.Cleanup(n.stop)
	return n
}

func (n *realNode) stop() {
	if n.server != nil {
		if err := errors.Join(n.server.Close(), n.cache.Close()); err != nil {
			panic(err)
		}
	}
	n.server = nil
}

func (n *realNode) invalidate(t testing.TB, mode registry.Mode, selectors ...registry.Selector) {
	t.Helper()
	if err := n.cache.Invalidate(t.Context(), &registry.Invalidation{Mode: mode, Selectors: selectors}); err != nil {
		t.Fatal(err)
	}
}

// A user is the type of the values in most tests.
type user struct {
	Name  string
	Visit int
}

// put stores a document in a registry.
func put(f *registrytest.Fake, name, document string, tags ...string) {
	f.PutRecord(&registry.Record{Key: registry.Key{Name: name}, Document: []byte(document), MediaType: "application/json", Tags: tags, Wishes: registry.NoWishes})
}

func putUser(f *registrytest.Fake, name string, visit int) {
	put(f, name, fmt.Sprintf(`{"Name":%q,"Visit":%d}`, name, visit))
}

func openNear[T any](t testing.TB, addresses string, o client.NearOptions) *client.Near[T] {
	t.Helper()
	o.Registry = "users"
	n, err := client.OpenNear[T](addresses, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.Close)
	return n
}
