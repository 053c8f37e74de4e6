package stall_test

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/netio/stall"
	"github.com/edgecache/edgecache/internal/netio/stall/stalltest"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestHalfARequestToAStandardServerCounts(t *testing.T) {
	t.Parallel()
	half := strings.Repeat("a", 200<<10)
	for _, request := range []string{"GET / HTTP/1.1\r\nHost: a\r\nCookie: ", "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 900000\r\n\r\n"} {
		b := stall.NewBudget(func() int { return 32 << 20 })
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.ReadAll(r.Body) }))
		s.Listener = b.Listen(s.Listener, s.Config)
		s.Start()
		t.Cleanup(s.Close)
		c, err := net.Dial("tcp", s.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_ = c.SetDeadline(time.Now().Add(testkit.Patience))
		_, _ = io.WriteString(c, "GET / HTTP/1.1\r\nHost: a\r\n\r\n"+request+half)
		stalltest.Overrun(t, b, 2*len(half)-16<<10)
		if _, err := io.ReadAll(c); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%q keeps its connection", request)
		}
	}
}
