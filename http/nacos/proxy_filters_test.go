package nacos_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestANameThatAFilterDeniesIsNeitherListedNorRegistered(t *testing.T) {
	t.Parallel()
	nacos := startNacos(t, withWriter)
	n := start(t, setup{proxy: nacos, fill: func(fakes map[string]*registrytest.Fake) {
		fakes["r"].Put("bank", at(1))
		fakes["r"].Put("web", at(2))
	}})
	n.setFilter("hide", func(_ registry.Attrs, rec *registry.Record, _ *registry.Selection) error {
		if rec.Key.Name == "bank" {
			return &registry.Deny{Status: 404}
		}
		return nil
	})
	if _, body := n.send("GET", "/nacos/v1/ns/service/list", ""); !strings.Contains(body, `{"count":1,"doms":["web"]}`) {
		t.Errorf("the list is %s", body)
	}
	c := n.registered(nacostest.WriterToken)
	for _, body := range []string{`{"serviceName":"bank"}`, `{"serviceName":"bank","servicename":"web"}`, `{"serviceName":" bank"}`} {
		if got := summary(c.Ask("InstanceRequest", json.RawMessage(body))); got != "InstanceResponse 403" {
			t.Errorf("%s: %q", body, got)
		}
	}
	const theirs = 404 // the mock has no such route
	for name, want := range map[string]int{"web": theirs, "bank": 403, "web&serviceName=bank": 403} {
		if status, body := n.send("POST", "/nacos/v1/ns/instance?serviceName="+name, ""); status != want {
			t.Errorf("%s: %d %s", name, status, body)
		}
	}
	heardNo(t, nacos, "bank")
}
