package a2a_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/a2a"
)

func TestCredentialsGoOnlyToTheOriginOfTheirAgent(t *testing.T) {
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("\ufeffs3cret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	seen := make(chan string, 100)
	var home, away *httptest.Server
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		seen <- r.URL.Path + " " + r.Header.Get("Authorization") + r.Header.Get("X-Key")
		next := map[string]string{"/trip.json": home.URL + "/near", "/near": away.URL + "/away", "/away": home.URL + "/back"}[r.URL.Path]
		switch {
		case next != "":
			http.Redirect(w, r, next, http.StatusFound)
		case r.URL.Path == "/catalogue":
			_, _ = io.WriteString(w, catalogueOf(agentItem("listed", home.URL+"/listed")))
		case r.URL.Path == "/echo.json":
			http.Error(w, "refused: "+r.Header.Get("Authorization"), http.StatusUnauthorized)
		default:
			_, _ = io.WriteString(w, cardOf("Trip", home.URL))
		}
	})
	home, away = httptest.NewUnstartedServer(handler), httptest.NewUnstartedServer(handler)
	for _, s := range []*httptest.Server{home, away} {
		s.Start()
		t.Cleanup(s.Close)
	}
	source := open(t, a2a.Options{
		Agents: []a2a.Agent{
			{Name: "trip", URL: home.URL + "/trip.json", TokenFile: token, Headers: &map[string]string{"X-Key": "+${file." + token + "}"}},
			{Name: "echo", URL: home.URL + "/echo.json", TokenFile: token},
		},
		Catalogs: registry.Strings{home.URL + "/catalogue"}, Allow: registry.Strings{home.URL + " 127.0.0.0/8", away.URL + " 127.0.0.0/8"},
	})
	found(t, source, "trip")
	found(t, source, "listed")
	for _, want := range []string{"/trip.json Bearer s3cret+s3cret", "/near Bearer s3cret+s3cret", "/away ", "/back ", "/catalogue ", "/listed "} {
		if got := <-seen; got != want {
			t.Errorf("the request is %q, want %q", got, want)
		}
	}
	if _, err := lookup(t, source, "echo", nil); err == nil || strings.Contains(err.Error(), "s3cret") {
		t.Errorf("a server that repeats the token: %v", err)
	}
}
