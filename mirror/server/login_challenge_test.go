package server_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/edgecache/edgecache/mirror"
)

func withOwnLogins(c *config) { c.mirror.Credentials = mirror.CredentialsPrivate }

func TestOnlyAConstantChallengeForAnonymousReadsOfContentIsReused(t *testing.T) {
	const plain, noCache = "Accept: */*", "Cache-Control: no-cache"
	for _, row := range []struct {
		path, challenge, header string
		rule                    mirror.Rule
		calls                   int
	}{
		{"/list", `Basic realm="a"`, plain, mirror.Rule{Path: "/other"}, 1},
		{"/list", `Digest nonce="1"`, plain, mirror.Rule{Path: "/other"}, 2},
		{"/own/list", "Basic", plain, mirror.Rule{Path: "/other"}, 2},
		{"/list", "Basic", wrongLogin, mirror.Rule{Path: "/other"}, 2},
		{"/list", "Basic", noCache, mirror.Rule{Path: "/other"}, 2},
		{"/list", "Basic", noCache, mirror.Rule{Path: "/other", IgnoreNoCache: true}, 1},
		{"/list", "Basic", plain, mirror.Rule{Path: "/list", StatusTTL: map[string]time.Duration{"401": 0}}, 2},
	} {
		n, say := startSaying(t, forPackages, withOwnLogins, func(c *config) { c.mirror.Rules = append(c.mirror.Rules, row.rule) })
		say(utterance{status: 401, headers: "Cache-Control: private|Www-Authenticate: " + row.challenge})
		for range 2 {
			n.expect(401, "GET "+row.path, row.header)
		}
		if got := len(n.calls()); got != row.calls {
			t.Errorf("%+v: %d calls", row, got)
		}
	}
}

func TestAReusedChallengeKeepsNoLoginFromTheOrigin(t *testing.T) {
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization")+r.Header.Get("X-Badge") == "" {
			w.Header().Set("Www-Authenticate", "Basic")
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		answers("list", "Cache-Control: private")(w, r)
	}, forPackages, withOwnLogins)
	for _, login := range []string{annsLogin, "X-Badge: ann", "X-Badge: ann"} {
		n.expect(401, "GET /list")
		n.expect(200, "GET /list", login)
	}
}

func TestGitsPragmaReusesAChallenge(t *testing.T) {
	n, say := startSaying(t, forPackages, func(c *config) { c.mirror.Credentials = mirror.CredentialsPrivate })
	say(utterance{401, "Www-Authenticate: Basic", ""})
	n.expect(401, "GET /a.git/info/refs", "Pragma: no-cache")
	if r := n.expect(401, "GET /a.git/info/refs", "Pragma: no-cache"); !r.hit() {
		t.Errorf("git gets %s", r)
	}
	if r := n.expect(401, "GET /a.git/info/refs", "Pragma: no-cache", "Cache-Control: no-cache"); r.hit() {
		t.Errorf("a browser's reload gets %s", r)
	}
}
