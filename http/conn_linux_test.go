package http_test

import (
	"bufio"
	"crypto/tls"
	"net"
	"testing"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
)

func asksForHealth(t *testing.T) func(net.Conn) {
	return func(to net.Conn) {
		w := &wire{to, bufio.NewReader(to)}
		w.send(t, "GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n")
		w.expect(t, 200, "the request")
	}
}

func TestAnIdleConnectionHoldsNoGoroutineAndNoBuffer(t *testing.T) {
	s := serve(t, newMemoryEngine(), nil)
	testkit.IdleConnectionsAreSmall(t, 2_500, func() net.Conn { return dial(t, s.Addr()).Conn }, asksForHealth(t))
}

func serveTLS(t *testing.T) (s *http.Server, trust *tls.Config) {
	ca, files := testkit.NewAuthority(t, "ca"), tlsFiles(t)
	writeIssued(t, ca, files, "node")
	s = serve(t, newMemoryEngine(), func(o *http.Options, _ *http.Deps) { o.TLS = files })
	return s, &tls.Config{RootCAs: ca.Pool(), ServerName: "localhost"}
}

func TestAnIdleConnectionWithTLSHoldsNoGoroutine(t *testing.T) {
	s, trust := serveTLS(t)
	testkit.IdleConnectionsAreSmall(t, 20_000, func() net.Conn { return tls.Client(dial(t, s.Addr()).Conn, trust) }, asksForHealth(t))
}

// A withholder keeps the last bytes of each write back until the next one.
type withholder struct {
	net.Conn
	keeps int
	kept  []byte
}

func (w *withholder) Write(b []byte) (int, error) {
	all := append(w.kept, b...)
	now := max(len(all)-w.keeps, 0)
	_, err := w.Conn.Write(all[:now])
	w.kept = all[now:]
	return len(b), err
}

// The node has one request and a part of the next record when it pauses.
func TestAConnectionWithTLSMayBeParkedWithinARecord(t *testing.T) {
	const request = "GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n"
	s, trust := serveTLS(t)
	raw := &withholder{Conn: dial(t, s.Addr()).Conn}
	secure := tls.Client(raw, trust)
	asksForHealth(t)(secure)
	w := &wire{secure, bufio.NewReader(secure)}
	for withheld := range len(request) + 20 {
		raw.keeps = 1 << 20
		w.send(t, request)
		raw.keeps = withheld + 1
		w.send(t, request)
		w.expect(t, 200, "the whole request")
		raw.keeps = 0
		_, _ = raw.Write(nil)
		w.expect(t, 200, "the request that was cut")
	}
}
