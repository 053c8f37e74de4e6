package nacos_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	httpnacos "github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

var (
	withWriter   = nacostest.Options{Major: 3, User: "edgecache", Writer: "writer", Password: "pass:word"}
	orders       = nacostest.Service{Group: "G", Name: "orders"}
	registration = object{"groupName": "G", "serviceName": "orders", "type": "registerInstance", "instance": object{"ip": "192.0.2.7"}}
)

func startNacos(t *testing.T, o nacostest.Options) *nacostest.Server {
	t.Helper()
	s, err := nacostest.Start(o)
	must(t, err)
	t.Cleanup(s.Close)
	return s
}

func heard(s *nacostest.Server, words ...string) bool {
	return slices.ContainsFunc(s.Heard(), func(line string) bool {
		return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(line, word) })
	})
}

func heardNo(t *testing.T, s *nacostest.Server, secret string) {
	t.Helper()
	if heard(s, secret) {
		t.Errorf("Nacos has got %s: %q", secret, s.Heard())
	}
}

// registered returns a client that has registered an instance.
func (n *node) registered(token string) *client {
	n.t.Helper()
	c := n.dial(token)
	c.gets("InstanceRequest", registration, "")
	return c
}

func TestWithoutAProxyTheRefusalSaysWhatToDo(t *testing.T) {
	t.Parallel()
	n := start(t, setup{})
	c := n.dial("")
	c.gets("ConfigQueryRequest", object{}, "ConfigQueryResponse 403")
	_, err := c.Ask("InstanceRequest", registration)
	status, body := n.send("POST", "/nacos/v1/ns/instance", "serviceName=orders")
	if !strings.Contains(fmt.Sprint(err), "set nacos.proxy") || status != 403 || !strings.Contains(body, "set nacos.proxy") {
		t.Errorf("%v; %d %s", err, status, body)
	}
}

func TestAnInstanceEndsWithItsClient(t *testing.T) {
	t.Parallel()
	nacos := startNacos(t, withWriter)
	n := start(t, setup{proxy: nacos})
	n.dial("").queries("web", "web")
	c := n.registered(nacostest.WriterToken)
	c.gets("InstanceRequest", registration, "")
	if len(nacos.Hosts(orders)) != 1 || n.Stats().Proxied != 1 || !heard(nacos, "ConnectionSetupRequest from 127.0.0.9", `"source":"sdk"`) {
		t.Fatalf("%v, %+v, %q", nacos.Hosts(orders), n.Stats(), nacos.Heard())
	}
	nacos.Push("ConfigChangeNotifyRequest", object{})
	c.hears("ConfigChangeNotifyRequest")
	testkit.Until(t, "Nacos has the confirmation", func() bool { return heard(nacos, "ConfigChangeNotifyResponse") })
	c.Close()
	testkit.Until(t, "the instance is gone", func() bool { return len(nacos.Hosts(orders)) == 0 && nacos.Connections() == 0 })
}

func TestAClientHasToConnectAnewWhenNacosHasForgottenIt(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	nacos := startNacos(t, withWriter)
	n := start(t, setup{proxy: nacos})
	reader, writer := n.following(""), n.registered(nacostest.WriterToken)
	must(t, nacos.Break(nacostest.Refuse))
	writer.hears("ConnectResetRequest")
	again := n.dial(nacostest.WriterToken)
	again.gets("InstanceRequest", registration, "InstanceResponse 503")
	again.queries("web", "web 1")
	n.fakes["r"].Put("web", at(2))
	reader.hears("web 2")
	must(t, nacos.Break(nacostest.None))
	moved := n.registered(nacostest.WriterToken)
	n.Move(&httpnacos.Places{Registries: n.places, Proxy: upstream(startNacos(t, withWriter))})
	moved.hears("ConnectResetRequest")
	writer.hears("the end")
}

func TestAWriteNeedsTheScopeAndTheClientsOwnLogin(t *testing.T) {
	t.Parallel()
	nacos := startNacos(t, withWriter)
	n := start(t, setup{proxy: nacos, tokens: []httpd.Token{token("app", "read write"), token("reader", "read"), token("tenant", "read write", "r/*")}})
	c := n.registered("app-secret:" + nacostest.WriterToken)
	for _, c.Token = range []string{"app-secret", "reader-secret:" + nacostest.WriterToken, "tenant-secret:" + nacostest.WriterToken, nacostest.WriterToken} {
		c.gets("InstanceRequest", registration, "InstanceResponse 403")
	}
	const what = ": InstanceRequest registerInstance G orders "
	n.mu.Lock()
	if want := []string{"app" + what + "200", "app" + what + "403", "reader" + what + "403", "tenant" + what + "403", what + "401"}; !slices.Equal(n.audited[len(n.audited)-5:], want) {
		t.Errorf("the audit log has %q, want %q", n.audited, want)
	}
	n.mu.Unlock()
	c.Token = "app-secret:" + nacostest.WriterToken
	c.gets("InstanceRequest", object{"serviceName": "python", "headers": object{"accessToken": c.Token}}, "")
	heardNo(t, nacos, "-secret")
	n.setTokens(token("app", "read"))
	c.hears("the end")
	testkit.Until(t, "the instance is gone", func() bool { return len(nacos.Hosts(orders)) == 0 })
}

