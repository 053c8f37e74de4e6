package dns_test

import (
	"strings"
	"sync/atomic"
	"testing"

	miekg "github.com/miekg/dns"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/dns"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAResolverThatDoesNotReplyIsAFaultUntilItReplies(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	var replies atomic.Bool
	resolver := serveDNS(t, func(w miekg.ResponseWriter, q *miekg.Msg) {
		if replies.Load() {
			_ = w.WriteMsg(new(miekg.Msg).SetRcode(q, miekg.RcodeServerFailure))
		}
	})
	n := start(t, func(o *dns.Options, _ *cache.Options) { o.Forward = []string{resolver} })
	for range fault.PassedFailures {
		if faults := n.server.Faults(); faults != nil {
			t.Fatalf("too early: %v", faults)
		}
		n.ask(t, "udp", "www.example.com", miekg.TypeA, nil)
	}
	faults := fault.Select(n.server.Faults(), "dns.forward", fault.ForwarderDown)
	if len(faults) != 1 || faults[0].Cause != fault.Timeout || !strings.Contains(faults[0].Remedy, "`dns.forward`") {
		t.Fatalf("got %+v", n.server.Faults())
	}
	replies.Store(true)
	testkit.Until(t, "a reply, even SERVFAIL, ends the fault", func() bool {
		n.ask(t, "udp", "www.example.com", miekg.TypeA, nil)
		return n.server.Faults() == nil
	})
}
