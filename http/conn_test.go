package http_test

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
)

// Browsers open connections before they need them.
func TestANewConnectionMayBeSilentAsLongAsAnIdleOne(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	ca, files := testkit.NewAuthority(t, "ca"), tlsFiles(t)
	writeIssued(t, ca, files, "node")
	for name, o := range map[string]http.TLSOptions{"plain": {}, "TLS": files} {
		connect := func(s *http.Server) *wire {
			if o.Cert == "" {
				return dial(t, s.Addr())
			}
			c, err := tls.Dial("tcp", s.Addr(), &tls.Config{RootCAs: ca.Pool(), ServerName: "localhost"})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = c.Close() })
			_ = c.SetDeadline(time.Now().Add(testkit.Patience))
			return &wire{c, bufio.NewReader(c)}
		}
		patient := serve(t, newMemoryEngine(), func(all *http.Options, _ *http.Deps) {
			all.TLS, all.Limits.Read, all.Limits.Idle = o, time.Second, time.Minute
		})
		silent, slow := connect(patient), connect(patient)
		slow.send(t, "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n")
		if r, err := slow.read(); err != nil || r.status != 200 {
			t.Errorf("%s: %d %v, want 200", name, r.status, err)
		}
		slow.send(t, "GET /heal")
		if r, err := slow.read(); err != nil || r.status != 408 { // now the time of a request is over
			t.Errorf("%s: half a request: %d %v, want 408", name, r.status, err)
		}
		silent.send(t, "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n")
		if r, err := silent.read(); err != nil || r.status != 200 {
			t.Errorf("%s: a request after a long silence: %d %v, want 200", name, r.status, err)
		}
		hasty := serve(t, newMemoryEngine(), func(all *http.Options, _ *http.Deps) {
			all.TLS, all.Limits.Read, all.Limits.Idle = o, time.Minute, time.Second
		})
		if r, err := connect(hasty).read(); err == nil || isTimeout(err) || r.status != 0 {
			t.Errorf("%s: no request: %d %v, want the end of the connection and no answer", name, r.status, err)
		}
		if n := hasty.Stats().Malformed; n != 0 {
			t.Errorf("%s: silence counts as %d malformed requests", name, n)
		}
	}
}

func onBothSockets(t *testing.T, test func(t *testing.T, e *memoryEngine, s *http.Server)) {
	for _, standard := range []bool{false, true} {
		t.Run(fmt.Sprint("standard=", standard), func(t *testing.T) {
			e := newMemoryEngine()
			e.set("web", "a")
			test(t, e, serve(t, e, func(o *http.Options, _ *http.Deps) { o.StandardSockets = standard }))
		})
	}
}

const askWeb = "GET /v1/services/web HTTP/1.1\r\nHost: localhost\r\n\r\n"

func (w *wire) expect(t *testing.T, status int, what string) {
	t.Helper()
	if r, err := w.read(); err != nil || r.status != status {
		t.Fatalf("%s: %d %v, want %d", what, r.status, err, status)
	}
}

// The first answer shows that the node has read a part of the second request, and waits for the rest.
func TestPipelinedRequestsMayBeCutAnywhere(t *testing.T) {
	const second = "POST /nowhere HTTP/1.1\r\nHost: localhost\r\nContent-Length: 4\r\n\r\nbody"
	onBothSockets(t, func(t *testing.T, _ *memoryEngine, s *http.Server) {
		w := dial(t, s.Addr())
		for cut := range len(second) {
			w.send(t, askWeb+second[:cut])
			if cut < strings.Index(second, "body") { // then fasthttp sends the first answer before it waits
				w.expect(t, 200, fmt.Sprint("the first request, cut ", cut))
				w.send(t, second[cut:])
			} else {
				w.send(t, second[cut:])
				w.expect(t, 200, fmt.Sprint("the first request, cut ", cut))
			}
			w.expect(t, 404, fmt.Sprint("the second request, cut ", cut))
		}
	})
}

func TestAHalfClosedClientGetsAllItsAnswers(t *testing.T) {
	onBothSockets(t, func(t *testing.T, _ *memoryEngine, s *http.Server) {
		w := dial(t, s.Addr())
		w.send(t, askWeb)
		w.expect(t, 200, "the first request")
		w.send(t, strings.Repeat(askWeb, 500))
		_ = w.Conn.(*net.TCPConn).CloseWrite()
		for i := range 500 {
			w.expect(t, 200, fmt.Sprint("request ", i))
		}
		if !w.closed() {
			t.Error("the connection stays open")
		}
	})
}

func TestRequestsThatBlockHoldUpNoOtherConnection(t *testing.T) {
	onBothSockets(t, func(t *testing.T, e *memoryEngine, s *http.Server) {
		release := e.holdLookups()
		var held []*wire
		for range 200 {
			w := dial(t, s.Addr())
			w.send(t, askWeb)
			held = append(held, w)
		}
		if r := get(t, s.Addr(), "/healthz"); r.status != 200 {
			t.Errorf("beside them: %d", r.status)
		}
		release()
		for _, w := range held {
			w.expect(t, 200, "a request that was held")
		}
	})
}

func TestCloseEndsIdleConnections(t *testing.T) {
	onBothSockets(t, func(t *testing.T, _ *memoryEngine, s *http.Server) {
		w := dial(t, s.Addr())
		w.send(t, askWeb)
		w.expect(t, 200, "the request")
		if err := s.Close(); err != nil || !w.closed() || s.Stats().Connections != 0 {
			t.Errorf("%d connections are left: %v", s.Stats().Connections, err)
		}
	})
}