func TestATokenWritesOnlyToItsRegistries(t *testing.T) {
	t.Parallel()
	nacos, app := startNacos(t, withWriter), token("app", "read write")
	app.Registries = []string{"r"}
	n := start(t, setup{proxy: nacos, tokens: []httpd.Token{app}})
	c := n.registered("app-secret:" + nacostest.WriterToken)
	app.Registries = []string{"users"}
	n.setTokens(app)
	c.hears("the end")
	n.dial("app-secret:"+nacostest.WriterToken).gets("InstanceRequest", registration, "InstanceResponse 403")
}

func TestRequestsOverHTTPReachNacosWithoutTheTokenOfTheNode(t *testing.T) {
	t.Parallel()
	nacos := startNacos(t, withWriter)
	n := start(t, setup{proxy: nacos, tokens: []httpd.Token{token("app", "read write"), token("reader", "read")}})
	const theirs = 404 // the mock has none of these routes
	for _, row := range []struct {
		method, target, form, header string
		status                       int
		heard                        string
	}{
		{"POST", "/nacos/v1/ns/instance?accessToken=app-secret:one", "ip=192.0.2.7", "A: b", theirs, "POST /nacos/v1/ns/instance?accessToken=one"},
		{"POST", "/nacos/v1/cs/configs", "accessToken=app-secret:two&content=a+b", "password: app-secret", theirs, "accessToken=two&content=a+b"},
		{"GET", "/nacos/v1/cs/configs?dataId=a", "", "Authorization: Bearer reader-secret:three", theirs, "Authorization:[Bearer three]"},
		{"POST", "/nacos/v2/ns/instance", "accessToken=app-secret:six&ip=192.0.2.8", "A: b", theirs, "accessToken=six&ip=192.0.2.8"},
		{"PUT", "/nacos/v2/ns/instance?accessToken=app-secret:six", "ip=192.0.2.8", "A: b", theirs, "PUT /nacos/v2/ns/instance?accessToken=six"},
		{"PUT", "/nacos/v2/ns/instance/beat?accessToken=app-secret:six", "", "A: b", theirs, "PUT /nacos/v2/ns/instance/beat?accessToken=six"},
		{"DELETE", "/nacos/v2/ns/instance?accessToken=app-secret:six", "", "A: b", theirs, "DELETE /nacos/v2/ns/instance?accessToken=six"},
		{"GET", "/nacos/v2/cs/config?accessToken=reader-secret:six", "", "A: b", theirs, "GET /nacos/v2/cs/config?accessToken=six"},
		{"POST", "/nacos/v2/cs/config?accessToken=app-secret:six", "content=a", "A: b", theirs, "POST /nacos/v2/cs/config?accessToken=six"},
		{"DELETE", "/nacos/v2/cs/config?accessToken=app-secret:six", "", "A: b", theirs, "DELETE /nacos/v2/cs/config?accessToken=six"},
		{"POST", "/nacos/v2/ns/instance", "", "accessToken: reader-secret:four", 403, ""},
		{"POST", "/nacos/v2/cs/config", "", "accessToken: reader-secret:four", 403, ""},
		{"DELETE", "/nacos/v1/cs/configs", "", "accessToken: reader-secret:four", 403, ""},
		{"POST", "/nacos/v1/cs/configs?accessToken=app-secret:four", "{}", "Content-Type: application/json", 415, ""},
		{"POST", "/nacos/v1/cs/configs?accessToken=app-secret:four", "", "Origin: https://example.com", 403, ""},
		{"GET", "/nacos/v1/auth/users?accessToken=app-secret:four", "", "A: b", 501, ""},
	} {
		if status, body := n.send(row.method, row.target, row.form, row.header); status != row.status || !heard(nacos, row.heard) {
			t.Errorf("%+v: %d %s, and Nacos has heard %q", row, status, body, nacos.Heard())
		}
	}
	heardNo(t, nacos, "-secret")
	heardNo(t, nacos, "four")
	must(t, nacos.Break(nacostest.Refuse))
	if status, body := n.send("GET", "/nacos/v1/cs/configs?accessToken=app-secret:five", ""); status != 503 && status != 502 || strings.Contains(body, "five") {
		t.Errorf("while Nacos is dead: %d %s", status, body)
	}
}
