package server_test

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/mirror"
)

// A quotaAPI has the quotas core and search for each credential, as GitHub has.
type quotaAPI struct{ spent sync.Map }

func (a *quotaAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	resource, _, _ := strings.Cut(r.URL.Path[1:], "/")
	w.Header().Set("X-RateLimit-Resource", resource)
	if _, spent := a.spent.Load(r.Header.Get("Authorization") + " " + resource); spent {
		w.Header().Set("X-RateLimit-Remaining", "0")
		w.Header().Set("X-RateLimit-Reset", "3600")
		w.WriteHeader(http.StatusForbidden)
		return
	}
	io.WriteString(w, r.Header.Get("Authorization"))
}

func TestASpentQuotaIsAnOutageOfOneCredential(t *testing.T) {
	api := new(quotaAPI)
	n := start(t, api.ServeHTTP, func(c *config) { c.mirror.Credentials = mirror.CredentialsSeparate })
	// calls reads ten URLs, and returns how many requests have reached the origin.
	calls := func(user, resource string) int {
		before := len(n.calls())
		for i := range 10 {
			if r := n.expect(200, fmt.Sprintf("GET /%s/%d", resource, i), "Authorization: "+user); r.body != user {
				t.Errorf("%s got %s", user, r)
			}
		}
		return len(n.calls()) - before
	}
	for _, user := range []string{"ann", "bob"} {
		calls(user, "core")
		calls(user, "search")
	}
	api.spent.Store("ann core", true)
	if got := calls("ann", "core") + calls("ann", "core"); got != 1 {
		t.Errorf("a spent quota has cost %d calls, want 1", got)
	}
	if others := []int{calls("bob", "core"), calls("ann", "search")}; !slices.Equal(others, []int{10, 10}) {
		t.Errorf("another credential and another quota have made %v calls, want 10 each", others)
	}
	if r := n.expect(403, "GET /core/new", "Authorization: ann"); r.Header.Get("X-RateLimit-Remaining") != "0" {
		t.Errorf("without a copy: %s", r)
	}
	api.spent.Clear()
	n.expect(200, "GET /core/other", "Authorization: ann")
	if r := n.expect(200, "GET /core/9", "Authorization: ann"); r.hit() {
		t.Errorf("a success has not ended the pause: %s", r)
	}
}

func TestOnlyARefusalOfTheURLWithdrawsItsCopy(t *testing.T) {
	for _, row := range []struct {
		name, header string
		status       int
		logsIn, kept bool
	}{
		{"a spent quota", "Retry-After", 403, true, true},
		{"the node's login", "Www-Authenticate", 401, true, true},
		{"a lost right", "X-Other", 403, true, false},
		{"a login is needed now", "Www-Authenticate", 401, false, false},
	} {
		var refuses atomic.Bool
		n := start(t, func(w http.ResponseWriter, _ *http.Request) {
			if refuses.Load() {
				w.Header().Set(row.header, "60")
				w.WriteHeader(row.status)
			}
		}, func(c *config) {
			if row.logsIn {
				c.mirror.Headers, c.http.Tokens = map[string]string{"Authorization": "Bearer of-the-node"}, []httpd.Token{token("ci", "read")}
			}
		})
		var login []string
		if row.logsIn {
			login = []string{bearer("ci")}
		}
		n.expect(200, "GET /a", login...)
		refuses.Store(true)
		n.expect(row.status, "GET /new", login...)
		refused := n.ask("GET /a", login...)
		n.origin.Close()
		if gone := n.ask("GET /a", login...); refused.StatusCode == 200 != row.kept || gone.StatusCode == 200 != row.kept {
			t.Errorf("%s: %s, and in an outage %s", row.name, refused, gone)
		}
		if isFault := n.Refusal() != nil; isFault != (row.logsIn && row.status == 401) {
			t.Errorf("%s: the fault is %v", row.name, n.Refusal())
		}
	}
}
