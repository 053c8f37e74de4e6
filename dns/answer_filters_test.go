package dns_test

import (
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
