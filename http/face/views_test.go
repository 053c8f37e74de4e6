package face_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/cache"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/face/facetest"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// An addressList builds a body with the address of each service, after some padding.
type addressList struct{ body []byte }

func (b *addressList) Add(out *registry.Result) error {
	b.body = fmt.Appendf(b.body, "%s=%s ", out.Record.Key.Name, out.Record.Instances[0].Main().Address)
	return nil
}

func (b *addressList) Finish(*face.Gaps) (face.Body, uint64, error) {
	body := face.NewBody(b.body)
	return body, body.Hash, nil
}

// withView starts a node with the services db and web, which serves a view at /view.
func withView(t *testing.T, change func(*cache.Options, *httpd.Options, *registry.Answerer)) (n *facetest.Node, builds *atomic.Int64) {
	return withViewFor(t, func(c face.Call) face.Call { return c }, change)
}

// withViewFor is withView for a face that wraps its calls.
func withViewFor(t *testing.T, wrap func(face.Call) face.Call, change func(*cache.Options, *httpd.Options, *registry.Answerer)) (n *facetest.Node, builds *atomic.Int64) {
	builds = new(atomic.Int64)
	serve := func(c face.Call) error {
		padding, _ := c.Query("padding")
		v, err := face.ViewOf(wrap(c), &face.ViewQuery{Key: padding, From: []string{""}, New: func() face.Builder {
			builds.Add(1)
			return &addressList{[]byte(strings.Repeat(padding, 10_000))}
		}})
		if err != nil {
			return face.Fail(503, "%v", err)
		}
		return c.WriteBody(&v.From, "text/plain", v.Body)
	}
	n = facetest.Serve(t, []face.Face{{Name: "consul", Routes: []face.Route{{Method: "GET", Pattern: "/view", Serve: serve}}}}, change)
	place(n, "db", "10.0.0.1")
	place(n, "web", "10.0.0.2")
	return n, builds
}

const both = "db=10.0.0.1 web=10.0.0.2 "

func place(n *facetest.Node, name, address string) {
	n.Set(registry.KindService, name, func() *registry.Record {
		return &registry.Record{Wishes: registry.NoWishes, Instances: []registry.Instance{{ID: "a", Endpoints: []registry.Endpoint{{Address: address, Port: 80}}}}}
	})
}

func invalidate(n *facetest.Node, mode registry.Mode, s registry.Selector) {
	n.Cache.Apply(&registry.Invalidation{Mode: mode, Selectors: []registry.Selector{s}})
}

func TestAViewIsBuiltOnceForEachChange(t *testing.T) {
	n, builds := withView(t, nil)
	ask := func(want string, wantBuilds int64) {
		t.Helper()
		var clients sync.WaitGroup
		for range 8 {
			clients.Go(func() {
				if r := n.Get(t, "/view"); r.Body != want {
					t.Errorf("got %d %q, want %q", r.Status, r.Body, want)
				}
			})
		}
		if clients.Wait(); builds.Load() != wantBuilds {
			t.Errorf("%d builds, want %d", builds.Load(), wantBuilds)
		}
	}
	ask(both, 1)
	web := registry.Selector{Key: registry.Key{Name: "web"}}
	invalidate(n, registry.ModeVerify, web)
	ask(both, 1)
	for i, s := range []registry.Selector{web, {Prefix: "w"}, {All: true}} {
		address := fmt.Sprintf("10.0.1.%d", i)
		place(n, "web", address)
		invalidate(n, registry.ModeHard, s)
		ask("db=10.0.0.1 web="+address+" ", int64(2+i))
	}
}

// A countingEngine counts lookups, and its version changes only when the test says so.
type countingEngine struct {
	*cache.Cache
	lookups, version atomic.Uint64
}

func (e *countingEngine) Version() uint64 { return e.version.Load() }

func (e *countingEngine) Lookup(ctx context.Context, q *registry.Query) (registry.Answer, error) {
	e.lookups.Add(1)
	return e.Cache.Lookup(ctx, q)
}

// A viewingCall gets its views from those of the test.
type viewingCall struct {
	face.Call
	views *face.Views
}

func (c viewingCall) Audience() face.Audience {
	a := c.Call.Audience()
	a.Views = c.views
	return a
}

func TestOnlyAFreshViewOfTheSameVersionNeedsNoLookups(t *testing.T) {
	var answerer *registry.Answerer
	engine := new(countingEngine)
	views := face.NewViews(engine)
	n, _ := withViewFor(t, func(c face.Call) face.Call { return viewingCall{c, views} }, func(o *cache.Options, _ *httpd.Options, a *registry.Answerer) {
		answerer, o.Policy.TTL = a, 2*testkit.Patience
	})
	engine.Cache, answerer.Engine = n.Cache, engine
	askTwice := func(wantStale bool, wantLookups uint64) {
		t.Helper()
		for range 2 {
			if r := n.Get(t, "/view"); r.Body != both || strings.Contains(r.Header.Get("Cache-Status"), "ttl=-") != wantStale {
				t.Errorf("%q with %v, want stale %t", r.Body, r.Header, wantStale)
			}
		}
		if got := engine.lookups.Swap(0); got != wantLookups {
			t.Errorf("%d lookups, want %d", got, wantLookups)
		}
	}
	askTwice(false, 2)
	n.Break(registry.KindService, errors.New("down"))
	invalidate(n, registry.ModeVerify, registry.Selector{All: true})
	engine.version.Add(1)
	askTwice(true, 4)
}

