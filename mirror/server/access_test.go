package server_test

import (
	"strings"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestTheAccessLogHasEachRequestAndNoSecret(t *testing.T) {
	n := start(t, answers("hello", forAnHour), func(c *config) {
		c.mirror.RequireToken, c.http.Tokens = true, []httpd.Token{token("reader", "read")}
	})
	n.expect(200, "GET /unlogged", bearer("reader"))
	n.setup.LogsAccess = true
	n.Move(n.setup)
	logged := func() string {
		n.mu.Lock()
		defer n.mu.Unlock()
		return n.log.String()
	}
	for _, row := range []struct{ request, header, want string }{
		{"GET /a?sig=secret", bearer("reader"), "client=127.0.0.1 token=reader method=GET path=/a?… status=200 outcome=miss bytes=5 whole=true took="},
		{"GET /a?sig=secret", bearer("reader"), "path=/a?… status=200 outcome=hit bytes=5 "},
		{"GET /b", bearer("wrong"), `token="" method=GET path=/b status=401 outcome=refused`},
		{"GET http://me:secret@localhost/", bearer("reader"), `path="" status=400`},
	} {
		n.ask(row.request, row.header)
		testkit.Until(t, "the log has "+row.want, func() bool { return strings.Contains(logged(), row.want) })
	}
	if log := logged(); strings.Contains(log, "secret") || strings.Contains(log, "unlogged") {
		t.Error(log)
	}
}

func TestTheAccessLogHasTheHostIfThatTellsEntriesApart(t *testing.T) {
	for _, preserved := range []bool{false, true} {
		n := start(t, answers("hello", forAnHour), func(c *config) { c.mirror.PreserveHost, c.mirror.ServerNames = preserved, []string{"shop.example"} })
		n.setup.LogsAccess = true
		n.Move(n.setup)
		n.dial().send("GET /a HTTP/1.1\r\nHost: shop.example\r\n\r\n").reply("GET")
		var log string
		testkit.Until(t, "the log has the request", func() bool {
			n.mu.Lock()
			defer n.mu.Unlock()
			log = n.log.String()
			return strings.Contains(log, "path=/a ")
		})
		if strings.Contains(log, " host=shop.example\n") != preserved {
			t.Errorf("with preserve_host %v: %s", preserved, log)
		}
	}
}
