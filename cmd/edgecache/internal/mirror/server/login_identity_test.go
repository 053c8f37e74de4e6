package server_test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/mirror"
)

func grafanaID(user string, issued int, signature string) string {
	claims := fmt.Appendf(nil, `{"sub":%q,"iat":%d,"exp":%d,"jti":"%[2]d"}`, user, issued, issued+600)
	return "X-Grafana-Id: key." + base64.RawURLEncoding.EncodeToString(claims) + "." + signature
}

func forGrafana(c *config) {
	c.mirror.Credentials, c.mirror.IdentityHeaders = mirror.CredentialsPrivate, []string{"x-grafana-id"}
}

// verifiesID answers with the header that it has accepted.
func verifiesID(w http.ResponseWriter, r *http.Request) {
	if id := r.Header.Get("X-Grafana-Id"); strings.HasSuffix(id, ".good") {
		answers("X-Grafana-Id: "+id, forAnHour)(w, r)
	} else {
		w.WriteHeader(http.StatusForbidden)
	}
}

func TestOnlyTheSameUsersRenewedTokenGetsAnEntryInAnOutage(t *testing.T) {
	for _, login := range []string{annsLogin, "X-Grafana-Org-Id: 1"} {
		n, down := startFailing(t, verifiesID, forGrafana)
		for _, user := range []string{"ann", "bob", ""} {
			n.expect(200, "GET /q", login, grafanaID(user, 0, "good"))
		}
		down.Store(true)
		for _, user := range []string{"ann", "bob"} {
			n.expectText(grafanaID(user, 0, "good"), "GET /q", login, grafanaID(user, 600, "good"))
		}
		renewed := grafanaID("ann", 600, "good")
		for _, others := range [][]string{{login}, {renewed}, {login + "2", renewed}, {login, renewed, renewed},
			{login, grafanaID("eve", 0, "good")}, {login, grafanaID("", 600, "good")}, {login, strings.Replace(renewed, "key.", "other.", 1)}} {
			n.expect(503, "GET /q", others...)
		}
	}
}

func TestAWorkingOriginJudgesEachNewToken(t *testing.T) {
	n, down := startFailing(t, verifiesID, forGrafana)
	for _, id := range []string{grafanaID("ann", 0, "good"), grafanaID("ann", 600, "good")} {
		for _, hit := range []bool{false, true} {
			if r := n.expectText(id, "GET /q", id); r.hit() != hit {
				t.Errorf("want a hit: %t, got %s", hit, r)
			}
		}
	}
	n.expect(504, "GET /q", grafanaID("ann", 600, "bad"), "Cache-Control: only-if-cached")
	n.expect(403, "GET /q", grafanaID("ann", 600, "bad"))
	down.Store(true)
	n.expect(503, "GET /q", grafanaID("ann", 1200, "good"))
}

func TestWithoutIdentityHeadersEachTokenHasItsOwnEntries(t *testing.T) {
	n, down := startFailing(t, verifiesID)
	n.expect(200, "GET /q", grafanaID("ann", 0, "good"))
	down.Store(true)
	n.expect(503, "GET /q", grafanaID("ann", 600, "good"))
}
