package main

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/node/config"
)

func TestWhatATokenMayNotSaysWhatWouldHelp(t *testing.T) {
	text := twoPorts + "registries: [{name: files, type: file, path: none.yaml}]\n"
	hash := func(token string) string { sum := sha256.Sum256([]byte(token)); return hex.EncodeToString(sum[:]) }
	text = strings.Replace(text, "admin: {", fmt.Sprintf(`admin: {tokens: [{name: ci, sha256: %s, scopes: [invalidate], registries: [files]}, {name: eye, sha256: %s, scopes: [read]}, {name: ops, sha256: %s, scopes: [admin]}], `,
		hash("narrow"), hash("reader"), hash("operator")), 1)
	admin := runNode(t, text, func(c *config.Config) { c.Node.DataDir = "" })
	for _, tc := range []struct {
		token string
		args  []string
		want  string // "": no error
	}{
		{"narrow", []string{"invalidate", "web"}, "--registry NAME narrows"},
		{"narrow", []string{"invalidate", "web", "--registry", "files"}, ""},
		{"narrow", []string{"members"}, "a token with that scope is needed"},
		{"reader", []string{"invalidate", "web"}, "a token with that scope is needed"},
		{"wrong", []string{"members"}, "refused the token from EDGECACHE_TOKEN"},
		{"", []string{"members"}, "give a token with --token-file or EDGECACHE_TOKEN"},
	} {
		t.Setenv("EDGECACHE_TOKEN", tc.token)
		code, _, errs := command(t, admin, tc.args...)
		if (code == 0) != (tc.want == "") || !strings.Contains(errs, tc.want) || strings.Count(errs, "token ") > 3 {
			t.Errorf("%q with the token %s = %d, %s\nwant %q", tc.args, tc.token, code, errs, tc.want)
		}
	}
}

func TestEachRegistryThatFailedHasALine(t *testing.T) {
	node := newFakeNode(t, map[string]fakeAnswer{"GET /v1/services/web": {502, `{"type":"urn:edgecache:registry-failed",
		"detail":"web: registry failed; registry a: http://10.0.0.1:80: dial tcp 10.0.0.1:80: connect: connection refused; registry b: s.yaml: line 3: no",
		"registries":[{"registry":"a","outcome":"down","error":"registry a: http://10.0.0.1:80: dial tcp 10.0.0.1:80: connect: connection refused"},
		{"registry":"c","outcome":"absent"},{"registry":"b","outcome":"down","error":"registry b: s.yaml: line 3: no\n    3 | x\n        ^"}]}`}})
	want := "edgecache: web: registry failed (502 registry-failed)\n  a: connection refused (http://10.0.0.1:80)\n  b: s.yaml: line 3: no\n" +
		"  `edgecache doctor` on the node's machine says what to do\n"
	if code, _, errs := command(t, node.URL, "get", "web"); code != cli.ExitFailed || errs != want {
		t.Errorf("get = %d\n%swant\n%s", code, errs, want)
	}
}
