package fetch_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/fetch"
)

// serveTLS starts a server that requires a client certificate, and answers with
// its name and the protocol.
func serveTLS(t *testing.T, ca *testkit.Certificate) *httptest.Server {
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = w.Write([]byte(r.TLS.PeerCertificates[0].Subject.CommonName + " " + r.Proto))
	}))
	own := ca.Issue(t, "server", func(c *x509.Certificate) { c.DNSNames, c.IPAddresses = []string{"registry.test"}, nil })
	s.TLS = &tls.Config{Certificates: []tls.Certificate{own.TLS}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: ca.Pool()}
	s.EnableHTTP2 = true
	s.Config.ErrorLog = log.New(io.Discard, "", 0) // the test expects refused handshakes
	s.StartTLS()
	t.Cleanup(s.Close)
	return s
}

func TestTLSWithOwnCAAndClientCertificate(t *testing.T) {
	t.Parallel()
	ca := testkit.NewAuthority(t, "ca")
	s, one := serveTLS(t, ca), ca.Issue(t, "one")
	settings := fetch.TLS{CA: ca.CertFile, Cert: one.CertFile, Key: one.KeyFile, ServerName: "registry.test"}
	c := client(t, fetch.Options{Address: []string{s.URL}, TLS: settings})
	resp, err := get(t, c, fetch.Request{Path: "/"})
	if err != nil || string(resp.Body) != "one HTTP/2.0" {
		t.Fatalf("got %+v, %v", resp, err)
	}

	t.Run("a renewed certificate is used by the next connection", func(t *testing.T) {
		two := ca.Issue(t, "two")
		if err := errors.Join(os.WriteFile(one.CertFile, two.CertPEM, 0o600), os.WriteFile(one.KeyFile, two.KeyPEM, 0o600)); err != nil {
			t.Fatal(err)
		}
		s.CloseClientConnections()
		testkit.Eventually(t, "the new certificate", func() error {
			resp, err := get(t, c, fetch.Request{Path: "/"})
			if err == nil && string(resp.Body) != "two HTTP/2.0" {
				err = fmt.Errorf("got %q", resp.Body)
			}
			return err
		})
	})
	for name, change := range map[string]func(*fetch.TLS){
		"an unknown CA":            func(s *fetch.TLS) { s.CA = "" },
		"no client certificate":    func(s *fetch.TLS) { s.Cert, s.Key = "", "" },
		"another name than wanted": func(s *fetch.TLS) { s.ServerName = "other.test" },
	} {
		t.Run(name+" is an upstream error", func(t *testing.T) {
			bad := settings
			change(&bad)
			resp, err := get(t, client(t, fetch.Options{Address: []string{s.URL}, TLS: bad}), fetch.Request{Path: "/"})
			if up := upstream(t, resp, err); up.Harmless || up.Timeout {
				t.Errorf("got %+v", up)
			}
		})
	}
}

func TestAHandshakeThatHangsIsATimeout(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	c := client(t, fetch.Options{Address: []string{"https://" + l.Addr().String()}})
	resp, err := c.Get(ctx, fetch.Request{Path: "/"})
	if up := upstream(t, resp, err); !up.Timeout {
		t.Errorf("got %+v, want a timeout", up)
	}
}
