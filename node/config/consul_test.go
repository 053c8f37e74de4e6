package config

import (
	"strings"
	"testing"
)

func TestTheProxyNeedsOneConsul(t *testing.T) {
	const consul, file = "{name: one, type: consul}", "{name: files, type: file, path: /x.yaml}"
	for _, row := range []struct{ proxy, registries, want string }{
		{"off", "", ""}, {"off", consul, ""}, {"on", consul + ", " + file, ""}, {"one", consul + ", {name: two, type: consul}", ""},
		{"on", file, "consul.proxy: on: there is no registry of type consul"},
		{"on", consul + ", {name: two, type: consul}", "on: there are 2 registries of type consul; one of one, two expected"},
		{"nowhere", consul, `there is no registry "nowhere"; off, on, or the name of a registry of type consul expected`},
		{"files", consul + ", " + file, `"files" is of type file; a registry of type consul expected`},
		{"on", `{name: one, type: consul, address: "http://me:secret@127.0.0.1:8500"}`, "registry one has a user in its address"},
	} {
		text := "consul: {proxy: " + row.proxy + "}\nregistries: [" + row.registries + "]\n"
		_, _, err := Source{File: "test.yaml"}.Parse([]byte(text))
		switch {
		case row.want == "" && err != nil:
			t.Errorf("%s: %v", text, err)
		case row.want != "" && (err == nil || !strings.Contains(err.Error(), row.want) || strings.Contains(err.Error(), "secret")):
			t.Errorf("%s: got %v, want %s", text, err, row.want)
		}
	}
}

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

func TestAWayPastConsulsGuardsCausesAWarning(t *testing.T) {
	const (
		plain, withToken = "\nregistries: [{name: one, type: consul}]", "\nregistries: [{name: one, type: consul, token: hush}]"
		reads, writes    = "Consul's ACLs do not protect", "allow_write_http_from"
	)
	tokens := "tokens: [{name: a, scopes: [read], sha256: " + strings.Repeat("a", 64) + "}]"
	for text, want := range map[string]string{
		`consul: {proxy: on}` + withToken:                                          "",
		`http: {listen: "[::1]:7400"}` + withToken:                                 "",
		`http: {listen: ":7400"}` + plain:                                          "",
		`http: {listen: ":7400"}` + withToken:                                      reads,
		`dns: {listen: "0.0.0.0:7453"}` + withToken:                                reads,
		`http: {listen: ":7400", anonymous: [consul], ` + tokens + "}" + withToken: reads,
		`http: {listen: ":7400", ` + tokens + "}\nconsul: {proxy: on}" + withToken: "",
		`http: {listen: "192.0.2.1:7400"}` + "\nconsul: {proxy: on}" + plain:       writes,
		`http: {listen: ":7400", faces: [mcp]}` + "\nconsul: {proxy: on}" + plain:  "",
	} {
		_, warnings := parse(t, text, nil, nil)
		if got := strings.Join(warnings, "\n"); (got == "") != (want == "") || !strings.Contains(got, want) || strings.Contains(got, "hush") {
			t.Errorf("%s\ngot %q, want %q", text, got, want)
		}
	}
}

func TestAConsulAtTheNodesOwnPortIsRefused(t *testing.T) {
	for keys, refused := range map[string]bool{
		``:                                 true,
		`address: "http://localhost:8500"`: true,
		`address: "http://127.0.0.1:8501"`: false,
		`address: ["http://127.0.0.1:8500", "http://consul:8500"]`: false,
	} {
		_, _, err := Source{}.Parse([]byte("http: {listen: \"127.0.0.1:8500\"}\nregistries: [{name: one, type: consul, " + keys + "}]"))
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "the node's own port") {
			t.Errorf("%s: %v", keys, err)
		}
	}
}