func TestTokensWithOtherRulesShareNoView(t *testing.T) {
	n, _ := withView(t, func(_ *cache.Options, o *httpd.Options, _ *registry.Answerer) {
		for name, rules := range map[string][]string{"all": nil, "web": {"service/web"}} {
			o.Tokens = append(o.Tokens, httpd.Token{Name: name, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(name))), Scopes: []string{"read"}, Read: rules})
		}
	})
	for _, ask := range [][2]string{{"all", both}, {"all", both}, {"web", "web=10.0.0.2 "}, {"all", both}} {
		if r := n.Get(t, "/view", "Authorization: Bearer "+ask[0]); r.Body != ask[1] {
			t.Errorf("token %s: %q, want %q", ask[0], r.Body, ask[1])
		}
	}
}

func TestFiltersJudgeEachRequestForAView(t *testing.T) {
	hide := registry.FilterFunc(func(attrs registry.Attrs, rec *registry.Record, _ *registry.Selection) error {
		if name, _ := attrs.Header("hide"); name == rec.Key.Name {
			return &registry.Deny{Filter: "hide"}
		}
		return nil
	})
	n, builds := withView(t, func(_ *cache.Options, _ *httpd.Options, a *registry.Answerer) {
		a.Filters = func() []registry.NamedFilter { return []registry.NamedFilter{{Name: "hide", Filter: hide}} }
	})
	for _, ask := range [][2]string{{"none", both}, {"other", both}, {"db", "web=10.0.0.2 "}, {"web", "db=10.0.0.1 "}} {
		if r := n.Get(t, "/view", "Hide: "+ask[0]); r.Body != ask[1] {
			t.Errorf("hiding %s: %q, want %q", ask[0], r.Body, ask[1])
		}
	}
	if builds.Load() != 3 {
		t.Errorf("%d builds for 3 sets of verdicts", builds.Load())
	}
}

func TestViewsAreChargedAndKeepAQuarterOfTheMemory(t *testing.T) {
	const memory = 1 << 20
	n, _ := withView(t, func(o *cache.Options, _ *httpd.Options, _ *registry.Answerer) { o.Memory = memory })
	for i := range 30 {
		n.Get(t, fmt.Sprintf("/view?padding=%03d", i))
	}
	n.Get(t, "/view?padding="+strings.Repeat("x", 50))
	if got := n.Cache.Memory().Bytes; got < memory/8 || got > memory/3 {
		t.Errorf("%d bytes of %d are in use", got, memory)
	}
}

func TestAViewThatCannotBeLoadedNamesAFullMemory(t *testing.T) {
	for _, full := range []bool{false, true} {
		n, _ := withView(t, func(o *cache.Options, _ *httpd.Options, _ *registry.Answerer) { o.Memory = 1 << 20 })
		for i := 0; full && !n.Cache.Full(); i++ {
			name := fmt.Sprint("other-", i)
			place(n, name, "10.0.0.3")
			if _, err := n.Cache.Lookup(t.Context(), &registry.Query{Name: name, Kind: registry.KindService, MaxAge: -1}); err != nil {
				t.Fatal(err)
			}
		}
		n.Get(t, "/v1/services")
		n.Break(registry.KindService, &registry.UpstreamError{Err: registry.ErrRateLimited, Harmless: true})
		if r := n.Get(t, "/view"); r.Status != 503 || strings.Contains(r.Body, "cache.memory") != full {
			t.Errorf("full %t: %d %.300s", full, r.Status, r.Body)
		}
	}
}

func TestDifferentTextsGiveDifferentKeys(t *testing.T) {
	seen := map[string][]string{}
	for _, parts := range [][]string{{}, {""}, {"", ""}, {"ab"}, {"a", "b"}, {"ab", ""}, {"\x01a\x01b"}, {face.KeyOf("a"), "b"}} {
		key := face.KeyOf(parts...)
		if other, ok := seen[key]; ok {
			t.Errorf("%q and %q have the same key", other, parts)
		}
		seen[key] = parts
	}
}

func TestARegistryThatCannotListCostsAViewOnlyItsOwnServices(t *testing.T) {
	n, _ := withView(t, func(o *cache.Options, _ *httpd.Options, _ *registry.Answerer) {
		silent := registry.SourceFunc(func(context.Context, string, *registry.Record) (*registry.Record, error) {
			return nil, registry.ErrNotFound
		})
		o.Registries = append(o.Registries, cache.Registry{Name: "dns", Kind: registry.KindService, Source: silent})
	})
	if r := n.Get(t, "/view"); r.Body != both {
		t.Errorf("got %d %s", r.Status, r.Body)
	}
}
