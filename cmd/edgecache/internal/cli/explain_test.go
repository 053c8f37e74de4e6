package cli

import (
	"crypto/x509"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAReasonBeginsWithItsCause(t *testing.T) {
	for text, want := range map[string]string{
		`it says: Get "http://b.example/x": no answer, and so on`:                                                                 `it says: Get "http://b.example/x": no answer, and so on`,
		"registry a: http://10.0.0.1:80: dial tcp 10.0.0.1:80: connect: connection refused":                                       "connection refused (http://10.0.0.1:80)",
		"registry a: https://a.test: tls: failed to verify certificate: x509: certificate signed by unknown authority":            "its certificate is from an authority that this node does not trust (https://a.test: x509: certificate signed by unknown authority)",
		"registry a: not asked: it failed too often lately; the last error: registry a: http://b.test:80: status 500: {\"e\": 1}": "not asked: it failed too often lately; the last error: status 500: {\"e\": 1} (http://b.test:80)",
		"registry a: s.yaml: YAML: line 3, column 28: no '}'\n    3 |   - {name: x\n              ^":                              "s.yaml: YAML: line 3, column 28: no '}'",
		"registry a: DENIED: GET https://a.test/x: status 401":                                                                    "DENIED: status 401 (GET https://a.test/x)",
		"registry a: http://b.test: EOF; after this and other failures, the node has paused its calls":                            "it closed the connection (http://b.test); after this and other failures, the node has paused its calls",
		"connection\n refused":   "connection refused",
		"registry b: of another": "registry b: of another",
	} {
		if got := Reason("a", text); got != want {
			t.Errorf("reason(%q)\n= %q, want\n  %q", text, got, want)
		}
	}
}

func TestACertificateThatHasEndedIsNamed(t *testing.T) {
	cert := testkit.NewAuthority(t, "edgecache ABCDEF23").Issue(t, "localhost", func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) })
	_, bad := cert.TLS.Leaf.Verify(x509.VerifyOptions{})
	got := new(Globals).Explain("https://localhost:7401", &url.Error{Err: bad}).Error()
	if !strings.Contains(got, "expired on") || !strings.Contains(got, "`edgecache init --renew localhost`") {
		t.Error(got)
	}
}
