package outbound_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/testkit"
)

func load(t *testing.T, section outbound.TLS) certs.Client {
	t.Helper()
	secure, err := section.Load(outbound.CAReplace, nil)
	if err != nil {
		t.Fatal(err)
	}
	return secure
}

// An upstream answers with the name in its client's certificate. A response for /watch goes on until the client leaves.
type upstream struct {
	*httptest.Server
	t      *testing.T
	shown  atomic.Pointer[testkit.Certificate]
	client *http.Client

	ca, node *testkit.Certificate // the client has their files
}

// eachTransport runs a test for each way in which requests reach an upstream.
func eachTransport(t *testing.T, test func(*upstream)) {
	for _, way := range []string{"HTTP/1.1", "HTTP/2", "inline", "relay"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			u := &upstream{t: t, ca: testkit.NewAuthority(t, "ca")}
			u.node = u.ca.Issue(t, "first")
			u.shown.Store(u.ca.Issue(t, "server"))
			u.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				fmt.Fprint(w, r.TLS.PeerCertificates[0].Subject.CommonName, " ", r.ProtoMajor == 2 == u.EnableHTTP2)
				if r.URL.Path == "/watch" {
					w.(http.Flusher).Flush()
					<-r.Context().Done()
				}
			}))
			u.EnableHTTP2, u.Config.ErrorLog = way == "HTTP/2", log.New(io.Discard, "", 0)
			u.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
				return &tls.Config{Certificates: []tls.Certificate{u.shown.Load().TLS}, ClientAuth: tls.RequireAnyClientCert, NextProtos: u.TLS.NextProtos}, nil
			}}
			u.StartTLS()
			defer u.Close()
			secure := load(t, outbound.TLS{CA: u.ca.CertFile, Cert: u.node.CertFile, Key: u.node.KeyFile})
			open := func() *http.Transport { return outbound.Transport(outbound.TransportOptions{}) }
			u.client = &http.Client{Transport: outbound.NewPool(open(), secure)}
			switch origin, _ := url.Parse(u.URL); way {
			case "inline":
				u.client.Transport = outbound.NewInline(outbound.NewPool(open(), secure), origin)
			case "relay":
				u.client.Transport = outbound.NewRelayPool(open, secure)
			}
			defer u.client.CloseIdleConnections()
			test(u)
		})
	}
}

// sees returns an error unless the upstream sees this client, over the protocol that it prefers.
func (u *upstream) sees(name string) error {
	resp, err := u.client.Get(u.URL)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if got, err := io.ReadAll(resp.Body); string(got) != name+" true" {
		return fmt.Errorf("got %q (%v), want %q", got, err, name) //nolint:errorlint // it may be nil
	}
	return nil
}

// seesAnew is like sees, over a new connection.
func (u *upstream) seesAnew(name string) error {
	u.CloseClientConnections()
	u.client.CloseIdleConnections()
	return u.sees(name)
}

func (u *upstream) must(when string, err error) {
	u.t.Helper()
	if err != nil {
		u.t.Fatalf("%s: %v", when, err)
	}
}

func (u *upstream) write(file string, content ...[]byte) {
	u.t.Helper()
	u.must(file, os.WriteFile(file, slices.Concat(content...), 0o600))
}

func TestRequestsLeaveTheConnectionsOfARenewedCertificate(t *testing.T) {
	t.Parallel()
	eachTransport(t, func(u *upstream) {
		watch, err := u.client.Get(u.URL + "/watch")
		u.must("a watch", err)
		defer watch.Body.Close()
		u.must("at the start", u.sees("first"))
		second := u.ca.Issue(u.t, "second")
		u.write(u.node.CertFile, second.CertPEM)
		u.write(u.node.KeyFile, second.KeyPEM)
		testkit.Eventually(u.t, "the upstream sees the new certificate", func() error { return u.sees("second") })
	})
}

func TestUnusableFilesBreakNoConnection(t *testing.T) {
	t.Parallel()
	eachTransport(t, func(u *upstream) {
		second, other := u.ca.Issue(u.t, "second"), testkit.NewAuthority(u.t, "other")
		u.write(u.node.CertFile, second.CertPEM)
		u.must("with the key of another certificate", u.seesAnew("first"))
		u.write(u.node.KeyFile, second.KeyPEM[:60])
		u.must("with half a key", u.seesAnew("first"))
		u.write(u.ca.CertFile, other.CertPEM, u.ca.CertPEM[:200])
		u.must("with half of the authorities", u.seesAnew("first"))
		u.must("a removal", os.Remove(u.ca.CertFile))
		u.must("without the authorities", u.seesAnew("first"))
		u.write(u.node.KeyFile, second.KeyPEM)
		u.must("with a whole pair", u.seesAnew("second"))
	})
}

func TestRenewedAuthoritiesVerifyAsStrictlyAsTheFirst(t *testing.T) {
	t.Parallel()
	eachTransport(t, func(u *upstream) {
		refuses := func(server *testkit.Certificate, why string) {
			u.shown.Store(server)
			testkit.Eventually(u.t, "the server is refused", func() error {
				if err := u.seesAnew("first"); err == nil || !strings.Contains(err.Error(), why) {
					return fmt.Errorf("got %v, want %q", err, why) //nolint:errorlint // it may be nil
				}
				return nil
			})
		}
		old, next := u.shown.Load(), testkit.NewAuthority(u.t, "next")
		refuses(next.Issue(u.t, "server"), "unknown authority")
		u.write(u.ca.CertFile, next.CertPEM)
		u.must("right after the renewal", u.sees("first"))
		refuses(old, "unknown authority")
		refuses(next.Issue(u.t, "server", func(c *x509.Certificate) { c.IPAddresses = nil }), "cannot validate certificate for 127.0.0.1")
	})
}
