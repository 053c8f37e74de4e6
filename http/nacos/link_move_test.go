package nacos_test

import (
	"testing"

	httpnacos "github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nameserver"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

func TestAClientHasToConnectAnewWhenTheHostNameOfNacosMoves(t *testing.T) {
	testkit.Costly(t)
	old, next := startNacos(t, withWriter), startNacos(t, withWriter)
	at := func(s *nacostest.Server) string { return upstreamSharing(s, outbound.Shared{}).Servers[0].GRPC }
	move := nameserver.StartMove(t, at(old), at(next))
	n := start(t, setup{proxy: old})
	n.passWithin(testkit.Patience, []httpnacos.Address{{URL: old.Address() + "/nacos", GRPC: move.Address}})
	c := n.registered(nacostest.WriterToken)
	move.Now()
	c.hears("ConnectResetRequest")
	n.registered(nacostest.WriterToken)
	if got := next.Hosts(orders); len(got) != 1 {
		t.Errorf("the new server has %v", got)
	}
}
