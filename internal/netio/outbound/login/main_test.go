package login_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/netio/outbound/login"
)

func TestMain(m *testing.M) {
	for _, variable := range os.Environ() { // no test may find the credentials of its machine
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			_ = os.Unsetenv(name)
		}
	}
	goleak.VerifyTestMain(m)
}

func serve(t *testing.T, handler http.HandlerFunc) string {
	s := httptest.NewServer(handler)
	t.Cleanup(s.Close)
	return s.URL
}

func file(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// open returns a client that logs in for one origin.
func open(t *testing.T, o login.Options, to string, tls outbound.TLS) *http.Client {
	t.Helper()
	origins, err := allowlist.ParseList("to", []string{to})
	if err != nil {
		t.Fatal(err)
	}
	l, err := login.New(o, login.Registry{Origins: origins, TLS: tls, Connect: outbound.TransportOptions{Admit: login.AdmitAll}})
	if err != nil {
		t.Fatal(err)
	}
	c := &http.Client{Transport: l.Over(&http.Transport{})}
	t.Cleanup(l.Close)
	t.Cleanup(c.CloseIdleConnections)
	return c
}

// post returns the status, the header Echo and the body of the answer, or the error.
func post(c *http.Client, url string) string {
	answer, err := c.Post(url, "text/plain", strings.NewReader("question"))
	if err != nil {
		return err.Error()
	}
	defer answer.Body.Close()
	body, _ := io.ReadAll(answer.Body)
	return strings.Join(strings.Fields(answer.Status[:3]+" "+answer.Header.Get("Echo")+" "+string(body)), " ")
}
