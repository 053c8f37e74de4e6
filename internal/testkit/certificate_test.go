package testkit_test

import (
	"crypto/tls"
	"crypto/x509"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestACertificateIsTrustedByItsAuthorityOnly(t *testing.T) {
	ours, theirs := testkit.NewAuthority(t, "ours"), testkit.NewAuthority(t, "theirs")
	expire := func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) }
	for name, c := range map[string]struct {
		shown   *testkit.Certificate
		trusted bool
	}{
		"issued": {ours.Issue(t, "node"), true}, "the authority itself": {ours, true},
		"of another": {theirs.Issue(t, "node"), false}, "expired": {ours.Issue(t, "node", expire), false},
	} {
		pair, err := tls.LoadX509KeyPair(c.shown.CertFile, c.shown.KeyFile)
		if err != nil {
			t.Fatal(err)
		}
		for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
			_, err = pair.Leaf.Verify(x509.VerifyOptions{Roots: ours.Pool(), DNSName: "127.0.0.1", KeyUsages: []x509.ExtKeyUsage{usage}})
			if (err == nil) != c.trusted {
				t.Errorf("%s, for usage %v: %v", name, usage, err)
			}
		}
	}
}
