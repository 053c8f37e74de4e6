package nacos_test

import (
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

func TestNacosAnswersWhatNoRegistryCoversUnlessRulesOrFiltersHaveASay(t *testing.T) {
	t.Parallel()
	nacos := startNacos(t, nacostest.Options{Major: 3})
	nacos.Put(orders, nacostest.Host{IP: "192.0.2.1"})
	n := start(t, setup{proxy: nacos, tokens: []httpd.Token{token("app", "read"), token("tenant", "read", "r/*")}})
	gets := func(who, target string, want int) {
		t.Helper()
		if status, body := n.send("GET", "/nacos"+target, "", "accessToken: "+who+"-secret"); status != want {
			t.Errorf("%s gets for %s: %d %s", who, target, status, body)
		}
	}
	const lookup, list = "/v3/client/ns/instance/list?groupName=G&serviceName=orders", "/v3/admin/ns/service/list"
	c, subscription := n.dial("app-secret"), object{"groupName": "G", "serviceName": "orders", "subscribe": true}
	c.gets("SubscribeServiceRequest", subscription, "orders 1")
	nacos.Put(orders, nacostest.Host{IP: "192.0.2.2"})
	c.hears("orders 2")
	gets("app", lookup, 200)
	gets("app", list, 200)
	gets("app", "/v1/cs/ops/derby", 501)
	gets("app", "/v1/ns/service/../../auth/users", 501)
	gets("tenant", lookup, 400)
	gets("tenant", list, 403)

	n.setFilter("any", func(registry.Attrs, *registry.Record, *registry.Selection) error { return nil })
	c.gets("ServiceQueryRequest", subscription, "QueryServiceResponse 400")
	gets("app", list, 403)
	nacos.Put(orders, nacostest.Host{IP: "192.0.2.3"})
	c.hears("ConnectResetRequest")
}
