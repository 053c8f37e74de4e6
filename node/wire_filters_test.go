package node

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestEachProtocolOfALeafShowsTheWeightsAndPrioritiesOfItsFilters(t *testing.T) {
	testkit.WithoutRace(t) // it compiles the engine of scripts
	t.Parallel()
	script := func(name, changes string) string {
		return fmt.Sprintf("{name: %s, plugin: %q}", name, testkit.Files(t, name+".js", "/* edgecache {name: f, kind: filter, abi: '1.7'} */\n"+
			"export const filter = (all) => all.map((one) => ({...one, "+changes+"}));"))
	}
	services := testkit.Files(t, "s.yaml", "services: [{name: web, instances: [{id: a, address: 192.0.2.1, port: 80}, {id: b, address: 192.0.2.2, port: 80, zone: far}]}]")
	member := openFleetNode(t, "core", fmt.Sprintf("%s%sregistries: [{name: r, type: file, path: %q}]\n", openPort, asParent, services))
	leaf := member.leafWith(t, allPorts+"filters: ["+script("first", "weight: 3, priority: one.zone ? 2 : 0")+", "+script("second", "weight: one.weight + one.priority")+"]\n")
	leaf.awaitAnswer(t, "/v1/services/web", `"id":"a".*"weight":3.*"id":"b".*"weight":5,"priority":2`)
	member.awaitAnswer(t, "/v1/services/web", `"id":"a".*"weight":1.*"id":"b".*"weight":1`)
	for _, row := range [][3]string{
		{leaf.Addrs().HTTP, "/v1/services/web?view=addresses", `^200 192.0.2.1:80\n$`},
		{leaf.Addrs().HTTP, "/v1/health/service/web", `^200 .*"Passing":3,`},
		{leaf.Addrs().Nacos, "/nacos/v1/ns/instance/list?serviceName=web", `"hosts":\[\{[^\]]*"ip":"192.0.2.1"[^\]]*"weight":3,`},
		{leaf.Addrs().Admin, "/v1/explanations/web", `"filter":"second","outcome":"applied","reweighted":\["b"\]`},
	} {
		if got := answerOf(t, row[0], row[1], ""); !regexp.MustCompile(row[2]).MatchString(got) || strings.Contains(got, "192.0.2.2") {
			t.Errorf("%s: %s, want %s without the standby", row[1], got, row[2])
		}
	}
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, leaf.Addrs().DNS)
	}}
	awaitMatch(t, `^1 3, 3 5, <nil>$`, func() (got string) {
		_, records, err := resolver.LookupSRV(t.Context(), "", "", "web.service.consul.")
		for _, r := range records {
			got += fmt.Sprint(r.Priority, " ", r.Weight, ", ")
		}
		return fmt.Sprint(got, err)
	})
}
