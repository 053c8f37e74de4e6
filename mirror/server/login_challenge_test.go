package server_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/edgecache/edgecache/mirror"
)

func withOwnLogins(c *config) { c.mirror.Credentials = mirror.CredentialsPrivate }

var reusedChallenge = mirror.Rule{Path: "/*", StatusTTL: map[string]time.Duration{"401": time.Hour}}

func reusingChallenges(c *config) { c.mirror.Rules = append(c.mirror.Rules, reusedChallenge) }

func TestAChallengeIsReusedOnlyByARule(t *testing.T) {
	const plain, noCache = "Accept: */*", "Cache-Control: no-cache"
	ignoring := reusedChallenge
	ignoring.IgnoreNoCache = true
	for _, row := range []struct {
		header string
		rule   mirror.Rule
		calls  int
	}{
		{plain, mirror.Rule{Path: "/other"}, 2},
		{plain, reusedChallenge, 1},
		{noCache, reusedChallenge, 2},
		{noCache, ignoring, 1},
	} {
		n, say := startSaying(t, forPackages, withOwnLogins, func(c *config) { c.mirror.Rules = append(c.mirror.Rules, row.rule) })
		say(utterance{status: 401, headers: `Www-Authenticate: Basic realm="a"`})
		for range 2 {
			n.expect(401, "GET /list", row.header)
		}
		if got := len(n.calls()); got != row.calls {
			t.Errorf("%+v: %d calls", row, got)
		}
		say(unavailable)
		n.expect(401, "GET /list", row.header)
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
	}, forPackages, withOwnLogins, reusingChallenges)
	for _, login := range []string{annsLogin, "X-Badge: ann", "X-Badge: ann"} {
		n.expect(401, "GET /list")
		n.expect(200, "GET /list", login)
	}
}

func TestGitsPragmaReusesAChallenge(t *testing.T) {
	n, say := startSaying(t, forPackages, withOwnLogins, reusingChallenges)
	say(utterance{401, "Www-Authenticate: Basic", ""})
	n.expect(401, "GET /a.git/info/refs", "Pragma: no-cache")
	if r := n.expect(401, "GET /a.git/info/refs", "Pragma: no-cache"); !r.hit() {
		t.Errorf("git gets %s", r)
	}
	if r := n.expect(401, "GET /a.git/info/refs", "Pragma: no-cache", "Cache-Control: no-cache"); r.hit() {
		t.Errorf("a browser's reload gets %s", r)
	}
}
