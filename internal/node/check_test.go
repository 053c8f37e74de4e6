package node

import (
	"strings"
	"testing"
)

func TestFacesThatAnyPageMayReadAreNamed(t *testing.T) {
	const (
		servers = "registries: [{name: servers, type: file, path: servers.yaml, kind: mcp}]\n"
		token   = "tokens: [{name: ci, sha256: f98103e9217f099208569d295c1b276f1821348636c268c854bb2a086e0037cd, scopes: [read]}]"
	)
	for text, want := range map[string]string{
		"registries: [{name: consul, type: consul}]": "",
		servers:                                             "catalog mcp",
		servers + "http: {cors: [none]}":                    "",
		servers + "http: {faces: [a2a, mcp]}":               "mcp",
		servers + "http: {" + token + "}":                   "",
		servers + "http: {anonymous: [mcp], " + token + "}": "mcp",
	} {
		cfg, _, err := Source{}.Parse([]byte(text))
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if got := strings.Join(cfg.OpenToPages(), " "); got != want {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}
