package node

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

const (
	// hidingFilter shows a client without a tenant only the instances without one.
	hidingFilter  = `{name: hide, plugin: "builtin:tenant", services: ["web*"], may: [drop, deny], config: {missing: public}}`
	hiddenAddress = "192.0.2.99"
)

// hidingMember returns the sections of a member whose service web has an instance that only one tenant may see.
func hidingMember(t *testing.T) string {
	services := testkit.Files(t, "s.yaml", `services:
  - {name: web, instances: [{id: a, address: 192.0.2.1, port: 80}, {id: b, address: `+hiddenAddress+`, port: 80, metadata: {tenant: acme}}]}
  - {name: db, instances: [{id: c, address: 192.0.2.3, port: 80}]}`)
	return fmt.Sprintf("gossip: {peer_listen: %q}\ncache: {ttl: 10m}\nregistries: [{name: r, type: file, path: %q}]\n", testkit.Address(t), services)
}

// answersForWeb returns what each protocol says of the service web.
func (f fleetNode) answersForWeb(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{
		"batch": answerOf(t, f.Addrs().HTTP, "/v1/lookup", `{"services":[{"name":"web"}]}`),
		"nacos": answerOf(t, f.Addrs().Nacos, "/nacos/v1/ns/instance/list?serviceName=web", ""),
	}
	for _, path := range []string{"/v1/services/web", "/v1/health/service/web", "/v1/catalog/service/web", "/v1/catalog/nodes", "/sd/prometheus", "/v1/catalog/services", "/v1/explanations/web"} {
		all[path] = answerOf(t, f.Addrs().HTTP, path, "")
	}
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, f.Addrs().DNS)
	}}
	all["dns"] = fmt.Sprint(resolver.LookupHost(t.Context(), "web.service.consul."))
	return all
}

func (f fleetNode) mustRefuseWeb(t *testing.T, when string) {
	t.Helper()
	f.awaitAnswer(t, "/v1/services/web", `^503 .*filter-failed`)
	for way, got := range f.answersForWeb(t) {
		if strings.Contains(got, hiddenAddress) || strings.Contains(got, "192.0.2.1") {
			t.Errorf("%s, %s: %s", when, way, got)
		}
	}
	f.awaitAnswer(t, "/v1/services/db", `^200 .*192\.0\.2\.3`)
	f.awaitProblem(t, `{name: hide, plugin: …, registries: [r], services: ["web*"]}`)
}

func TestALeafRefusesTheNamesOfAFilterThatItLacks(t *testing.T) {
	t.Run("may deny", func(t *testing.T) { leafNeeds(t, hidingFilter) })
	t.Run("only drops", func(t *testing.T) {
		testkit.WithoutRace(t) // it compiles the engine of scripts
		script := testkit.Files(t, "hide.js", "/* edgecache {name: hide, kind: filter} */\nexport const filter = (all) => all.filter((one) => one.id !== 'b');")
		leafNeeds(t, fmt.Sprintf(`{name: hide, plugin: %q, services: ["web*"]}`, script))
	})
}

