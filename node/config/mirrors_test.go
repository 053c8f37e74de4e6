package config

import (
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// parseMirror reads a configuration with the mirror m, which has further keys.
func parseMirror(keys, rest string) (*Config, []string, error) {
	for key, value := range map[string]string{"address": "https://127.0.0.1:1", "listen": "127.0.0.1:8081"} {
		if !strings.Contains(keys, key+": ") {
			keys = fmt.Sprintf("%s: %q, %s", key, value, keys)
		}
	}
	return Source{File: "edgecache.yaml"}.Parse(fmt.Appendf(nil, "registries:\n  - {name: m, type: http, %s}\n%s", keys, rest))
}

const aToken = "http: {tokens: [{name: a, sha256: f98103e9217f099208569d295c1b276f1821348636c268c854bb2a086e0037cd, scopes: [read]}]}"

func TestAMirrorRefusesWhatCannotWork(t *testing.T) {
	for _, c := range []struct{ keys, rest, want string }{
		{`warm: all`, "", "registries[0].warm: a mirror does not have this key"},
		{`kind: value`, "", "registries[0].kind: a mirror does not have this key"},
		{`watch: true`, "", "use a feed"},
		{`ttl: -1s`, "", "registries[0].ttl: -1s is negative"},
		{`stale_while_revalidate: -1s`, "", "registries[0].stale_while_revalidate: -1s is negative"},
		{`negative_ttl: 1s`, "", "status_ttl"},
		{`profile: docker`, "", `registries[0].profile: "docker": one of api, apt, `},
		{`token: s3cret`, "", "registries[0].token: all clients"},
		{`token: s3cret, credentials: separate`, aToken, "one of them expected"},
		{`rules: [{path: /a, pass: true, cache_post: true}]`, "", "cache_post has no effect"},
		{`empty: {confirm: 1}`, "", "registries[0].empty: a mirror does not have this key"},
		{`stale_if_error: 0s`, "", ""},
		{``, `filters: [{name: f, plugin: "builtin:zone-affinity", services: ["/admin*"]}]`, `without the first / expected, as in "admin*"`},
		{``, strings.Replace(aToken, "scopes:", `read: ["*"], scopes:`, 1), "only if it spells out the name, as in m"},
		{`preserve_host: true, headers: {host: a}`, "", "preserve_host: it sends the client's Host"},
		{`write: true`, "", "registries[0].write: unknown key"},
		{`listen: ":7400"`, "", "collides with http.listen"},
		{`listen: "localhost:7401"`, "", "collides with admin.listen"},
		{`listen: "127.0.0.1:9848"`, `nacos: {listen: "127.0.0.1:8848"}`, "collides with nacos.listen"},
		{``, `  - {name: n, type: http, address: "https://127.0.0.1:1", listen: "0.0.0.0:8081"}`, "collides with registries.m.listen"},
		{``, `  - {name: n, type: http, address: "https://127.0.0.1:1", listen: "127.0.0.2:8081"}`, ""},
		{``, `  - {name: n, type: http, address: "https://127.0.0.1:2", listen: "127.0.0.1:8081"}`, ""},
		{``, `  - {name: n, type: http, address: "https://127.0.0.1:1/security", listen: "127.0.0.1:8081"}`, ""},
		{``, `  - {name: n, type: http, address: "https://127.0.0.1:1", listen: "127.0.0.1:8081"}`, ""},
		{`website: true`, `  - {name: n, type: http, address: "https://127.0.0.1:1", listen: "127.0.0.1:8081"}`, "registries.m answers to 127.0.0.1:1"},
		{`server_names: [a]`, `  - {name: n, type: http, address: "https://127.0.0.1:1", listen: "127.0.0.1:8081", server_names: [b]}`, ""},
		{`server_names: [a]`, `  - {name: n, type: http, address: "https://127.0.0.1:2", listen: "127.0.0.1:8081", server_names: ["A:443"]}`, "answers to a on"},
		{`server_names: ["*.example"]`, "", "server_names[0]: a host with or without a port expected"},
		{``, `  - {name: both, type: merge, of: [m]}`, `"m" is a mirror`},
		{`address: "http://localhost:8081/api"`, "", "the mirror's own port"},
		{`listen_tls: {cert: ./none.pem, key: ./none.key}`, "", "registries[0].listen_tls"},
		{`headers: {X-Api-Key: s3cret-of-the-node}`, "", "registries[0].headers: all clients would use the node's credential"},
		{`headers: {X-Api-Key: s3cret-of-the-node}`, aToken, ""},
		{`require_token: true`, "", "require_token: all clients"},
		{`require_token: true, credentials: separate`, aToken, "require_token takes it"},
	} {
		_, _, err := parseMirror(c.keys, c.rest)
		if (err == nil) != (c.want == "") || err != nil && (!strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), "1 mistake")) {
			t.Errorf("%s %s: got %v, want %q", c.keys, c.rest, err, c.want)
		}
	}
}

