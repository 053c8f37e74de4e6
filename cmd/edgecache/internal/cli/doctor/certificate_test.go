package doctor_test

import (
	"crypto/x509"
	"fmt"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/doctor"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestCertificates(t *testing.T) {
	ca, other := testkit.NewAuthority(t, "ours"), testkit.NewAuthority(t, "other")
	node := ca.Issue(t, "edge-1", func(c *x509.Certificate) { c.DNSNames = []string{"edge-1"} })
	server := ca.Issue(t, "edge-1", func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} })
	authority, stranger := ca.CertFile, other.CertFile
	cert, key := testkit.Files(t, "chain.pem", ""), node.KeyFile
	testkit.WriteFile(t, cert, string(node.CertPEM)+string(ca.CertPEM))
	serverCert, serverKey := server.CertFile, server.KeyFile
	disorder, disorderKey := testkit.Files(t, "chain.pem", ""), node.KeyFile
	testkit.WriteFile(t, disorder, string(node.CertPEM)+string(other.CertPEM))
	for _, tc := range []struct {
		what  string
		c     doctor.Certificate
		after time.Duration
		want  string // the findings
	}{
		{"a good one", doctor.Certificate{Cert: cert, Key: key, CA: authority, Hosts: []string{"edge-1"}}, 0, "[]"},
		{"another key", doctor.Certificate{Cert: cert, Key: serverKey}, 0, "[true]"},
		{"another name", doctor.Certificate{Cert: cert, Key: key, Hosts: []string{"edge-2"}}, 0, "[false]"},
		{"another authority", doctor.Certificate{Cert: serverCert, Key: serverKey, CA: stranger}, 0, "[true]"},
		{"one that is not for clients", doctor.Certificate{Cert: serverCert, Key: serverKey, CA: authority}, 0, "[true]"},
		{"a chain that does not fit", doctor.Certificate{Cert: disorder, Key: disorderKey}, 0, "[true]"},
		{"before its begin", doctor.Certificate{Cert: cert, Key: key}, -2 * time.Hour, "[true]"},
	} {
		n := &doctor.Notes{}
		tc.c.Look(n, time.Now().Add(tc.after))
		got := []bool{}
		for _, f := range n.Report().Findings {
			got = append(got, f.Wrong)
		}
		if fmt.Sprint(got) != tc.want {
			t.Errorf("%s: %+v, want %s", tc.what, n.Report().Findings, tc.want)
		}
	}
}
