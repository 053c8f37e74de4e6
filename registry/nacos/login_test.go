package nacos_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

func TestATokenThatEndsIsRenewedOnce(t *testing.T) {
	for _, transport := range []string{"grpc", "http"} {
		t.Run(transport, func(t *testing.T) {
			server, o := start(t, nacostest.Options{Major: 3, User: "reader", Password: "secret"})
			t.Cleanup(server.Close)
			server.Put(inGroup("web"), at(80))
			o.Transport = transport
			s := open(t, o)
			for logins := 1; logins <= 2; logins++ {
				for range 3 {
					if _, err := lookup(t, s, "web"); err != nil {
						t.Fatal(err)
					}
				}
				if n := server.Logins(); n != logins {
					t.Errorf("got %d logins, want %d", n, logins)
				}
				server.Logout()
			}
			// The server refuses the newest token as well, so another login
			// would not help.
			_, err := lookup(t, s, "web")
			fails(t, err, `the user "reader" has no right`)
		})
	}
}

func TestALoginThatHangsDoesNotCostAValidToken(t *testing.T) {
	t.Parallel()
	var logins atomic.Int32
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := `{"code":0,"data":[{"ip":"10.0.0.1","port":80}]}`
		if r.Method == http.MethodPost {
			_ = r.ParseForm() // only with the whole body read, the context ends with the connection
			if logins.Add(1) > 1 {
				<-r.Context().Done()
				return
			}
			answer = `{"accessToken":"t","tokenTtl":18000}`
		}
		_, _ = io.WriteString(w, answer) // the client may be gone
	}))
	t.Cleanup(web.Close)
	s := open(t, nacos.Options{Address: registry.Strings{web.URL}, Group: group, Transport: "http", Username: "reader", Password: "secret"})
	for i := range 3 {
		ctx, cancel := context.WithTimeout(t.Context(), callTime)
		if _, err := s.Lookup(ctx, "web", nil); err != nil {
			t.Error(err)
		}
		cancel()
		if i == 0 {
			s.RenewLogin()
		}
	}
	if n := logins.Load(); n != 2 {
		t.Errorf("got %d logins, want no other one right after a failure", n)
	}
}

func TestAPasswordFileIsReadAtEachLogin(t *testing.T) {
	server, o := start(t, nacostest.Options{Major: 2, User: "reader", Password: "secret"})
	t.Cleanup(server.Close)
	server.Put(inGroup("web"), at(80))
	o.Password, o.PasswordFile = "", filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(o.PasswordFile, []byte("wrong\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := lookup(t, open(t, o), "web")
	fails(t, err, `the login of the user "reader" is refused`)
	if cause := fault.CauseOf(err); cause != fault.Credential {
		t.Errorf("the cause is %q", cause)
	}
	s := open(t, o)
	if err := os.WriteFile(o.PasswordFile, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := lookup(t, s, "web"); err != nil {
		t.Fatal(err)
	}
}
