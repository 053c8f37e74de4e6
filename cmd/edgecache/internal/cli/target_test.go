package cli

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestACAAloneMeansTLSIfThePortSpeaksIt(t *testing.T) {
	for want, start := range map[string]func(http.Handler) *httptest.Server{"http": httptest.NewServer, "https": httptest.NewTLSServer} {
		server := start(http.NotFoundHandler())
		defer server.Close()
		if got := (&Globals{CA: "ca.pem"}).spokenScheme(server.Listener.Addr().String()); got != want {
			t.Errorf("the scheme for %s is %s", server.URL, got)
		}
	}
}
