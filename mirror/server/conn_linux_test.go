package server_test

import (
	"bufio"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAnIdleConnectionWithTLSHoldsNoGoroutine(t *testing.T) {
	certified := httptest.NewTLSServer(nil)
	defer certified.Close()
	n := start(t, answers("hello", forAnHour), func(c *config) { c.tls = &tls.Config{Certificates: certified.TLS.Certificates} })
	trust := &tls.Config{RootCAs: certified.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs, ServerName: "example.com"}
	testkit.IdleConnectionsAreSmall(t, 20_000, func() net.Conn { return tls.Client(n.dial().Conn, trust) }, asksForHello(t))
}

func asksForHello(t *testing.T) func(net.Conn) {
	return func(to net.Conn) {
		c := &client{to, t, bufio.NewReader(to)}
		if r := c.send("GET /a HTTP/1.1\r\nHost: localhost\r\n\r\n").reply("GET"); r.body != "hello" {
			t.Fatal(r)
		}
	}
}

func TestAnIdleConnectionHoldsNoGoroutineAndNoBuffer(t *testing.T) {
	n := start(t, answers("hello", forAnHour))
	testkit.IdleConnectionsAreSmall(t, 2_500, func() net.Conn { return n.dial().Conn }, asksForHello(t))
}
