package outbound_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

func TestAReadIsRepeatedOnceAndAWriteNever(t *testing.T) {
	const idle = 4
	for _, c := range []struct {
		method, path string // /deadly ends any connection, and /forgotten one that was idle
		arrivals     int32
		answered     bool
	}{
		{"GET", "/deadly", 2, false}, {"OPTIONS", "/deadly", 2, false}, {"POST", "/deadly", 1, false}, {"GET", "/forgotten", 2, true},
	} {
		for _, via := range []string{"pool", "inline", "nested"} {
			var opened, clients sync.WaitGroup
			var known sync.Map
			var arrivals atomic.Int32
			opened.Add(idle)
			server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				_, wasIdle := known.LoadOrStore(r.RemoteAddr, true)
				if r.URL.Path == "/" {
					opened.Done()
					opened.Wait()
					return
				}
				if r.Header.Get("Idempotency-Key") == "k" {
					arrivals.Add(1)
				}
				if wasIdle || r.URL.Path == "/deadly" {
					panic(http.ErrAbortHandler)
				}
			}))
			origin, _ := url.Parse(server.URL)
			pool, outer := outbound.NewPool(outbound.Transport(outbound.TransportOptions{}), certs.Client{}), outbound.NewPool(&http.Transport{}, certs.Client{})
			outer.RegisterProtocol("http", pool)
			inline := outbound.NewInline(pool, origin)
			ask := func(path string) error {
				req, _ := http.NewRequest(c.method, server.URL+path, nil)
				req.Header.Set("Idempotency-Key", "k")
				resp, err := map[string]http.RoundTripper{"pool": pool, "inline": inline, "nested": outer}[via].RoundTrip(req)
				if err == nil {
					resp.Body.Close()
				}
				return err
			}
			for range idle {
				clients.Go(func() { ask("/") })
			}
			clients.Wait()
			if err := ask(c.path); (err == nil) != c.answered || arrivals.Load() != c.arrivals {
				t.Errorf("%s, %v: it has arrived %d times: %v", via, c, arrivals.Load(), err)
			}
			inline.CloseIdleConnections()
			server.Close()
		}
	}
}
