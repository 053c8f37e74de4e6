package login_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/netio/outbound/login"
)

// issuing returns the options for an endpoint that issues token-1, token-2 and so on.
func issuing(t *testing.T) (login.Options, *atomic.Int32) {
	logins := &atomic.Int32{}
	url := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, "access_token=token-%d&expires_in=3600", logins.Add(1))
	})
	return login.Options{OAuth2: login.OAuth2{TokenURL: url, ClientID: "me", ClientSecretFile: file(t, "hunter-2")}}, logins
}

func TestRefusedRequestsShareOneNewLoginAndAreRepeatedOnce(t *testing.T) {
	o, logins := issuing(t)
	var valid atomic.Value
	url := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != valid.Load() {
			w.WriteHeader(http.StatusUnauthorized)
		}
		_, _ = io.Copy(w, r.Body)
	})
	c := open(t, o, url, outbound.TLS{})
	for _, step := range []struct {
		valid, want string
		logins      int32
	}{{"token-1", "200 question", 1}, {"token-2", "200 question", 2}, {"none", "401 question", 0}} {
		valid.Store("Bearer " + step.valid)
		var callers sync.WaitGroup
		for range 16 {
			callers.Go(func() {
				if got := post(c, url); got != step.want {
					t.Errorf("with %s: %s, want %s", step.valid, got, step.want)
				}
			})
		}
		callers.Wait()
		if step.logins > 0 && logins.Load() != step.logins { // further logins depend on the clock: see the tests of the keeper
			t.Errorf("with %s: %d logins, want %d", step.valid, logins.Load(), step.logins)
		}
	}
}

func TestCredentialsGoOnlyToTheirOriginAndDoNotComeBack(t *testing.T) {
	o, _ := issuing(t)
	echo := func(w http.ResponseWriter, r *http.Request) {
		if to := r.FormValue("to"); to != "" {
			http.Redirect(w, r, to, http.StatusTemporaryRedirect)
			return
		}
		w.Header().Set("Echo", r.Header.Get("Authorization"))
		_, _ = io.WriteString(w, r.Header.Get("Authorization"))
	}
	own, other := serve(t, echo), serve(t, echo)
	c := open(t, o, own, outbound.TLS{})
	for url, want := range map[string]string{own: "200 Bearer ******* Bearer *******", other: "200", own + "?to=" + other: "200"} {
		if got := post(c, url); got != want {
			t.Errorf("%s: %s, want %s", url, got, want)
		}
	}
	for _, from := range []string{own, other} {
		if got := post(c, from+"?to="+own); !strings.Contains(got, "credentials follow no redirect") {
			t.Errorf("after a redirect: %s", got)
		}
	}
	if got := outbound.Redact("it was token-1"); got != "it was ***" {
		t.Errorf("in a log: %s", got)
	}
}
