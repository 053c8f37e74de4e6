package node

import (
	"strings"
	"testing"
)

func TestMistakesAboutKeysAreNamed(t *testing.T) {
	const cached = "registries: [{name: one, type: consul, kv: [a/]}]\n"
	reading := func(rule string) string {
		return `http: {tokens: [{name: t, sha256: ` + strings.Repeat("a", 64) + `, scopes: [read], read: ["` + rule + `"]}]}` + "\n"
	}
	for text, want := range map[string]string{
		`registries: [{name: one, type: consul, kv: ["", a/, a/, a/b]}]`:                 "",
		cached + reading("one.kv/a/*"):                                                   "",
		cached + reading("*.kv/a/*"):                                                     "there is no such registry",
		cached + "http: {faces: [mcp]}":                                                  "add consul to http.faces",
		`registries: [{name: one, type: consul, kv: [/a]}]`:                              "without a leading or doubled slash",
		`registries: [{name: one, type: consul, kv: ["a/*"]}]`:                           "without *",
		`registries: [{name: one, type: consul, kv: [a]}, {name: one.kv, type: consul}]`: "one.kv, which is taken",
		`registries: [{name: ` + strings.Repeat("x", 61) + `, type: consul, kv: [a]}]`:   "too long",
	} {
		_, _, err := Source{File: "test.yaml"}.Parse([]byte(text))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

func TestPrefixesChangeTheShapeOfNoRegistry(t *testing.T) {
	digests := func(options string) (list []string) {
		cfg, _ := parse(t, "registries: [{name: one, type: consul"+options+"}]\n", nil, nil)
		n := &Node{config: cfg, tracing: &tracing{}}
		opened, err := n.openSources(cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer opened.close(nil) //nolint:errcheck // they have no connections
		for _, r := range n.registries(cfg, opened) {
			list = append(list, r.Identity+r.Shape+r.Scope)
		}
		return list
	}
	none, one, two := digests(""), digests(", kv: [a/]"), digests(", kv: [a/, b/]")
	if none[0] != one[0] || one[0] != two[0] || one[1] != two[1] {
		t.Errorf("got %q, %q and %q", none, one, two)
	}
}

func TestKeysThatNeedNoTokenCauseAWarning(t *testing.T) {
	token := `tokens: [{name: t, sha256: ` + strings.Repeat("a", 64) + `, scopes: [read]}]`
	for http, want := range map[string]bool{
		`listen: "127.0.0.1:7400"`: false, `listen: ":7400"`: true, `listen: ":7400", ` + token: false,
		`listen: ":7400", anonymous: [consul], ` + token: true, `listen: ":7400", anonymous: [prometheus], ` + token: false,
	} {
		_, warnings := parse(t, "http: {"+http+"}\nregistries: [{name: one, type: consul, kv: [a/]}]\n", nil, nil)
		if got := strings.Contains(strings.Join(warnings, "\n"), "everybody can read these keys"); got != want {
			t.Errorf("%s: got %q", http, warnings)
		}
	}
}
