package consul_test

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/face/facetest"
	"github.com/edgecache/edgecache/internal/model/consulkv"
	"github.com/edgecache/edgecache/internal/model/datacenter"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// A kvStore is a source of keys in memory. Each key has the value "secret".
type kvStore struct {
	mu    sync.Mutex // protects the fields below
	keys  map[string]uint64
	index uint64
	down  bool
}

func newKVStore(keys ...string) *kvStore {
	s := &kvStore{keys: map[string]uint64{}}
	for _, key := range keys {
		s.change(key)
	}
	return s
}

// change writes a key, or deletes it if a minus comes before it.
func (s *kvStore) change(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.index++
	if key, deleted := strings.CutPrefix(key, "-"); deleted {
		delete(s.keys, key)
	} else {
		s.keys[key] = s.index
	}
}

func (s *kvStore) Can() registry.Capabilities { return registry.Capabilities{Ordered: true} }

func (s *kvStore) Lookup(_ context.Context, name string, _ *registry.Record) (*registry.Record, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.down {
		return nil, errors.New("Consul is dead")
	}
	list := []any{}
	for _, key := range slices.Sorted(maps.Keys(s.keys)) {
		if strings.HasPrefix(key, consulkv.Prefix(name)) {
			list = append(list, map[string]any{"Key": key, "ModifyIndex": s.keys[key], "Value": []byte("secret")})
		}
	}
	document, err := json.Marshal(list)
	return &registry.Record{Revision: registry.Revision{Order: s.index}, Document: document, Wishes: registry.NoWishes}, err
}

// A kvNode caches the prefix config/.
type kvNode struct {
	*facetest.Node
	waiting func(wait time.Duration, look func() (bool, error)) // stands in for each wait
	mu      sync.Mutex                                          // protects waiting
}

// An awaiting call leaves its wait to the test.
type awaiting struct {
	face.Call
	n *kvNode
}

func (c awaiting) Await(_ registry.Subscribe, wait time.Duration, look func() (bool, error)) error {
	c.n.mu.Lock()
	defer c.n.mu.Unlock()
	c.n.waiting(wait, look)
	return nil
}

func serveKeys(t *testing.T, src registry.Source, change func(*httpd.Options)) *kvNode {
	n := &kvNode{}
	known := datacenter.New("", "consul", datacenter.Registry{Name: "consul", Datacenter: "dc1"}, datacenter.Registry{Name: "far", Datacenter: "dc2"})
	f := consul.New(consul.Options{Datacenters: func() *datacenter.Map { return known }, KeyStores: func() []consul.KeyStore {
		return []consul.KeyStore{
			{Registry: "consul.kv", Consul: "consul", Home: true, Prefixes: []string{"config/"}},
			{Registry: "far.kv", Consul: "far", Prefixes: []string{""}},
		}
	}})
	serve := f.Rest.Serve
	f.Rest.Serve = func(c face.Call) error { return serve(awaiting{c, n}) }
	n.Node = facetest.Serve(t, []face.Face{f}, func(co *cache.Options, ho *httpd.Options, _ *registry.Answerer) {
		co.Registries = append(co.Registries, cache.Registry{Name: "consul.kv", Kind: registry.KindKeys, Source: src},
			cache.Registry{Name: "far.kv", Kind: registry.KindKeys, Source: newKVStore("far")})
		if change != nil {
			change(ho)
		}
	})
	return n
}

// renew returns when the node has asked its source again.
func (n *kvNode) renew(t *testing.T) {
	if _, err := n.Cache.Lookup(t.Context(), &registry.Query{Registry: "consul.kv", Name: "config/...", Kind: registry.KindKeys}); err != nil {
		t.Error(err)
	}
}

