package fetch_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/registry/fetch"
)

func TestClientsSharePlainConnections(t *testing.T) {
	const most = 3
	var opened atomic.Int64 // a dial that is given up, because another connection has become free, carries no request
	var used sync.Map
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if _, known := used.LoadOrStore(r.RemoteAddr, true); !known {
			opened.Add(1)
		}
	}))
	defer s.Close()
	plain := fetch.Plain(most)
	defer plain.CloseIdleConnections()
	var calls sync.WaitGroup
	for range 4 {
		c, err := fetch.New(fetch.Options{Address: []string{"http://127.0.0.1:1", s.URL}, Plain: plain})
		if err != nil {
			t.Fatal(err)
		}
		if c.Address() != "http://127.0.0.1:1" {
			t.Errorf("address %q before the first call", c.Address())
		}
		calls.Go(func() {
			for range 10 {
				if _, err := c.Get(context.Background(), fetch.Request{Path: "/"}); err != nil {
					t.Error(err)
				}
			}
			if c.Address() != s.URL {
				t.Errorf("address %q, though %s answers", c.Address(), s.URL)
			}
			c.Close()
		})
	}
	calls.Wait()
	if n := opened.Load(); n > most {
		t.Errorf("%d connections, at most %d expected", n, most)
	}
}
