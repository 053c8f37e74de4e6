//go:build unix

package outbound_test

import (
	"bufio"
	"compress/gzip"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/testkit"
)

const (
	ok      = "HTTP/1.1 200 OK\r\n"
	chunked = ok + "Transfer-Encoding: chunked\r\n\r\n"
)

func whole(body string) string {
	return fmt.Sprintf("%sContent-Length: %d\r\n\r\n%s", ok, len(body), body)
}

// A scripted origin answers the path /script with a function, and each other path with its name.
type scripted struct {
	t      *testing.T
	url    *url.URL
	rest   *http.Transport
	via    *outbound.Inline
	dials  atomic.Int32
	closes atomic.Int32 // the connections that the client has closed
}

// withEachScheme runs a test without TLS and with it.
func withEachScheme(t *testing.T, test func(t *testing.T, start func(script func(net.Conn)) *scripted)) {
	ca := testkit.NewAuthority(t, "origin")
	for _, scheme := range []string{"http", "https"} {
		t.Run(scheme, func(t *testing.T) {
			test(t, func(script func(net.Conn)) *scripted {
				l := testkit.Listen(t, "127.0.0.1:0")
				s := &scripted{t: t, url: &url.URL{Scheme: scheme, Host: l.Addr().String()}}
				if scheme == "https" {
					l = tls.NewListener(l, &tls.Config{Certificates: []tls.Certificate{ca.TLS}})
				}
				s.rest = outbound.Transport(outbound.TransportOptions{})
				s.via = outbound.NewInline(outbound.NewPool(s.rest, load(t, outbound.TLS{CA: ca.CertFile})), s.url)
				var running sync.WaitGroup
				running.Go(func() {
					for c, err := l.Accept(); err == nil; c, err = l.Accept() {
						s.dials.Add(1)
						running.Go(func() { s.serve(c, script) })
					}
				})
				t.Cleanup(func() {
					s.via.CloseIdleConnections()
					l.Close()
					running.Wait()
				})
				return s
			})
		})
	}
}

func (s *scripted) serve(c net.Conn, script func(net.Conn)) {
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(testkit.Patience))
	for in := bufio.NewReader(c); ; {
		switch req, err := http.ReadRequest(in); {
		case err != nil:
			s.closes.Add(1)
			return
		case req.URL.Path == "/script":
			script(c)
		default:
			io.WriteString(c, whole(req.URL.Path))
		}
	}
}

func says(text string) func(net.Conn) { return func(c net.Conn) { io.WriteString(c, text) } }

func saysLast(text string) func(net.Conn) {
	return func(c net.Conn) {
		io.WriteString(c, text)
		c.Close()
	}
}

func (s *scripted) begin(ctx context.Context, method, path string) (*http.Response, error) {
	req, _ := http.NewRequestWithContext(ctx, method, s.url.String()+path, nil)
	return s.via.RoundTrip(req)
}

// ask returns the status and the body, or "fails" or "cut".
func (s *scripted) ask(method, path string) string {
	resp, err := s.begin(s.t.Context(), method, path)
	if err != nil {
		return "fails"
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return "cut"
	}
	return fmt.Sprintf("%d %s", resp.StatusCode, body)
}

func (s *scripted) expect(method, path, want string) {
	s.t.Helper()
	if got := s.ask(method, path); got != want {
		s.t.Errorf("%s %s: %q, want %q", method, path, got, want)
	}
}

func TestEachResponseGoesToItsOwnRequest(t *testing.T) {
	withEachScheme(t, func(t *testing.T, start func(func(net.Conn)) *scripted) {
		for name, c := range map[string]struct {
			script func(net.Conn)
			want   string
			dials  int32
		}{
			"a length":          {says(whole("ab")), "200 ab", 1},
			"chunks":            {says(chunked + "2\r\nab\r\n0\r\nA: b\r\n\r\n"), "200 ab", 1},
			"a long body":       {says(whole(strings.Repeat("a", 100<<10))), "200 " + strings.Repeat("a", 100<<10), 1},
			"no body":           {says("HTTP/1.1 304 Not Modified\r\nContent-Length: 2\r\n\r\n"), "304 ", 1},
			"interim responses": {says("HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 100 Continue\r\n\r\n" + whole("ab")), "200 ab", 1},
			"the last one":      {says(ok + "Connection: Close\r\nContent-Length: 2\r\n\r\nab"), "200 ab", 2},
			"HTTP/1.0":          {says("HTTP/1.0 200 OK\r\nContent-Length: 2\r\n\r\nab"), "200 ab", 2},
			"no framing":        {saysLast(ok + "\r\nab"), "200 ab", 2},
			"half a body":       {saysLast(ok + "Content-Length: 3\r\n\r\nab"), "cut", 2},
			"no last chunk":     {saysLast(chunked + "2\r\nab\r\n"), "cut", 2},
			"a wrong chunk":     {says(chunked + "x\r\n"), "cut", 2},
			"two lengths":       {says(ok + "Content-Length: 1\r\nContent-Length: 2\r\n\r\nab"), "fails", 2},
			"a long head":       {says(ok + strings.Repeat("A: b\r\n", 12<<10) + "Content-Length: 0\r\n\r\n"), "fails", 2},
			"endless hints":     {says(strings.Repeat("HTTP/1.1 103 Early Hints\r\n\r\n", 3<<10) + whole("ab")), "fails", 2},
			"nothing":           {saysLast(""), "fails", 2},
		} {
			s := start(c.script)
			if got, next := s.ask("GET", "/script"), s.ask("GET", "/next"); got != c.want || next != "200 /next" || s.dials.Load() != c.dials {
				t.Errorf("%s: %.20q and %.20q on %d connections, want %.20q on %d", name, got, next, s.dials.Load(), c.want, c.dials)
			}
		}
	})
}

