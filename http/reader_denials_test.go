package http_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/face/facetest"
	"github.com/edgecache/edgecache/http/prometheus"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// denyingFilter refuses callers without a key, and hides names by their beginning or their zone.
func denyingFilter(attrs registry.Attrs, rec *registry.Record, _ *registry.Selection) error {
	_, hasKey := attrs.Header("X-Key")
	_, narrowed := attrs.Query("v")
	switch {
	case !hasKey:
		return &registry.Deny{Status: 401, Reason: "a key expected"}
	case strings.HasPrefix(rec.Key.Name, "secret"), len(rec.Instances) > 0 && rec.Instances[0].Zone == "vault":
		return &registry.Deny{Status: 404, Reason: "not for you"}
	case narrowed:
		return &registry.Deny{Status: 404, Reason: "no such version"}
	}
	return nil
}

const withKey = "X-Key: 1"

// A denyingNode has a real cache, and denyingFilter.
type denyingNode struct {
	*facetest.Node
	addr    string
	fetches atomic.Int32
	values  *registrytest.FakeWriter
}

func openDenying(t *testing.T, names ...string) *denyingNode {
	n := &denyingNode{values: registrytest.NewFakeWriter("values")}
	n.Node = facetest.Serve(t, []face.Face{consul.New(consul.Defaults()), prometheus.Face()}, func(c *cache.Options, o *http.Options, a *registry.Answerer) {
		c.Registries = append(c.Registries[:1], cache.Registry{Name: "values", Type: "fake", Kind: registry.KindValue, Source: n.values, Services: []string{"*:*"}})
		a.Filters = func() []registry.NamedFilter {
			return []registry.NamedFilter{{Name: "f", Filter: registry.FilterFunc(denyingFilter), Varies: "x-key", Parameters: []string{"v"}}}
		}
	})
	n.addr = strings.TrimPrefix(n.URL, "http://")
	for _, name := range names {
		n.put(name, "a")
	}
	return n
}

func (n *denyingNode) put(name, zone string) {
	n.Set(registry.KindService, name, func() *registry.Record {
		n.fetches.Add(1)
		return &registry.Record{Wishes: registry.NoWishes, Instances: []registry.Instance{{ID: "i", Zone: zone, Endpoints: []registry.Endpoint{{Address: "10.0.0.1", Port: 80}}}}}
	})
}

func (n *denyingNode) change(t *testing.T, name, zone string) {
	t.Helper()
	n.put(name, zone)
	inv := &registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{{Key: registry.Key{Registry: "service", Name: name}}}}
	if err := n.Cache.Invalidate(context.Background(), inv); err != nil {
		t.Fatal(err)
	}
}

// listed returns the names on all pages of the list.
func (n *denyingNode) listed(t *testing.T, limit int) string {
	t.Helper()
	var names []string
	for cursor := ""; ; {
		page := get(t, n.addr, fmt.Sprint("/v1/services?kind=service&limit=", limit, cursor), withKey).json(t)
		for _, row := range page["services"].([]any) {
			names = append(names, row.(map[string]any)["name"].(string))
		}
		if page["cursor"] == nil {
			return strings.Join(names, " ")
		}
		cursor = fmt.Sprint("&cursor=", page["cursor"])
		names = append(names, "|")
	}
}

func TestAListLoadsOnlyTheRecordsThatMayShowANameToBeDenied(t *testing.T) {
	n := openDenying(t, "api", "db", "web")
	for i := range 2500 {
		n.put(fmt.Sprint("secret", i), "a")
	}
	n.put("zz", "vault")
	if got, want := n.listed(t, 1)+", "+n.listed(t, 3), "api | db | web, api db web"; got != want || n.fetches.Load() != 4 {
		t.Errorf("%q after %d fetches, want %q after 4", got, n.fetches.Load(), want)
	}
	n.change(t, "db", "vault")
	if got := n.listed(t, 3); got != "api web" {
		t.Errorf("%q after db has moved into the vault", got)
	}
}

func TestAListLacksANameWhoseRecordCannotBeJudged(t *testing.T) {
	n := openDenying(t, "web")
	n.Set(registry.KindService, "unread", func() *registry.Record {
		return &registry.Record{Wishes: registry.NoWishes, DataErrors: []registry.DataError{{Err: errors.New("unreadable")}}}
	})
	page := get(t, n.addr, "/v1/services?kind=service", withKey).json(t)
	if got := fmt.Sprint(page["services"]); strings.Contains(got, "unread") || !strings.Contains(got, "web") || page["complete"] != false {
		t.Errorf("the page is %v", page)
	}
}

