package node

import (
	"strings"
	"testing"
)

func TestMistakesInOIDCNameTheirKey(t *testing.T) {
	for section, want := range map[string]string{
		"{issuer: \"https://login.example.com\"}":                                                                                   "oidc.roles: empty",
		"{roles: [{claim: sub, value: jo, scopes: [read]}]}":                                                                        "oidc.issuer: empty",
		"{issuer: \"https://login.example.com\", ports: [data], roles: [{claim: sub, value: jo, scopes: [read]}]}":                  `oidc.ports[0]: "data": http or admin expected`,
		"{issuer: \"https://login.example.com\", roles: [{claim: sub, value: jo, scopes: [read], registries: [consul]}]}":           `oidc.roles[0].registries: there is no registry "consul"`,
		"{issuer: \"https://login.example.com\", algorithms: [HS256], roles: [{claim: sub, value: jo, scopes: [reed]}]}":            `oidc.algorithms[0]: "HS256": one of`,
		"{issuer: \"https://login.example.com\", audience: \"\", ports: [], roles: [{claim: sub, value: jo, scopes: [read]}]}":      "oidc.ports: empty",
		"{issuer: \"https://login.example.com\", roles: [{claim: sub, value: jo, scopes: [read], read: [services/web, consul/a]}]}": `oidc.roles[0].read: "consul/a": there is no such registry`,
	} {
		_, _, err := Source{}.Parse([]byte("oidc: " + section + "\n"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", section, err, want)
		}
	}
}
