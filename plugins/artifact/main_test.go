package artifact_test

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/ociregistry"
	"github.com/edgecache/edgecache/plugins/artifact"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const password = "correct-horse-7"

func sample() artifact.Bundle {
	return artifact.Bundle{Module: []byte("module"), Manifest: []byte("manifest"), Signature: []byte("signature")}
}

func hashOf(data []byte) string { return strings.TrimPrefix(ociregistry.Digest(data), "sha256:") }

// A site starts servers whose certificates come from one authority.
type site struct {
	t         *testing.T
	authority *testkit.Certificate
	options   artifact.Options
}

func newSite(t *testing.T) *site {
	ca := testkit.NewAuthority(t, "ca")
	return &site{t, ca, artifact.Options{TLS: outbound.TLS{CA: ca.CertFile}, Timeout: testkit.Patience}}
}

// serve returns the host of a new server, which asks for a client certificate.
func (s *site) serve(h http.HandlerFunc) string {
	server := httptest.NewUnstartedServer(h)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{s.authority.TLS}, ClientAuth: tls.RequestClientCert}
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.StartTLS()
	s.t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

func (s *site) push(b artifact.Bundle, host string) string {
	s.t.Helper()
	pinned, err := artifact.Push(s.t.Context(), b, "oci://"+host+"/plugins/p:1", s.options)
	if err != nil {
		s.t.Fatal(err)
	}
	return pinned
}

func (s *site) gets(source string, want artifact.Bundle) {
	s.t.Helper()
	if got, err := artifact.Get(s.t.Context(), source, s.options); err != nil || !reflect.DeepEqual(got, want) {
		s.t.Errorf("%s: %q, %v; want %q", source, got, err, want)
	}
}

func (s *site) refuses(source, want string) {
	s.t.Helper()
	if _, err := artifact.Get(s.t.Context(), source, s.options); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), password) {
		s.t.Errorf("%s: %v; want %q, and no password", source, err, want)
	}
}

// logIn gives the options a credentials file with one login.
func (s *site) logIn(host, login string) {
	s.options.CredentialsFile = testkit.Files(s.t, "config.json", fmt.Sprintf(`{"auths": {%q: {"auth": %q}}}`, host, base64.StdEncoding.EncodeToString([]byte(login))))
}
