package dns_test

import (
	"testing"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/dns"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestANameMeansTheSameInAnOutage(t *testing.T) {
	n := start(t, staleAtOnce)
	n.from.Put("BILLING", instance("a", "10.0.0.1", 80, "Blue"))
	n.from.Put("shop/web", instance("a", "10.0.0.2", 80))
	n.from.Put("Shop/Cart", instance("a", "10.0.0.3", 80))
	n.from.Put("db", instance("a", "10.0.0.4", 80, "shop"))
	n.from.Put("shop/db", instance("a", "10.0.0.5", 80))
	names := map[string]string{
		"billing": "10.0.0.1", "blue.Billing": "10.0.0.1", "_billing._tcp": "10.0.0.1", "shop.web": "10.0.0.2", "shop.cart": "10.0.0.3", "shop.db": "10.0.0.4",
		"web": "NOERROR", "_tcp": "NOERROR", "_blue": "NOERROR", // resolvers ask for these on their way
	}
	for range 2 {
		for name, want := range names {
			dns.ExpireLists(n.server)
			n.expect(t, name+".service.consul", miekg.TypeA, want)
		}
		n.fail()
	}
	n.expect(t, "none.service.consul", miekg.TypeA, "SERVFAIL")
	n.expect(t, "other.web.service.consul", miekg.TypeA, "SERVFAIL")
}

// holding starts a node that holds some services for other clients than those of DNS,
// and whose registry is down.
func holding(t *testing.T, lists bool, names ...string) *node {
	t.Helper()
	var answerer *registry.Answerer
	n := start(t, func(o *dns.Options, c *cache.Options) {
		staleAtOnce(o, c)
		answerer, c.Registries[0].Source.(*registrytest.Fake).Caps.List = o.Answerer, lists
	})
	for _, name := range append(names, "db") {
		n.from.Put(name, instance("a", "10.0.0.1", 80))
	}
	for _, name := range names {
		if _, err := answerer.Engine.Lookup(t.Context(), &registry.Query{Name: name, MaxAge: -1}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := answerer.Engine.Names(t.Context(), &registry.NamesQuery{Limit: 1}); err != nil {
		t.Fatal(err)
	}
	n.fail()
	return n
}

func TestAHeldNameIsFoundIfTheFirstQueryComesInAnOutage(t *testing.T) {
	for _, lists := range []bool{true, false} {
		for _, name := range []string{"billing", "shop.web"} {
			holding(t, lists, "BILLING", "shop/web").expect(t, name+".service.consul", miekg.TypeA, "10.0.0.1")
		}
	}
}

func TestAFailureSelectsNoOtherService(t *testing.T) {
	holding(t, true, "shop/db").expect(t, "shop.db.service.consul", miekg.TypeA, "SERVFAIL") // that is db with a tag
}

func TestAnAnswerInDoubtHasAShortTTL(t *testing.T) {
	t.Parallel()
	for ttl, want := range map[time.Duration]uint32{0: 0, time.Minute: 1} {
		n := start(t, func(o *dns.Options, c *cache.Options) {
			staleAtOnce(o, c)
			o.TTL, c.Empty.Grace = ttl, time.Hour
		})
		n.from.Put("web", instance("a", "10.0.0.1", 80))
		n.expect(t, "web.service.consul", miekg.TypeA, "10.0.0.1")
		n.from.Vanish("web")
		testkit.Until(t, "the old answer has the short TTL", func() bool {
			m := n.ask(t, "udp", "web.service.consul", miekg.TypeA, withEDNS)
			return describe(m) == "10.0.0.1" && m.Answer[0].Header().Ttl == want && explains(m) == miekg.ExtendedErrorCodeStaleAnswer
		})
	}
}

func TestAStaleAnswerIsNotKeptBeyondTheBound(t *testing.T) {
	t.Parallel()
	const bound = 25
	n := start(t, func(o *dns.Options, c *cache.Options) {
		staleAtOnce(o, c)
		c.StaleIfError = bound * time.Second
	})
	n.from.Put("web", instance("a", "10.0.0.1", 80))
	n.expect(t, "web.service.consul", miekg.TypeA, "10.0.0.1")
	n.fail()
	var ttl uint32
	testkit.Until(t, "the answer has the long TTL of an outage", func() bool {
		if m := n.ask(t, "udp", "web.service.consul", miekg.TypeA, nil); len(m.Answer) > 0 {
			ttl = m.Answer[0].Header().Ttl
		}
		return ttl > 1
	})
	if ttl >= bound {
		t.Errorf("a TTL of %d s, although no answer may get older than %d s", ttl, bound)
	}
}

func TestOnlyAFailingRegistryLengthensATTL(t *testing.T) {
	for details, want := range map[registry.Details]bool{
		registry.DetailSWR: true, registry.DetailUnsynced: true, registry.DetailEmptyUnconfirmed | registry.DetailSIE: true,
		registry.DetailInvalidated | registry.DetailSWR | registry.DetailVerifyTimeout: true,
		registry.DetailSWR | registry.DetailVerifyTimeout:                              false, registry.DetailInvalidated | registry.DetailSIE: false,
		0: false, // a cache in between has called it stale
	} {
		if got := dns.InDoubt(details); got != want {
			t.Errorf("%b: in doubt %v, want %v", details, got, want)
		}
	}
}

func TestANameWithASlashIsAHitToo(t *testing.T) {
	n := start(t, nil)
	fill(n)
	n.expect(t, "shop.cart.service.consul", miekg.TypeA, "10.0.0.9")
	w, buffer, raw := dns.NewWorker(n.server), make([]byte, 0, 4096), query(t, "shop.cart.service.consul", miekg.TypeA)
	testkit.Until(t, "it is answered from memory without an allocation", func() bool {
		n.ask(t, "udp", "shop.cart.service.consul", miekg.TypeA, nil) // renews the list
		return len(w.Answer(buffer, raw)) > 0 && testing.AllocsPerRun(100, func() { w.Answer(buffer, raw) }) == 0
	})
}

func TestAFreezeDoesNotLengthenATTL(t *testing.T) {
	for setting, want := range map[time.Duration]uint32{0: 0, 2 * time.Second: 2, 5 * time.Second: 5, time.Hour: 5} {
		var answerer *registry.Answerer
		n := start(t, func(o *dns.Options, _ *cache.Options) { o.TTL, answerer = setting, o.Answerer })
		n.from.Put("web", instance("a", "10.0.0.1", 80))
		a, err := answerer.Engine.Lookup(t.Context(), &registry.Query{Name: "web", MaxAge: -1, Timeout: testkit.Patience})
		if err != nil {
			t.Fatal(err)
		}
		answerer.Engine.(*cache.Cache).FreezeOnly("r", []*registry.Entry{{Key: a.Record.Key, Record: a.Record, Verified: time.Now().UnixMilli()}})
		for _, name := range []string{"web.service.consul", "host-a.node.consul"} {
			m := n.ask(t, "udp", name, miekg.TypeA, withEDNS)
			if describe(m) != "10.0.0.1" || m.Answer[0].Header().Ttl != want || explains(m) != miekg.ExtendedErrorCodeStaleAnswer {
				t.Errorf("%s with dns.ttl %s: a stale answer with the TTL %d expected:\n%v", name, setting, want, m)
			}
		}
	}
}
