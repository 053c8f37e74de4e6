package config

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestALikelySlipIsAWarning(t *testing.T) {
	const (
		consul = "registries: [{name: api, type: consul, kv: [a/]}]\n"
		member = consul + "gossip: {peer_listen: '127.0.0.1:7402'}\n"
		issuer = "oidc: {issuer: 'https://id.example', roles: [{claim: sub, value: a, scopes: [read]}]}\n"
		filter = "filters: [{name: f, plugin: 'builtin:zone-affinity', "
	)
	token := func(keys string) string {
		return "http: {tokens: [{name: leaf, sha256: " + strings.Repeat("a", 64) + ", scopes: [read, invalidate], " + keys + "}]}\n"
	}
	entry := func(keys string) string { return "registries: [{name: a, type: consul, " + keys + "}]\n" }
	rule := func(keys string) string {
		return "registries: [{name: a, type: http, address: 'http://127.0.0.1:1', listen: '127.0.0.1:2', rules: [{ttl: 1m, " + keys + "}]}]"
	}
	file := testkit.Files(t, "hush.token", "x")
	for _, row := range [][2]string{
		{member + token("") + "leaves: {tokens: [leaf, hush]}", "leaves.tokens[1] admits no leaf"},
		{member + token("") + "leaves: {tokens: ['oidc:jo']}", "leaves.tokens[0] admits no leaf"},
		{member + token("") + issuer + "leaves: {tokens: [leaf, 'oidc:jo']}", ""},
		{consul + token("registries: [aip]"), `http.tokens[0].registries: there is no registry "aip"; this node has [api, api.kv]`},
		{consul + token("registries: [api, api.kv]"), ""},
		{"parent: {address: ['127.0.0.1:1']}\n" + token("registries: [api]") + filter + "registries: [api]}]", ""},
		{consul + filter + "registries: [aip]}]", `filters[0].registries: there is no registry "aip"`},
		{consul + filter + "registries: [api, 'eu-*']}]", ""},

		{consul + "node: {data_dir: '~/x'}", "node.data_dir: ~ is taken for a directory"},
		{consul + "node: {relative_to: file}\naudit: {path: '~/x'}", "audit.path: ~ is taken"},
		{"registries: [{name: a, type: file, path: [a, '~/hush']}]", "registries[0].path[1]: ~ is taken"},
		{consul + "node: {data_dir: './~/x', zone: '~/'}", ""},

		{rule("path: '/api/.*'"), `registries[0].rules[0].path: "/api/.*" looks like a regular expression; a glob expected, where * stands for any characters, as in "/api/*"`},
		{rule("path: '/*', drop_parameters: ['utm_.*']"), `as in "utm_*"`},
		{rule("path: '/.well-known/*', drop_cookies: ['.AspNetCore.*']"), ""},
		{entry("services: ['^web-.+$']"), `as in "web-*"`},
		{entry("warm: ['(web|db)']"), "registries[0].warm[0]: "},
		{consul + filter + "services: ['web[0-9]']}]", "filters[0].services[0]: "},
		{entry(`services: ['com.example.*', '*.*', 'db-?', 'a[0]', 'App\data\*', 'user:{1}|*']`), ""},

		{entry("warm: al"), `registries[0].warm: "al" is taken as a name; did you mean warm: all?`},
		{entry("warm: Watch"), "did you mean warm: watched?"},
		{entry("warm: [auth]"), ""},
		{entry("warm: [al, web]"), ""},

		{entry("address: 'http://127.0.0.1:1', tls: {server_name: a}"), "registries[0].tls has no effect: "},
		{entry("address: ['http://127.0.0.1:1', 'https://127.0.0.1:2'], tls: {server_name: a}"), ""},
		{"registries: [{name: a, type: redis, address: '127.0.0.1:1', tls: {server_name: a}}]", ""},
		{"parent: {address: ['127.0.0.1:1']}\nmirrors: [{name: a, listen: '127.0.0.1:2', address: 'http://127.0.0.1:3', tls: {server_name: a}}]", "mirrors[0].tls has no effect: "},

		{entry("token: '$CT'"), "registries[0].token: $NAME is sent as it is written; ${env.NAME} stands for a variable"},
		{entry("token: '" + file + "'"), "registries[0].token: the path of a file is sent as it is written; token_file reads the file"},
		{"registries: [{name: a, type: redis, password: '" + file + "'}]", "password_file reads the file"},
		{"registries: [{name: a, type: redis, password: 'pa$SWORD'}, {name: b, type: redis, password: '$ecret'}, {name: c, type: redis, password: /}]", ""},
	} {
		_, warnings := parse(t, row[0], nil, nil)
		var got string
		for _, w := range warnings {
			if !strings.Contains(w, "everybody can read these keys") {
				got += w + "\n"
			}
		}
		if want := row[1]; (got == "") != (want == "") || !strings.Contains(got, want) || strings.Contains(got, "hush") {
			t.Errorf("%s\nwarns %q, want %q", row[0], got, want)
		}
	}
}
