package node

import (
	"bufio"
	"crypto/x509"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestThePortForRedirectsTakesThePurgesOfListedAddresses(t *testing.T) {
	t.Parallel()
	secure, plain, origin := testkit.Address(t), testkit.Address(t), originOf(t, "shop")
	cert := testkit.NewAuthority(t, "ca").Issue(t, "shop", func(c *x509.Certificate) { c.DNSNames = []string{"shop.example"} })
	listing := func(address string) string {
		return openPort + fmt.Sprintf("registries: [{name: shop, type: http, profile: site, address: %q, domains: [shop.example], listen: %q, listen_redirect: %q, "+
			"listen_tls: {cert: %q, key: %q}, purge_from: [%s]}]\n", origin, secure, plain, cert.CertFile, cert.KeyFile, address)
	}
	n := openFleetNode(t, "edge", listing("10.0.0.0/8"))
	expect := func(status int, line, more, told string) {
		t.Helper()
		c, before := dialMirror(t, plain), n.cache.PurgedAt("shop")
		fmt.Fprintf(c, "%s HTTP/1.1\r\nHost: shop.example\r\n%s\r\n", line, more)
		res, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		shown, purged := fmt.Sprint(n.Status().Mirrors[0].RefusedPurges), n.cache.PurgedAt("shop") > before
		if res.StatusCode != status || !strings.Contains(shown, told) || purged != (status == 200) {
			t.Errorf("%s %q: %s, purged: %t, and the status has %s", line, more, res.Status, purged, shown)
		}
	}
	expect(401, "PURGE /*", "", "--purge-from 127.0.0.1")
	n.reconfigure(t, listing("127.0.0.1"))
	expect(200, "PURGE http://shop.example/*", "", "[]")
	expect(200, "PURGE /.*", "X-Purge-Method: regex\r\n", "[]")
	expect(200, "BAN /", "Cache-Tags: node:1\r\n", "method BAN")
	expect(308, "PURGE /*", "Authorization: Bearer any\r\n", "method BAN")
	expect(401, "PURGE /*", "X-Forwarded-For: 192.0.2.1\r\n", "through a proxy")
	expect(421, "PURGE http://other.example/*", "", "none of the mirror's domains")
	expect(400, "CONNECT shop.example:443", "", "$wgInternalServer")
}