func TestABodyThatCameWithItsHeadHoldsNoConnection(t *testing.T) {
	withEachScheme(t, func(t *testing.T, start func(func(net.Conn)) *scripted) {
		for text, want := range map[string]string{whole("abc"): "bc", ok + "Content-Length: 4\r\n\r\nabc": "", chunked + "3\r\nabc\r\n": ""} {
			s := start(says(text))
			resp, err := s.begin(t.Context(), "GET", "/script")
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			resp.Body.Read(make([]byte, 1))
			s.expect("GET", "/next", "200 /next")
			rest, arrived := outbound.Arrived(resp.Body)
			if string(rest) != want || arrived != (want != "") || arrived != (s.dials.Load() == 1) {
				t.Errorf("%q: %q, %t, on %d connections", text, rest, arrived, s.dials.Load())
			}
		}
	})
}

func TestBytesThatNobodyAskedForAreNoResponse(t *testing.T) {
	withEachScheme(t, func(t *testing.T, start func(func(net.Conn)) *scripted) {
		s := start(says(whole("ab") + whole("secret")))
		s.expect("GET", "/script", "200 ab")
		s.expect("GET", "/next", "200 /next")

		s = start(says(ok + "Content-Length: 44\r\n\r\n" + whole("secret")))
		s.expect("HEAD", "/script", "200 ")
		s.expect("GET", "/next", "200 /next")

		// A long body is read past the buffer, so its excess stays in TLS or in the socket.
		long := strings.Repeat("a", 60<<10)
		s = start(says(whole(long) + whole("secret")))
		resp, err := s.begin(t.Context(), "GET", "/script")
		if err != nil {
			t.Fatal(err)
		}
		for piece := make([]byte, len(long)); err == nil; {
			_, err = resp.Body.Read(piece)
		}
		s.expect("GET", "/next", "200 /next")
	})
}

func TestAnExchangeEndsWithItsContextOrItsBody(t *testing.T) {
	withEachScheme(t, func(t *testing.T, start func(func(net.Conn)) *scripted) {
		ctx, cancel := context.WithCancel(t.Context())
		s := start(func(net.Conn) { cancel() })
		if _, err := s.begin(ctx, "GET", "/script"); !errors.Is(err, context.Canceled) {
			t.Errorf("before the head: %v", err)
		}
		for _, how := range []string{"cancel", "close"} {
			s := start(says(chunked))
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			resp, err := s.begin(ctx, "GET", "/script")
			if err != nil {
				t.Fatal(err)
			}
			read := make(chan error)
			go func() {
				_, err := io.ReadAll(resp.Body)
				read <- err
			}()
			if how == "cancel" {
				cancel()
			} else {
				resp.Body.Close()
			}
			if err := <-read; err == nil || how == "cancel" && !errors.Is(err, context.Canceled) {
				t.Errorf("%s: %v", how, err)
			}
			s.expect("GET", "/next", "200 /next")
			if s.dials.Load() != 2 {
				t.Errorf("%s: the rest of the body may reach the next request", how)
			}
		}
	})
}

func TestTheTimeoutIsForTheHeadAlone(t *testing.T) {
	withEachScheme(t, func(t *testing.T, start func(func(net.Conn)) *scripted) {
		s := start(says("HTTP/1"))
		s.rest.ResponseHeaderTimeout = 10 * time.Millisecond
		_, err := s.begin(t.Context(), "GET", "/script")
		if timeout, ok := errors.AsType[net.Error](err); !ok || !timeout.Timeout() {
			t.Errorf("half a head: %v", err)
		}
		testkit.Stretch(t, "a slow body", 10*time.Millisecond, func(limit time.Duration) error {
			s := start(func(c net.Conn) {
				io.WriteString(c, chunked)
				time.Sleep(2 * limit)
				io.WriteString(c, "0\r\n\r\n")
			})
			s.rest.ResponseHeaderTimeout = limit
			if got := s.ask("GET", "/script"); got != "200 " {
				return errors.New(got)
			}
			return nil
		})
	})
}

