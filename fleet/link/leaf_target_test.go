package link_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/testkit"
)

// serving answers each connection on the loopback until the test ends.
func serving(t *testing.T, serve func(net.Conn)) string {
	l := testkit.Listen(t, "127.0.0.1:0")
	var wg sync.WaitGroup
	t.Cleanup(func() { l.Close(); wg.Wait() })
	wg.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			context.AfterFunc(t.Context(), func() { c.Close() })
			wg.Go(func() { serve(c); c.Close() })
		}
	})
	return l.Addr().String()
}

func passOn(c net.Conn, to string) {
	if out, err := net.Dial("tcp", to); err == nil {
		var wg sync.WaitGroup
		wg.Go(func() { io.Copy(out, c); out.Close() })
		io.Copy(c, out)
		c.Close()
		wg.Wait()
	}
}

// proxyTo is an HTTP proxy that alone knows where core.invalid is. Its login is me:hush@1.
func proxyTo(t *testing.T, p *parent) string {
	return serving(t, func(c net.Conn) {
		switch r, err := http.ReadRequest(bufio.NewReader(c)); {
		case err != nil:
		case r.Header.Get("Proxy-Authorization") != "Basic bWU6aHVzaEAx":
			io.WriteString(c, "HTTP/1.1 407 No\r\n\r\n")
		case r.Host == "core.invalid:7402":
			io.WriteString(c, "HTTP/1.1 200 OK\r\n\r\n")
			passOn(c, p.Addr())
		}
	})
}

func behind(proxy string) link.ParentOptions {
	return link.ParentOptions{Address: []string{"core.invalid"}, Insecure: true, Proxy: proxy}
}

func TestALeafReadsTheLoginOfItsProxyAtEachConnection(t *testing.T) {
	t.Parallel()
	proxy, o := proxyTo(t, openParent(t, "core")), behind("")
	o.ProxyFile = filepath.Join(t.TempDir(), "proxy")
	testkit.WriteFile(t, o.ProxyFile, "http://me:wrong@"+proxy+"\n")
	l := openLeaf(t, "leaf", o)
	l.awaitProblem(t, "core.invalid:7402 (through the proxy "+proxy+"): the proxy refuses the login (status 407); correct it")
	testkit.WriteFile(t, o.ProxyFile, "http://me:hush%401@"+proxy+"\n")
	l.awaitParent(t, "core")
}

func TestALeafGoesThroughASOCKSProxy(t *testing.T) {
	t.Parallel()
	p := openParent(t, "core")
	proxy := serving(t, func(c net.Conn) {
		for _, step := range [][2]string{
			{"\x05\x02\x00\x02", "\x05\x02"}, {"\x01\x02me\x04hush", "\x01\x00"},
			{"\x05\x01\x00\x03\x0ccore.invalid\x1c\xea", "\x05\x00\x00\x01\x00\x00\x00\x00\x00\x00"},
		} {
			got := make([]byte, len(step[0]))
			if io.ReadFull(c, got); string(got) != step[0] {
				return
			}
			io.WriteString(c, step[1])
		}
		passOn(c, p.Addr())
	})
	openLeaf(t, "leaf", behind("socks5://me:hush@"+proxy)).awaitParent(t, "core")
}

func TestAProxyThatRefusesIsNamedWithoutItsLogin(t *testing.T) {
	t.Parallel()
	saying := func(answer string) string {
		return serving(t, func(c net.Conn) {
			http.ReadRequest(bufio.NewReader(c))
			io.WriteString(c, answer)
		})
	}
	for proxy, want := range map[string]string{
		saying("HTTP/1.1 403 hush\r\n\r\n"): "the proxy refuses the tunnel (status 403); have it allow CONNECT to core.invalid:7402",
		saying("HTTP/1.1 502 hush\r\n\r\n"): "the proxy cannot reach the parent (status 502); see",
		saying("Hush hush\r\n\r\n"):         "the proxy makes no tunnel (the answer is not that of a proxy); check",
		saying(""):                          "the proxy closed the connection; have",
		testkit.Address(t):                  "the proxy cannot be reached (connect: connection refused); start",
	} {
		got := fmt.Sprint(newLeaf(t, "leaf", behind("http://me:hush@"+proxy)).Probe(t.Context()))
		if !strings.Contains(got, "(through the proxy "+proxy+")") || !strings.Contains(got, want) || strings.Contains(got, "hush") {
			t.Errorf("%s, want %s", got, want)
		}
	}
	if err := behind("http://me:hu/sh@proxy:3128").Validate(); !strings.Contains(fmt.Sprint(err), "proxy: off, http://HOST:PORT") || strings.Contains(err.Error(), "hu/sh") {
		t.Errorf("a slash in the password: %v", err)
	}
}

func TestTheProxyOfTheEnvironmentIsOneOfTwoWays(t *testing.T) {
	p := openParent(t, "core")
	t.Setenv("NO_PROXY", "none.invalid")
	t.Setenv("HTTPS_PROXY", "http://me:hush%401@"+proxyTo(t, p))
	// No proxy is asked for 127.0.0.1, but for this other spelling of the loopback it is.
	direct := link.ParentOptions{Address: []string{strings.Replace(p.Addr(), "127.0.0.1", "0.0.0.0", 1)}, Insecure: true}
	for _, row := range []struct {
		options link.ParentOptions
		proxy   string
		works   bool
	}{{behind(""), "environment", true}, {direct, "", true}, {direct, "off", true}, {direct, "environment", false}} {
		row.options.Proxy = row.proxy
		if got := newLeaf(t, "leaf", row.options).Probe(t.Context()); len(got) != 1 || (got[0].Err == nil) != row.works {
			t.Errorf("%s with proxy %q: %v", row.options.Address, row.proxy, got)
		}
	}
	t.Setenv("HTTPS_PROXY", "http://me:hush%401@"+serving(t, func(c net.Conn) { io.Copy(io.Discard, c) }))
	openLeaf(t, "leaf", direct).awaitParent(t, "core")
	t.Setenv("HTTPS_PROXY", "ftp://what")
	openLeaf(t, "leaf", direct).awaitParent(t, "core")
}
