package fetch_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// serve starts a server that ends with the test, even if handlers still hang.
func serve(t *testing.T, h http.HandlerFunc) *httptest.Server {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(func() {
		s.CloseClientConnections()
		s.Close()
	})
	return s
}

// client returns a client for the addresses, which is closed at the end of the
// test.
func client(t *testing.T, o fetch.Options) *fetch.Client {
	t.Helper()
	o.Registry = "reg"
	c, err := fetch.New(o)
	if err != nil {
		t.Fatalf("New: %v", err)
	}
	t.Cleanup(c.Close)
	return c
}

func get(t *testing.T, c *fetch.Client, r fetch.Request) (*fetch.Response, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	return c.Get(ctx, r)
}

// upstream returns err as an UpstreamError, and fails the test if err also
// means that the name does not exist.
func upstream(t *testing.T, resp *fetch.Response, err error) *registry.UpstreamError {
	t.Helper()
	var up *registry.UpstreamError
	if !errors.As(err, &up) {
		t.Fatalf("got error %v, want an UpstreamError", err)
	}
	if resp != nil {
		t.Errorf("got a response of status %d with the error", resp.Status)
	}
	if errors.Is(err, registry.ErrNotFound) || errors.Is(err, registry.ErrNotModified) {
		t.Errorf("error %v passes for an answer", err)
	}
	if up.Registry != "reg" {
		t.Errorf("got registry %q, want reg", up.Registry)
	}
	return up
}

// refused returns an address that nothing listens on.
func refused(t *testing.T) string {
	t.Helper()
	return "http://" + testkit.Address(t)
}

// hang does not answer a request until the client has closed the connection.
func hang(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
