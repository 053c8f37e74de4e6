package dns_test

import (
	"sync"
	"sync/atomic"
	"testing"

	miekg "github.com/miekg/dns"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/dns"
	"github.com/edgecache/edgecache/internal/model/datacenter"
	"github.com/edgecache/edgecache/registry"
)

func withFilter(o *dns.Options, f registry.FilterFunc) {
	o.Answerer.Filters = func() []registry.NamedFilter { return []registry.NamedFilter{{Name: "f", Filter: f}} }
}

func TestWhatAFilterHidesIsNeitherAnsweredNorLeftToConsul(t *testing.T) {
	n := start(t, func(o *dns.Options, _ *cache.Options) {
		known := datacenter.New("dc1", "r", datacenter.Registry{Name: "r", Datacenter: "dc1"})
		o.Consul, o.Datacenters = []string{serveDNS(t, answerWith("secret.connect.consul. 0 A 10.0.0.1"))}, func() *datacenter.Map { return known }
		withFilter(o, func(registry.Attrs, *registry.Record, *registry.Selection) error { return &registry.Deny{Status: 404} })
	})
	n.from.Put("secret", instance("a", "10.0.0.1", 80))
	for name, want := range map[string]int{"secret.service.consul": miekg.RcodeNameError, "secret.connect.consul": miekg.RcodeRefused} {
		if got := n.ask(t, "udp", name, miekg.TypeA, nil); got.Rcode != want {
			t.Errorf("%s: %s, want the code %d", name, describe(got), want)
		}
	}
}

func TestASlowFilterHoldsUpNoOtherQuery(t *testing.T) {
	const queries = 32 // more than there are sockets
	var holds atomic.Bool
	var held atomic.Int32
	all := make(chan struct{})
	n := start(t, func(o *dns.Options, _ *cache.Options) {
		withFilter(o, func(registry.Attrs, *registry.Record, *registry.Selection) error {
			if !holds.Load() {
				return nil
			}
			if held.Add(1) == queries {
				close(all)
			}
			select {
			case <-all:
			case <-t.Context().Done():
			}
			return nil
		})
	})
	n.from.Put("web", instance("a", "10.0.0.1", 80))
	n.expect(t, "web.service.consul", miekg.TypeA, "10.0.0.1")
	holds.Store(true)
	var clients sync.WaitGroup
	for range queries {
		clients.Go(func() { n.expect(t, "web.service.consul", miekg.TypeA, "10.0.0.1") })
	}
	clients.Wait()
}
