package http_test

import (
	"io"
	"net"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAConnectionThatItsClientResetsIsNoRefusedRequest(t *testing.T) {
	s := serve(t, newMemoryEngine(), nil)
	for range 20 {
		c, err := net.Dial("tcp", s.Addr())
		if err != nil {
			t.Fatal(err)
		}
		io.WriteString(c, "GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n")
		if _, err := c.Read(make([]byte, 1024)); err != nil {
			t.Error(err)
		}
		c.(*net.TCPConn).SetLinger(0)
		c.Close()
	}
	testkit.Until(t, "all connections are closed", func() bool { return s.Stats().Connections == 0 })
	if n := s.Stats().Malformed; n != 0 {
		t.Errorf("%d resets count as requests", n)
	}
}
