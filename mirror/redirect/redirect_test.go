package redirect_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror/redirect"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// noLimits has no limits.
type noLimits struct{ access.Control }

func (noLimits) Limit(l net.Listener) net.Listener { return l }

func (noLimits) Limits() access.Limits { return access.Limits{Header: 8 << 10, MirrorHeader: 40 << 10} }

// ask returns the status of a request, and its Location, its body, or the reason for an error page.
func ask(t *testing.T, address, line, host string) string {
	t.Helper()
	c, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(testkit.Patience))
	fmt.Fprintf(c, "%s HTTP/1.1\r\nHost: %s\r\n\r\n", line, host)
	res, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	body, _ := io.ReadAll(res.Body)
	if strings.HasPrefix(string(body), "<!DOCTYPE html>") {
		body = []byte(res.Header.Get("Proxy-Status"))
	}
	return fmt.Sprint(res.StatusCode, " ", res.Header.Get("Location"), strings.TrimSpace(string(body)))
}

func TestARequestGoesToHTTPSUnlessItIsAChallenge(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	respond := func(_ context.Context, token string) string { return map[string]string{"known": "response"}[token] }
	p := redirect.NewPort(l, noLimits{}, respond, slog.New(slog.DiscardHandler))
	defer p.Close()
	has, lacks := func() bool { return true }, func() bool { return false }
	p.Serve(map[string]redirect.Site{
		"shop.example": {Port: "443", HasCertificate: has},
		"blog.example": {Port: "8443", HasCertificate: has},
		"new.example":  {Port: "443", HasCertificate: lacks},
	})
	_, port, _ := net.SplitHostPort(p.Addr())
	for _, c := range []struct{ line, host, want string }{
		{"GET /a%2Fb?c=d", "shop.example", "301 https://shop.example/a%2Fb?c=d"},
		{"GET //other.example/", "SHOP.example.:" + port, "301 https://shop.example//other.example/"},
		{"POST /form", "shop.example", "308 https://shop.example/form"},
		{"GET /", "blog.example:" + port, "301 https://blog.example:8443/"},
		{"GET /", "blog.example", "301 https://blog.example/"},
		{"GET x:.other.example/", "shop.example", "400 edgecache: a path expected"},
		{"GET /", "other.example", `421 edgecache: Host "other.example" is no domain of this port; add it to the domains of a mirror`},
		{"GET /", "new.example", `503 edgecache; details="new.example has no certificate yet; edgecache status says why"`},
		{"GET /", "shop.example\r\nCookie: " + strings.Repeat("a", 33<<10), "301 https://shop.example/"},
		{"GET /.well-known/acme-challenge/known", "new.example", "200 response"},
		{"GET /.well-known/acme-challenge/of-the-origin", "shop.example", "301 https://shop.example/.well-known/acme-challenge/of-the-origin"},
	} {
		if got := ask(t, p.Addr(), c.line, c.host); got != c.want {
			t.Errorf("%s at %s: got %s, want %s", c.line, c.host, got, c.want)
		}
	}
}
