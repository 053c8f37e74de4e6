package nacos_test

import (
	"errors"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/internal/model/ondown"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func threePlaces() []nacos.Place {
	return []nacos.Place{place("all", "", nacos.AllGroups), place("prod", "prod", "DEFAULT_GROUP"), place("other", "public", "DEFAULT_GROUP")}
}

func TestANamespaceAndAGroupChooseTheRegistries(t *testing.T) {
	t.Parallel()
	fill := func(fakes map[string]*registrytest.Fake) {
		fakes["all"].Put("DEFAULT_GROUP@@web", at(1))
		fakes["all"].Put("SHOP@@web", at(2))
		fakes["prod"].Put("web", at(3))
		fakes["prod"].Put("only-prod", at(4))
		fakes["other"].Put("web", at(5))
		fakes["other"].Put("db", at(6))
	}
	n := start(t, setup{places: threePlaces(), fill: fill, tokens: []httpd.Token{token("app", "read"), token("tenant", "read", "other/*")}})
	c := n.dial("app-secret")
	for _, row := range [][4]string{
		{"public", "DEFAULT_GROUP", "web", "web 1"}, {"", "SHOP", "web", "web 2"}, {"prod", "", "web", "web 3"}, {"", "", "db", "db 6"},
		{"", "", "only-prod", "only-prod"}, {"", "SHOP", "db", "db"},
		{"prod", "SHOP", "web", "QueryServiceResponse 400"}, {"test", "", "web", "QueryServiceResponse 400"},
	} {
		c.gets("ServiceQueryRequest", object{"namespace": row[0], "groupName": row[1], "serviceName": row[2]}, row[3])
	}
	c.lists(object{"pageSize": 9}, "{2 [db web]}")
	c.lists(object{"pageSize": 9, "groupName": "SHOP"}, "{1 [web]}")

	tenant := n.dial("tenant-secret")
	tenant.queries("web", "web 5")
	tenant.gets("ServiceQueryRequest", object{"namespace": "prod", "serviceName": "web"}, "web")
	tenant.lists(object{"pageSize": 9, "namespace": "prod"}, "{0 []}")
}

func TestARegistryThatIsDownProvesNoAbsence(t *testing.T) {
	t.Parallel()
	down := registrytest.NewFake("all")
	down.SetError(errors.New("dead"))
	n := start(t, setup{places: threePlaces(), sources: map[string]registry.Source{"all": down}})
	n.fakes["other"].Put("db", at(6))
	c := n.dial("")
	c.queries("db", "db 6")
	c.queries("web", "QueryServiceResponse 502")
	if body, err := c.Ask("ServiceListRequest", object{"groupName": "SHOP", "pageSize": 9}); err == nil {
		t.Errorf("the list is %s", body)
	}
	strict := threePlaces()
	strict[0].OnDown = ondown.Fail
	n.Move(&nacos.Places{Registries: strict})
	c.queries("db", "QueryServiceResponse 502")
}

func TestAListFailsWhileTheNamesOfANacosAreUnknown(t *testing.T) {
	t.Parallel()
	places := threePlaces()
	places[0].Nacos = true
	n := start(t, setup{places: places, sources: map[string]registry.Source{"all": failing("all")}, fill: func(fakes map[string]*registrytest.Fake) {
		fakes["other"].Put("db", at(6))
		fakes["prod"].Put("web", at(3))
	}})
	c := n.dial("")
	c.gets("ServiceListRequest", object{"pageSize": 9}, "ServiceListResponse 503")
	c.lists(object{"pageSize": 9, "namespace": "prod"}, "{1 [web]}")
}
