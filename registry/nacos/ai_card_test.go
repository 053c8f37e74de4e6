package nacos_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos"
)

const (
	tripCard      = "/v3/admin/ai/a2a?agentName=trip"
	tripPublished = tripCard + "&registrationType=URL&version=1"
	tripInstances = "/v3/client/ns/instance/list?clusterName=%2C&groupName=agent-endpoints&serviceName=trip%3A%3A1"
)

// serviceCard is the answer for an agent with a main address and these interfaces,
// each of the form "host transport version".
func serviceCard(main, version string, interfaces ...string) string {
	var list []string
	for _, i := range interfaces {
		part := strings.Fields(i)
		list = append(list, fmt.Sprintf(`{"url":"http://%s","transport":%q,"protocolBinding":%[2]q,"protocolVersion":%q}`, part[0], part[1], part[2]))
	}
	return fmt.Sprintf(`{"code":0,"data":{"name":"trip","version":"1","registrationType":"SERVICE","preferredTransport":"JSONRPC",`+
		`"url":"http://%s","protocolVersion":%q,"additionalInterfaces":[%s],"supportedInterfaces":[%[3]s]}}`, main, version, strings.Join(list, ","))
}

func TestTheOrderOfRegisteredAddressesChangesNoCard(t *testing.T) {
	var records []*registry.Record
	for _, card := range []string{
		serviceCard("b", "1.0", "a GRPC 1.0", "b JSONRPC 1.0", "c JSONRPC 0.3"), serviceCard("c", "0.3", "c JSONRPC 0.3", "b JSONRPC 1.0", "a GRPC 1.0"),
	} {
		records = append(records, find(t, openCatalog(t, registry.KindAgent, scripted(t, map[string]string{tripCard: card})), "trip"))
	}
	if a, b := records[0], records[1]; string(a.Document) != string(b.Document) || a.Revision != b.Revision || a.Instances[0].Main().URL != "http://b" {
		t.Errorf("the cards are\n%s\n%s", a.Document, b.Document)
	}
}

func TestPublishedAddressesAreAFallback(t *testing.T) {
	one, other := serviceCard("a", "1.0", "a JSONRPC 1.0"), serviceCard("b", "1.0", "b JSONRPC 1.0")
	const nobody, somebody = `{"code":0,"data":[]}`, `{"code":0,"data":[{"ip":"a"}]}`
	for name, row := range map[string]struct {
		answers map[string]string
		want    addresses.Mark
	}{
		"only a URL":                     {map[string]string{tripCard: serviceCard("a", "1.0")}, addresses.Fallback},
		"published interfaces":           {map[string]string{tripCard: one, tripPublished: one, tripInstances: nobody}, addresses.Fallback},
		"other interfaces":               {map[string]string{tripCard: other, tripPublished: one, tripInstances: nobody}, addresses.Registered},
		"registered as published":        {map[string]string{tripCard: one, tripPublished: one, tripInstances: somebody}, addresses.Registered},
		"an agent of another type":       {map[string]string{tripCard: strings.Replace(one, "SERVICE", "URL", 1)}, ""},
		"instances that may not be read": {map[string]string{tripCard: one, tripPublished: one, tripInstances: forbidden}, addresses.Registered},
	} {
		rec := find(t, openCatalog(t, registry.KindAgent, scripted(t, row.answers)), "trip")
		if got := addresses.Of(rec); got != row.want || len(rec.Instances) == 0 {
			t.Errorf("%s: %d addresses, marked %q; want %q", name, len(rec.Instances), got, row.want)
		}
	}
}

func TestAddressesThatVanishGetTheirGrace(t *testing.T) {
	const weather = "/v3/client/ai/mcp?mcpName=trip"
	server := func(more string) string {
		return `{"code":0,"data":{"version":"1","protocol":"mcp-sse","backendEndpoints":[{"address":"behind"}],` +
			`"remoteServerConfig":{"frontEndpointConfigList":[{}]}` + more + `}}`
	}
	gateway := server(`,"frontendEndpoints":[{"address":"a"}]`)
	for name, row := range map[string]struct {
		kind                registry.Kind
		path, before, after string
		want                string
	}{
		"an agent's":        {registry.KindAgent, tripCard, serviceCard("a", "1.0", "a JSONRPC 1.0"), serviceCard("b", "1.0"), "http://a"},
		"a gateway's":       {registry.KindMCP, weather, gateway, server(""), "http://a"},
		"turned off":        {registry.KindMCP, weather, gateway, server(`,"enabled":false`), ""},
		"another replica's": {registry.KindAgent, tripCard, serviceCard("a", "1.0", "a JSONRPC 1.0"), serviceCard("b", "1.0", "b JSONRPC 1.0"), "http://b"},
	} {
		var now atomic.Pointer[nacos.Catalog]
		o := cache.Defaults()
		o.Empty.Grace = time.Hour
		o.Registries = []cache.Registry{{Name: "nacos", Kind: row.kind, Timeout: testkit.Patience,
			Source: registry.SourceFunc(func(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
				return now.Load().Lookup(ctx, name, have)
			})}}
		c, err := cache.New(o)
		if err == nil {
			err = c.Open()
		}
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, answer := range []string{row.before, row.after} {
			now.Store(openCatalog(t, row.kind, scripted(t, map[string]string{row.path: answer})))
			_, _ = c.Lookup(t.Context(), &registry.Query{Registry: "nacos", Name: "trip", MaxAge: 0, Timeout: testkit.Patience}) // what is held counts
		}
		a, err := c.Lookup(t.Context(), &registry.Query{Registry: "nacos", Name: "trip", MaxAge: -1, OnlyCached: true})
		if err == nil && len(a.Record.Instances) > 0 {
			got = a.Record.Instances[0].Main().URL
		}
		if err = errors.Join(err, c.Close()); err != nil || got != row.want {
			t.Errorf("%s: the address is %q, %v; want %q", name, got, err, row.want)
		}
	}
}

func TestAFailureDoesNotShortenTheListOfVersions(t *testing.T) {
	for _, failure := range []string{`500 {"code":30000}`, `{"code":30000,"message":"server error"}`, `503 down`} {
		c := openCatalog(t, registry.KindAgent, scripted(t, map[string]string{
			tripCard: serviceCard("a", "1.0"), "/v3/admin/ai/a2a/version/list?agentName=trip": failure,
		}))
		if rec, err := lookup(t, c, "trip"); err == nil || isNotFound(err) {
			t.Errorf("%s: %+v, %v", failure, rec, err)
		}
	}
}