func TestAMirrorThatAllCanReachIsAWarning(t *testing.T) {
	for keys, want := range map[string]bool{``: false, `listen: ":8081"`: true, `listen: ":8081", require_token: true`: false,
		`listen: ":8081", headers: {X-Api-Key: s3cret-of-the-node}`: false, `listen: ":8081", profile: site`: false} {
		_, warnings, err := parseMirror(keys, aToken)
		if got := strings.Contains(fmt.Sprint(warnings), "registry m: whoever reaches :8081"); err != nil || got != want {
			t.Errorf("%s: %q, %v", keys, warnings, err)
		}
	}
}

func TestASiteWhoseVisitorsNeedTokensIsAWarning(t *testing.T) {
	const secret = "{X-Api-Key: s3cret-of-the-node}"
	issued := testkit.NewAuthority(t, "origin").Issue(t, "node")
	cert := fmt.Sprintf("tls: {cert: %s, key: %s}", issued.CertFile, issued.KeyFile)
	for keys, want := range map[string]bool{
		"profile: site, " + cert: true, "profile: site, headers: " + secret: true, "profile: site": false, cert: false,
		"profile: site, credentials: separate, " + cert: false, "profile: site, require_token: true, " + cert: false,
		"profile: site, headers: {Authorization: s3cret-of-the-node}": false,
	} {
		_, warnings, err := parseMirror(keys, aToken)
		if got := strings.Contains(fmt.Sprint(warnings), "set credentials: separate"); err != nil || got != want {
			t.Errorf("%s: %q, %v", keys, warnings, err)
		}
	}
}

func TestThePrintedMirrorCanBeReadAgainAndHasNoSecret(t *testing.T) {
	cfg, _, err := parseMirror(`headers: {X-Api-Key: s3cret-of-the-node}, rules: [{path: "/a*", ttl: 0s}, {path: "/b*", invalidate: none, status_ttl: {404: 1m}, response_headers: {X-A: ""}}]`, aToken)
	if err != nil {
		t.Fatal(err)
	}
	text, err := cfg.Effective()
	_, entry, _ := strings.Cut(text, "\nregistries:")
	if err != nil || strings.Contains(text, "s3cret") || strings.Contains(entry, "warm:") || !strings.Contains(entry, "ttl: 0s") {
		t.Fatalf("%v\n%s", err, entry)
	}
	again, _, err := Source{File: "edgecache.yaml"}.Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	if second, _ := again.Effective(); second != text {
		t.Errorf("got\n%s\nwant\n%s", second, text)
	}
}

func TestTheMirrorsOfALeafAreChecked(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	testkit.WriteFile(t, file, "the-token-of-leaves")
	parent := fmt.Sprintf("parent: {address: [\"127.0.0.1:1\"], token_file: %s}\n", file)
	for text, want := range map[string]string{
		`mirrors: [{name: a, listen: "127.0.0.1:8081"}]`:                                                 "only a leaf has this list",
		parent + `mirrors: [{name: a}]`:                                                                  "mirrors[0].listen",
		parent + `mirrors: [{listen: "127.0.0.1:8081"}]`:                                                 "mirrors[0].name",
		parent + `mirrors: [{name: a, listen: "127.0.0.1:7400"}]`:                                        "collides with http.listen",
		parent + `mirrors: [{name: a, listen: "127.0.0.1:1"}, {name: a, listen: "127.0.0.1:2"}]`:         "taken by an earlier mirror",
		parent + `mirrors: [{name: a, listen: "127.0.0.1:8081", address: "http://127.0.0.1:8081"}]`:      "the mirror's own port",
		parent + `mirrors: [{name: a, listen: "127.0.0.1:8081", vary: [Accept]}]`:                        "unknown key",
		parent + `mirrors: [{name: a, listen: "127.0.0.1:8081", token_file: ` + file + `}]`:              "mirrors[0].address: missing",
		parent + `mirrors: [{name: a, listen: ":1", address: "http://[::1]", token_file: ` + file + `}]`: "set http.tokens",
		parent + `mirrors: [{name: a, listen: "127.0.0.1:8081"}]`:                                        "",
	} {
		cfg, _, err := Source{File: "edgecache.yaml"}.Parse([]byte(text))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
		if err == nil {
			printed, _ := cfg.Effective()
			if again, _, err := (Source{File: "edgecache.yaml"}).Parse([]byte(printed)); err != nil || !reflect.DeepEqual(again.Mirrors, cfg.Mirrors) {
				t.Errorf("the printed configuration does not read back: %v\n%s", err, printed)
			}
		}
	}
}

func TestAnUnknownKeyOfAMirrorIsOfferedOnlyKeysThatItTakes(t *testing.T) {
	_, _, err := parseMirror("qqqqqq: 1", "")
	_, list, _ := strings.Cut(strings.Split(fmt.Sprint(err), "\n")[1], "known here: ")
	offered := strings.Split(list, ", ")
	if !slices.Contains(offered, "ttl") || slices.ContainsFunc(offered, func(key string) bool { return notForMirrors[key] != "" }) {
		t.Error(err)
	}
}
