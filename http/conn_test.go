package http_test

import (
	"bufio"
	"crypto/tls"
	"testing"
	"time"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
)

// Browsers open connections before they need them.
func TestANewConnectionMayBeSilentAsLongAsAnIdleOne(t *testing.T) {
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
