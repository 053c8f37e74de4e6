package adapter

import (
	"context"
	"net"
	"sync/atomic"
	"testing"

	"github.com/miekg/dns"

	"github.com/edgecache/edgecache/internal/testkit"
)

// The second server may be one that denies the names of the first.
func TestTheFirstResolverIsAskedAgainAfterItsSilence(t *testing.T) {
	t.Parallel()
	var silent atomic.Bool
	start := func(rcode int, silent *atomic.Bool) string {
		packets, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		started := make(chan struct{})
		s := &dns.Server{PacketConn: packets, NotifyStartedFunc: func() { close(started) }, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
			m := new(dns.Msg).SetRcode(q, rcode)
			if m.Authoritative = true; !silent.Load() {
				_ = w.WriteMsg(m)
			}
		})}
		go func() { _ = s.ActivateAndServe() }()
		<-started
		t.Cleanup(func() { _ = s.Shutdown() })
		return packets.LocalAddr().String()
	}
	query := querier([]string{start(dns.RcodeSuccess, &silent), start(dns.RcodeNameError, new(atomic.Bool))}, 0)
	answers := func(rcode int) func() bool {
		return func() bool {
			m, err := query(context.Background(), newQuery(dns.TypeA, "web.test."))
			return err == nil && m.Rcode == rcode
		}
	}
	silent.Store(true)
	testkit.Until(t, "the second server answers", answers(dns.RcodeNameError))
	silent.Store(false)
	testkit.Until(t, "the first server answers", answers(dns.RcodeSuccess))
}
