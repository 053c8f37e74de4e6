package consul_test

import (
	"maps"
	"net/http"
	"net/url"
	"reflect"
	"strconv"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// listRoutes are the routes about all services. The first takes Consul's own list,
// and the second looks up each service.
var listRoutes = []string{
	"/v1/catalog/services", "/v1/catalog/services?node-meta=rack:1", "/v1/catalog/nodes", "/v1/catalog/nodes?node-meta=rack:1",
	"/v1/catalog/node/one", "/v1/health/state/any", "/v1/health/state/critical",
}

func indexesAt(t *testing.T, base string) (indexes []string) {
	t.Helper()
	for _, route := range listRoutes {
		status, header, body := get(t, base+route)
		if status != http.StatusOK {
			t.Fatalf("%s: %d %v", route, status, body)
		}
		indexes = append(indexes, header.Get("X-Consul-Index"))
	}
	return indexes
}

// TestIndexesOfListsMoveWhenThoseOfARealConsulDo makes each kind of change on the
// machine "two", which the routes about the machine "one" and its rack do not show.
func TestIndexesOfListsMoveWhenThoseOfARealConsulDo(t *testing.T) {
	t.Parallel()
	type object = map[string]any
	real := testkit.StartConsul(t).URL()
	register := func(service object, more object) func() {
		return func() {
			service["Service"] = "web"
			body := object{"Node": "two", "Address": "10.0.0.2", "Service": service}
			maps.Copy(body, more)
			put(t, real, body)
		}
	}
	check := func(status, output string) func() {
		return func() {
			put(t, real, object{"Node": "two", "SkipNodeUpdate": true, "Check": object{"CheckID": "alive", "ServiceID": "a", "Status": status, "Output": output}})
		}
	}
	put(t, real, object{"Node": "one", "Address": "10.0.0.1", "NodeMeta": object{"rack": "1"}, "Service": object{"Service": "db"}})
	register(object{"ID": "a", "Port": 1, "Weights": object{"Passing": 9, "Warning": 1}}, nil)()
	check("passing", "")()
	awaitOwnEntry(t, real)
	n := before(t, real)
	// apply makes a change, and returns the routes whose index moves only on the node.
	apply := func(what string, change func()) (needless []string) {
		theirs, ours := indexesAt(t, real), indexesAt(t, n.URL)
		change()
		testkit.Until(t, "the node has seen that "+what, func() bool {
			_, _, want := get(t, real+"/v1/health/service/web")
			_, _, got := get(t, n.URL+"/v1/health/service/web")
			return reflect.DeepEqual(inOrder(got), inOrder(want))
		})
		for i, now := range indexesAt(t, real) {
			moved := func() bool { return indexesAt(t, n.URL)[i] != ours[i] }
			if now != theirs[i] {
				testkit.Until(t, what+": the index of "+listRoutes[i]+" moves", moved)
			} else if moved() {
				needless = append(needless, listRoutes[i])
			}
		}
		return needless
	}
	// One round may still see a move that the check has not caused.
	round := 0
	testkit.Until(t, "a change of a check moves no more indexes than in Consul", func() bool {
		round++
		needless := apply("a check changes", check([]string{"passing", "warning"}[round%2], strconv.Itoa(round)))
		return len(needless) == 0
	})
	for _, change := range []struct {
		what string
		make func()
	}{
		{"an instance gets another port", register(object{"ID": "a", "Port": 2}, nil)},
		{"an instance without a check comes", register(object{"ID": "b", "Port": 3}, nil)},
		{"it gets metadata", register(object{"ID": "b", "Port": 3, "Meta": object{"lane": "canary"}}, nil)},
		{"it gets a field that only Consul has", register(object{"ID": "b", "Port": 3, "Meta": object{"lane": "canary"}, "EnableTagOverride": true}, nil)},
		{"it gets a tag", register(object{"ID": "b", "Port": 3, "Tags": []string{"v2"}}, nil)},
		{"its machine gets another address", register(object{"ID": "b", "Port": 3, "Tags": []string{"v2"}}, object{"Address": "10.0.0.3"})},
		{"it goes", func() { putJSON(t, real+"/v1/catalog/deregister", object{"Node": "two", "ServiceID": "b"}) }},
	} {
		apply(change.what, change.make)
	}
}

func TestANewNodeListsAllServicesOfARealConsulWithFewCalls(t *testing.T) {
	t.Parallel()
	type object = map[string]any
	real := testkit.StartConsul(t).URL()
	for i := range manyServices {
		name := "s" + strconv.Itoa(i)
		put(t, real, object{"Node": []string{"one", "two"}[i%2], "Address": "10.0.0.1", "NodeMeta": object{"rack": strconv.Itoa(i % 2)},
			"Service": object{"Service": name, "Port": 80, "Tags": []string{"v" + strconv.Itoa(i%5)}},
			"Check":   object{"CheckID": name, "Name": "alive", "ServiceID": name, "Status": []string{"passing", "passing", "critical"}[i%3]}})
	}
	awaitOwnEntry(t, real)
	answersWithFewCalls(t, real, append(listRoutes, "/v1/health/state/any?filter="+url.QueryEscape(`"v1" in ServiceTags`))...)
}

// awaitOwnEntry waits until a young agent has completed its own entry in the catalog, which moves indexes too.
func awaitOwnEntry(t *testing.T, real string) {
	t.Helper()
	testkit.Until(t, "the agent has registered itself", func() bool {
		_, _, nodes := get(t, real+"/v1/catalog/nodes?filter="+url.QueryEscape(`"lan" in TaggedAddresses`))
		return len(nodes.([]any)) > 0
	})
}
