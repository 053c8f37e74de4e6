package main

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/config"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestWhatATokenMayNotSaysWhatWouldHelp(t *testing.T) {
	text := twoPorts + "registries: [{name: files, type: file, path: none.yaml}]\n"
	hash := func(token string) string { sum := sha256.Sum256([]byte(token)); return hex.EncodeToString(sum[:]) }
	text = strings.Replace(text, "admin: {", fmt.Sprintf(`admin: {tokens: [{name: ci, sha256: %s, scopes: [invalidate], registries: [files]}, {name: eye, sha256: %s, scopes: [read]}], `,
		hash("narrow"), hash("reader")), 1)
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
	if code, _, errs := command(t, node.URL, "get", "web"); code != exitFailed || errs != want {
		t.Errorf("get = %d\n%swant\n%s", code, errs, want)
	}
}

func TestAReasonBeginsWithItsCause(t *testing.T) {
	for text, want := range map[string]string{
		"registry a: http://10.0.0.1:80: dial tcp 10.0.0.1:80: connect: connection refused":                                       "connection refused (http://10.0.0.1:80)",
		"registry a: https://a.test: tls: failed to verify certificate: x509: certificate signed by unknown authority":            "its certificate is from an authority that this node does not trust (https://a.test: x509: certificate signed by unknown authority)",
		"registry a: not asked: it failed too often lately; the last error: registry a: http://b.test:80: status 500: {\"e\": 1}": "not asked: it failed too often lately; the last error: status 500: {\"e\": 1} (http://b.test:80)",
		"registry a: s.yaml: YAML: line 3, column 28: no '}'\n    3 |   - {name: x\n              ^":                              "s.yaml: YAML: line 3, column 28: no '}'",
		"registry a: DENIED: GET https://a.test/x: status 401":                                                                    "DENIED: status 401 (GET https://a.test/x)",
		"registry a: http://b.test: EOF; after this and other failures, the node has paused its calls":                            "it closed the connection (http://b.test); after this and other failures, the node has paused its calls",
		"connection\n refused":   "connection refused",
		"registry b: of another": "registry b: of another",
	} {
		if got := reason("a", text); got != want {
			t.Errorf("reason(%q)\n= %q, want\n  %q", text, got, want)
		}
	}
}

func TestACertificateThatHasEndedIsNamed(t *testing.T) {
	cert := testkit.NewAuthority(t, "edgecache ABCDEF23").Issue(t, "localhost", func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) })
	_, bad := cert.TLS.Leaf.Verify(x509.VerifyOptions{})
	got := new(globals).explain("https://localhost:7401", &url.Error{Err: bad}).Error()
	if !strings.Contains(got, "expired on") || !strings.Contains(got, "`edgecache init --renew localhost`") {
		t.Error(got)
	}
}
