package adapter_test

import (
	"crypto/tls"
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/registry"
)

// serveTLS answers requests at 127.0.0.1 with a certificate of an authority. auth
// says whether clients need one, too.
func serveTLS(t *testing.T, ca *testkit.Certificate, auth tls.ClientAuthType) string {
	t.Helper()
	s := httptest.NewUnstartedServer(http.HandlerFunc(empty))
	s.TLS = &tls.Config{Certificates: []tls.Certificate{ca.Issue(t, "server").TLS}, ClientAuth: auth, ClientCAs: ca.Pool()}
	s.EnableHTTP2 = true
	s.Config.ErrorLog = log.New(io.Discard, "", 0) // some handshakes are meant to fail
	s.StartTLS()
	t.Cleanup(s.Close)
	return s.URL
}

func TestHTTPSOfAnAuthorityOfTheOperators(t *testing.T) {
	ours, theirs := testkit.NewAuthority(t, "ours"), testkit.NewAuthority(t, "theirs")
	o := echoOptions(serveTLS(t, ours, tls.NoClientCert))
	const unknown = "UNAVAILABLE: GET https://127.0.0.1:"
	fails(t, openEcho(t, o, plugins.HostOptions{}), "web", "guest", unknown)
	o.TLS.CA = theirs.CertFile
	fails(t, openEcho(t, o, plugins.HostOptions{}), "web", "guest", "certificate signed by unknown authority")
	for _, text := range [...]string{string(ours.CertPEM), string(theirs.CertPEM) + string(ours.CertPEM)} {
		o.TLS.CA = writing(t, "ca.pem", text)
		if _, err := openEcho(t, o, plugins.HostOptions{}).Lookup(t.Context(), "web", nil); err != nil {
			t.Error(err)
		}
	}
	o.Config["url"], o.Allow = serveTLS(t, theirs, tls.NoClientCert), registry.Strings{"https://127.0.0.1:1"}
	o.Allow = append(o.Allow, o.Config["url"].(string))
	o.TLS.CA = ours.CertFile
	fails(t, openEcho(t, o, plugins.HostOptions{}), "web", "guest", "certificate signed by unknown authority")
}

func TestAServerThatDemandsAClientCertificate(t *testing.T) {
	ca := testkit.NewAuthority(t, "ca")
	o := echoOptions(serveTLS(t, ca, tls.RequireAndVerifyClientCert))
	o.TLS.CA = ca.CertFile
	fails(t, openEcho(t, o, plugins.HostOptions{}), "web", "guest", "UNAVAILABLE: GET https://127.0.0.1:")
	node := ca.Issue(t, "node")
	o.TLS.Cert, o.TLS.Key = node.CertFile, node.KeyFile
	if _, err := openEcho(t, o, plugins.HostOptions{}).Lookup(t.Context(), "web", nil); err != nil {
		t.Error(err)
	}
}

// A reload must read the file with certificate authorities again, even if the
// module has not changed.
func TestAuthoritiesAreReadAgain(t *testing.T) {
	ours := testkit.NewAuthority(t, "ours")
	h := adapterHost(t, plugins.HostOptions{})
	defer h.Close()
	o := echoOptions(serveTLS(t, ours, tls.NoClientCert))
	o.TLS.CA = testkit.NewAuthority(t, "theirs").CertFile
	a, err := h.OpenAdapter(o)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	fails(t, a, "web", "guest", "certificate signed by unknown authority")
	overwrite(t, o.TLS.CA, "nothing")
	if err := h.Reload("echo"); err == nil || !strings.Contains(err.Error(), "tls.ca: "+o.TLS.CA+" holds no PEM certificate") {
		t.Error(err)
	}
	overwrite(t, o.TLS.CA, string(ours.CertPEM))
	if _, err := a.Lookup(t.Context(), "web", nil); err != nil {
		t.Errorf("before a reload: %v", err)
	}
	if err := h.Reload("echo"); err != nil {
		t.Fatal(err)
	}
	if _, err := a.Lookup(t.Context(), "web", nil); err != nil || a.Status().Generation != 2 {
		t.Errorf("%v, status %+v", err, a.Status())
	}
}

func TestFilesThatHoldNoAuthority(t *testing.T) {
	for path, want := range map[string]string{
		filepath.Join(t.TempDir(), "none.pem"): "no such file or directory",
		writing(t, "text.pem", "no PEM"):       "holds no PEM certificate",
		writing(t, "empty.pem", ""):            "holds no PEM certificate",
		writing(t, "key.pem", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: []byte{1}}))): "holds no PEM certificate",
	} {
		o := echoOptions("https://127.0.0.1:1")
		o.TLS.CA = path
		if err := o.Validate(); err == nil || !strings.HasPrefix(err.Error(), "tls.ca: ") || !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", path, err)
		}
	}
}