func TestAnIdleConnectionOutlastsTheTimeoutOfItsLastRequest(t *testing.T) {
	withEachScheme(t, func(t *testing.T, start func(func(net.Conn)) *scripted) {
		testkit.Stretch(t, "two requests", 10*time.Millisecond, func(limit time.Duration) error {
			s := start(func(net.Conn) {})
			s.rest.ResponseHeaderTimeout = limit
			first := s.ask("GET", "/a")
			<-time.After(2 * limit)
			if got := fmt.Sprint(first, s.ask("GET", "/b"), s.ask("GET", "/script"), s.dials.Load()); got != "200 /a200 /bfails1" {
				return errors.New(got)
			}
			return nil
		})
	})
}

func TestOnlyAReadIsRepeatedWhenAnIdleConnectionEnds(t *testing.T) {
	withEachScheme(t, func(t *testing.T, start func(func(net.Conn)) *scripted) {
		for method, want := range map[string]string{"GET": "200 again", "DELETE": "fails"} {
			var calls atomic.Int32
			s := start(func(c net.Conn) {
				if calls.Add(1) == 1 {
					c.Close()
				}
				io.WriteString(c, whole("again"))
			})
			s.expect(method, "/first", "200 /first")
			s.expect(method, "/script", want)
		}
	})
}

func TestAnInlineAsksForGzipWhenNetHTTPWould(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Encoding", "GZip")
		w.Header().Set("Asked", r.Header.Get("Accept-Encoding"))
		switch r.URL.Path {
		case "/packed":
			z := gzip.NewWriter(w)
			io.WriteString(z, "ab")
			z.Close()
		case "/wrong":
			io.WriteString(w, "this is not packed")
		}
	}))
	defer server.Close()
	origin, _ := url.Parse(server.URL)
	result := func(via http.RoundTripper, method, path, header string) string {
		req, _ := http.NewRequestWithContext(t.Context(), method, server.URL+path, nil)
		req.Header.Set(header, "a")
		resp, err := via.RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		resp.Header.Del("Date")
		return fmt.Sprintf("%v %v %d %q %v %t", req.Header, resp.Header, resp.ContentLength, body, err, resp.Request == req)
	}
	for _, disabled := range []bool{false, true} {
		pool := outbound.NewPool(outbound.Transport(outbound.TransportOptions{}), certs.Client{})
		pool.DisableCompression = disabled
		inline := outbound.NewInline(pool, origin)
		defer inline.CloseIdleConnections()
		for _, c := range [][3]string{{"GET", "/packed", "Accept"}, {"GET", "/wrong", "Accept"}, {"GET", "/empty", "Accept"},
			{"HEAD", "/packed", "Accept"}, {"GET", "/packed", "Range"}, {"GET", "/packed", "Accept-Encoding"}} {
			if got, want := result(inline, c[0], c[1], c[2]), result(pool, c[0], c[1], c[2]); got != want {
				t.Errorf("%v: %s, want %s", c, got, want)
			}
		}
	}
}

func TestIdleConnectionsExpire(t *testing.T) {
	t.Parallel()
	withEachScheme(t, func(t *testing.T, start func(func(net.Conn)) *scripted) {
		s := start(nil)
		s.rest.IdleConnTimeout = time.Millisecond
		for closed := range int32(2) {
			s.expect("GET", "/a", "200 /a")
			testkit.Until(t, "the connection is closed", func() bool { return s.closes.Load() > closed })
		}
	})
}

func TestAnInlineKeepsHTTP2ProxiesAndCertificates(t *testing.T) {
	ca := testkit.NewAuthority(t, "ca")
	show := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.Proto+" "+r.RequestURI) })
	h2, proxy := httptest.NewUnstartedServer(show), httptest.NewServer(show)
	h2.EnableHTTP2, h2.TLS = true, &tls.Config{Certificates: []tls.Certificate{ca.TLS}}
	h2.StartTLS()
	defer h2.Close()
	defer proxy.Close()
	through, _ := url.Parse(proxy.URL)
	asks := whoAsks(t, ca)
	for _, c := range []struct {
		address string
		change  func(*http.Transport, *outbound.TLS)
		want    string
	}{
		{h2.URL, func(*http.Transport, *outbound.TLS) {}, "200 HTTP/2.0 /a"},
		{proxy.URL, func(rest *http.Transport, _ *outbound.TLS) { rest.Proxy = http.ProxyURL(through) }, "200 HTTP/1.1 " + proxy.URL + "/a"},
		{asks, func(*http.Transport, *outbound.TLS) {}, "200 node@localhost"},
		{asks, func(_ *http.Transport, section *outbound.TLS) { section.CA = testkit.NewAuthority(t, "other").CertFile }, "fails"},
	} {
		node := ca.Issue(t, "node")
		section := outbound.TLS{CA: ca.CertFile, Cert: node.CertFile, Key: node.KeyFile, ServerName: "localhost"}
		rest := outbound.Transport(outbound.TransportOptions{})
		c.change(rest, &section)
		origin, _ := url.Parse(c.address)
		inline := outbound.NewInline(outbound.NewPool(rest, load(t, section)), origin)
		(&scripted{t: t, url: origin, via: inline}).expect("GET", "/a", c.want)
		inline.CloseIdleConnections()
	}
}
