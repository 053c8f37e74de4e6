package node

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestMirrorsThatShareAPortWithHTTP2(t *testing.T) {
	t.Parallel()
	ca, at := testkit.NewAuthority(t, "ca"), testkit.Address(t)
	all := ca.Issue(t, "all", func(c *x509.Certificate) {
		c.DNSNames = []string{"shop.example", "blog.example", "old.example", "staff.example"}
	})
	entry := func(name, keys, clientCA string) string {
		return fmt.Sprintf("  - {name: %s, type: http, address: %q, listen: %q, server_names: [%[1]s.example], listen_tls: {cert: %[4]q, key: %q, client_ca: %q}, %s}\n",
			name, originOf(t, name), at, all.CertFile, all.KeyFile, clientCA, keys)
	}
	kept := "http: {listen: \"127.0.0.1:0\", drain: 0s}\nregistries:\n" +
		entry("shop", "profile: site", "") + entry("old", "", "") + entry("staff", "http2: true", ca.CertFile)
	n := openFleetNode(t, "edge", kept+entry("blog", "http2: true", ""))
	connect := func(name string) *http.ClientConn {
		transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: ca.Pool(), ServerName: name}, ForceAttemptHTTP2: true}
		c, err := transport.NewClientConn(t.Context(), "https", at)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		return c
	}
	expect := func(c *http.ClientConn, url, want string) {
		t.Helper()
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+url, nil)
		resp, err := c.RoundTrip(r)
		if err != nil {
			t.Fatalf("%s: %v", url, err)
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		if got := fmt.Sprintf("%s %d %.9s", resp.Proto, resp.StatusCode, body); got != want {
			t.Errorf("%s: %s, want %s", url, got, want)
		}
	}
	shop := connect("shop.example")
	expect(shop, "shop.example/a", "HTTP/2.0 200 shop")
	expect(shop, "blog.example/a", "HTTP/2.0 200 blog")
	expect(shop, "staff.example/a", "HTTP/2.0 421 edgecache")
	expect(shop, "old.example/a", "HTTP/2.0 421 edgecache")
	expect(shop, "blog.example/_mirrors/old/a", "HTTP/2.0 200 old")
	expect(shop, "shop.example/_mirrors/old/a", "HTTP/2.0 200 shop")
	expect(connect("old.example"), "old.example/a", "HTTP/1.1 200 old")
	expect(connect("127.0.0.1"), "old.example/a", "HTTP/1.1 200 old")

	testkit.WriteFile(t, n.file, n.head+kept)
	if err := n.reload(t.Context()); err != nil {
		t.Fatal(err)
	}
	expect(shop, "blog.example/a", "HTTP/2.0 421 edgecache")
	expect(shop, "shop.example/a", "HTTP/2.0 200 shop")
}
