package server_test

import (
	"crypto/tls"
	"io"
	"net/http"
	"strings"
	"testing"

	"golang.org/x/net/http2"

	"github.com/edgecache/edgecache/internal/netio/stall"
	"github.com/edgecache/edgecache/internal/netio/stall/stalltest"
)

func (n *node) stalls() *stall.Budget {
	return n.ports.AccessControl("test", "", false).Limits().Stalls
}

func TestHalfSentRequestsShareTheBudgetForStalls(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		text  string
		holds int
	}{
		"a large head":       {"GET /a HTTP/1.1\r\nCookie: " + strings.Repeat("a", 39_000), 2 * 39_000},
		"a body that passes": {head("PUT /a", "Content-Length: 900000") + "a", 0},
	} {
		for _, standard := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				n := start(t, func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }, func(c *config) {
					c.http.StandardSockets, c.http.Limits.Read = standard, 0
				})
				idle := n.dial()
				idle.send(head("GET /a")).reply("GET")
				slow := n.dial().send(row.text)
				if stalltest.Overrun(t, n.stalls(), row.holds); !slow.ended() {
					t.Error("the client keeps its connection")
				}
				if r := idle.send(head("GET /a")).reply("GET"); r.StatusCode != http.StatusOK {
					t.Errorf("another client gets %s", r)
				}
			})
		}
	}
}

func TestHalfAHandshakeSharesTheBudgetForStalls(t *testing.T) {
	t.Parallel()
	n := startHTTP2(t, answers("a"))
	slow := n.dial().send("\x16\x03\x01")
	if stalltest.Overrun(t, n.stalls(), 0); !slow.ended() {
		t.Error("the client keeps its connection")
	}
}

func TestHalfARequestOfHTTP2SharesTheBudgetForStalls(t *testing.T) {
	t.Parallel()
	for _, wholeHead := range []bool{false, true} {
		n := startHTTP2(t, answers("a"))
		conn := tls.Client(n.dial().Conn, &tls.Config{RootCAs: n.trust, ServerName: "127.0.0.1", NextProtos: []string{"h2"}})
		must(io.WriteString(conn, http2.ClientPreface))
		frames := http2.NewFramer(conn, conn)
		_ = frames.WriteSettings()
		get := []byte("\x82\x87\x84\x01\x09127.0.0.1") // GET https://127.0.0.1/ in HPACK
		_ = frames.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: get, EndHeaders: wholeHead})
		stalltest.Overrun(t, n.stalls(), 40<<10)
		for {
			frame, err := frames.ReadFrame()
			if _, isReset := frame.(*http2.RSTStreamFrame); isReset || err != nil {
				if isReset != wholeHead {
					t.Errorf("with a whole head %t: %v, %v", wholeHead, frame, err)
				}
				break
			}
		}
	}
}
