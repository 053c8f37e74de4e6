package server_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

func TestAPrivateResponseIsStoredOnlyForTheCredentialThatHasFetchedIt(t *testing.T) {
	for _, row := range []struct {
		credentials, header string
		nodeLogsIn, sent    bool
		hit, kept           bool
	}{
		{mirror.CredentialsPrivate, "Cache-Control: private, max-age=60", false, true, true, true},
		{mirror.CredentialsPrivate, "Cache-Control: private, max-age=60", true, true, true, true},
		{mirror.CredentialsPrivate, "Cache-Control: max-age=0, private, must-revalidate", false, true, false, true},
		{mirror.CredentialsPrivate, "Cache-Control: max-age=60|Set-Cookie: session=1", false, true, false, true},
		{mirror.CredentialsPrivate, "Cache-Control: private, max-age=60", false, false, false, false},
		{mirror.CredentialsPrivate, "Cache-Control: private, no-store", false, true, false, false},
		{"separate, store_private", "Cache-Control: private, max-age=60", false, true, true, true},
		{"pass, store_private", "Cache-Control: private, max-age=60", true, true, true, true},
		{"pass, store_private", "Cache-Control: private, max-age=60", false, true, false, false},
		{mirror.CredentialsSeparate, "Cache-Control: private, max-age=60", false, true, false, false},
		{mirror.CredentialsPass, "Cache-Control: private, max-age=60", true, true, false, false},
	} {
		n := start(t, answers("mine", strings.Split(row.header, "|")...), func(c *config) {
			c.mirror.Credentials, c.mirror.StorePrivate = strings.CutSuffix(row.credentials, ", store_private")
			if row.nodeLogsIn {
				c.mirror.Token, c.http.Tokens = "of-the-node", []httpd.Token{token("ann", "read")}
			}
		})
		var login []string
		if row.sent {
			login = []string{bearer("ann")}
		}
		n.expect(200, "GET /me", login...)
		again := n.expect(200, "GET /me", login...)
		n.origin.Close()
		if copy := n.ask("GET /me", login...); again.hit() != row.hit || copy.StatusCode == 200 != row.kept || copy.Header["Set-Cookie"] != nil {
			t.Errorf("%+v: %s, and in an outage %s", row, again, copy)
		}
		if r := n.ask("GET /me", bearer("bob")); r.body == "mine" {
			t.Errorf("%+v: another credential got %s", row, r)
		}
	}
}

func TestAMirrorRefreshesInTheBackgroundIfTheOperatorAllowsIt(t *testing.T) {
	for _, login := range [][]string{nil, {bearer("ann")}} {
		var version atomic.Int32
		answer := make(chan struct{}, 1)
		n := start(t, func(w http.ResponseWriter, r *http.Request) {
			select {
			case <-answer:
			case <-r.Context().Done():
			}
			fmt.Fprint(w, version.Add(1))
		}, func(c *config) {
			c.mirror.Credentials, c.mirror.StaleWhileRevalidate = mirror.CredentialsPrivate, new(time.Hour)
		})
		answer <- struct{}{}
		n.expect(200, "GET /a", login...)
		if r := n.expect(200, "GET /a", login...); r.body != "1" || !strings.Contains(r.how(), "stale-while-revalidate") {
			t.Errorf("while the origin does not answer: %s", r)
		}
		answer <- struct{}{}
		testkit.Until(t, "the new version is there", func() bool { return n.ask("GET /a", login...).body == "2" })
		close(answer)
	}
}