func TestAPageEndsBeforeANameThatIsStillToBeLoaded(t *testing.T) {
	testkit.Costly(t)
	slow := registrytest.NewFake("slow")
	slow.Caps = registry.Capabilities{List: true}
	for i := range 50 {
		slow.Put(fmt.Sprint("web", i), registry.Instance{ID: "i", Endpoints: []registry.Endpoint{{Address: "10.0.0.1", Port: 80}}})
	}
	n := facetest.Serve(t, nil, func(c *cache.Options, _ *http.Options, a *registry.Answerer) {
		c.Registries = []cache.Registry{{Name: "slow", Type: "fake", Kind: registry.KindService, Source: slow, Rate: 5}}
		a.Filters = func() []registry.NamedFilter {
			return []registry.NamedFilter{{Name: "f", Filter: registry.FilterFunc(denyingFilter)}}
		}
	})
	page := get(t, strings.TrimPrefix(n.URL, "http://"), "/v1/services?kind=service", withKey).json(t)
	if page["complete"] == false || page["services"] == nil && page["type"] != "urn:edgecache:not-ready" {
		t.Errorf("the page is %v; want one without a gap, or a request to retry", page)
	}
}

func TestAHiddenNameIsAnsweredAsOneThatDoesNotExist(t *testing.T) {
	n := openDenying(t, "secret", "web")
	n.listed(t, 10)
	numbers := regexp.MustCompile(`\d{4,}|ttl=\d+|"age_ms": ?\d+|secret|nosuch`)
	for _, path := range []string{"/v1/services/%s", "/v1/services/%s?v=1", "/v1/health/service/%s", "/v1/explanations/%s"} {
		var said [2]string
		for i, name := range []string{"secret", "nosuch"} {
			get(t, n.addr, fmt.Sprintf(path, name), withKey) // the first one may be a miss
			r := get(t, n.addr, fmt.Sprintf(path, name), withKey)
			said[i] = fmt.Sprint(r.status, r.header["edgecache-filter"], r.header["edgecache-registry"], numbers.ReplaceAllString(r.header["cache-status"]+r.body, ""))
		}
		if said[0] != said[1] {
			t.Errorf("%s: what is hidden gets\n%s\nand what does not exist\n%s", path, said[0], said[1])
		}
	}
	if r := get(t, n.addr, "/v1/services/web?v=1", withKey); r.status != 404 || !strings.Contains(r.body, "no such version") {
		t.Errorf("a name that the caller may know: %d %s", r.status, r.body)
	}
}

func TestACallerWhomAFilterRefusesGetsNoEmptyList(t *testing.T) {
	n := openDenying(t, "web")
	for path, want := range map[string]int{"/v1/services": 401, "/v1/watch?prefix=": 401, "/sd/prometheus": 401, "/v1/catalog/services": 403} {
		if r, err := begin(t, n.addr, path).head(); err != nil || r.status != want {
			t.Errorf("%s: %d %v, want %d", path, r.status, err, want)
		}
	}
}

func TestWatchesOfAPrefixNameNothingThatIsHidden(t *testing.T) {
	n := openDenying(t, "secret", "web")
	records := follow(t, n.addr, "/v1/watch?prefix=&kind=service", withKey)
	records.expect("reset", "upsert web", "synced")
	names := follow(t, n.addr, "/v1/watch?prefix=&view=names", withKey)
	names.expect("reset", "synced")
	n.change(t, "secret", "b")
	n.change(t, "web", "b")
	records.expect("upsert web")
	for e := names.next(); !strings.Contains(e.data, "web"); e = names.next() {
		if strings.Contains(e.data, "secret") {
			t.Errorf("a watch of names hears %s", e.data)
		}
	}
	n.change(t, "web", "vault")
	records.expect("delete web")
}

func TestAFilterJudgesAWriteOfAValue(t *testing.T) {
	n := openDenying(t)
	for _, c := range []struct {
		method, name, header string
		want                 int
	}{{"PUT", "a:1", withKey, 200}, {"PUT", "a:1", "X-Other: 1", 401}, {"PUT", "secret:1", withKey, 404}, {"DELETE", "secret:1", withKey, 404}} {
		if r := ask(t, n.addr, c.method, "/v1/values/"+c.name, "", c.header); r.status != c.want {
			t.Errorf("%+v: %d %s", c, r.status, r.body)
		}
	}
}
