package consul_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// put registers something in the catalog.
func put(t testing.TB, url string, body any) {
	t.Helper()
	putJSON(t, url+"/v1/catalog/register", body)
}

func putJSON(t testing.TB, url string, body any) {
	t.Helper()
	text, err := json.Marshal(body)
	if err != nil {
		t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPut, url, bytes.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatal(resp, err)
	}
	_ = resp.Body.Close()
}

// filters are in Consul's own language, in which selectors lead through lists.
var filters = []string{
	`Checks.Status == "critical"`, `Checks.Status != "critical"`, `not Checks.Status == "critical"`, `"b" in Checks.CheckID`, `Checks is empty`,
	`Service.TaggedAddresses.lan.Address == "10.1.1.1"`, `Service.TaggedAddresses["lan"].Address != "10.1.1.1"`, `Service.Meta.a != "b"`,
	`"a" not in Service.Meta`, `Service.Meta is not empty`, `"V2" in Service.Tags`, `Service.Tags contains "v2"`, `Service.Port == 7`, `Service.Port != 7`,
	`Service.Connect.Native == false and Service.Proxy.DestinationServiceName == ""`, `Service.EnableTagOverride == true`,
	`Service.ID matches "[1]$" or (Node.Node == "node-1" and Service.ID not matches "2")`, `"/odd" in Service.ID`,
	`Service.Proxy.Upstreams is empty`, `Service.Proxy.Upstreams.DestinationName == "db"`, `Service.Proxy.MeshGateway.Mode == "" and Service.Proxy.Expose.Paths is empty`,
	strings.Repeat(`Node.Node == "no such machine" or `, 40) + `Node.Node == "node-1"`,
}

// TestFiftyServicesOfARealConsul compares each field of the answers of a real
// Consul and of a node in front of it.
func TestFiftyServicesOfARealConsul(t *testing.T) {
	t.Parallel()
	real := testkit.StartConsul(t).URL()
	for i := range 50 {
		name, node := fmt.Sprintf("svc-%02d", i), fmt.Sprintf("node-%d", i%7)
		for j := range i%3 + 1 {
			id := fmt.Sprintf("%s-%d", name, j)
			put(t, real, map[string]any{
				"Node": node, "Address": fmt.Sprintf("10.0.0.%d", i%7), "NodeMeta": map[string]string{"rack": fmt.Sprint(i % 7)},
				"TaggedAddresses": map[string]string{"wan": "198.51.100.7"},
				"Service": map[string]any{"ID": id, "Service": name, "Port": 8000 + j, "Tags": []string{"t" + fmt.Sprint(j), "all"},
					"Meta": map[string]string{"version": "1.10", "html": "<b>&"}, "Weights": map[string]int{"Passing": 3, "Warning": 1},
					"TaggedAddresses": map[string]any{"lan": map[string]any{"Address": "10.1.1.1", "Port": 1}}},
				"Checks": []map[string]any{{"Node": node, "CheckID": "c-" + id, "Name": "alive", "ServiceID": id, "Status": []string{"passing", "warning", "critical"}[(i+j)%3]}},
			})
		}
	}
	type object = map[string]any
	put(t, real, object{"Node": "bare", "Address": "10.0.0.8", "Service": object{"ID": "odd-1", "Service": "odd"}})
	put(t, real, object{"Node": "node-1", "SkipNodeUpdate": true, "Address": "10.0.0.1",
		"Service": object{"ID": "odd-2", "Service": "odd", "Port": 7, "Tags": []string{"V2"}, "Meta": object{"a": "b"}, "TaggedAddresses": object{"lan": object{"Address": "10.1.1.1"}}},
		"Checks":  []object{{"Node": "node-1", "CheckID": "a", "ServiceID": "odd-2", "Status": "passing"}, {"Node": "node-1", "CheckID": "b", "ServiceID": "odd-2", "Status": "critical"}}})
	put(t, real, object{"Node": "node-2", "SkipNodeUpdate": true, "Address": "10.0.0.2", "Service": object{"ID": "odd-3", "Service": "odd", "Tags": []string{"v3"}}})
	put(t, real, object{"Node": "node-3", "SkipNodeUpdate": true, "Address": "10.0.0.3", "Service": object{"ID": "odd-4", "Service": "odd", "Kind": "connect-proxy", "Port": 9,
		"Proxy": object{"DestinationServiceName": "web", "Upstreams": []object{{"DestinationName": "db", "LocalBindPort": 9191}}}}})
	n := before(t, real)
	paths := []string{"/v1/catalog/services?node-meta=rack:1", "/v1/health/service/odd?tag=v2&tag=V2", "/v1/catalog/service/odd?tag=v2", "/v1/health/service/odd?tag=v1",
		"/v1/catalog/service/odd?passing", "/v1/health/checks/odd?tag=x&passing", "/v1/catalog/node/NODE-3",
		"/v1/catalog/service/odd", "/v1/catalog/service/odd?filter=" + url.QueryEscape(`ServiceTaggedAddresses.lan.Address == "10.1.1.1" or ServiceConnect.Native == true`),
		"/v1/catalog/services", "/v1/health/state/any", "/v1/health/state/critical", "/v1/catalog/node/node-3", "/v1/catalog/datacenters",
		"/v1/health/service/svc-05?filter=%22t1%22%20in%20Service.Tags", "/v1/health/service/svc-05?node-meta=rack:5", "/v1/health/service/svc-05?node-meta=rack:6"}
	for i := range 50 {
		name := fmt.Sprintf("svc-%02d", i)
		paths = append(paths, "/v1/health/service/"+name, "/v1/health/service/"+name+"?passing", "/v1/health/service/"+name+"?tag=t1",
			"/v1/catalog/service/"+name, "/v1/health/checks/"+name)
	}
	for _, filter := range filters {
		paths = append(paths, "/v1/health/service/odd?filter="+url.QueryEscape(filter))
	}
	for _, path := range paths {
		_, _, want := get(t, real+path)
		status, _, got := get(t, n.URL+path)
		if status != 200 || !reflect.DeepEqual(inOrder(got), inOrder(want)) {
			t.Errorf("%s: %d\n got %v\nwant %v", path, status, inOrder(got), inOrder(want))
		}
	}
}

// inOrder sorts all lists, whose order Consul does not promise.
func inOrder(value any) any {
	switch value := value.(type) {
	case map[string]any:
		for _, v := range value {
			inOrder(v)
		}
	case []any:
		for _, v := range value {
			inOrder(v)
		}
		slices.SortFunc(value, func(a, b any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	}
	return value
}
