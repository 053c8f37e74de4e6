package outbound_test

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// A resetConn has the last words of a server that has reset the connection. They arrive after the first failed write.
type resetConn struct {
	net.Conn
	words io.Reader
}

func (c resetConn) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }
func (c resetConn) Close() error              { return nil }

func (c resetConn) Read(b []byte) (int, error) {
	time.Sleep(time.Millisecond)
	return c.words.Read(b)
}

func poolThatWasReset(words string) *outbound.Pool {
	t := outbound.Transport(outbound.TransportOptions{})
	t.DialContext = func(context.Context, string, string) (net.Conn, error) {
		return resetConn{words: bytes.NewReader([]byte(words))}, nil
	}
	return outbound.NewPool(t, certs.Client{})
}

func TestAPoolKeepsTheAnswerToAnUnreadUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		req, _ := http.NewRequest(http.MethodPut, "http://127.0.0.1/", bytes.NewReader(make([]byte, 1<<20)))
		resp, err := poolThatWasReset("HTTP/1.1 403 Forbidden\r\nConnection: close\r\nContent-Length: 2\r\n\r\nno").RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if body, err := io.ReadAll(resp.Body); resp.StatusCode != 403 || string(body) != "no" {
			t.Errorf("%s: %q, %v", resp.Status, body, err)
		}
	})
}

// TLS writes its farewell to such a connection, while other requests wait for the pool.
func TestAWriteFailsAtOnceAfterAFailedRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, _ := poolThatWasReset("").DialContext(t.Context(), "tcp", "127.0.0.1:80")
		_, _ = conn.Read(make([]byte, 1))
		began := time.Now()
		if _, err := conn.Write([]byte("a")); err == nil || time.Since(began) > 0 {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}
