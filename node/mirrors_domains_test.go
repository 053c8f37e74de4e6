package node

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/testkit"
)

// redirectOf returns the status and the Location of a request for a domain.
func redirectOf(t *testing.T, address, domain string) string {
	t.Helper()
	c := dialMirror(t, address)
	io.WriteString(c, "GET /a HTTP/1.1\r\nHost: "+domain+"\r\n\r\n")
	res, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	return fmt.Sprint(res.StatusCode, " ", res.Header.Get("Location"))
}

func TestAReloadAddsAndRemovesDomainsAsAWhole(t *testing.T) {
	t.Parallel()
	ca, secure, plain := testkit.NewAuthority(t, "ca"), testkit.Address(t), testkit.Address(t)
	cert := ca.Issue(t, "shop", func(c *x509.Certificate) { c.DNSNames = []string{"shop.example"} })
	head := withMirrors() + "acme: {directory: \"https://" + testkit.Address(t) + "/dir\"}\n" // nobody listens there
	n := openFleetNode(t, "edge", head)
	site := func(name, redirect, more string) string {
		return fmt.Sprintf("{name: %s, type: http, address: %q, domains: [%[1]s.example], listen: %[3]q, listen_redirect: %q, %s}", name, originOf(t, name), secure, redirect, more)
	}
	reload := func(sites ...string) error {
		testkit.WriteFile(t, n.file, n.head+strings.Replace(head, "registries: []", "registries: ["+strings.Join(sites, ", ")+"]", 1))
		return n.reload(t.Context())
	}
	shop := site("shop", plain, fmt.Sprintf("listen_tls: {cert: %q, key: %q}", cert.CertFile, cert.KeyFile))

	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	err = reload(shop, site("blog", taken.Addr().String(), ""))
	if text := fmt.Sprint(err); !strings.Contains(text, "registries.blog.listen_redirect: ") || !strings.Contains(text, "another process has it") {
		t.Errorf("with a port that is taken: %v", err)
	}

	if err := reload(shop, site("blog", plain, "")); err != nil { // so the refused reload has left no port open
		t.Fatal(err)
	}
	expectBodyAt(t, tls.Client(dialMirror(t, secure), &tls.Config{RootCAs: ca.Pool(), ServerName: "shop.example"}), "/_mirrors/shop/a", "shop")
	if got := redirectOf(t, plain, "shop.example") + ", " + redirectOf(t, plain, "blog.example"); got != "301 https://shop.example/a, 503 " {
		t.Errorf("the redirects: %s", got)
	}
	testkit.Eventually(t, "the missing certificate is a fault", func() error {
		if faults := fault.Select(n.Status().Faults, "", fault.CertificateMissing); len(faults) != 1 || !strings.Contains(faults[0].Text, "blog.example has no certificate: the authority cannot be reached") {
			return fmt.Errorf("got %v", faults)
		}
		return nil
	})

	if err := reload(); err != nil || len(n.certificateFaults()) > 0 {
		t.Fatal(err, n.certificateFaults())
	}
	if c, err := net.Dial("tcp", plain); err == nil {
		c.Close()
		t.Error("the port of the redirects is still open")
	}
}
