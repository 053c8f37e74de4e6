package upstream_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestNoClientTakesTheNodesLoginToTheRealm(t *testing.T) {
	for _, row := range []struct {
		realm, target string
		pulled        bool
	}{
		{"/token", "/token", false},
		{"/token", "//TOKEN;x/?service=s", false},
		{"/token", "/token/v2/a/manifests/1", false},
		{"/jwt/auth", "/jwt/%61uth.json", false},
		{"/grant", "/grant?service=s", false},
		{"/grant", "/grant", true},
	} {
		r := newRig(t, withLogin)
		r.handle(func(w http.ResponseWriter, req *http.Request) {
			switch sent := req.Header.Get("Authorization"); {
			case !strings.HasPrefix(req.URL.Path, "/v2/"):
				fmt.Fprintf(w, `{"token": "for-%t"}`, sent == nodeLogin)
			case sent != "Bearer for-true":
				w.Header().Set("Www-Authenticate", fmt.Sprintf(`Bearer realm="http://%s%s",service="s"`, req.Host, row.realm))
				w.WriteHeader(401)
			}
		})
		if row.pulled {
			r.send("GET", "/v2/a/manifests/1", "", "")
		}
		for _, method := range []string{"GET", "POST"} {
			if _, body := r.send(method, row.target, "", ""); body != `{"token": "for-false"}` {
				t.Errorf("%+v, %s: %s", row, method, body)
			}
		}
		for _, target := range []string{"/v2/token/manifests/1", "/api/authors"} {
			if resp, body := r.send("GET", target, "", ""); resp.StatusCode != 200 || strings.Contains(body, "false") {
				t.Errorf("%+v: %s has lost the login: %d %s", row, target, resp.StatusCode, body)
			}
		}
	}
}

func TestAnotherAPIKeepsTheLoginOnPathsThatLookLikeARealm(t *testing.T) {
	r := newRig(t, withLogin)
	r.answer(404, "", "")
	for range 3 {
		if r.send("GET", "/auth/tokens", "", ""); r.last().Header.Get("Authorization") != nodeLogin {
			t.Fatalf("the origin got %v", r.last().Header)
		}
	}
	if got := len(r.requests()); got != 4 {
		t.Errorf("%d calls, want one more than the requests", got)
	}
}
