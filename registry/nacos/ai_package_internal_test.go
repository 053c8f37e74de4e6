package nacos

import (
	"strings"
	"testing"
)

func TestALocalServerHasADescriptionAndNoValuesOfArguments(t *testing.T) {
	var s mcpServer
	err := unmarshal([]byte(`{"protocol":"stdio","description":null,"localServerConfig":{"mcpServers":{"db":{"command":"npx",
		"args":["-y","db","postgresql://app:HUSH@db","--api-key","HUSH","--token=HUSH","-pHUSH","-v"]}}}}`), &s)
	if err != nil {
		t.Fatal(err)
	}
	raw, err := s.element("db", edition{version: "1.0.0"}, false)
	const want = `[{"type":"positional","valueHint":"argument_1","isRequired":true},{"type":"positional","value":"--api-key"},` +
		`{"type":"positional","valueHint":"api-key","isRequired":true},{"type":"named","name":"--token","isRequired":true},` +
		`{"type":"positional","valueHint":"argument_5","isRequired":true},{"type":"positional","value":"-v"}]`
	if text := string(raw); err != nil || !strings.Contains(text, want) || !strings.Contains(text, `"description":"db"`) || strings.Contains(text, "HUSH") {
		t.Errorf("%s, %v", raw, err)
	}
}

func TestPackagesAndHeadersHaveTheirSecretsOnlyIfThoseAreShared(t *testing.T) {
	const headers = `"headers":[{"name":"Authorization","value":"Bearer HUSH","isSecret":null},{"name":"X-Key","value":"{key}"}]`
	for _, description := range []string{
		`"protocol":"stdio","packages":[null,{"registryType":"npm","identifier":"db","runtimeArguments":null,
			"environmentVariables":[{"name":"Authorization","value":"HUSH"},{"name":"X-Key","default":"HUSH","isSecret":true}],
			"packageArguments":[{"type":"named","name":"--token","value":"HUSH"},{"type":"positional","value":"postgresql://app:HUSH@db"}]}]`,
		`"protocol":"mcp-sse","backendEndpoints":[{"address":"10.0.0.1","port":80,` + headers + `}]`,
		`"protocol":"http","frontProtocol":"mcp-sse","frontendEndpoints":[{"address":"10.0.0.1","port":80,` + headers + `}]`,
	} {
		for _, shared := range []bool{false, true} {
			var s mcpServer
			body := []byte("{" + description + "}")
			if err := unmarshal(body, &s); err != nil {
				t.Fatal(err)
			}
			raw, err := s.element("db", edition{version: "1.0.0", body: body}, shared)
			text := string(raw)
			if err != nil || strings.Contains(text, "HUSH") != shared || !strings.Contains(text, "Authorization") || !strings.Contains(text, "X-Key") {
				t.Errorf("shared %t: %s, %v", shared, raw, err)
			}
		}
	}
}
