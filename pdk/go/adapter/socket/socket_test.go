//go:build !wasip1

package socket_test

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"time"

	edgecache "github.com/edgecache/edgecache/pdk/go/adapter"
	"github.com/edgecache/edgecache/pdk/go/adapter/socket"
)

// dial returns a connection to a server that handles it with serve.
func dial(t *testing.T, serve func(net.Conn)) net.Conn {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		if c, err := l.Accept(); err == nil {
			serve(c)
			c.Close()
		}
	}()
	c, err := socket.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	if got, ok := c.RemoteAddr().(*net.TCPAddr); !ok || got.String() != l.Addr().String() {
		t.Errorf("the address is %v, want %v", c.RemoteAddr(), l.Addr())
	}
	return c
}

func echo(c net.Conn) { io.Copy(c, c) }

func echoes(t *testing.T, c net.Conn) {
	t.Helper()
	got := make([]byte, 2)
	io.WriteString(c, "hi")
	if _, err := io.ReadFull(c, got); err != nil || string(got) != "hi" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestAConnectionOutlivesItsDeadline(t *testing.T) {
	c := dial(t, echo)
	c.SetReadDeadline(time.Now())
	_, err := c.Read(make([]byte, 1))
	if ofNet, ok := err.(net.Error); !ok || !ofNet.Timeout() || !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("%v, want a timeout", err)
	}
	c.SetReadDeadline(time.Time{})
	echoes(t, c)
	c.Close()
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}

func TestTLSStartsOnAPlainConnection(t *testing.T) {
	certified := httptest.NewTLSServer(nil)
	defer certified.Close()
	serve := func(c net.Conn) {
		io.CopyN(c, c, 2)
		echo(tls.Server(c, certified.TLS))
	}
	for _, trusted := range []bool{true, false} {
		socket.TLS = &tls.Config{}
		if trusted {
			socket.TLS = certified.Client().Transport.(*http.Transport).TLSClientConfig
		}
		c := dial(t, serve)
		echoes(t, c)
		if err := socket.StartTLS(t.Context(), c); (err == nil) != trusted {
			t.Fatalf("trusted is %t: %v", trusted, err)
		}
		if trusted {
			echoes(t, c)
		}
	}
}

func TestALostConnectionIsAnOutageWhateverALibraryMakesOfIt(t *testing.T) {
	c := dial(t, func(net.Conn) {})
	edgecache.Adapter(nil, func(name, _ string) (_ edgecache.Answer, err error) {
		if name == "lost" {
			_, err = c.Read(make([]byte, 1))
		}
		return edgecache.Answer{}, fmt.Errorf("library: %v", err)
	}, nil, nil)
	if err := edgecache.Start(""); err != nil {
		t.Fatal(err)
	}
	if r := edgecache.Lookup("lost", ""); r.Code != edgecache.ErrUnavailable {
		t.Errorf("%+v", r)
	}
	if r := edgecache.Lookup("next", ""); r.Code != edgecache.ErrInternal {
		t.Errorf("the next call: %+v", r)
	}
}

func TestAFailedDialNamesItsNetwork(t *testing.T) {
	if _, err := socket.Dial("udp", "127.0.0.1:1"); err == nil || err.Error() != "dial udp: the network tcp, tls or unix expected" {
		t.Error(err)
	}
}