// follow sends a blocking query, and calls during while it waits. It returns the new
// index, for how long the node wanted to wait, and whether it woke up.
func (n *kvNode) follow(t *testing.T, path string, index uint64, during func()) (next uint64, waited time.Duration, woke bool) {
	t.Helper()
	var wait time.Duration
	var changed bool
	n.mu.Lock()
	n.waiting = func(d time.Duration, look func() (bool, error)) {
		during()
		wait = d
		changed, _ = look()
	}
	n.mu.Unlock()
	r := n.Get(t, "/v1/kv/"+path+"&wait=1m&index="+strconv.FormatUint(index, 10))
	next, err := strconv.ParseUint(r.Header.Get("X-Consul-Index"), 10, 64)
	if err != nil {
		t.Fatalf("%s: %d %s", path, r.Status, r.Body)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return next, wait, changed
}

func TestWhoFollowsKeysHearsOnlyOfThose(t *testing.T) {
	for _, row := range []struct{ path, change string }{
		{"config/a/x?", "config/a/x"}, {"config/a/x?raw", "-config/a/x"}, {"config/a/new?", "config/a/new"},
		{"config/a/?recurse", "-config/a/x"}, {"config/a/?recurse", "-config/a/y"}, {"config/a/?keys", "config/a/z"}, {"config/c/?recurse", "config/c/x"},
	} {
		s := newKVStore("config/a/x", "config/a/y", "config/b")
		n := serveKeys(t, s, nil)
		do := func(change string) func() { return func() { s.change(change); n.renew(t) } }
		first, _, _ := n.follow(t, row.path, 0, do("config/b"))
		second, wait, woke := n.follow(t, row.path, first, do("config/b"))
		if wait < time.Minute || woke || second != first && row.path != "config/a/new?" {
			t.Errorf("%v: another key: index %d after %d, wait %s, woke %v", row, second, first, wait, woke)
		}
		if _, wait, _ := serveKeys(t, s, nil).follow(t, row.path, second, func() {}); wait < time.Minute {
			t.Errorf("%v: another node waits for %s", row, wait)
		}
		third, _, woke := n.follow(t, row.path, second, do(row.change))
		if !woke || third <= second {
			t.Errorf("%v: the change: index %d after %d, woke %v", row, third, second, woke)
		}
		if late, wait, _ := n.follow(t, row.path, second, func() {}); wait > 0 || late != third {
			t.Errorf("%v: a client that missed the change: index %d, want %d, wait %s", row, late, third, wait)
		}
	}
}

func TestOnlyRulesForKeysAllowKeys(t *testing.T) {
	n := serveKeys(t, newKVStore("config/a/x", "config/b/x"), func(o *httpd.Options) {
		for _, rule := range []string{"all", "*", "consul", "consul*/config/*", "consul.kv", "consul.kv/config/a/*"} {
			sum := sha256.Sum256([]byte(rule))
			token := httpd.Token{Name: "t" + strconv.Itoa(len(o.Tokens)), SHA256: hex.EncodeToString(sum[:]), Scopes: []string{"read"}}
			if rule != "all" {
				token.Read = []string{rule}
			}
			o.Tokens = append(o.Tokens, token)
		}
	})
	for token, want := range map[string]string{
		"none": "401 401 401 401 401", "*": "403 403 403 403 403", "consul": "403 403 403 403 403", "consul*/config/*": "403 403 403 403 403",
		"all": "200a 200b 404 200ab 200ab", "consul.kv": "200a 200b 404 200ab 200ab", "consul.kv/config/a/*": "200a 403 403 200a 200a",
	} {
		var got []string
		for _, path := range []string{"a/x", "b/x", "b/missing", "?recurse", "?keys&separator=/"} {
			r := n.Get(t, "/v1/kv/config/"+path, "X-Consul-Token: "+token)
			seen := strconv.Itoa(r.Status)
			for _, folder := range []string{"a", "b"} {
				if strings.Contains(r.Body, "config/"+folder) {
					seen += folder
				}
			}
			got = append(got, seen)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("token %s: got %s, want %s", token, got, want)
		}
	}
}

func TestNoOtherRouteServesKeys(t *testing.T) {
	s := newKVStore("config/a")
	n := serveKeys(t, s, nil)
	n.renew(t)
	for _, path := range []string{
		"/v1/services/config/...", "/v1/values/config/...", "/v1/health/service/config/...", "/v1/services", "/v1/catalog/services",
		"/v1/registries/consul.kv/services", "/v1/registries/consul.kv/services/config/...?view=document",
		"/v1/registries/consul.kv/services/config/...?view=document&kind=keys", "/v1/registries/consul.kv/services/config/...?explain",
	} {
		if r := n.Get(t, path); strings.Contains(r.Body, "c2VjcmV0") || r.Status == 200 && strings.Contains(r.Body, "config/") {
			t.Errorf("%s: %d %s", path, r.Status, r.Body)
		}
	}
	for kind, want := range map[registry.Kind]int{"": 0, registry.KindKeys: 1} {
		sub := n.Cache.Subscribe(registry.Subscribe{Registry: "consul.kv", Names: []string{"config/..."}, Kind: kind})
		s.change("config/a")
		n.renew(t)
		if names, _, _ := sub.Take(nil); len(names) != want {
			t.Errorf("a subscription of kind %q hears of %q", kind, names)
		}
		sub.Close()
	}
}

func TestKeysThatTheNodeCannotKnowAreNeverMissing(t *testing.T) {
	dead := newKVStore()
	dead.down = true
	n := serveKeys(t, dead, nil)
	for path, want := range map[string]string{
		"config/a": "424 Consul is dead", "other": "403 to kv", "far": "403 to kv", "Config/a": "403 to kv",
		"config?recurse": "424 Consul is dead", "conf?recurse": `403 "conf"`, "config": "403 to kv", "?keys": "403 to kv", "config/a?ns=team": "403 to kv", "config/a?dc=dc3": "403 to kv",
		"config/%ff": "403 to kv", "far?dc=dc2&raw": "200 secret",
	} {
		r := n.Get(t, "/v1/kv/"+path)
		if status, said, _ := strings.Cut(want, " "); strconv.Itoa(r.Status) != status || !strings.Contains(r.Body, said) {
			t.Errorf("%s: got %d %s, want %s", path, r.Status, r.Body, want)
		}
	}
}

// holding returns a node that caches the prefix config/. Its proxy leads to the address,
// unless that is empty.
func holding(t *testing.T, src registry.Source, address string, o consul.Options) *facetest.Node {
	o.KeyStores = func() []consul.KeyStore {
		return []consul.KeyStore{{Registry: "consul.kv", Consul: "consul", Home: true, Prefixes: []string{"config/"}}}
	}
	if address != "" {
		u := &consul.Upstream{Registry: "service", Address: []string{address}, KeyStores: o.KeyStores()}
		if err := u.Open(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(u.Close)
		o.Upstream = func() *consul.Upstream { return u }
	}
	return facetest.Serve(t, []face.Face{consul.New(o)}, func(co *cache.Options, ho *httpd.Options, _ *registry.Answerer) {
		ho.Timeout = testkit.Patience
		co.Registries = append(co.Registries, cache.Registry{Name: "consul.kv", Kind: registry.KindKeys, Source: src, Timeout: testkit.Patience})
	})
}

// expect compares answers with a status and a part of the body.
func expect(t *testing.T, n *facetest.Node, answers map[string]string) {
	t.Helper()
	for path, want := range answers {
		r := n.Get(t, path)
		if status, said, _ := strings.Cut(want, " "); strconv.Itoa(r.Status) != status || !strings.Contains(r.Body, said) {
			t.Errorf("%s: got %d %s, want %s", path, r.Status, r.Body, want)
		}
	}
}

func TestAFolderIsListedWithoutItsSlashToo(t *testing.T) {
	const list = "/v1/kv/config?recurse"
	alone := holding(t, newKVStore("config/a"), "", consul.Options{})
	expect(t, alone, map[string]string{list: "200 config/a", "/v1/kv/config?keys&separator=/": `200 ["config/"]`})
	if r := alone.Get(t, list); r.Header.Get("X-Consul-Results-Filtered-By-Acls") != "true" {
		t.Errorf("the list does not say that it may lack keys: %v", r.Header)
	}
	agent := httptest.NewServer(http.HandlerFunc(repeat))
	n := holding(t, newKVStore("config/a"), agent.URL, consul.Options{})
	expect(t, n, map[string]string{list: "200 GET " + list})
	agent.Close()
	expect(t, n, map[string]string{list: "200 config/a", list + "&index=7": "424 Consul does not answer"})
}

// A mortalStore fails once it is dead.
type mortalStore struct {
	registry.Source
	dead atomic.Bool
}

func (s *mortalStore) Can() registry.Capabilities { return registry.Capabilities{} }

func (s *mortalStore) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	if s.dead.Load() {
		return nil, &registry.UpstreamError{Registry: "consul.kv", Err: errors.New("refused")}
	}
	return s.Source.Lookup(ctx, name, have)
}

func TestAKeyThatWasDeletedThroughTheNodeStaysAwayInAnOutage(t *testing.T) {
	for status, want := range map[int]string{http.StatusOK: "424 ", http.StatusInternalServerError: "200 config/a", http.StatusForbidden: "200 config/a"} {
		store := &mortalStore{Source: newKVStore("config/a")}
		agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			store.dead.Store(true)
			w.WriteHeader(status)
		}))
		n := holding(t, store, agent.URL, consul.Options{})
		expect(t, n, map[string]string{"/v1/kv/config/a": "200 config/a"})
		if got, _ := send(t, n, "DELETE /v1/kv/config/a", ""); got != status {
			t.Errorf("the deletion got %d, want %d", got, status)
		}
		agent.Close()
		expect(t, n, map[string]string{"/v1/kv/config/a": want})
	}
}

func TestTheProxyDoesNotLetSpringTakeAnOutageForAnEmptyStore(t *testing.T) {
	expect(t, holding(t, newKVStore(), "http://"+testkit.Address(t), consul.Options{}), map[string]string{
		"/v1/kv/other/?recurse": "424 Consul does not answer", "/v1/kv/lock?consistent": "500 Consul does not answer", "/v1/session/list": "500 Consul does not answer",
	})
}
