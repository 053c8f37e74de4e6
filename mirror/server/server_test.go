package server_test

import (
	"bufio"
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// endless answers /events with a body that ends only with its client.
func endless(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/events" {
		answers(r.Referer(), forAnHour, "Vary: Referer")(w, r)
		return
	}
	answers("a", "Content-Type: text/event-stream")(w, r)
	w.(http.Flusher).Flush()
	<-r.Context().Done()
}

func TestAReloadKeepsConnectionsAndADrainEndsThem(t *testing.T) {
	n := start(t, endless)
	c := n.dial()
	c.send(head("GET /a")).reply("GET")
	c.send(head("GET /a", "Referer: a")).reply("GET")
	next := *n.setup.Options
	next.Vary, next.MaxUpload = []string{"referer"}, 1
	n.setup.Options = &next
	n.Move(n.setup)
	if r := c.send(head("GET /a")).reply("GET"); !r.hit() || len(n.Stats().Unkeyed) > 0 {
		t.Errorf("%s, %+v", r, n.Stats())
	}
	n.expect(413, "PUT /a", "Content-Length: 2")
	n.Drain()
	if r := c.send(head("GET /a")).reply("GET"); !r.hit() || !r.Close || !c.ended() {
		t.Errorf("while it drains: %s", r)
	}
}

func TestFinishWaitsForATransferButNotForAnEventStream(t *testing.T) {
	t.Parallel()
	rest := make(chan struct{})
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/events" {
			endless(w, r)
			return
		}
		answers("first ", "Cache-Control: private")(w, r)
		w.(http.Flusher).Flush()
		<-rest
		answers("last")(w, r)
	})
	n.dial().send(head("GET /events")).begin("GET")
	idle, transfer := n.dial(), n.dial().send(head("GET /big")).begin("GET")
	testkit.Until(t, "the silent client is accepted", func() bool { return n.Stats().Connections == 3 })
	var sent atomic.Bool
	finished := make(chan bool)
	go func() {
		n.Finish(t.Context())
		finished <- sent.Load()
	}()
	if !idle.ended() {
		t.Error("an idle connection goes on")
	}
	sent.Store(true)
	close(rest)
	if body, err := io.ReadAll(transfer.Body); !<-finished || err != nil || string(body) != "first last" {
		t.Errorf("Finish has not waited: %q, %v", body, err)
	}
}

func TestCloseEndsIdleConnectionsAndBreaksOffBodies(t *testing.T) {
	t.Parallel()
	n := start(t, endless)
	idle, resp := n.dial(), n.dial().send(head("GET /events")).begin("GET")
	testkit.Until(t, "the silent client is accepted", func() bool { return n.Stats().Connections == 2 })
	n.Close()
	if _, err := io.ReadAll(resp.Body); err == nil || !idle.ended() || n.Stats().Connections != 0 {
		t.Errorf("the body ends with %v; %+v", err, n.Stats())
	}
}

func TestConnectionsAndPassedRequestsAreBounded(t *testing.T) {
	t.Parallel()
	n := start(t, endless, func(c *config) { c.http.Limits.Connections, c.http.Limits.Waiters = 2, 1 })
	first, second := n.dial(), n.dial()
	first.send(head("GET /events")).begin("GET")
	if r := second.send(head("OPTIONS /a")).reply("GET"); r.StatusCode != 429 || !strings.Contains(r.body, "http.limits.waiters") {
		t.Errorf("a second request that passes: %s", r)
	}
	if r := n.dial().reply("GET"); r.StatusCode != 429 || !r.Close {
		t.Errorf("a third connection: %s", r)
	}
	first.Close()
	testkit.Until(t, "the node has noticed that the client left", func() bool { return n.Stats().Connections == 1 })
	n.expect(200, "GET //a")
}

func TestABodyEndsWhenItsTokenIsRevoked(t *testing.T) {
	n := start(t, endless, withOwnCredential(t))
	own, passed := n.dial().send(head("GET /events", bearer("reader"))).begin("GET"), n.dial().send(head("GET /events", bearer("reader"))).begin("GET")
	n.config.http.Tokens = n.config.http.Tokens[1:]
	if err := n.ports.SetLive(n.config.http, adminOptions()); err != nil {
		t.Fatal(err)
	}
	for _, resp := range []*http.Response{own, passed} {
		if _, err := io.ReadAll(resp.Body); err != io.ErrUnexpectedEOF {
			t.Errorf("%s ends with %v", resp.Header.Get("Cache-Status"), err)
		}
	}
}

func TestTLS(t *testing.T) {
	certified := httptest.NewTLSServer(nil)
	defer certified.Close()
	body := strings.Repeat("a", 300<<10)
	n := start(t, answers(body, forAnHour), func(c *config) { c.tls = &tls.Config{Certificates: certified.TLS.Certificates} })
	trust := certified.Client().Transport.(*http.Transport).TLSClientConfig
	secure := tls.Client(n.dial().Conn, &tls.Config{RootCAs: trust.RootCAs, ServerName: "example.com"})
	c := &client{secure, t, bufio.NewReader(secure)}
	for _, hit := range []bool{false, true} {
		if r := c.send("GET /a HTTP/1.1\r\nHost: example.com\r\n\r\n").reply("GET"); r.body != body || r.hit() != hit {
			t.Error(r)
		}
	}
	if !n.dial().send(head("GET /a")).ended() {
		t.Error("an answer without TLS")
	}
}
