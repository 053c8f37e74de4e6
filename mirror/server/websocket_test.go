package server_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
)

var handshake = []string{"Connection: keep-alive, Upgrade", "Upgrade: websocket", "Sec-WebSocket-Key: a2V5"}

// switching returns an origin that switches to a protocol, greets, and repeats what comes.
// It sends to ended when the connection has ended.
func switching(protocol string, ended chan<- struct{}) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") != "websocket" || r.URL.Path == "/refused" {
			http.Error(w, "no", http.StatusUpgradeRequired)
			return
		}
		conn, in, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		_, _ = io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: "+protocol+
			"\r\nSec-WebSocket-Accept: for "+r.Header.Get("Sec-WebSocket-Key")+"\r\n\r\nhello\n")
		if r.URL.Path != "/short" {
			_, _ = io.Copy(conn, in)
		}
		ended <- struct{}{}
	}
}

func (c *client) hears(want string) {
	c.t.Helper()
	if got, err := c.in.ReadString('\n'); got != want {
		c.t.Fatalf("%.100q, %v; want %.100q", got, err, want)
	}
}

func TestAWebSocketPassesUntilOneSideEnds(t *testing.T) {
	ended := make(chan struct{}, 3)
	n := start(t, switching("websocket", ended))
	open := func(target, early string) *client {
		c := n.dial().send(head("GET "+target, handshake...) + early)
		if r := c.begin("GET"); r.StatusCode != 101 || r.Header.Get("Upgrade") != "websocket" || r.Header.Get("Sec-WebSocket-Accept") != "for a2V5" {
			t.Fatalf("%d %v", r.StatusCode, r.Header)
		}
		c.hears("hello\n")
		return c
	}
	c := open("/a", "early\n")
	c.hears("early\n")
	long := strings.Repeat("x", 40_000) + "\n"
	c.send(long).hears(long)
	c.Close()
	testkit.Until(t, "the origin sees the client leave", func() bool { return len(ended) == 1 })

	if !open("/short", "").ended() {
		t.Error("the client does not see the origin leave")
	}
	n.expect(426, "GET /refused", handshake...)
	c = open("/a", "")
	if n.Close(); !c.ended() {
		t.Error("the WebSocket outlasts the mirror")
	}
}

func TestNoOtherProtocolPasses(t *testing.T) {
	n := start(t, switching("h2c", make(chan struct{}, 1)))
	n.expect(502, "GET /a", handshake...)
	n.expect(426, "GET /a", "Connection: Upgrade", "Upgrade: h2c")
}

func TestAWebSocketNeedsTheRightToWrite(t *testing.T) {
	guarded := start(t, switching("websocket", make(chan struct{}, 1)), func(c *config) {
		c.mirror.RequireToken, c.http.Tokens = true, []httpd.Token{token("reader", "read"), token("writer", "read", "write")}
	})
	guarded.expect(403, "GET /short", append(handshake, bearer("reader"))...)
	guarded.expect(101, "GET /short", append(handshake, bearer("writer"))...)
	open := start(t, switching("websocket", make(chan struct{}, 1)), func(c *config) { c.http.CORS = []string{"*"} })
	open.expect(403, "GET /short", append(handshake, "Origin: https://page.example")...)
}

func TestAWebSocketEndsWhenItsTokenLosesTheMirror(t *testing.T) {
	n := start(t, switching("websocket", make(chan struct{}, 1)), func(c *config) {
		c.mirror.RequireToken, c.http.Tokens = true, []httpd.Token{token("writer", "write")}
	})
	c := n.dial().send(head("GET /a", append(handshake, bearer("writer"))...))
	if r := c.begin("GET"); r.StatusCode != http.StatusSwitchingProtocols {
		t.Fatal(r.Status)
	}
	c.hears("hello\n")
	n.config.http.Tokens[0].Registries = []string{"other"}
	if err := n.ports.SetLive(n.config.http, adminOptions()); err != nil {
		t.Fatal(err)
	}
	if !c.ended() {
		t.Error("the WebSocket goes on")
	}
}
