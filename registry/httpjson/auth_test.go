package httpjson_test

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/httpjson"
)

func TestASourceLogsInAndAFailedLoginIsNoAbsence(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/token":
			_, _ = io.WriteString(w, "access_token=t")
		case r.Header.Get("Authorization") == "Bearer t":
			_, _ = io.WriteString(w, `{"name":"web","instances":[]}`)
		default:
			http.NotFound(w, r)
		}
	}))
	defer server.Close()
	o := httpjson.Options{Address: []string{server.URL + "/api"}, Path: "/{name}"}
	o.Auth.OAuth2.ClientID, o.Auth.OAuth2.ClientSecretFile = "me", filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(o.Auth.OAuth2.ClientSecretFile, []byte("s"), 0o600); err != nil {
		t.Fatal(err)
	}
	lookUp := func(tokenPath string) error {
		o.Auth.OAuth2.TokenURL = server.URL + tokenPath
		s, err := httpjson.New(o)
		if err == nil {
			defer s.Close()
			_, err = s.Lookup(t.Context(), "web", nil)
		}
		return err
	}
	if err := lookUp("/token"); err != nil {
		t.Error(err)
	}
	if err := lookUp("/other"); err == nil || errors.Is(err, registry.ErrNotFound) || !strings.Contains(err.Error(), "auth: login at "+server.URL+": HTTP status 404") {
		t.Errorf("with a wrong token_url: %v", err)
	}
	o.Token = "t"
	if err := lookUp("/token"); err == nil || !strings.Contains(err.Error(), "auth: given beside a token") {
		t.Errorf("with a token: %v", err)
	}
}
