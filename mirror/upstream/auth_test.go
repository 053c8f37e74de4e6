package upstream_test

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/outbound/login"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

func TestAMirrorLogsInByOAuth2AndSendsNoWriteTwice(t *testing.T) {
	var issued, valid atomic.Int32
	issuer, secret := newRig(t, nil), filepath.Join(t.TempDir(), "secret")
	testkit.WriteFile(t, secret, "the-clients-secret")
	issuer.handle(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token": "the-token-number-%d", "token_type": "Bearer", "expires_in": 3600}`, issued.Add(1))
	})
	r := newRig(t, func(o *mirror.Options) {
		o.Auth = login.Options{OAuth2: login.OAuth2{TokenURL: issuer.options.Address, ClientID: "node", ClientSecretFile: secret}}
	})
	r.handle(func(w http.ResponseWriter, req *http.Request) {
		n, _ := io.Copy(io.Discard, req.Body)
		if req.Header.Get("Authorization") != fmt.Sprint("Bearer the-token-number-", valid.Load()) {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprint(w, n)
	})
	valid.Store(1)
	if got := r.lookup("a#", "", nil); got.head.Status != 200 {
		t.Fatalf("%+v, %v", got.head, got.err)
	}
	long := strings.Repeat("x", 2<<20)
	for _, body := range []string{"short", long} {
		if resp, got := r.send("PUT", "/a", "Authorization: of-the-client", body); resp.StatusCode != 200 || got != strconv.Itoa(len(body)) {
			t.Errorf("%d bytes: status %d, %s", len(body), resp.StatusCode, got)
		}
	}
	valid.Store(2)
	before := len(r.requests())
	if resp, _ := r.send("PUT", "/a", "", long); resp.StatusCode != 401 || len(r.requests()) != before+1 {
		t.Errorf("a long write with an expired token: status %d after %d calls", resp.StatusCode, len(r.requests())-before)
	}
}
