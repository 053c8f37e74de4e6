package fetch_test

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/fetch"
)

func gzipped(t *testing.T, data []byte) []byte {
	t.Helper()
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	if _, err := z.Write(data); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestGzipIsDecompressed(t *testing.T) {
	want := []byte(strings.Repeat("web ", 1000))
	s := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Accept-Encoding") != "gzip" {
			t.Errorf("got Accept-Encoding %q", r.Header.Get("Accept-Encoding"))
		}
		w.Header().Set("Content-Encoding", "gzip")
		_, _ = w.Write(gzipped(t, want))
	})
	resp, err := get(t, client(t, fetch.Options{Address: []string{s.URL}}), fetch.Request{Path: "/"})
	if err != nil || !bytes.Equal(resp.Body, want) {
		t.Fatalf("got %d bytes, %v; want %d", len(resp.Body), err, len(want))
	}
}

func TestHTMLWithStatus200IsTheCallersToJudge(t *testing.T) {
	s := serve(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("<!doctype html><html>")) })
	resp, err := get(t, client(t, fetch.Options{Address: []string{s.URL}}), fetch.Request{Path: "/"})
	if err != nil || resp.MediaType != "text/html" {
		t.Fatalf("got %+v, %v", resp, err)
	}
}

func TestBadBodiesAreErrors(t *testing.T) {
	testkit.WithoutRace(t)
	const limit = 1 << 20
	bomb := gzipped(t, make([]byte, 50<<20))
	endless := func(w io.Writer) {
		chunk := make([]byte, 64<<10)
		for {
			if _, err := w.Write(chunk); err != nil {
				return
			}
		}
	}
	for _, row := range []struct {
		name, want string
		answer     http.HandlerFunc
	}{
		{"200 MB announced", "cap of 1MiB", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "200000000")
			endless(w)
		}},
		{"endless", "cap of 1MiB", func(w http.ResponseWriter, _ *http.Request) { endless(w) }},
		{"one byte too many", "cap of 1MiB", func(w http.ResponseWriter, _ *http.Request) {
			w.(http.Flusher).Flush()
			_, _ = w.Write(make([]byte, limit+1))
		}},
		{"gzip bomb", "cap of 1MiB", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Encoding", "gzip")
			_, _ = w.Write(bomb)
		}},
		{"not gzip", "gzip: invalid header", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Encoding", "gzip")
			_, _ = w.Write([]byte("this is not compressed"))
		}},
		{"half a gzip stream", "unexpected EOF", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Encoding", "gzip")
			_, _ = w.Write(gzipped(t, []byte(strings.Repeat("web ", 1000)))[:20])
		}},
		{"unasked encoding", `content encoding "br"`, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Encoding", "br")
			_, _ = w.Write([]byte("x"))
		}},
		{"shorter than announced", "unexpected EOF", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "100")
			_, _ = w.Write([]byte("short"))
		}},
		{"chunked and cut", "unexpected EOF", func(w http.ResponseWriter, _ *http.Request) {
			_, _ = w.Write([]byte("[{"))
			w.(http.Flusher).Flush()
			panic(http.ErrAbortHandler)
		}},
	} {
		for how, scan := range map[string]func(io.Reader){"whole": nil, "scanned": func(body io.Reader) { _, _ = io.Copy(io.Discard, body) }} {
			t.Run(row.name+"/"+how, func(t *testing.T) {
				s, r := serve(t, row.answer), fetch.Request{Path: "/", Scan: scan}
				resp, err := get(t, client(t, fetch.Options{Address: []string{s.URL}, MaxBytes: limit}), r)
				up := upstream(t, resp, err)
				if !strings.Contains(err.Error(), row.want) || up.Timeout || up.Harmless {
					t.Errorf("got %v, want %q in it", err, row.want)
				}
				// Another address would send as much, and in the same encoding.
				broken := !strings.Contains(row.want, "cap of") && !strings.Contains(row.want, "encoding")
				second := serve(t, func(http.ResponseWriter, *http.Request) {})
				c := client(t, fetch.Options{Address: []string{s.URL, second.URL}, MaxBytes: limit})
				if _, err := get(t, c, r); (err == nil) != broken {
					t.Errorf("with a second address: got %v; want its answer: %t", err, broken)
				}
			})
		}
	}
}

func TestABodyOfExactlyTheCapIsTaken(t *testing.T) {
	s := serve(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, 4096)) })
	resp, err := get(t, client(t, fetch.Options{Address: []string{s.URL}, MaxBytes: 4096}), fetch.Request{Path: "/"})
	if err != nil || len(resp.Body) != 4096 {
		t.Fatalf("got %v", err)
	}
}

func TestASlowDripEndsAtTheTimeout(t *testing.T) {
	t.Parallel()
	for _, status := range []int{200, 404, 503} {
		s := serve(t, func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(status)
			for {
				_, _ = w.Write([]byte("x"))
				w.(http.Flusher).Flush()
				select {
				case <-r.Context().Done():
					return
				case <-time.After(10 * time.Millisecond):
				}
			}
		})
		testkit.Eventually(t, "the status comes before the timeout", func() error {
			resp, err := get(t, client(t, fetch.Options{Address: []string{s.URL}}), fetch.Request{Path: "/", Timeout: 100 * time.Millisecond})
			switch {
			case status == 200 && upstream(t, resp, err).Timeout:
			case status == 404 && resp != nil && err != nil:
			case status == 503 && upstream(t, resp, err).Status == 503:
			default:
				return fmt.Errorf("status %d: got %v, %w", status, resp, err)
			}
			return nil
		})
	}
}

// raw starts a server that answers each connection with the given bytes.
func raw(t *testing.T, answer func(net.Conn)) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			answer(conn)
		}
	}()
	t.Cleanup(func() {
		l.Close()
		<-done
	})
	return "http://" + l.Addr().String()
}

func TestBrokenConnectionsMoveOn(t *testing.T) {
	for _, row := range []struct {
		name   string
		answer func(net.Conn)
	}{
		{"reset", func(c net.Conn) {
			_, _ = c.Read(make([]byte, 1))
			_ = c.(*net.TCPConn).SetLinger(0)
			c.Close()
		}},
		{"closed without an answer", func(c net.Conn) { c.Close() }},
		{"not HTTP", func(c net.Conn) {
			_, _ = fmt.Fprint(c, "SSH-2.0-OpenSSH\r\n")
			c.Close()
		}},
		{"endless header", func(c net.Conn) {
			_, _ = fmt.Fprint(c, "HTTP/1.1 200 OK\r\n")
			for {
				if _, err := fmt.Fprintf(c, "X-A: %s\r\n", strings.Repeat("x", 1000)); err != nil {
					break
				}
			}
			c.Close()
		}},
	} {
		t.Run(row.name, func(t *testing.T) {
			broken := raw(t, row.answer)
			resp, err := get(t, client(t, fetch.Options{Address: []string{broken}}), fetch.Request{Path: "/", Timeout: 5 * time.Second})
			if up := upstream(t, resp, err); up.Timeout || up.Status != 0 {
				t.Errorf("got %+v", up)
			}
			ok := serve(t, func(http.ResponseWriter, *http.Request) {})
			c := client(t, fetch.Options{Address: []string{broken, ok.URL}})
			if _, err := get(t, c, fetch.Request{Path: "/"}); err != nil {
				t.Errorf("with a second address: %v", err)
			}
		})
	}
}
