package config

import (
	"regexp"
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

func TestWritesThatMayNotBeMeantCauseAWarning(t *testing.T) {
	const writes = "\nregistries: [{name: one, type: consul}, {name: users, type: redis, write: true}]"
	token := "tokens: [{name: a, scopes: [write], sha256: " + strings.Repeat("a", 64)
	for text, want := range map[string]string{
		`http: {listen: "127.0.0.1:7400"}` + writes:                                "",
		`http: {listen: ":7400"}` + "\nregistries: [{name: users, type: redis}]":   "",
		`http: {listen: ":7400"}` + writes:                                         "can set and delete its values",
		`http: {listen: ":7400", ` + token + "}]}" + writes:                        "",
		"consul: {proxy: on}\nhttp: {" + token + "}]}" + writes:                    "as well as to Consul",
		"consul: {proxy: on}\nhttp: {" + token + ", registries: [one]}]}" + writes: "",
	} {
		_, warnings := parse(t, text, nil, nil)
		if got := strings.Join(warnings, "\n"); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s\ngot %q, want %q", text, got, want)
		}
	}
}

// The guide runs `check` on its own configurations.
func TestTheExamplesForNewcomersAreValid(t *testing.T) {
	configuration := regexp.MustCompile("(?s)```yaml\n([^`]*registries:\n[^`]*)```")
	found := 0
	for _, page := range []string{"connect/from-go-micro", "connect/feed-writes", "connect/nacos-clients#Spring AI Alibaba", "connect/mcp"} {
		for _, block := range configuration.FindAllStringSubmatch(manualText(t, page), -1) {
			found++
			withoutFiles := strings.ReplaceAll(block[1], "password_file:", "password:")
			if _, _, err := (Source{}).Parse([]byte(withoutFiles)); err != nil {
				t.Errorf("%s: %v", page, err)
			}
		}
	}
	if found == 0 {
		t.Error("no page has a configuration")
	}
}
