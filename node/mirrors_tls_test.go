package node

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

const otherSecurity = "edgecache: this connection began with another listen_tls than the mirror has; connect again, with the mirror's name\n"

// siteWith returns the entry of a mirror that answers with its name, and has a certificate for some hosts.
func siteWith(t *testing.T, ca *testkit.Certificate, name, listen, clientCA string, hosts ...string) string {
	cert := ca.Issue(t, name, func(c *x509.Certificate) { c.DNSNames = hosts })
	return fmt.Sprintf("  - {name: %s, type: http, address: %q, listen: %q, server_names: [%[1]s.example], listen_tls: {cert: %[4]q, key: %q, client_ca: %q}}\n",
		name, originOf(t, name), listen, cert.CertFile, cert.KeyFile, clientCA)
}

func TestEachMirrorOfAPortShowsItsOwnCertificate(t *testing.T) {
	t.Parallel()
	ca, at := testkit.NewAuthority(t, "ca"), testkit.Address(t)
	openFleetNode(t, "edge", "http: {listen: \"127.0.0.1:0\", drain: 0s}\nregistries:\n"+
		siteWith(t, ca, "shop", at, "", "shop.example", "blog.example")+siteWith(t, ca, "blog", at, "", "blog.example", "*.blog.example"))
	for name, want := range map[string]string{"shop.example": "shop", "BLOG.example": "blog", "www.blog.example": "blog", "127.0.0.1": "shop"} {
		c := tls.Client(dialMirror(t, at), &tls.Config{RootCAs: ca.Pool(), ServerName: name})
		expectBodyAt(t, c, "/_mirrors/"+want+"/a", want)
		if got := c.ConnectionState().PeerCertificates[0].Subject.CommonName; got != want {
			t.Errorf("%s gets the certificate of %s, want that of %s", name, got, want)
		}
	}
	err := tls.Client(dialMirror(t, at), &tls.Config{RootCAs: ca.Pool(), ServerName: "other.example"}).Handshake()
	if err == nil || !strings.Contains(err.Error(), "unrecognized name") {
		t.Errorf("a name that no certificate covers: %v", err)
	}
}

func TestTheOnlyCertificateOfAPortIsShownForAnyName(t *testing.T) {
	t.Parallel()
	ca, at := testkit.NewAuthority(t, "ca"), testkit.Address(t)
	openFleetNode(t, "edge", "http: {listen: \"127.0.0.1:0\", drain: 0s}\nregistries:\n"+siteWith(t, ca, "shop", at, "", "shop.example"))
	expectBody(t, tls.Client(dialMirror(t, at), &tls.Config{InsecureSkipVerify: true, ServerName: "other.example"}), "shop")
}

func TestAnotherMirrorsHandshakeDoesNotReplaceAClientCertificate(t *testing.T) {
	t.Parallel()
	ca, at := testkit.NewAuthority(t, "ca"), testkit.Address(t)
	openFleetNode(t, "edge", "http: {listen: \"127.0.0.1:0\", drain: 0s}\nregistries:\n"+
		siteWith(t, ca, "staff", at, ca.CertFile, "staff.example")+siteWith(t, ca, "shop", at, "", "shop.example"))
	visitor := tls.Client(dialMirror(t, at), &tls.Config{RootCAs: ca.Pool(), ServerName: "shop.example"})
	expectBodyAt(t, visitor, "/_mirrors/shop/a", "shop")
	expectBodyAt(t, visitor, "/_mirrors/staff/a", otherSecurity)

	known := &tls.Config{RootCAs: ca.Pool(), ServerName: "staff.example", Certificates: []tls.Certificate{ca.Issue(t, "ann").TLS}}
	expectBodyAt(t, tls.Client(dialMirror(t, at), known), "/_mirrors/staff/a", "staff")
	stranger := tls.Client(dialMirror(t, at), &tls.Config{RootCAs: ca.Pool(), ServerName: "staff.example"})
	if _, err := stranger.Read(make([]byte, 1)); err == nil || !strings.Contains(err.Error(), "certificate required") {
		t.Errorf("without a client certificate: %v", err)
	}
}
