package upstream_test

import (
	"net/http"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestARegistryBehindAGatewayGetsAnAnonymousToken(t *testing.T) {
	for _, login := range []func(*mirror.Options){anonymous, withLogin} {
		g := newTokenRegistry(t, anonymous)
		g.handle(func(w http.ResponseWriter, req *http.Request) {
			w.Header().Set("Docker-Content-Digest", "sha256:0f")
			g.serve(w, req)
		})
		gateway := newRig(t, func(o *mirror.Options) { asRegistry(o); login(o) })
		gateway.handle(func(w http.ResponseWriter, req *http.Request) {
			http.Redirect(w, req, g.options.Address+req.URL.Path, http.StatusTemporaryRedirect)
		})
		for range 2 {
			resp, _ := gateway.send("GET", "/v2/a/manifests/1", "", "")
			if tokens := len(g.realm.requests()); resp.StatusCode != 200 || resp.Header.Get("Docker-Content-Digest") == "" || tokens != 1 {
				t.Errorf("%d %v after %d tokens", resp.StatusCode, resp.Header, tokens)
			}
		}
		if sent := gateway.last().Header.Get("Authorization"); sent != "" && sent != nodeLogin {
			t.Errorf("the gateway got %q", sent)
		}
		for _, req := range slices.Concat(g.requests(), g.realm.requests()) {
			if req.Header.Get("Authorization") == nodeLogin {
				t.Error("the login has followed the redirect")
			}
		}
		if resp, _ := gateway.send("GET", "/v2/unknown/manifests/1", "", ""); resp.StatusCode != 401 || resp.Header["Www-Authenticate"] != nil {
			t.Errorf("%d %v", resp.StatusCode, resp.Header)
		}
	}
}
