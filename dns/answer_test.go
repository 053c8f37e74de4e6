package dns_test

import (
	"context"
	"testing"

	miekg "github.com/miekg/dns"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/dns"
	"github.com/edgecache/edgecache/registry"
)

func query(t testing.TB, name string, kind uint16) []byte {
	t.Helper()
	m := new(miekg.Msg)
	m.SetQuestion(miekg.Fqdn(name), kind)
	m.SetEdns0(1232, false)
	raw, err := m.Pack()
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

func TestAHitAllocatesNothing(t *testing.T) {
	n := start(t, nil)
	fill(n)
	w := dns.NewWorker(n.server)
	buffer := make([]byte, 0, 4096)
	for _, kind := range []uint16{miekg.TypeA, miekg.TypeSRV} {
		n.ask(t, "udp", "web.service.consul", kind, nil)
		raw := query(t, "web.service.consul", kind)
		if len(w.Answer(buffer, raw)) == 0 {
			t.Fatal("no answer from memory")
		}
		if allocs := testing.AllocsPerRun(1000, func() { w.Answer(buffer, raw) }); allocs != 0 {
			t.Errorf("%s: %v allocations, want 0", miekg.TypeToString[kind], allocs)
		}
	}
}

// FuzzAnswer checks that a query of any bytes gets a reply that can be read, or
// none.
func FuzzAnswer(f *testing.F) {
	n := start(f, nil)
	fill(n)
	for _, name := range []string{"web.service.consul", "_web._v1.service.dc1.consul", "host-a.node.consul", "0a000001.addr.consul", "consul", "example.com",
		"shop.cart.service.dc1.dc.consul", "web.service.east.peer.consul", "_web._tcp.dc1.consul"} {
		f.Add(query(f, name, miekg.TypeSRV))
	}
	w := dns.NewWorker(n.server)
	f.Fuzz(func(t *testing.T, raw []byte) {
		reply := w.Answer(nil, raw)
		if len(reply) == 0 {
			return
		}
		var m miekg.Msg
		if err := m.Unpack(reply); err != nil {
			t.Errorf("%x: the reply %x cannot be read: %v", raw, reply, err)
		}
		if len(raw) >= 2 && (reply[0] != raw[0] || reply[1] != raw[1]) {
			t.Errorf("%x: the reply has another id", raw)
		}
	})
}

func BenchmarkAnswer(b *testing.B) {
	n := start(b, nil)
	fill(n)
	n.ask(b, "udp", "web.service.consul", miekg.TypeSRV, nil)
	w, buffer := dns.NewWorker(n.server), make([]byte, 0, 4096)
	for _, kind := range []uint16{miekg.TypeA, miekg.TypeSRV} {
		raw := query(b, "web.service.consul", kind)
		b.Run(miekg.TypeToString[kind], func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				w.Answer(buffer, raw)
			}
		})
	}
}

// A brokenEngine panics in each lookup of the name "bad".
type brokenEngine struct{ registry.Engine }

func (e brokenEngine) Lookup(ctx context.Context, q *registry.Query) (registry.Answer, error) {
	if q.Name == "bad" {
		panic("broken")
	}
	return e.Engine.Lookup(ctx, q)
}

func TestAPanicCostsOneQuery(t *testing.T) {
	var answerer *registry.Answerer
	n := start(t, func(o *dns.Options, _ *cache.Options) { answerer = o.Answerer })
	fill(n)
	answerer.Engine = brokenEngine{answerer.Engine}
	w := dns.NewWorker(n.server)
	var m miekg.Msg
	if err := m.Unpack(w.Answer(nil, query(t, "bad.service.consul", miekg.TypeA))); err != nil || m.Rcode != miekg.RcodeServerFailure {
		t.Errorf("%s, %v; want SERVFAIL", describe(&m), err)
	}
}
