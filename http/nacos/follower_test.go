package nacos_test

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/internal/netio/stall/stalltest"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// following returns a client that has subscribed to web, and has heard its first push.
func (n *node) following(token string) *client {
	n.t.Helper()
	n.fakes["r"].Put("web", at(1))
	c := n.dial(token)
	c.subscribes("web", "web 1")
	c.hears("web 1")
	return c
}

func TestASubscriberHearsOfEachChangeUntilItLeaves(t *testing.T) {
	t.Parallel()
	n := start(t, setup{})
	c, r := n.following(""), n.fakes["r"]
	r.Put("web", at(1), at(2))
	c.hears("web 1 2")
	c.subscribes("new", "new")
	c.hears("new")
	r.Remove("web")
	c.hears("web")
	c.gets("SubscribeServiceRequest", object{"serviceName": "web", "subscribe": false}, "")
	r.Put("web", at(3))
	r.Put("new", at(4))
	c.hears("new 4")
	if s := n.Stats(); s.Connections != 1 || s.Subscriptions != 1 || s.Pushes != 5 || s.Requests != 3 {
		t.Errorf("%+v", s)
	}
}

func TestAnOutageIsNotPushed(t *testing.T) {
	t.Parallel()
	n := start(t, setup{})
	c, r := n.following(""), n.fakes["r"]
	r.SetError(errors.New("dead"))
	r.DropWatches(errors.New("dead"))
	c.queries("web", "web 1")
	c.subscribes("unknown", "SubscribeServiceResponse 502")
	must(t, n.cache.Invalidate(t.Context(), &registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{{Key: registry.Key{Name: "web"}}}}))
	c.queries("web", "QueryServiceResponse 502")
	n.Move(&nacos.Places{Registries: n.places}) // which makes it look at all subscriptions
	testkit.Until(t, "the node looks again", func() bool { return n.cache.Lookups().Errors >= 3 })
	c.gets("SubscribeServiceRequest", object{"serviceName": "unknown", "subscribe": false}, "")
	r.Put("web", at(2))
	r.SetError(nil)
	c.hears("web 2")
}

func TestASubscriptionThatFailedInAnOutageIsPushedAfterIt(t *testing.T) {
	t.Parallel()
	n := start(t, setup{})
	c, r := n.dial(""), n.fakes["r"]
	r.SetError(errors.New("dead"))
	r.DropWatches(errors.New("dead"))
	c.subscribes("web", "SubscribeServiceResponse 502")
	r.Put("web", at(1))
	r.SetError(nil)
	c.hears("web 1")
}

type filterFunc func(registry.Attrs, *registry.Record, *registry.Selection) error

func (f filterFunc) Filter(a registry.Attrs, rec *registry.Record, sel *registry.Selection) error {
	return f(a, rec, sel)
}

func (n *node) setFilter(name string, f filterFunc) {
	n.filters.Store(&[]registry.NamedFilter{{Name: name, Filter: f, FailClosed: true}})
	n.port.FiltersChanged()
}

func TestFiltersAreThoseOfNow(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	n := start(t, setup{tokens: []httpd.Token{token("app", "read")}})
	c := n.following("app-secret")
	n.setFilter("deny", func(a registry.Attrs, _ *registry.Record, _ *registry.Selection) error {
		if secret, has := a.Header("accessToken"); has || a.ClientToken() != "app" || !a.ClientIP().IsLoopback() {
			t.Errorf("a filter sees %q and %+v", secret, a)
		}
		return &registry.Deny{Reason: "no"}
	})
	c.hears("web")
	var calls atomic.Int32
	n.setFilter("mends", func(registry.Attrs, *registry.Record, *registry.Selection) error {
		if calls.Add(1) == 1 {
			return errors.New("broken")
		}
		return nil
	})
	c.hears("web 1")
}

func TestASubscriptionFollowsItsRegistryThroughAReload(t *testing.T) {
	t.Parallel()
	n := start(t, setup{places: []nacos.Place{place("r", "", "DEFAULT_GROUP"), place("next", "prod", "DEFAULT_GROUP")}})
	n.fakes["next"].Put("web", at(2))
	c := n.following("")
	n.Move(&nacos.Places{Registries: []nacos.Place{place("r", "old", "DEFAULT_GROUP"), place("next", "", "DEFAULT_GROUP")}})
	c.hears("web 2")
	n.fakes["next"].Put("web", at(3))
	c.hears("web 3")
}

func TestAClientThatReadsNothingHoldsUpNobodyAndGetsTheLastState(t *testing.T) {
	t.Parallel()
	n := start(t, setup{})
	slow, quick := n.following(""), n.following("")
	const changes = 20
	for i := 2; i <= changes; i++ {
		in := at(i)
		in.Metadata = registry.MetadataOf(map[string]string{"filling": strings.Repeat("x", 50_000)})
		n.fakes["r"].Put("web", in)
		quick.hears(fmt.Sprint("web ", i))
	}
	for last := ""; last != fmt.Sprint("web ", changes); {
		p, err := slow.Next()
		must(t, err)
		last = summary(p.Body, nil)
	}
}

func TestAClientThatReadsNothingSharesTheBudgetForStalls(t *testing.T) {
	t.Parallel()
	n := start(t, setup{})
	n.following("")
	budget := n.port.AccessControl("test", "", false).Limits().Stalls
	change := 1
	testkit.Until(t, "the client counts", func() bool {
		change++
		in := at(change%200 + 2)
		in.Metadata = registry.MetadataOf(map[string]string{"filling": strings.Repeat("x", 50_000)})
		n.fakes["r"].Put("web", in)
		held, _ := budget.Stats()
		return held > 0
	})
	stalltest.Overrun(t, budget, 50_000)
	testkit.Until(t, "its place is free", func() bool { return n.port.Stats().Waiters == 0 })
}

func TestSubscriptionsAreBounded(t *testing.T) {
	t.Parallel()
	n := start(t, setup{change: func(o *httpd.Options, _ *nacos.Options) { o.Limits.Waiters = 1 }})
	n.fakes["r"].Put("web", at(1))
	c := n.dial("")
	for i := range 1000 {
		c.gets("SubscribeServiceRequest", object{"serviceName": "web", "subscribe": true, "clusters": fmt.Sprint(i)}, "web")
	}
	c.subscribes("web", "SubscribeServiceResponse 429")
	second := n.dial("")
	second.subscribes("web", "SubscribeServiceResponse 429")
	c.Close()
	testkit.Until(t, "the place is free", func() bool { return n.port.Stats().Waiters == 0 })
	second.subscribes("web", "web 1")
}

func TestAVerdictThatChangesWithTimeIsPushed(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	n := start(t, setup{})
	var over atomic.Bool
	n.setFilter("clock", func(_ registry.Attrs, _ *registry.Record, sel *registry.Selection) error {
		*sel = registry.Selection{All: !over.Load(), Unsteady: true}
		return nil
	})
	c := n.following("")
	over.Store(true)
	c.hears("web")
}
