package http_test

import (
	"crypto/tls"
	"fmt"
	"io"
	nethttp "net/http"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/netio/stall"
	"github.com/edgecache/edgecache/internal/netio/stall/stalltest"
	"github.com/edgecache/edgecache/internal/testkit"
)

func budgetOf(s *http.Server) *stall.Budget {
	return s.AccessControl("test", "", false).Limits().Stalls
}

func waitsForEver(o *http.Options) { o.Limits.Read = 0 }

func TestHalfSentRequestsShareTheBudgetForStalls(t *testing.T) {
	t.Parallel()
	for _, port := range []string{"plain", "standard", "TLS"} {
		t.Run(port, func(t *testing.T) {
			t.Parallel()
			p := serveHTTP2(t, func(o *http.Options) {
				if waitsForEver(o); port != "TLS" {
					o.TLS, o.StandardSockets = http.TLSOptions{}, port == "standard"
				}
			})
			connect := func() *wire {
				w := dial(t, p.Addr())
				if port == "TLS" {
					config := p.one.TLSClientConfig.Clone()
					config.ServerName = "127.0.0.1"
					secure := tls.Client(w.Conn, config)
					if err := secure.Handshake(); err != nil {
						t.Fatal(err)
					}
					w.Conn = secure
					w.r.Reset(secure)
				}
				return w
			}
			served := func(w *wire) {
				t.Helper()
				w.send(t, "GET /v1/services/web HTTP/1.1\r\nHost: localhost\r\n\r\n")
				if r, err := w.read(); err != nil || r.status != 200 {
					t.Fatalf("another client gets %d, %v", r.status, err)
				}
			}
			silent, idle, head, body := connect(), connect(), connect(), connect()
			served(idle)
			served(head)
			head.send(t, "GET /v1/services/web HTTP/1.1\r\nHost: loc")
			stalltest.Overrun(t, budgetOf(p.Server), 0)
			body.send(t, "POST /v1/lookup HTTP/1.1\r\nHost: localhost\r\nContent-Length: 900000\r\n\r\n{")
			stalltest.Overrun(t, budgetOf(p.Server), 900000)
			if !head.closed() || !body.closed() {
				t.Error("a client that stalls keeps its connection")
			}
			served(idle)
			served(silent)
		})
	}
}

func TestAHalfSentBodyOfHTTP2CostsOnlyItsStream(t *testing.T) {
	t.Parallel()
	p := serveHTTP2(t, waitsForEver)
	never, end := io.Pipe()
	defer end.Close()
	r, _ := nethttp.NewRequestWithContext(t.Context(), "POST", "https://"+p.Addr()+"/v1/lookup", never)
	r.ContentLength = 900000
	failed := make(chan error, 1)
	go func() {
		_, err := p.two.RoundTrip(r)
		failed <- err
	}()
	stalltest.Overrun(t, budgetOf(p.Server), 900000)
	if err := <-failed; err == nil || !strings.Contains(err.Error(), "stream error") {
		t.Errorf("the stream ends with %v", err)
	}
}

// fillLong gives an engine more services than the buffers of a connection take.
func fillLong(e *memoryEngine, zone string) {
	for i := range 100 {
		e.set(fmt.Sprint("long", i), slices.Repeat([]string{strings.Repeat(zone, 200)}, 100)...)
	}
}

func TestAWatchThatIsNotReadSharesTheBudgetForStalls(t *testing.T) {
	t.Parallel()
	const target = "/v1/watch?prefix="
	ends := func(t *testing.T, s *http.Server, others int64) {
		t.Helper()
		stalltest.Overrun(t, budgetOf(s), 0)
		testkit.Until(t, "the watch has ended", func() bool { return s.Stats().Watches == others })
	}
	t.Run("in an audience", func(t *testing.T) {
		t.Parallel()
		n := openLive(t, func(*http.Options, *http.Deps) {})
		slow, quiet := follow(t, n.Addr(), target), follow(t, n.Addr(), "/v1/watch?service=web")
		slow.readsLittle(t)
		for _, f := range []*follower{slow, quiet} {
			for f.next().kind != "synced" {
			}
		}
		fillLong(n.engine, "a")
		ends(t, n.Server, 1)
		n.engine.set("web", "c")
		if e := quiet.next(); e.kind != "upsert" {
			t.Errorf("another watch gets %+v", e)
		}
	})
	for _, version := range []int{1, 2} {
		t.Run(fmt.Sprint("with TLS and HTTP/", version), func(t *testing.T) {
			t.Parallel()
			p := serveHTTP2(t, waitsForEver)
			by := []*nethttp.Transport{p.one, p.two}[version-1]
			by.HTTP2 = &nethttp.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10}
			fillLong(p.engine, "a")
			r, err := p.send(t.Context(), by, "GET "+target, "")
			if err != nil || r.ProtoMajor != version {
				t.Fatal(r, err)
			}
			defer r.Body.Close()
			ends(t, p.Server, 0)
		})
	}
}

func TestABlockingQueryThatIsNotReadSharesTheBudgetForStalls(t *testing.T) {
	t.Parallel()
	n := openLive(t, func(*http.Options, *http.Deps) {})
	alone, inCrowd := n.block(t, "/v1/health/service/web", "Connection: close"), n.block(t, "/v1/services/db")
	for i, w := range []*wire{alone, inCrowd} {
		w.readsLittle(t)
		n.awaitWaiters(t, 2-i)
		n.engine.set([]string{"web", "db"}[i], slices.Repeat([]string{strings.Repeat("a", 60<<10)}, 200)...)
		stalltest.Overrun(t, budgetOf(n.Server), 0)
		if _, err := w.read(); err == nil || isTimeout(err) {
			t.Errorf("client %d reads its answer with %v", i, err)
		}
	}
}
