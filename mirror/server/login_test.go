package server_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

const (
	annsLogin  = "Authorization: Basic YW5uOnNlY3JldA=="
	wrongLogin = "Authorization: Basic YW5uOndyb25n"
	asDocker   = "User-Agent: docker/28.0.0"
)

func ofImages(c *config) { c.mirror.ContainerRegistry = true }

// annsRegistry lets anybody pull the repository public, and only ann do more.
func annsRegistry(w http.ResponseWriter, r *http.Request) {
	user, password, hasLogin := r.BasicAuth()
	sent, public := r.Header.Get("Authorization"), r.Method != http.MethodPut && strings.HasPrefix(r.URL.Path, "/v2/public/")
	switch {
	case r.URL.Path == "/token" && (!hasLogin || password == "secret"):
		fmt.Fprintf(w, `{"token": "issued-to-%s"}`, user)
	case sent == "Bearer issued-to-ann", sent == "Bearer issued-to-" && public:
		answers("{}", forAnHour)(w, r)
	case r.URL.Path == "/v2/" && hasLogin: // as Gitea does
		w.WriteHeader(http.StatusUnauthorized)
	default:
		w.Header().Set("Www-Authenticate", `Bearer realm="http://`+r.Host+`/token",service="registry"`)
		w.WriteHeader(http.StatusUnauthorized)
	}
}

func TestALoginOpensPrivateImagesAndKeepsThePublicOnesShared(t *testing.T) {
	for _, byRealm := range []bool{false, true} {
		n, down := startFailing(t, annsRegistry, ofImages)
		ann, wrong, nobody := annsLogin, wrongLogin, "Authorization: Basic Og=="
		tokenFor := func(login ...string) string {
			var issued struct{ Token string }
			json.Unmarshal([]byte(n.expect(200, "GET /v2/?scope=any&service=edgecache", login...).body), &issued)
			return "Authorization: Bearer " + issued.Token
		}
		if byRealm {
			ann, wrong, nobody = tokenFor(ann), tokenFor(wrong), tokenFor()
		}
		for _, request := range []string{"PUT /v2/public/manifests/1", "GET /v2/private/manifests/1"} {
			n.expect(200, request, ann)
			n.expect(401, request, wrong)
			n.expect(401, request, nobody)
		}
		n.expect(200, "GET /v2/", ann)
		n.expect(401, "GET /v2/", wrong)
		n.expect(200, "GET /v2/public/manifests/1", ann)
		down.Store(true)
		for _, login := range []string{ann, nobody} {
			n.expect(200, "GET /v2/", login)
			n.expect(200, "GET /v2/public/manifests/1", login)
			if r := n.ask("GET /v2/private/manifests/1", login); r.StatusCode < 400 {
				t.Errorf("a private image was stored: %s", r)
			}
		}
	}
}

func TestDockerGetsARealmOnlyIfTheNodeKnowsItsOwnURL(t *testing.T) {
	c := start(t, annsRegistry, ofImages).dial()
	for _, row := range []struct {
		host, realm string
		headers     []string
	}{
		{"localhost:7480", "", nil},
		{"localhost:7480", "http://localhost:7480/v2/", []string{asDocker}},
		{"127.0.0.1", "https://127.0.0.1/v2/", []string{asDocker, "X-Forwarded-Proto: https"}},
		{"localhost:7480", "https://a:1/v2/", []string{asDocker, "X-Forwarded-Proto: https", "X-Forwarded-Host: a:1"}},
		{"localhost:7480", "", []string{asDocker, "X-Forwarded-Proto: https"}},
		{"localhost", "", []string{asDocker}},
		{"localhost:7480", "", []string{asDocker, "Via: 1.1 proxy"}},
		{"localhost:7480", "", []string{asDocker, `X-Forwarded-Host: a"b:1`}},
	} {
		status, challenge := 200, mirror.BasicChallenge
		if row.realm != "" {
			status, challenge = 401, `Bearer realm="`+row.realm+`",service="edgecache"`
		}
		if r := c.get(row.host, "/v2/", row.headers...); r.StatusCode != status || r.Header.Get("Www-Authenticate") != challenge {
			t.Errorf("%v: %s", row, r)
		}
	}
}
