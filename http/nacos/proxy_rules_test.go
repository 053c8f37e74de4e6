package nacos_test

import (
	"encoding/json"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	httpnacos "github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

func TestATokenWithRulesRegistersOnlyWhatItMayRead(t *testing.T) {
	t.Parallel()
	nacos := startNacos(t, withWriter)
	n := start(t, setup{proxy: nacos, places: []httpnacos.Place{place("r", "", httpnacos.AllGroups), place("other", "", "H")},
		tokens: []httpd.Token{token("shop", "read write", "r/G@@orders*", "other")}})
	const secret = "shop-secret:" + nacostest.WriterToken
	n.logsIn("shop-secret:pass:word", secret+" 18000")
	c := n.registered(secret)
	for _, body := range []string{
		`{"groupName":"G","serviceName":"bank"}`, `{"groupName":"G","serviceName":"bank","servicename":"orders"}`,
		`{"groupName":"H","serviceName":"bank"}`, `{"namespace":"bank","groupName":"G","serviceName":"orders"}`,
		`{"namespace":7,"groupName":"G","serviceName":"orders"}`, `{"groupName":"G","serviceName":"orders@@bank"}`,
	} {
		if got := summary(c.Ask("InstanceRequest", json.RawMessage(body))); got != "InstanceResponse 403" {
			t.Errorf("%s: %q", body, got)
		}
	}
	c.gets("ConfigQueryRequest", registration, "ConfigQueryResponse 403")
	const theirs = 404 // the mock has none of these routes
	for target, want := range map[string]int{
		"/v1/ns/instance?serviceName=G@@orders":                                  theirs,
		"/v3/client/ns/instance?groupName=G&serviceName=orders":                  theirs,
		"/v1/ns/instance?serviceName=G@@bank":                                    403,
		"/v1/ns/instance?serviceName=G@@orders&serviceName=G@@bank":              403,
		"/v2/ns/instance?groupName=bank&serviceName=G@@orders":                   403,
		"/v3/client/ns/instance?groupName=G&serviceName=orders&ServiceName=bank": 403,
		"/v1/cs/configs?serviceName=G@@orders&dataId=bank":                       403,
	} {
		if status, body := n.send("POST", "/nacos"+target, "", "accessToken: "+secret); status != want {
			t.Errorf("%s: %d %s", target, status, body)
		}
	}
	heardNo(t, nacos, "bank")
}
