package nacos_test

import (
	"sync/atomic"
	"testing"

	httpnacos "github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

func TestAClientThatWasRefusedHasToConnectAnewWhenNacosReturns(t *testing.T) {
	t.Parallel()
	nacos := startNacos(t, withWriter)
	n := start(t, setup{proxy: nacos})
	must(t, nacos.Break(nacostest.Refuse))
	c := n.following(nacostest.WriterToken)
	c.gets("InstanceRequest", registration, "InstanceResponse 503")
	n.fakes["r"].Put("web", at(2))
	c.hears("web 2")
	must(t, nacos.Break(nacostest.None))
	c.hears("ConnectResetRequest")
	if _, err := c.Ask("HealthCheckRequest", object{}); err == nil {
		t.Error("the health check succeeds, so the Go client stays")
	}
	n.registered(nacostest.WriterToken)
	if got := nacos.Hosts(orders); len(got) != 1 {
		t.Errorf("Nacos has %v", got)
	}
}

func TestAFailedLinkIsReportedToTheHealthOfNacos(t *testing.T) {
	t.Parallel()
	nacos := startNacos(t, withWriter)
	n := start(t, setup{proxy: nacos})
	var reported atomic.Bool
	u := upstreamSharing(nacos, outbound.Shared{PingFailed: func() { reported.Store(true) }})
	n.Move(&httpnacos.Places{Registries: n.places, Proxy: u, Proxied: "r"})
	must(t, nacos.Break(nacostest.Refuse))
	n.following(nacostest.WriterToken).gets("InstanceRequest", registration, "InstanceResponse 503")
	testkit.Until(t, "a report", reported.Load)
}

func TestANewLinkIsReportedToTheHealthOfNacos(t *testing.T) {
	t.Parallel()
	nacos := startNacos(t, withWriter)
	n := start(t, setup{proxy: nacos})
	var reported atomic.Bool
	u := upstreamSharing(nacos, outbound.Shared{Connected: func() { reported.Store(true) }})
	n.Move(&httpnacos.Places{Registries: n.places, Proxy: u, Proxied: "r"})
	n.registered(nacostest.WriterToken)
	testkit.Until(t, "a report", reported.Load)
}
