package testkit

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
)

// Listen listens at an address from [Address], for the first time or again. A child
// process that is just starting has a copy of each socket, so an earlier listener
// may outlive its Close for a moment.
func Listen(t testing.TB, address string) (l net.Listener) {
	t.Helper()
	Eventually(t, "listening at "+address, func() (err error) {
		l, err = net.Listen("tcp", address)
		return err
	})
	return l
}

// NewServer is [httptest.NewServer] for a test that closes the server and then
// expects nobody at its address. The server is closed when the test ends.
func NewServer(t testing.TB, handler http.Handler) *httptest.Server {
	t.Helper()
	s := &httptest.Server{Listener: Listen(t, Address(t)), Config: &http.Server{Handler: handler}}
	s.Start()
	t.Cleanup(s.Close)
	return s
}
