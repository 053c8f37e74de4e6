package nacos_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/serverjson"
)

// serverOf returns the record of an MCP server whose versions 1, 2 … have these further fields.
// A field after a bar is one of _meta.
func serverOf(t *testing.T, name string, versions ...string) *registry.Record {
	t.Helper()
	var elements []serverjson.Element
	for i, fields := range versions {
		own, meta, _ := strings.Cut(fields, "|")
		e, err := serverjson.Parse(fmt.Appendf(nil, `{"server":{"name":%q,"version":"%d.0.0",%s},"_meta":{%s}}`, name, i+1, own, meta))
		must(t, err)
		elements = append(elements, e)
	}
	return serverjson.Record(name, elements)
}

const (
	inner     = `"remotes":[{"type":"sse","url":"http://inner:81/sse"}]`
	withdrawn = `"status":"deleted"`
	ownFields = `|"io.github.edgecache/nacos":`
)

// admin returns the status and the body of a request below /v3/admin/ai/mcp.
func (n *node) admin(target string, headers ...string) string {
	n.t.Helper()
	status, body := n.send(http.MethodGet, "/nacos/v3/admin/ai/mcp"+target, "", headers...)
	return fmt.Sprint(status, " ", body)
}

// listed returns the count of all servers, the count of pages, and the names on a page.
func (n *node) listed(query string, headers ...string) string {
	n.t.Helper()
	var said struct {
		Data struct {
			TotalCount, PagesAvailable int
			PageItems                  []struct{ Name string }
		}
	}
	answer := n.admin("/list?"+query, headers...)
	body, ok := strings.CutPrefix(answer, "200 ")
	if !ok {
		return answer
	}
	must(n.t, json.Unmarshal([]byte(body), &said))
	return fmt.Sprint(said.Data)
}

func TestServersOfOtherRegistriesGetTheFormOfNacos(t *testing.T) {
	tools := holding("tools", &registry.Record{Key: registry.Key{Name: "a/remote"}, Document: []byte(`{"tools":[{"name":"t"}]}`), Wishes: registry.NoWishes})
	s := setup{places: []nacos.Place{{Registry: "tools", Kind: registry.KindTools}}, sources: map[string]registry.Source{"tools": tools}}
	n := catalogs(t, registry.KindMCP, s, nil, []*registry.Record{
		serverOf(t, "a/remote", inner, withdrawn, `"remotes":[{"type":"sse","url":"https://s/sse"},{"type":"streamable-http","url":"https://{tenant}/mcp"},
			{"type":"streamable-http","url":"https://a/mcp?x=1"},{"type":"streamable-http","url":"http://[::1]/mcp?x=1"},{"type":"streamable-http","url":"https://a/other"}]`),
		serverOf(t, "local", `"packages":[{"registryType":"npm","identifier":"p","transport":{"type":"stdio"}}]`),
		serverOf(t, "gone", withdrawn),
		{Key: registry.Key{Name: "own"}, Document: serverOf(t, "own", inner).Document, Wishes: registry.NoWishes},
	})
	for query, want := range map[string][]string{
		"mcpName=a/remote": {`200 {"code":0,`, `"protocol":"mcp-streamable","frontProtocol":"mcp-streamable","description":"a/remote"`,
			`"remoteServerConfig":{"exportPath":"/mcp?x=1","serviceRef":null}`,
			`"backendEndpoints":[{"protocol":"https","address":"a","port":443,"path":"/mcp?x=1","headers":null},{"protocol":"http","address":"::1","port":80,"path":"/mcp?x=1","headers":null}]`,
			`"toolSpec":{"tools":[{"description":null,"inputSchema":null,"name":"t"}],"toolsMeta":{}}`,
			`"allVersions":[{"version":"1.0.0","release_date":"","is_latest":false},{"version":"3.0.0","release_date":"","is_latest":true}]`},
		"mcpName=a/remote&version=1.0.0":             {`"protocol":"mcp-sse"`, `"toolSpec":null`},
		"mcpName=a/remote&version=2.0.0":             {`404 {"code":50001`},
		"mcpName=local":                              {`"protocol":"stdio"`, `"remoteServerConfig":null,"localServerConfig":{"mcpServers":{"local":{"args":["-y","p"],"command":"npx"}}}`},
		"mcpId=25bf8e1a-2393-f110-8d37-029b3df55932": {`"name":"local"`},
		"mcpName=own&version=1.0.0":                  {`"address":"inner"`},
		"mcpName=own&version=2":                      {`404 {"code":50001`},
		"mcpId=7":                                    {`404 {"code":50000`},
		"mcpName=gone":                               {`404 {"code":50000`},
		"":                                           {`400 {"code":10000`},
	} {
		contains(t, n.admin("?"+query), want...)
	}
	contains(t, n.listed(""), "[{a/remote} {local} {own}]")
	c := n.dial("")
	contains(t, c.asks("QueryMcpServerRequest", object{"mcpName": "a/remote", "version": "1.0.0"}), `"mcpServerDetailInfo":{`, `"address":"inner"`)
	contains(t, c.asks("QueryMcpServerRequest", object{"mcpName": "gone"}), "QueryMcpServerResponse 404")
}

