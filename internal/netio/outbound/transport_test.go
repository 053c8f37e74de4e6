package outbound_test

import (
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// whoAsks starts a server that asks for a client certificate. It answers with the
// name in that, and with the server name that the client asked for.
func whoAsks(t *testing.T, ca *testkit.Certificate) string {
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := "nobody"
		if len(r.TLS.PeerCertificates) > 0 {
			name = r.TLS.PeerCertificates[0].Subject.CommonName
		}
		_, _ = io.WriteString(w, name+"@"+r.TLS.ServerName)
	}))
	s.TLS = &tls.Config{Certificates: []tls.Certificate{ca.Issue(t, "server").TLS}, ClientAuth: tls.RequestClientCert}
	s.StartTLS()
	t.Cleanup(s.Close)
	return s.URL
}

func TestOnlyGrantedOriginsSeeTheClientCertificate(t *testing.T) {
	ca := testkit.NewAuthority(t, "ca")
	node := ca.Issue(t, "node")
	granted, other, denied := whoAsks(t, ca), whoAsks(t, ca), whoAsks(t, ca)
	cfg, tlsErr := outbound.TLS{CA: ca.CertFile, Cert: node.CertFile, Key: node.KeyFile, ServerName: "localhost"}.Load(outbound.CAReplace, nil)
	grants, allowErr := allowlist.ParseList("allow", []string{granted, denied})
	if err := errors.Join(tlsErr, allowErr); err != nil {
		t.Fatal(err)
	}
	errDenied := errors.New("not there")
	client := http.Client{Transport: outbound.NewThirdParty(outbound.TransportOptions{Admit: func(_, address string) error {
		if "https://"+address == denied {
			return errDenied
		}
		return nil
	}}, cfg, grants)}
	defer client.CloseIdleConnections()
	for url, want := range map[string]string{granted: "node@localhost", other: "nobody@"} {
		resp, err := client.Get(url)
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(resp.Body)
		if resp.Body.Close(); string(got) != want || err != nil {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
	if _, err := client.Get(denied); !errors.Is(err, errDenied) {
		t.Errorf("a granted origin at an address that is not admitted: %v", err)
	}
}

func TestATransportThatChecksAddressesUsesNoProxy(t *testing.T) {
	checked := outbound.Transport(outbound.TransportOptions{Admit: func(string, string) error { return nil }})
	if plain := outbound.Transport(outbound.TransportOptions{}); checked.Proxy != nil || plain.Proxy == nil {
		t.Errorf("a proxy with a check: %t; without: %t", checked.Proxy != nil, plain.Proxy != nil)
	}
}
