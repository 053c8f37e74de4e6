package nacos_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/nacosmeta"
	"github.com/edgecache/edgecache/registry"
)

// behindGateway has SECRET in every place where users of Nacos put one.
const behindGateway = `"id":"7","protocol":"http","frontProtocol":"mcp-sse","capabilities":["TOOL"],
	"frontendEndpoints":[{"address":"gw","port":80,"path":"/x"}],
	"backendEndpoints":[{"address":"SECRET-2","port":1},{"address":"SECRET-1","port":1,"headers":null}],
	"remoteServerConfig":{"exportPath":"/api","serviceRef":{"serviceName":"s","transportProtocol":null},
		"frontEndpointConfigList":[{"headers":[{"value":"SECRET-3"}]}]},
	"localServerConfig":{"mcpServers":{"x":{"command":"run","args":["SECRET-4"],"env":{"KEY":"SECRET-5"}}}},
	"toolSpec":{"encryptData":{"data":"SECRET-6"},"securitySchemes":[{"defaultCredential":"SECRET-7"}],"extensions":{"a":"SECRET-8"},
		"tools":[{"name":"a","description":null,"inputSchema":{"default":null}}],
		"toolsMeta":{"a":{"enabled":true,"invokeContext":{"key":"SECRET-9"},"templates":{"t":"SECRET-0"}}}}`

func TestAnEntryKeepsNacosOwnFieldsWithoutSecrets(t *testing.T) {
	rec := described(t, behindGateway)
	const want = `{"id":"7","protocol":"http","frontProtocol":"mcp-sse","capabilities":["TOOL"],"gateway":true,` +
		`"remoteServerConfig":{"exportPath":"/api","serviceRef":{"serviceName":"s"}},` +
		`"toolSpec":{"tools":[{"inputSchema":{"default":null},"name":"a"}],"toolsMeta":{"a":{"enabled":true}}}}`
	if got, _ := json.Marshal(nacosmeta.Read(rec.Versions[0].Document)); string(got) != want {
		t.Errorf("got\n%s, want\n%s", got, want)
	}
	if strings.Contains(string(rec.Document), "SECRET") {
		t.Errorf("a secret is in %s", rec.Document)
	}
}

func TestSecretsAreKeptIfTheOperatorSharesThem(t *testing.T) {
	o := scripted(t, map[string]string{"/v3/client/ai/mcp?mcpName=x": `{"code":0,"data":{"name":"x","version":"1",` + behindGateway + `}}`})
	without := openCatalog(t, registry.KindMCP, o)
	o.ShareSecrets = true
	with := openCatalog(t, registry.KindMCP, o)
	document := string(find(t, with, "x").Document)
	if got, want := strings.Count(document, "SECRET"), strings.Count(behindGateway, "SECRET"); got != want {
		t.Errorf("%d of %d secrets are in %s", got, want, document)
	}
	if strings.Index(document, "SECRET-1") > strings.Index(document, "SECRET-2") {
		t.Errorf("the addresses are not sorted, so nodes may differ: %s", document)
	}
	if with.Identity() == without.Identity() {
		t.Error("records with secrets pass for those without")
	}
}