func TestARemoteWithVariablesKeepsItsProtocol(t *testing.T) {
	const keyed = `"remotes":[{"type":"sse","url":"https://h/sse?key={key}"}]`
	n := catalogs(t, registry.KindMCP, setup{}, nil, []*registry.Record{
		serverOf(t, "remote", keyed), serverOf(t, "both", keyed+`,"packages":[{"registryType":"npm","identifier":"p","transport":{"type":"stdio"}}]`),
	})
	contains(t, n.admin("?mcpName=remote"), `"protocol":"mcp-sse","frontProtocol":"mcp-sse"`, `"backendEndpoints":[]`)
	contains(t, n.admin("?mcpName=both"), `"protocol":"stdio"`, `"command":"npx"`)
}

func TestServersOfNacosKeepTheirOwnFields(t *testing.T) {
	const gateway = inner + ownFields + `{"id":"7","gateway":true,"protocol":"http","frontProtocol":"mcp-sse","remoteServerConfig":{"exportPath":"/api"}`
	n := catalogs(t, registry.KindMCP, setup{}, []*registry.Record{
		serverOf(t, "gated", gateway+"}"), serverOf(t, "shared", gateway+`,"backendEndpoints":[{"address":"api"}]}`),
		serverOf(t, "off", withdrawn+ownFields+`{"enabled":false,"protocol":"stdio","localServerConfig":{"a":1}}`),
		serverOf(t, "empty", `"title":""`+ownFields+`{"protocol":"mcp-sse","remoteServerConfig":{"exportPath":"/sse"}}`),
	}, nil)
	const at = `[{"protocol":"http","address":"inner","port":81,"path":"/sse","headers":null}]`
	contains(t, n.admin("?mcpName=gated"), `"id":"7"`, `"protocol":"mcp-sse"`, `"exportPath":"/sse"`, `"backendEndpoints":`+at, `"frontendEndpoints":`+at)
	contains(t, n.admin("?mcpName=shared"), `"protocol":"http","frontProtocol":"mcp-sse"`, `"exportPath":"/api"`, `"backendEndpoints":[{"address":"api"}]`, `"frontendEndpoints":`+at)
	contains(t, n.admin("?mcpName=off"), `"localServerConfig":{"a":1},"enabled":false,"status":"active"`)
	contains(t, n.admin("?mcpName=empty"), `"protocol":"mcp-sse"`, `"exportPath":"/sse"`, `"backendEndpoints":[]`)
}

func TestServersAreListedInPages(t *testing.T) {
	n := catalogs(t, registry.KindMCP, setup{}, []*registry.Record{serverOf(t, "ab", inner), serverOf(t, "c", inner)},
		[]*registry.Record{serverOf(t, "b", inner), serverOf(t, "c", inner), serverOf(t, "gone", withdrawn)})
	for query, want := range map[string]string{
		"": "{3 1 [{ab} {b} {c}]}", "pageNo=2&pageSize=2": "{3 2 [{c}]}", "pageNo=2147483647&pageSize=2147483647": "{3 1 []}",
		"mcpName=b": "{1 1 [{b}]}", "mcpName=b&search=blur": "{2 1 [{ab} {b}]}", "mcpName=z": "{0 0 []}",
		"pageNo=0": `400 {"code":20002`, "pageSize=x": `400 {"code":20002`, "search=any": `400 {"code":20002`,
	} {
		contains(t, n.listed(query), want)
	}
}

func TestTokensAndFiltersApplyToServers(t *testing.T) {
	n := catalogs(t, registry.KindMCP, guarded, []*registry.Record{
		serverOf(t, "mine", inner), serverOf(t, "denied", inner+ownFields+`{"id":"1"}`), serverOf(t, "foreign", inner+ownFields+`{"id":"2"}`),
	}, nil).mirrored()
	const login = "password: app-secret" // as the routers send it
	contains(t, n.listed("", login), "{1 1 [{mine}]}")
	contains(t, n.admin("?mcpName=mine", login), `"address":"mirror"`, "!inner")
	for _, query := range []string{"mcpName=denied", "mcpName=foreign", "mcpId=1", "mcpId=2", "mcpName=denied&version=9"} {
		contains(t, n.admin("?"+query, login), `404 {"code":50000`)
	}
	contains(t, n.listed(""), "403 {")
	contains(t, n.admin("?mcpName=mine"), "403 {")
}

func TestAnOutageMakesNoEmptyListOfServers(t *testing.T) {
	n := catalogs(t, registry.KindMCP, setup{sources: map[string]registry.Source{"nacos": failing("nacos"), "other": failing("other")}}, nil, nil)
	for _, got := range []string{n.listed(""), n.admin("?mcpName=a"), n.admin("?mcpId=1")} {
		if !strings.HasPrefix(got, "50") {
			t.Errorf("got %s", got)
		}
	}
}
