package nacos_test

import (
	"errors"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

func (n *node) dialGo(token string) *client {
	n.t.Helper()
	c, err := nacostest.DialAs(patiently(n.t), "Nacos-Go-Client:v2.2.7", n.Addr(), token, nil)
	must(n.t, err)
	n.t.Cleanup(c.Close)
	return &client{c, n.t}
}

func TestTheGoClientSeesAnOutageAndDoesNotGoRound(t *testing.T) {
	t.Parallel()
	nacos := startNacos(t, withWriter)
	n := start(t, setup{proxy: nacos})
	must(t, nacos.Break(nacostest.Refuse))
	n.fakes["r"].SetError(errors.New("dead"))
	c := n.dialGo("")
	c.gets("ConfigQueryRequest", object{}, "ErrorResponse 503")
	c.gets("ConfigBatchListenRequest", object{}, "ConfigChangeBatchListenResponse 503")
	for range 2 {
		for range 3 { // the program asks, and the client tries three times
			c.gets("InstanceRequest", registration, "ErrorResponse 503")
			c.subscribes("web", "ErrorResponse 502")
		}
		c.gets("HealthCheckRequest", object{}, "")
		c.subscribes("web", "SubscribeServiceResponse 502")
		c.gets("InstanceRequest", registration, "InstanceResponse 503")
		c.gets("HealthCheckRequest", object{}, "")
	}
	start(t, setup{}).dialGo("").gets("ConfigQueryRequest", object{}, "ConfigQueryResponse 403")
}

func TestTheGoClientSeesAnErrorIfAHealthCheckComesBetweenItsTries(t *testing.T) {
	t.Parallel()
	nacos := startNacos(t, withWriter)
	n := start(t, setup{proxy: nacos})
	must(t, nacos.Break(nacostest.Refuse))
	c := n.dialGo("")
	for range 3 {
		c.gets("InstanceRequest", registration, "ErrorResponse 503")
		c.gets("HealthCheckRequest", object{}, "")
	}
	c.gets("InstanceRequest", registration, "InstanceResponse 503")
}

func TestTheGoClientRegistersAgainIfItsLoginFellIntoTheOutage(t *testing.T) {
	t.Parallel()
	nacos := startNacos(t, withWriter)
	n := start(t, setup{proxy: nacos})
	must(t, nacos.Break(nacostest.Refuse))
	n.logsIn("pass:word", "503")
	must(t, nacos.Break(nacostest.None))
	c := n.dialGo("")
	c.gets("InstanceRequest", registration, "InstanceResponse 403")
	c.hears("ConnectResetRequest")
	testkit.Until(t, "Nacos has forgotten the connection", func() bool { return nacos.Connections() == 0 })
}
