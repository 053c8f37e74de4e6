package adapter

import (
	"bufio"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/guest"
)

// The proxy connects to nothing. It answers in the tunnel itself, and tells what it saw.
func TestAProxyGetsOnlyAddressesThatAreGranted(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect || r.Host == "127.0.0.3:81" || r.Header.Get("Proxy-Authorization") != "Basic bWU6aHVzaEAx" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n")
		if inner, err := http.ReadRequest(bufio.NewReader(conn)); err == nil {
			_, _ = io.WriteString(conn, "HTTP/1.1 204 OK\r\nConnection: close\r\nSeen: "+inner.Host+" at "+r.Host+"\r\n\r\n")
		}
	}))
	defer proxy.Close()
	resolver := nameserver(t, func() []netip.Addr {
		return []netip.Addr{netip.MustParseAddr("127.0.0.2"), netip.MustParseAddr("127.0.0.3")}
	})
	withLogin := strings.Replace(proxy.URL, "//", "//me:hush%401@", 1)
	ask := func(allow, proxy string) (string, error) {
		out, err := newSender(&guest.Manifest{HTTP: []string{allowlist.Any}}, &Options{Allow: []string{allow}, Proxy: proxy}, &guest.Stats{}, nil)
		if err != nil {
			return "", err
		}
		out.transport = out.over(resolver)
		defer out.close()
		r, err := out.request("GET "+strings.Fields(allow)[0]+"/", nil)
		if err != nil {
			return "", err
		}
		e, err := out.send(t.Context(), r, 0)
		if err != nil {
			return "", err
		}
		defer e.close()
		return e.answer.Header.Get("Seen"), nil
	}
	for allow, want := range map[string]string{
		"http://registry.test 127.0.0.2/32": "registry.test at 127.0.0.2:80",
		"http://registry.test 127.0.0.3/32": "registry.test at 127.0.0.3:80",
		"http://127.0.0.4:82":               "127.0.0.4:82 at 127.0.0.4:82",
		"http://registry.test":              "which no entry of allow grants",
		"http://127.0.0.3:81":               "CONNECT 127.0.0.3:81: status 403",
	} {
		if seen, err := ask(allow, withLogin); seen != want && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %q, %v; want %s", allow, seen, err, want)
		}
	}

	t.Setenv("HTTPS_PROXY", withLogin)
	t.Setenv("NO_PROXY", "near.test")
	if seen, err := ask("http://registry.test 127.0.0.2/32", "environment"); seen != "registry.test at 127.0.0.2:80" {
		t.Errorf("by HTTPS_PROXY: %q, %v", seen, err)
	}
	if _, err := ask("http://near.test", "environment"); err == nil || !strings.Contains(err.Error(), "which no entry of allow grants") {
		t.Errorf("an address that is not granted, without the proxy: %v", err)
	}
	choose, err := outbound.ParseProxy("environment")
	if err != nil || choose("near.test:80") != nil {
		t.Errorf("NO_PROXY does not count: %v", err)
	}
}
