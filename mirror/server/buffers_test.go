package server_test

import (
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestNothingOfAConnectionReachesTheNext(t *testing.T) {
	n := start(t, answers("hello"), func(c *config) { c.http.Limits.Connections = 1 })
	idle := func() bool { return n.Stats().Connections == 0 }
	for range 20 {
		first := n.dial().send(head("HEAD /first", "Cookie: secret", "Connection: close") + "GET /unread HTTP/1.1\r\nCookie: secret\r\n")
		first.reply("HEAD")
		first.Close()
		testkit.Until(t, "the first connection has ended", idle)
		next := n.dial()
		if r := next.send(head("GET /next")).reply("GET"); r.body != "hello" || n.lastCall().RequestURI != "/next" || n.lastCall().Header["Cookie"] != nil {
			t.Fatalf("%s for %v", r, n.lastCall())
		}
		next.Close()
		testkit.Until(t, "the next connection has ended", idle)
	}
}
