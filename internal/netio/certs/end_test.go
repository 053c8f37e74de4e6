package certs_test

import (
	"crypto/x509"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/testkit"
)

const day = 24 * time.Hour

func living(life, left time.Duration) func(*x509.Certificate) {
	return func(c *x509.Certificate) { c.NotBefore, c.NotAfter = time.Now().Add(left-life), time.Now().Add(left) }
}

func TestACertificateIsReportedUnlessItsRenewalIsNotDueYet(t *testing.T) {
	for _, row := range []struct {
		issuer     string
		life, left time.Duration
		want       bool
	}{
		{"acme", 365 * day, 31 * day, false},
		{"acme", 365 * day, 29 * day, true},
		{"acme", 90 * day, 29 * day, false},
		{"cert-manager", 90 * day, 14 * day, false},
		{"acme", 90 * day, 8 * day, true},
		{"acme", day, 8 * time.Hour, false},
		{"acme", day, 2 * time.Hour, true},
		{"acme", 0, -time.Hour, true},
		{"edgecache members ABCDEF23", 21 * day, 20 * day, true},
		{"edgecache ABCDEF23", 2 * day, day, false},
	} {
		c := &x509.Certificate{}
		c.Issuer.CommonName = row.issuer
		if living(row.life, row.left)(c); certs.EndsSoon(c, time.Now()) != row.want {
			t.Errorf("%+v", row)
		}
	}
}

func TestAWatchNamesChainsAndAuthoritiesAndGoesByUsableFiles(t *testing.T) {
	ending := living(700*day, day)
	ca, old := testkit.NewAuthority(t, "edgecache ABCDEF23"), testkit.NewAuthority(t, "old", ending)
	own, next := ca.Issue(t, "node", ending), ca.Issue(t, "node")
	chain, trusted := testkit.Files(t, "chain.pem", string(next.CertPEM)+string(old.CertPEM)), testkit.Files(t, "ca.pem", string(ca.CertPEM)+string(old.CertPEM))
	files := []certs.File{
		{Setting: "a.cert", Path: own.CertFile, Key: own.KeyFile}, {Setting: "b.cert", Path: own.CertFile, Key: own.KeyFile},
		{Setting: "c.cert", Path: chain, Key: next.KeyFile}, {Setting: "d.ca", Path: trusted},
	}
	var w certs.Watch
	expect := func(wants ...string) {
		t.Helper()
		endings := w.Endings(files, "edge-1", time.Now())
		for _, want := range wants {
			if len(endings) != len(wants) || !strings.Contains(fmt.Sprint(endings), want) {
				t.Errorf("%v, want %q", endings, want)
			}
		}
	}
	ofChain := `certificate of the authority "old" in ` + chain + " (c.cert) expires on"
	expect("`edgecache init --renew edge-1`", ofChain, trusted+" (d.ca)")
	testkit.WriteFile(t, trusted, string(old.CertPEM)+string(testkit.NewAuthority(t, "old").CertPEM)+"\n\n\n\n\n\n\n\n")
	testkit.WriteFile(t, own.CertFile, string(next.CertPEM)+"\n\n\n\n\n\n\n\n")
	expect(own.CertFile+" (a.cert, b.cert) expires on", ofChain)
	testkit.WriteFile(t, own.KeyFile, string(next.KeyPEM))
	expect(ofChain)
}

func TestATrustedAuthorityOfInitIsReplacedBeforeItIsRenewed(t *testing.T) {
	for name, want := range map[string]string{"edgecache ABCDEF23": "ca.pem", "edgecache members ABCDEF23": "members-ca.pem"} {
		file := certs.File{Setting: "parent.ca", Path: testkit.NewAuthority(t, name, living(700*day, day)).CertFile}
		endings := new(certs.Watch).Endings([]certs.File{file}, "", time.Now())
		if len(endings) != 1 || !strings.HasPrefix(endings[0].Remedy, "copy cluster/operator/"+want) {
			t.Errorf("%s: %v", name, endings)
		}
	}
}
