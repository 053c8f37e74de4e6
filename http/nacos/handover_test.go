package nacos_test

import (
	"testing"
	"time"

	httpd "github.com/edgecache/edgecache/http"
	httpnacos "github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

func TestTheInstanceOfAPythonClientOutlastsANodeThatStops(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	nacos := startNacos(t, withWriter)
	n := start(t, setup{proxy: nacos, change: func(_ *httpd.Options, o *httpnacos.Options) { o.Handover = time.Hour }})
	defer nacos.Close() // which ends the handover
	raw, err := nacostest.DialAs(patiently(t), "Nacos-Python-Client:v3.2.0", n.Addr(), nacostest.WriterToken, nil)
	must(t, err)
	defer raw.Close()
	c := &client{raw, t}
	c.gets("InstanceRequest", registration, "")
	n.Drain()
	for err == nil {
		_, err = c.Next()
	}
	n.Close()
	nacos.Push("NotifySubscriberRequest", object{})
	testkit.Until(t, "the link still answers", func() bool { return heard(nacos, "NotifySubscriberResponse") })
	if got := nacos.Hosts(orders); len(got) != 1 {
		t.Errorf("Nacos has %v", got)
	}
}

func TestADrainingNodeThatLosesNacosDoesNotAskItsClientsToConnectAnew(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	nacos := startNacos(t, withWriter)
	n := start(t, setup{proxy: nacos, change: func(_ *httpd.Options, o *httpnacos.Options) { o.Handover = 0 }})
	c := n.registered(nacostest.WriterToken)
	n.Drain()
	must(t, nacos.Break(nacostest.Refuse))
	c.hears("the end")
}
