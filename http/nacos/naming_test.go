package nacos_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	httpnacos "github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func (c *client) hosts(request object) []nacostest.Host {
	c.t.Helper()
	body, err := c.Ask("ServiceQueryRequest", request)
	must(c.t, err)
	var said struct {
		ServiceInfo struct{ Hosts []nacostest.Host }
	}
	must(c.t, json.Unmarshal(body, &said))
	return said.ServiceInfo.Hosts
}

func TestInstancesOfANacosStayAsTheyWereRegistered(t *testing.T) {
	t.Parallel()
	server := startNacos(t, nacostest.Options{Major: 3})
	want := []nacostest.Host{
		{IP: "192.0.2.1", Port: 80, Weight: 0.125, Healthy: true, Enabled: true, ClusterName: "east", ServiceName: "SHOP@@web", Metadata: map[string]string{"a": "b"}},
		{IP: "192.0.2.2", Port: 81, Weight: 3, Enabled: true, Ephemeral: true, ClusterName: "DEFAULT", ServiceName: "SHOP@@web", Metadata: map[string]string{}},
	}
	server.Put(nacostest.Service{Group: "SHOP", Name: "web"}, want...)
	source, err := nacos.New(nacos.Options{Address: registry.Strings{server.Address()}, Documents: true})
	must(t, err)
	p := place("r", "", httpnacos.AllGroups)
	p.Nacos = true
	n := start(t, setup{places: []httpnacos.Place{p}, sources: map[string]registry.Source{"r": source}})
	c := n.dial("")
	if got := c.hosts(object{"groupName": "SHOP", "serviceName": "web"}); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
	c.gets("ServiceQueryRequest", object{"groupName": "SHOP", "serviceName": "web", "cluster": "west,DEFAULT"}, "web 2")

	n.setFilter("weights", func(_ registry.Attrs, rec *registry.Record, sel *registry.Selection) error {
		sel.Reweighted = rec.Reweighted([]registry.Weighting{{Weight: 50}, {Weight: 300}})
		return nil
	})
	want[0].Weight = 0.5
	if got := c.hosts(object{"groupName": "SHOP", "serviceName": "web"}); !reflect.DeepEqual(got, want) {
		t.Errorf("with a filter's weights: %+v, want %+v", got, want)
	}
}

func TestInstancesOfOtherRegistriesGetTheWordsOfNacos(t *testing.T) {
	t.Parallel()
	n := start(t, setup{})
	warned, sick, off := at(1), at(2), at(3)
	warned.Health, sick.Health, off.Health = registry.HealthWarning, registry.HealthCritical, registry.HealthMaintenance
	warned.Zone, warned.Version, warned.Weight, warned.Endpoints[0].TLS = "a", "2", 250, true
	n.fakes["r"].Put("web", warned, sick, off)
	c := n.dial("")
	c.gets("ServiceQueryRequest", object{"serviceName": "web", "healthyOnly": true}, "web 1")
	const want = "[{192.0.2.1 80 2.5 true true true DEFAULT DEFAULT_GROUP@@web map[secure:true version:2 zone:a]} " +
		"{192.0.2.2 80 1 false true true DEFAULT DEFAULT_GROUP@@web map[]}]"
	if got := fmt.Sprint(c.hosts(object{"serviceName": "web"})); got != want {
		t.Errorf("%s, want %s", got, want)
	}
	c.queries("nobody", "nobody")
}

func (c *client) lists(request object, want string) {
	c.t.Helper()
	testkit.Eventually(c.t, "the list", func() error {
		body, err := c.Ask("ServiceListRequest", request)
		var said struct {
			Count        int
			ServiceNames []string
		}
		if err = errors.Join(err, json.Unmarshal(body, &said)); err == nil && fmt.Sprint(said) != want {
			err = fmt.Errorf("%v: %v, want %s", request, said, want)
		}
		return err
	})
}

func TestListsHavePages(t *testing.T) {
	t.Parallel()
	c := start(t, setup{fill: func(fakes map[string]*registrytest.Fake) {
		for _, name := range []string{"c", "a", "b"} {
			fakes["r"].Put(name, at(1))
		}
	}}).dial("")
	c.lists(object{"pageNo": 1, "pageSize": 1<<31 - 1}, "{3 [a b c]}")
	c.lists(object{"pageNo": 2, "pageSize": 2}, "{3 [c]}")
	c.lists(object{"pageNo": 1<<31 - 1, "pageSize": 1<<31 - 1}, "{3 []}")
	c.lists(object{"pageNo": -1 << 31, "pageSize": -1}, "{3 []}")
}

