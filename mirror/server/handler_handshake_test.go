package server_test

import (
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAHandshakeGoesOnOnlyIfEachGuardAdmitsIt(t *testing.T) {
	for way, pass := range map[string]func(guest) *web.Response{
		"admit": func(guest) *web.Response { return admit(time.Hour, "X-User: ann") },
		"fetch": func(g guest) *web.Response {
			return g.send(web.Request{URL: g.URL(), Inherits: true, Header: http.Header{"X-User": {"ann"}}})
		},
	} {
		t.Run(way, func(t *testing.T) {
			guard := func(name, header, value string) web.Named {
				h := cacheable(func(g guest) *web.Response {
					if g.header(header) != value {
						return &web.Response{Status: http.StatusUnauthorized, Header: http.Header{}, Body: web.BodyOf(nil, false)}
					}
					return pass(g)
				}).named(name)
				h.Worker = way == "fetch"
				return h
			}
			n := start(t, switching("websocket", make(chan struct{}, 2)))
			n.run(guard("first", "X-Key", "1"), guard("second", "Upgrade", "websocket"), guard("third", "X-Code", "3"))
			for range 2 {
				n.expect(401, "GET /a", slices.Concat(handshake, []string{"X-Key: 1"})...)
				n.expect(401, "GET /a", slices.Concat(handshake, []string{"X-Code: 3"})...)
				n.expect(401, "GET /a", "X-Key: 1", "X-Code: 3")
				c := n.dial().send(head("GET /a", slices.Concat(handshake, []string{"X-Key: 1", "X-Code: 3", "X-User: bob", "Connection: X-User"})...))
				if r := c.begin("GET"); r.StatusCode != 101 || n.lastCall().Header.Get("X-User") != "ann" {
					t.Fatalf("%d, and the origin got %v", r.StatusCode, n.lastCall().Header)
				}
				c.hears("hello\n")
				c.send("ping\n").hears("ping\n")
				c.Close()
			}
			if len(n.calls()) != 2 {
				t.Errorf("%d calls", len(n.calls()))
			}
		})
	}
}

func TestNoWebSocketGetsPastAHandlerThatFetchesIt(t *testing.T) {
	n := start(t, echoesPath, cacheable(guest.forward).on("api"))
	n.expect(200, "GET /x")
	if n.expect(501, "GET /x", handshake...); len(n.calls()) != 1 {
		t.Error("the origin was asked")
	}
	n.expect(200, "GET /x")
}

func TestAWebSocketLastsOnlyWhileItsGuardAdmitsIt(t *testing.T) {
	t.Parallel()
	var revoked atomic.Bool
	var runs, tickets atomic.Int32
	guard := &script{run: func(g guest) *web.Response {
		switch {
		case g.header("X-Ticket") != "" && tickets.Add(1) == 1:
			return admit(0)
		case g.header("X-User") != "ann" || revoked.Load():
			return refusal()
		}
		runs.Add(1)
		return admit(time.Second)
	}}
	n := start(t, switching("websocket", make(chan struct{}, 100)), guard.on("api"))
	open := func(header string) (c *client) {
		testkit.Until(t, "the handshake", func() bool { // on a busy machine, a verdict may end before it counts
			c = n.dial().send(head("GET /a", slices.Concat(handshake, []string{header})...))
			return c.begin("GET").StatusCode == http.StatusSwitchingProtocols
		})
		c.hears("hello\n")
		return c
	}
	byTicket, byLogin := open("X-Ticket: 1"), open("X-User: ann")
	first := runs.Load()
	testkit.Until(t, "a new verdict", func() bool { return runs.Load() > first })
	byLogin.send("ping\n").hears("ping\n")

	revoked.Store(true)
	if !byLogin.ended() {
		t.Error("the WebSocket outlasts the verdict")
	}
	byTicket.send("ping\n").hears("ping\n")
}