// leafNeeds follows the leaves below a member that gets an entry of `filters`.
func leafNeeds(t *testing.T, entry string) {
	t.Parallel()
	core := openPort + hidingMember(t)
	member := openFleetNode(t, "core", core)
	below := func(parent fleetNode) string {
		return fmt.Sprintf("%s%sparent: {address: [%q]}\n", openPort, allPorts, parent.Addrs().Peer)
	}
	site := openFleetNode(t, "site", below(member)+"leaves: {listen: \"127.0.0.1:0\"}\n")
	shop := openFleetNode(t, "shop", below(site))
	shop.awaitAnswer(t, "/v1/services/web", hiddenAddress)

	filters := "filters: [" + entry + "]\n"
	member.reloadWith(t, core+filters)
	site.mustRefuseWeb(t, "below a member")
	shop.mustRefuseWeb(t, "below a leaf")

	member.reloadWith(t, core+filters+"leaves: {optional_filters: [hide]}\n")
	shop.awaitAnswer(t, "/v1/services/web", hiddenAddress)
	member.reloadWith(t, core+filters)
	shop.mustRefuseWeb(t, "after the waiver")

	member.Close()
	site.Close()
	shop.mustRefuseWeb(t, "in an outage")
	address := shop.config.Parent.Address[0]
	shop = shop.restarted(t)
	shop.mustRefuseWeb(t, "after a restart")

	shop.reloadWith(t, fmt.Sprintf("%s%sparent: {address: [%q]}\n", openPort, allPorts, address)+filters)
	for way, got := range shop.answersForWeb(t) {
		if strings.Contains(got, hiddenAddress) || slices.Contains([]string{"/v1/services/web", "nacos", "dns"}, way) && !strings.Contains(got, "192.0.2.1") {
			t.Errorf("with the filter, %s: %s", way, got)
		}
	}
	if faults := shop.filterFaults(); len(faults) > 0 {
		t.Errorf("with the filter: %v", faults)
	}
}

func TestALeafNeedsNoPreferenceAndLearnsNoPatternThatItMayNotRead(t *testing.T) {
	t.Parallel()
	const token = "the-token-of-leaves"
	member := openFleetNode(t, "core", fmt.Sprintf("http: {listen: \"127.0.0.1:0\", tokens: [{name: leaf, sha256: %x, scopes: [read], read: [r/db]}]}\n", sha256.Sum256([]byte(token)))+
		hidingMember(t)+"filters: ["+hidingFilter+", {name: near, plugin: \"builtin:zone-affinity\"}]\n")
	leaf := openFleetNode(t, "shop", fmt.Sprintf("%sparent: {address: [%q], token_file: %s}\n", openPort, member.Addrs().Peer, testkit.Files(t, "token", token)))
	leaf.awaitAnswer(t, "/v1/services/db", `^200 .*192\.0\.2\.3`)
	if needs := leaf.inherited.Load().Filters; needs == nil || len(needs) > 0 {
		t.Errorf("the leaf has learned %#v", needs)
	}
}

func TestWhichFiltersMeetTheNeedsOfALeaf(t *testing.T) {
	hide := neededFilter{neededPlugin: neededPlugin{Name: "hide", Services: []string{"web*"}}}
	needs := neededFilters{"a": {hide}, "b": {hide}}
	for _, row := range []struct {
		own     registry.NamedFilter
		refuses string
	}{
		{registry.NamedFilter{Name: "hide"}, ""},
		{registry.NamedFilter{Name: "hide", Services: []string{"w*"}}, ""},
		{registry.NamedFilter{Name: "other"}, "a b"},
		{registry.NamedFilter{Name: "hide", Registries: []string{"a"}}, "b"},
		{registry.NamedFilter{Name: "hide", Services: []string{"web"}}, "a b"},
		{registry.NamedFilter{Name: "hide", NeverDenies: true, OnlyPrefers: true}, "a b"},
	} {
		var refuses []string
		for _, f := range needs.lackedBy([]registry.NamedFilter{row.own}) {
			refuses = append(refuses, f.Registries...)
		}
		if got := strings.Join(refuses, " "); got != row.refuses {
			t.Errorf("%+v: refuses in %q, want %q", row.own, got, row.refuses)
		}
	}
}

func TestOnlyAParentThatKnowsOfNeedsEndsThem(t *testing.T) {
	former := &inheritedConfig{Filters: neededFilters{"r": {{neededPlugin: neededPlugin{Name: "hide"}}}}}
	for text, lasts := range map[string]bool{`{"Home":"r"}`: true, `{"Home":"r","Filters":{}}`: false} {
		if got := string(withFormerNeeds([]byte(text), former)); strings.Contains(got, "hide") != lasts || !strings.Contains(got, `"Home":"r"`) {
			t.Errorf("%s has become %s", text, got)
		}
	}
}
