package nacos_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos"
)

// Nacos calls another of the registered addresses the main one in each answer.
func TestACardWithRegisteredAddressesDoesNotChangeByItself(t *testing.T) {
	s := useServer(t)
	s.publishAgent(t, http.MethodPost, "SERVICE", strings.Replace(trip, `"trip"`, `"hotel"`, 1))
	t.Cleanup(func() { s.removeAgent(t, "hotel") })
	for i := range 3 {
		s.does(t, http.MethodPost, "/v3/client/ns/instance", url.Values{
			"serviceName": {"hotel::1.0.0"}, "groupName": {"agent-endpoints"}, "ip": {fmt.Sprintf("10.2.2.%d", i)}, "port": {"81"}, "ephemeral": {"false"},
			"metadata": {`{"__nacos.agent.endpoint.path__":"/a2a","__nacos.agent.endpoint.transport__":"JSONRPC","__nacos.agent.endpoint.supportTls__":"true"}`},
		})
	}
	c := openCatalog(t, registry.KindAgent, s.options())
	rec := find(t, c, "hotel")
	for end := time.Now().Add(time.Minute); len(rec.Instances) != 3; rec = find(t, c, "hotel") {
		if time.Now().After(end) {
			t.Fatalf("the card has not the three addresses, but\n%s", rec.Document)
		}
	}
	if at := rec.Instances[0].Main().URL; at != "https://10.2.2.0:81/a2a" || strings.Contains(string(rec.Document), "trip.example") {
		t.Errorf("the main address is %s in\n%s", at, rec.Document)
	}
	for range 10 {
		if again := find(t, c, "hotel"); string(again.Document) != string(rec.Document) || again.Revision != rec.Revision {
			t.Fatalf("the card was\n%s, and is\n%s", rec.Document, again.Document)
		}
	}
}

func TestAnAgentWhoseVersionsMayNotBeListedHasItsLatest(t *testing.T) {
	c := openCatalog(t, registry.KindAgent, scripted(t, map[string]string{
		"/v3/admin/ai/a2a?agentName=trip": `{"code":0,"data":` + trip + `}`, "/v3/admin/ai/a2a/version/list?agentName=trip": forbidden,
	}))
	if rec := find(t, c, "trip"); len(rec.Versions) != 1 || rec.Latest() != "1.0.0" || string(rec.Document) != trip {
		t.Errorf("the versions are %+v", rec.Versions)
	}
}

// Nacos gives the published interfaces while no address is registered, and does not
// say so.
func TestAPublishedAddressIsAFallbackUntilItIsRegistered(t *testing.T) {
	s := useServer(t)
	const at = `"url":"https://10.2.3.1:81/a2a"`
	s.publishAgent(t, http.MethodPost, "SERVICE", `{"name":"taxi","version":"1.0.0","protocolVersion":"0.3.0","preferredTransport":"JSONRPC",`+
		at+`,"additionalInterfaces":[{`+at+`,"transport":"JSONRPC"}]}`)
	t.Cleanup(func() { s.removeAgent(t, "taxi") })
	marked := func(want addresses.Mark) {
		for _, transport := range []string{"grpc", "http"} {
			o := s.options()
			o.Transport = transport
			c := openCatalog(t, registry.KindAgent, o)
			testkit.Until(t, "the mark over "+transport+" is "+string(want), func() bool { return addresses.Of(find(t, c, "taxi")) == want })
		}
	}
	marked(addresses.Fallback)
	s.does(t, http.MethodPost, "/v3/client/ns/instance", url.Values{
		"serviceName": {"taxi::1.0.0"}, "groupName": {"agent-endpoints"}, "ip": {"10.2.3.1"}, "port": {"81"}, "ephemeral": {"false"},
		"metadata": {`{"__nacos.agent.endpoint.path__":"/a2a","__nacos.agent.endpoint.transport__":"JSONRPC","__nacos.agent.endpoint.supportTls__":"true"}`},
	})
	marked(addresses.Registered)
}

func TestTheVersionsOfAnAgentShareAServiceInNacos33(t *testing.T) {
	for _, c := range []struct {
		agent, service, ip string
		want               addresses.Mark
	}{
		{"my-taxi", "rad-my-taxi-a2a", "10.2.3.1", addresses.Registered},
		{"my-taxi_2", "rad-enc-my-045taxi-0952-a2a", "10.2.3.1", addresses.Registered},
		{"my-taxi", "rad-my-taxi-a2a", "10.2.3.2", addresses.Fallback}, // of another version
	} {
		web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			const at = `"url":"https://10.2.3.1:81/a2a"`
			data := "[]"
			switch {
			case strings.HasSuffix(r.URL.Path, "/v3/admin/ai/a2a"):
				data = fmt.Sprintf(`{"name":%q,"version":"1.0.0","protocolVersion":"0.3.0","preferredTransport":"JSONRPC","registrationType":"SERVICE",`+
					`%s,"additionalInterfaces":[{%[2]s,"transport":"JSONRPC"}]}`, c.agent, at)
			case r.URL.Query().Get("serviceName") == c.service:
				data = fmt.Sprintf(`[{"ip":%q,"port":81,"healthy":true,"enabled":true}]`, c.ip)
			}
			fmt.Fprintf(w, `{"code":0,"data":%s}`, data)
		}))
		t.Cleanup(web.Close)
		catalog := openCatalog(t, registry.KindAgent, nacos.Options{Address: registry.Strings{web.URL}, Transport: "http"})
		if got := addresses.Of(find(t, catalog, c.agent)); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
