package clients_test

import (
	"fmt"
	"net"
	"net/http"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

const deadline = testkit.Patience

// freeAddress returns an address of the loopback that nobody listens on.
func freeAddress(t *testing.T) string { return testkit.Address(t) }

// serve runs a web server until the test ends, and returns its address.
func serve(t *testing.T, handler http.HandlerFunc) string {
	t.Helper()
	l, err := net.Listen("tcp", freeAddress(t))
	if err != nil {
		t.Fatal(err)
	}
	s := &http.Server{Handler: handler}
	go func() { _ = s.Serve(l) }() // returns an error, because the server is closed
	t.Cleanup(func() { _ = s.Close() })
	return l.Addr().String()
}

// port returns the port of an address.
func port(t *testing.T, address string) int {
	t.Helper()
	a, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	return a.Port
}

// answers returns nil once a URL is answered with status 200.
func answers(url string) error {
	res, err := http.Get(url)
	if err != nil {
		return err
	}
	_ = res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, res.Status)
	}
	return nil
}
