package h2_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/netio/h2"
)

// A slowLink is a client's end of a connection that brings 50 000 bytes a second, and takes five times as many.
// A write never waits, because net/http holds a lock meanwhile, and simulated time would stand still.
type slowLink struct {
	net.Conn
	unsent chan []byte
}

func newSlowLink(t *testing.T, c net.Conn) slowLink {
	l := slowLink{c, make(chan []byte, 1<<14)}
	go func() {
		for {
			select {
			case b := <-l.unsent:
				time.Sleep(time.Duration(len(b)) * time.Second / 250_000)
				_, _ = c.Write(b)
			case <-t.Context().Done():
				return
			}
		}
	}()
	return l
}

func (l slowLink) Write(b []byte) (int, error) {
	l.unsent <- bytes.Clone(b)
	return len(b), nil
}

func (l slowLink) Read(b []byte) (int, error) {
	n, err := l.Conn.Read(b[:min(len(b), 4<<10)])
	time.Sleep(time.Duration(n) * time.Second / 50_000)
	return n, err
}

const crowdBody = 100 << 10

// answerCrowd is a port before an origin that hangs for some requests.
func answerCrowd(t *testing.T, over <-chan struct{}) func(*h2.Stream) {
	return func(s *h2.Stream) {
		r := requestOf(t, s)
		if r.URL == nil || r.URL.Path == "/hangs" {
			<-over
			return
		}
		var taken int64
		for err := error(nil); err == nil; {
			_ = s.SetReadDeadline(time.Now().Add(limits.Read))
			var n int64
			n, err = io.CopyN(io.Discard, r.Body, 16<<10)
			taken += n
		}
		length := crowdBody
		if r.Method == http.MethodPut {
			length = 0
		}
		says(fmt.Sprintf("HTTP/1.1 200 OK\r\nTaken: %d\r\nContent-Length: %d\r\n\r\n%s", taken, length, strings.Repeat("a", length)))(s)
	}
}

// On a slow link, streams stall, are cancelled and crawl, beside others that must finish.
func TestNoStreamHarmsAnother(t *testing.T) {
	for seed := range uint64(4) {
		synctest.Test(t, func(t *testing.T) {
			over, served := make(chan struct{}), make(chan struct{})
			near, far := net.Pipe()
			go func() {
				defer close(served)
				h2.Serve(context.Background(), far, limits, poolOf(t), answerCrowd(t, over))
			}()
			var dials atomic.Int32
			transport := &http.Transport{Protocols: new(http.Protocols), MaxConnsPerHost: 1, HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10, StrictMaxConcurrentRequests: true},
				DialContext: func(context.Context, string, string) (net.Conn, error) {
					if dials.Add(1) > 1 {
						return nil, net.ErrClosed
					}
					return newSlowLink(t, near), nil
				}}
			transport.Protocols.SetUnencryptedHTTP2(true)
			c := crowd{t, transport}
			c.download(0)

			rng := rand.New(rand.NewPCG(seed, 0))
			ctx, cancel := context.WithCancel(t.Context())
			var must, may sync.WaitGroup
			for range 2 {
				for range 100 {
					may.Go(func() { c.abandon(ctx, http.MethodGet, "/hangs", time.Second) })
				}
				may.Wait()
				c.download(0)
			}
			for range 110 {
				switch n := rng.IntN(20); {
				case n == 0:
					may.Go(func() { c.abandon(ctx, http.MethodGet, "/unread", time.Hour) })
				case n < 5:
					may.Go(func() { c.abandon(ctx, http.MethodPut, "/hangs", time.Hour) })
				case n < 7:
					must.Go(func() { c.download(time.Second) })
				case n < 10:
					must.Go(c.upload)
				default:
					must.Go(func() { c.download(0) })
				}
			}
			must.Wait()
			cancel()
			may.Wait()
			close(over)
			near.Close()
			<-served
			time.Sleep(time.Minute) // for the link
		})
	}
}

type crowd struct {
	t *testing.T
	http.RoundTripper
}

func (c crowd) send(ctx context.Context, method, path string) (*http.Response, error) {
	var body io.Reader
	if method == http.MethodPut {
		body = bytes.NewReader(make([]byte, 3*crowdBody))
	}
	r, _ := http.NewRequestWithContext(ctx, method, "http://shop.example"+path, body)
	return c.RoundTrip(r)
}

func (c crowd) patience() context.Context {
	ctx, cancel := context.WithTimeout(c.t.Context(), 30*time.Minute)
	c.t.Cleanup(cancel)
	return ctx
}

// abandon reads nothing, and cancels its request after some time.
func (c crowd) abandon(ctx context.Context, method, path string, after time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, after)
	defer cancel()
	if r, err := c.send(ctx, method, path); err == nil {
		defer r.Body.Close()
	}
	<-ctx.Done()
}

// download pauses after each 4 KiB.
func (c crowd) download(pause time.Duration) {
	r, err := c.send(c.patience(), http.MethodGet, "/file")
	var got int64
	for ; err == nil; time.Sleep(pause) {
		var n int64
		n, err = io.CopyN(io.Discard, r.Body, 4<<10)
		got += n
	}
	if got != crowdBody {
		c.t.Errorf("a download has ended after %d bytes: %v", got, err)
	}
}

func (c crowd) upload() {
	if r, err := c.send(c.patience(), http.MethodPut, "/file"); err != nil || r.Header.Get("Taken") != fmt.Sprint(3*crowdBody) {
		c.t.Errorf("an upload has failed: %v, %v", r, err)
	}
}
