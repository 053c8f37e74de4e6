package server_test

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/consulkv"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/server"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// read returns the status and the value.
func (g guest) read(binding, key string) string {
	r := g.send(web.Request{URL: "/?" + url.PathEscape(key), Caching: &web.Caching{Binding: binding}})
	return fmt.Sprint(r.Status, " ", textOf(r))
}

// readsBinding answers with the key X-Key of the binding B.
func readsBinding(g guest) *web.Response { return text(g.read("B", g.header("X-Key"))) }

// bindsTo gives the node a registry, and its last handler the binding B.
func bindsTo(source *registrytest.Fake, kind registry.Kind, grant string) func(*config) {
	return func(c *config) {
		b := must(web.ParseBinding("B", grant))
		c.registries = append(c.registries, cache.Registry{Name: b.Registry, Type: "fake", Kind: kind, Source: source})
		c.handlers[len(c.handlers)-1].Bindings = map[string]web.Binding{"B": b}
	}
}

func putValue(source *registrytest.Fake, name, value string) {
	source.PutRecord(&registry.Record{Key: registry.Key{Name: name}, Document: []byte(value), Wishes: registry.NoWishes})
}

func (n *node) invalidateName(mode registry.Mode, in, name string) {
	if err := n.cache.Invalidate(n.t.Context(), &registry.Invalidation{Mode: mode, Selectors: []registry.Selector{{Key: registry.Key{Registry: in, Name: name}}}}); err != nil {
		n.t.Error(err)
	}
}

func TestAValueIsAnInputOfTheKeptResult(t *testing.T) {
	values, s := registrytest.NewFake("values"), cacheable(readsBinding)
	n := start(t, echoesPath, s.on("api"), bindsTo(values, registry.KindValue, "values/flags/*"))
	for _, want := range []string{"404 ", "200 on", "200 off"} {
		if value, exists := strings.CutPrefix(want, "200 "); exists {
			putValue(values, "flags/a", value)
			n.invalidateName(registry.ModeHard, "values", "flags/a")
			must(n.cache.Lookup(t.Context(), &registry.Query{Registry: "values", Name: "flags/a", MaxAge: -1})) // as a watch would
		}
		if first, second := n.expectText(want, "GET /", "X-Key: a"), n.expectText(want, "GET /", "X-Key: a"); first.kept() || !second.kept() {
			t.Errorf("%s\n%s", first, second)
		}
	}
	values.SetError(errors.New("a secret address"))
	n.invalidateName(registry.ModeVerify, "values", "flags/a")
	if r := n.expectText("200 off", "GET /", "X-Key: a"); !r.kept() || !strings.Contains(r.how(), "ttl=-") {
		t.Errorf("in an outage: %s", r)
	}
	for range 2 {
		if r := n.expect(200, "GET /", "X-Key: b"); !strings.HasPrefix(r.body, "502 ") || strings.Contains(r.body, "secret") || r.kept() {
			t.Errorf("without a copy: %s", r)
		}
	}
}

func TestABindingReachesOnlyWhatWasGranted(t *testing.T) {
	values := registrytest.NewFake("values")
	putValue(values, "secret", "1")
	putValue(values, "flag-of-admins", "1")
	for grant, r := range map[string]web.Request{
		"values/flags/*": {URL: "/?..%2Fsecret", Caching: &web.Caching{Binding: "B"}},
		"values/flag":    {URL: "/?-of-admins", Caching: &web.Caching{Binding: "B"}},
		"values/f*":      {URL: "/?secret", Caching: &web.Caching{Binding: "values"}},
		"values/g*":      {URL: "http://values/secret"},
		"values":         {Method: http.MethodPut, URL: "/?secret", Caching: &web.Caching{Binding: "B"}},
	} {
		n := start(t, echoesPath, cacheable(func(g guest) *web.Response { return g.send(r) }).on("api", "values"), bindsTo(values, registry.KindValue, grant))
		n.expect(502, "GET /")
	}
}

func TestABindingGetsAKeyOfConsul(t *testing.T) {
	keys := registrytest.NewFake("consul.kv")
	for _, prefix := range []string{"app/", "app/flags/"} {
		putValue(keys, consulkv.Name(prefix), fmt.Sprintf(`[{"Key": "app/flags/a", "ModifyIndex": 1, "Value": %q}]`, base64.StdEncoding.EncodeToString([]byte(prefix))))
	}
	n := start(t, echoesPath, cacheable(readsBinding).on("api"), bindsTo(keys, registry.KindKeys, "consul.kv"))
	n.setup.Prefixes = func(string) []string { return []string{"app/flags/", "app/"} }
	n.Server.Move(n.setup)
	n.expectText("200 app/flags/", "GET /", "X-Key: app/flags/a")
	n.expectText("404 ", "GET /", "X-Key: app/flags/b")
	n.expect(502, "GET /", "X-Key: other")
}

