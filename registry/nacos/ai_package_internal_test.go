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