func TestInAnOutageTheLastListOfNacosSaysWhatIsAbsent(t *testing.T) {
	t.Parallel()
	places := []httpnacos.Place{place("r", "", "DEFAULT_GROUP"), place("other", "", "DEFAULT_GROUP")}
	places[0].Nacos = true
	n := start(t, setup{places: places, fill: func(fakes map[string]*registrytest.Fake) { fakes["r"].Put("web", at(1)) }})
	c := n.dial("")
	c.lists(object{"pageSize": 9}, "{1 [web]}")
	kill := func(name string) {
		n.fakes[name].SetError(errors.New("dead"))
		n.fakes[name].DropWatches(errors.New("dead"))
		must(t, n.cache.Invalidate(t.Context(), &registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{{Key: registry.Key{Registry: name, Name: "web"}}}}))
	}
	fails := func(name string) {
		testkit.Until(t, "the cache cannot say whether "+name+" has a name", func() bool {
			_, err := n.cache.Lookup(t.Context(), &registry.Query{Registry: name, Name: "we", MaxAge: -1})
			return !errors.Is(err, registry.ErrNotFound)
		})
	}
	kill("r")
	fails("r")
	c.queries("we", "we")
	c.subscribes("Dubbo-Nacos-Test", "Dubbo-Nacos-Test")
	c.queries("web", "QueryServiceResponse 502")
	kill("other")
	testkit.Until(t, "the list of another registry proves nothing", func() bool {
		return summary(c.Ask("ServiceQueryRequest", object{"serviceName": "new"})) == "QueryServiceResponse 502"
	})
}

func TestBadRequestsAreRefusedInTheirOwnType(t *testing.T) {
	t.Parallel()
	c := start(t, setup{}).dial("")
	for _, request := range []object{{}, {"serviceName": 1}, {"serviceName": "a@@b"}, {"serviceName": "a\x00"}, {"serviceName": "a", "cluster": strings.Repeat("c", 5000)}} {
		c.gets("ServiceQueryRequest", request, "QueryServiceResponse 400")
	}
	c.gets("ServiceListRequest", object{"selector": "{}"}, "ServiceListResponse 400")
	c.gets("LockOperationRequest", object{}, "ErrorResponse 302")
	c.gets("HealthCheckRequest", object{}, "")
}

func TestASlowNacosProvesNoAbsence(t *testing.T) {
	t.Parallel()
	p := place("r", "", "DEFAULT_GROUP")
	p.Nacos = true
	n := start(t, setup{places: []httpnacos.Place{p}, fill: func(fakes map[string]*registrytest.Fake) { fakes["r"].Put("web", at(1)) }})
	c, late := n.dial(""), &registry.UpstreamError{Timeout: true, Err: errors.New("late")}
	c.lists(object{"pageSize": 9}, "{1 [web]}")
	n.fakes["r"].SetError(late)
	n.fakes["r"].DropWatches(late)
	testkit.Until(t, "a service that may be new gives an error", func() bool {
		return summary(c.Ask("ServiceQueryRequest", object{"serviceName": "new"})) == "QueryServiceResponse 504"
	})
	c.queries("Dubbo-Nacos-Test", "Dubbo-Nacos-Test")
}

func TestAListBeyondTheBoundOnAgeProvesNoAbsence(t *testing.T) {
	t.Parallel()
	p := place("r", "", "DEFAULT_GROUP")
	p.Nacos = true
	n := start(t, setup{places: []httpnacos.Place{p}, maxAge: time.Second, fill: func(fakes map[string]*registrytest.Fake) { fakes["r"].Put("web", at(1)) }})
	c := n.dial("")
	c.lists(object{"pageSize": 9}, "{1 [web]}")
	n.fakes["r"].SetError(errors.New("dead"))
	n.fakes["r"].DropWatches(errors.New("dead"))
	testkit.Until(t, "even Dubbo's name gives an error", func() bool {
		return summary(c.Ask("ServiceQueryRequest", object{"serviceName": "Dubbo-Nacos-Test"})) == "QueryServiceResponse 502"
	})
}
