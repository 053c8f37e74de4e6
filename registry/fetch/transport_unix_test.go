//go:build unix

package fetch_test

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"runtime/pprof"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/fetch"
)

func TestEachAddressKeepsItsConnectionWithoutGoroutinesUntilClose(t *testing.T) {
	var opened, closed atomic.Int32
	var addresses []string
	for range 2 {
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
			switch state {
			case http.StateNew:
				opened.Add(1)
			case http.StateClosed:
				closed.Add(1)
			}
		}
		s.Start()
		defer s.Close()
		addresses = append(addresses, s.URL)
	}
	c := client(t, fetch.Options{Address: addresses})
	for i := range 4 {
		if _, err := get(t, c, fetch.Request{Path: addresses[i%2] + "/a"}); err != nil {
			t.Fatal(err)
		}
	}
	testkit.Until(t, "net/http has no goroutine for a connection", func() bool {
		var stacks strings.Builder
		pprof.Lookup("goroutine").WriteTo(&stacks, 1)
		return !strings.Contains(stacks.String(), "persistConn")
	})
	if opened.Load() != 2 {
		t.Errorf("%d connections, want 2", opened.Load())
	}
	c.Close()
	testkit.Until(t, "both connections are closed", func() bool { return closed.Load() == 2 })
}

func TestAProxyIsChosenForEachRequest(t *testing.T) {
	direct := serve(t, func(http.ResponseWriter, *http.Request) {})
	proxy := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte("proxy")) })
	c := client(t, fetch.Options{Address: []string{direct.URL}, Proxy: func(r *http.Request) (*url.URL, error) {
		if r.URL.Path == "/far" {
			return url.Parse(proxy.URL)
		}
		return nil, nil
	}})
	for path, want := range map[string]string{"/near": "", "/far": "proxy"} {
		if resp, err := get(t, c, fetch.Request{Path: path}); err != nil || string(resp.Body) != want {
			t.Errorf("%s: %v, %v", path, resp, err)
		}
	}
}