func TestABindingGetsTheHealthyInstancesOfAService(t *testing.T) {
	services := registrytest.NewFake("services")
	services.Put("web", registry.Instance{ID: "sick", Health: registry.HealthCritical, Endpoints: []registry.Endpoint{{Address: "10.0.0.1", Port: 80}}},
		registry.Instance{ID: "well", Health: registry.HealthPassing, Endpoints: []registry.Endpoint{{Address: "10.0.0.2", Port: 80}}})
	n := start(t, echoesPath, cacheable(readsBinding).on("api"), bindsTo(services, registry.KindService, "services/web"))
	if r := n.expect(200, "GET /"); !strings.HasPrefix(r.body, `200 [{"id":"well","address":"10.0.0.2","port":80`) || strings.Contains(r.body, "sick") {
		t.Error(r)
	}
}

func TestOnlyAMirrorWithoutAPortLendsTheNodesCredential(t *testing.T) {
	origin := func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "public, max-age=3600")
		w.Header().Set("Set-Cookie", "session=of-the-node")
		_, _ = io.WriteString(w, fmt.Sprint(r.Header.Get("Authorization") == "Bearer of-the-node"))
	}
	s := cacheable(func(g guest) *web.Response {
		if g.header("X-Bound") != "" {
			return g.send(web.Request{URL: "https://any.example/price", Inherits: true, Caching: &web.Caching{Binding: "B"}})
		}
		return g.send(web.Request{URL: "http://vendor/price", Inherits: true})
	})
	for backend, status := range map[bool]int{true: 200, false: 401} {
		n := start(t, origin, s.on("api", "vendor"), withMirror("vendor", func(o *mirror.Options) { o.Token = "of-the-node" }), withPurger, func(c *config) {
			c.handlers[0].Bindings = map[string]web.Binding{"B": {Registry: "vendor"}}
			if backend {
				c.backends, c.handlers[0].Registries = []string{"vendor"}, []string{"*"}
			}
		})
		for _, headers := range [][]string{nil, {"Authorization: Bearer of-a-client"}, {"X-Bound: 1"}} {
			r := n.expect(status, "GET "+api+"/", headers...)
			if backend && (r.body != "true" || strings.Contains(r.String(), "of-the-node") || strings.Contains(r.Header.Get("Cache-Control"), "private")) {
				t.Error(r)
			}
		}
	}
}

func TestAKeyThatWasAbsentStaysSoInAnOutage(t *testing.T) {
	values := registrytest.NewFake("values")
	values.Caps.List = false
	n := start(t, echoesPath, cacheable(readsBinding).on("api"), bindsTo(values, registry.KindValue, "values"))
	n.expectText("404 ", "GET /", "X-Key: optional")
	values.SetError(errors.New("down"))
	n.invalidateName(registry.ModeVerify, "values", "optional")
	for range 3 {
		n.expectText("404 ", "GET /", "X-Key: optional")
	}
	n.invalidateName(registry.ModeHard, "values", "optional")
	if r := n.expect(200, "GET /", "X-Key: optional"); !strings.HasPrefix(r.body, "502 ") {
		t.Errorf("after a purge: %s", r)
	}
}

// A catchingUp is the cache of a member that gets a purge with its first sync.
type catchingUp struct {
	server.Cache
	sync   func()
	synced atomic.Bool
}

func (c *catchingUp) Lookup(ctx context.Context, q *registry.Query) (registry.Answer, error) {
	a, err := c.Cache.Lookup(ctx, q)
	if !c.synced.Load() {
		a.Stale, a.Details = true, a.Details|registry.DetailUnsynced
	}
	return a, err
}

func (c *catchingUp) MayLackInvalidations() bool { return !c.synced.Load() }

func (c *catchingUp) AwaitFirstSync(context.Context) bool {
	c.sync()
	c.synced.Store(true)
	return true
}

func TestABindingWaitsForThePurgesThatAMemberHasMissed(t *testing.T) {
	values := registrytest.NewFake("values")
	putValue(values, "token", "valid")
	n := start(t, echoesPath, cacheable(readsBinding).on("api"), bindsTo(values, registry.KindValue, "values"))
	n.expectText("200 valid", "GET /", "X-Key: token")
	values.SetError(errors.New("down"))
	n.setup.Cache = &catchingUp{Cache: n.cache, sync: func() { n.invalidateName(registry.ModeHard, "values", "token") }}
	n.Server.Move(n.setup)
	if r := n.expect(200, "GET /", "X-Key: token"); !strings.HasPrefix(r.body, "502 ") {
		t.Error(r)
	}
}
