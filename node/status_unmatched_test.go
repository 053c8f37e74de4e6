package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

func startNacos(t *testing.T) *nacostest.Server {
	t.Helper()
	s, err := nacostest.Start(nacostest.Options{Major: 3})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	s.Put(nacostest.Service{Group: "DEFAULT_GROUP", Name: "web"},
		nacostest.Host{IP: "10.0.0.1", Port: 80, Weight: 1, Healthy: true, Enabled: true, ClusterName: "east"})
	return s
}

func TestTheStatusNamesTheSelectorsOfAdaptersAndFeedsThatHaveMatchedNothing(t *testing.T) {
	t.Parallel()
	list := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"items": [{"name": "db", "hosts": [{"ip": "10.0.0.2:1", "az": "a", "state": "UP"}]}]}`)
	}))
	t.Cleanup(list.Close)
	n := openFleetNode(t, "alone", openPort+fmt.Sprintf(`registries:
  - {name: agents, type: a2a, agents: [%[2]q], allow: ["http://cards.test"]}
  - {name: apps, type: nacos, address: %[1]q, clusters: [east, wets], warm: all}
  - {name: empty, type: nacos, address: %[1]q, group: SHPO, warm: all}
  - {name: list, type: httpjson, address: %[2]q, list: /all, items: /items, instances: /hosts, next: /nxet, warm: all,
     fields: {address: /ip, zone: /zone, health: /state}, health_values: {UP: passing, DOWM: critical}}
feeds: [{name: news, type: nats, address: "nats://%[3]s", stream: s, subject: "a.*", match: "user:{key}"}]
`, startNacos(t).Address(), list.URL, testkit.Address(t)))
	want := "registries.apps.clusters=wets registries.empty.group=SHPO registries.agents.allow=http://cards.test " +
		"registries.list.fields.zone=/zone registries.list.health_values=DOWM registries.list.next=/nxet " +
		"feeds.news.subject=a.* feeds.news.match=user:{key}"
	awaitMatch(t, "^"+regexp.QuoteMeta(want)+"$", func() string {
		var got []string
		for _, u := range n.Status().Unmatched {
			got = append(got, u.Key+"="+u.Value)
		}
		return strings.Join(got, " ")
	})
}
