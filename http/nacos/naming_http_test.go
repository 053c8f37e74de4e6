package nacos_test

import (
	"errors"
	"strings"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestLookupsOverHTTPAreServedAlsoInAnOutage(t *testing.T) {
	t.Parallel()
	sick := at(2)
	sick.Health = registry.HealthCritical
	n := start(t, setup{tokens: []httpd.Token{token("app", "read")}, fill: func(fakes map[string]*registrytest.Fake) { fakes["r"].Put("web", at(1), sick) }})
	n.dial("app-secret").lists(object{"pageSize": 9}, "{1 [web]}")
	for range 2 {
		for _, row := range []struct {
			target     string
			status     int
			has, lacks string
		}{
			{"/v1/ns/instance/list?serviceName=DEFAULT_GROUP@@web&clusters=&udpPort=1", 200, `"name":"DEFAULT_GROUP@@web"`, `"data"`},
			{"/v1/ns/instance/list?serviceName=web&healthyOnly=true", 200, "192.0.2.1", "192.0.2.2"},
			{"/v1/ns/instance/list?serviceName=web&clusters=east", 200, `"clusters":"east"`, "192.0.2.1"},
			{"/v2/ns/instance/list?serviceName=web&clusterName=DEFAULT", 200, `"data":{`, `"hosts":[]`},
			{"/v3/client/ns/instance/list?serviceName=web&clusterName=,", 200, `"data":[{`, "hosts"},
			{"/v1/ns/service/list?pageNo=1&pageSize=9", 200, `{"count":1,"doms":["web"]}`, "data"},
			{"/v2/ns/service/list?", 200, `"data":{"count":1,"services":["web"]}`, "doms"},
			{"/v1/ns/operator/metrics?", 200, `"UP"`, "data"},
			{"/v1/ns/instance/list?", 400, "serviceName", "hosts"},
			{"/v1/ns/instance/list?serviceName=OTHER@@web", 400, "OTHER", "hosts"},
			{"/v1/ns/service/list?pageNo=x", 400, "pageNo", "doms"},
		} {
			status, body := n.send("GET", "/nacos"+row.target+"&username=any&password=app-secret", "")
			if status != row.status || !strings.Contains(body, row.has) || strings.Contains(body, row.lacks) {
				t.Errorf("%+v: %d %s", row, status, body)
			}
			if status, body := n.send("GET", "/nacos"+row.target, ""); status != 403 {
				t.Errorf("%s without a token: %d %s", row.target, status, body)
			}
		}
		n.fakes["r"].SetError(errors.New("dead"))
		n.fakes["r"].DropWatches(errors.New("dead"))
	}
}
